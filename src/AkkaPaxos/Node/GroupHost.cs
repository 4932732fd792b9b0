using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>A group's files and links on a real node.</summary>
internal sealed class GroupHost(PaxosNode node, GroupRuntime group) : IGroupHost
{
    private readonly PaxosSettings _settings = group.Settings;
    private readonly DiskSample _fileBytes = new();

    public bool IsNewerThanDisk => node.Storage.IsNewerThanDisk(_settings);

    public void Start(IActorContext supervisor)
    {
        var log = supervisor.GetLogger();
        if (!node.Settings.HasPlacement) node.System.EventStream.Subscribe(supervisor.Self, typeof(ThisActorSystemQuarantinedEvent));
        if (_settings.Warning is { } warning) log.Warning(warning);
        foreach (var role in _settings.Roles)
            if (_settings.Registry.OtherClass(role) is { } other and not AbsentRole.Setting)
                log.Info("node {0} runs {1} as its {2} (a custom class)", _settings.NodeId, other, role);
        supervisor.LocalActorOf(Props.Create(typeof(Tracer), _settings), "tracer");
        group.Peers.Links.Asker = supervisor.LocalActorOf(Props.Create(typeof(PeerLinkAnswers), group.Peers.Links), "links");
        if (_settings.JoinCluster) supervisor.LocalActorOf(new RoleRouter(() => node.ClusterJoin).Props(), ClusterJoin.Name);
    }

    public void SeekLinks()
    {
        if (group.Peers.Direct is not { } direct) return;
        var introduction = RoleContext.PathOf("", _settings.Group, Introduction.Name);
        var others = _settings.Membership.Members.Where(m => m.Id != _settings.NodeId).Select(_settings.AddressOf).OfType<string>();
        node.LinkFinder.Tell(new LinkFinder.SeekMembers([.. others.Select(direct.Node)], introduction));
    }

    public void MoveAside(StateFolder folder, bool keepsEarlierCopy) => folder.MoveAside(keepsEarlierCopy);

    public long SizeOf(StateFolder folder) => _fileBytes.Read(folder.MeasureBytes) ?? 0;
}
