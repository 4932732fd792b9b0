using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using AkkaPaxos.Hocon;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;
using Member = AkkaPaxos.Consensus.Member;

namespace AkkaPaxos.Node;

/// <summary>Runs the <see cref="PlacementAgent"/> of a real node, and carries out its decisions.</summary>
internal sealed class NodePlacement : IPlacementHost
{
    private readonly ExtendedActorSystem _system;
    private readonly PaxosNode _node;
    private readonly IActorRef _supervisor;
    private readonly MapFile? _file;
    private volatile AgentState _state = new(null, ClusterMembers.None, "the node is starting");

    public NodePlacement(ExtendedActorSystem system, PaxosNode node, IActorRef supervisor)
    {
        (_system, _node, _supervisor, Settings) = (system, node, supervisor, PlacementSettings.Read(system.Settings.Config));
        var (group, cluster) = (node[ClusterMap.PlacementGroup], Cluster.Get(system));
        _file = group.Settings.IsInMemory ? null : new MapFile(group.Settings.DataDirectory);
        PlacedGroup[] groups = [.. node.Settings.Groups.Select(settings => settings.Placed).OfType<PlacedGroup>()];
        string[] members = [.. node.Settings.Members.Select(member => member.Address)];
        var self = new NodeRecord(group.Settings.NodeId, group.Settings.Address, Settings.Zone,
            [.. groups.Select(g => g.Set.Name).Distinct()]);
        IsHost = Settings.Role == "" || cluster.SelfRoles.Contains(Settings.Role);

        var agent = system.ActorOf(Props.Create(typeof(PlacementAgent), new AgentContext(self, IsHost, Settings, groups, members,
            group.Session, this, new HeldGroups(self, groups, this), NodeDisk.Draw, state => _state = state)), PlacementAgent.Name);
        system.ActorOf(Props.Create(typeof(StoredGroupsScan), groups.Select(g => g.Name).ToList(), self.Id, agent));
        system.ActorOf(Props.Create(typeof(ClusterWatch), node, Settings.Role, agent), ClusterWatch.Name);
        if ((members.Length > 1 || group.Settings.JoinCluster) && cluster.Settings.SeedNodes.IsEmpty)
            cluster.JoinSeedNodes(members.Select(Address.Parse));
        Operations = new PaxosPlacement(system, node, this);
        system.ActorOf(BackupSource.Props(node), BackupSource.Name);
    }

    public PlacementSettings Settings { get; }

    /// <summary>Status, readiness and drains.</summary>
    public PaxosPlacement Operations { get; }

    /// <summary>Whether this node holds groups. Otherwise it only routes.</summary>
    public bool IsHost { get; }

    public AgentState State => _state;

    /// <exception cref="SettingException">The actor system is not clustered.</exception>
    public static void RequireCluster(ActorSystem system)
    {
        if (!system.Settings.HasCluster)
            throw new SettingException("akka.actor.provider", "groups with replicas need Akka.Cluster; set akka.actor.provider = cluster");
    }

    public ClusterMap? Load()
    {
        try
        {
            return _file?.Load();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _system.Log.Warning("node {0} will get the placement from other nodes, because it cannot read its own copy: {1}",
                _node.Settings.NodeId, e.OneLine());
            return null;
        }
    }

    public void Save(ClusterMap map) => _file?.Save(map);

    public void Start(PlacedGroup group, IReadOnlyList<Member>? members) => _supervisor.Tell(new HoldGroup(group.Name, members));

    public void Stop(PlacedGroup group) => _supervisor.Tell(new ReleaseGroup(group.Name, null));

    public void Erase(PlacedGroup group, IActorRef replyTo) => _supervisor.Tell(new ReleaseGroup(group.Name, replyTo));

    public IActorRef AgentAt(string address) => _system.Provider.ResolveActorRef($"{address}/user/{PlacementAgent.Name}");

    public IActorRef BackupSourceAt(string address) => _system.Provider.ResolveActorRef($"{address}/user/{BackupSource.Name}");

    public void Down(string address) => Cluster.Get(_system).Down(Address.Parse(address));

    public void Refuse(string reason) => _node.Stop(new NodeFailedException($"the cluster refused this node: {reason}"));

    public void Restart(string reason) => _node.Stop(new NodeFailedException(reason, startAgain: true));
}
