using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>One life of a node in a <see cref="ClusterWorld"/>: the production supervisors on a simulated disk and network.</summary>
internal abstract class SimulatedProcess : NodeRuntime
{
    // The fence takes any address without a host for its own node's, so this sender shows which messages need no handshake.
    private static readonly IActorRef Stranger = new SimulatedLink(ActorPath.Parse("akka.tcp://stranger@host:1/user/paxos/g/role"), null!);

    private StoresSetup? _stores;

    protected SimulatedProcess(ClusterWorld world, Incarnation life, IEnumerable<PaxosSettings> groups)
        : base(life.System, new NodeSettings([.. groups]), new VirtualWaiter(life), life.System.Log)
    {
        (World, Life, life.Process) = (world, life, this);
    }

    /// <summary>The settings that each group copies. Its state machine is never created.</summary>
    public static PaxosSettings Template { get; } = new(ConfigurationFactory.ParseString($$"""
        akkapaxos {
          node-id = 1
          members = [{ id = 1, address = "akka://n1" }]
          state-machine = "{{typeof(PlacementStateMachine).AssemblyQualifiedName}}"
        }
        """));

    public ClusterWorld World { get; }

    public Incarnation Life { get; }

    public string Name => Life.Node.Name;

    public NodeId Id => Settings.NodeId;

    public bool IsAlive => Life.IsAlive;

    /// <summary>The state of each group whose supervisor has started.</summary>
    public Dictionary<string, GroupState> States { get; } = [];

    /// <summary>Whether the disk is moved aside before its next use.</summary>
    public bool IsDiskLost { get; private set; }

    /// <summary>Whether a member's roles start before a quorum has acknowledged its disk, which cannot be an older copy.</summary>
    public bool IsDiskTrusted { get; private set; }

    public override StoresSetup Stores => _stores ??= new(new Durability(DurabilityLevel.Full, "simulated"),
        failure => failure is SerializationException && World.IsCorrupt(Name), Life.Node.HasReplacedDisk)
    {
        Health = StoreHealth,
    };

    protected StoreHealth? StoreHealth { get; set; }

    public GroupRuntime? FindHeld(string group) => States.ContainsKey(group) && this[group] is { IsHeld: true } held ? held : null;

    /// <summary>Starts the roles that still wait for the acknowledgement of the disk.</summary>
    public void TrustDisk()
    {
        IsDiskTrusted = true;
        foreach (var (group, state) in States.Where(waiting => !waiting.Value.Gate.IsOpen))
            System.Provider.ResolveActorRef(Supervisor.Path / group).Tell(state.Gate.Admissibility, this[group][Introduction.Name]);
    }

    protected override PeerDirectory PeersOf(PaxosSettings group) => new Directory(this, group);

    /// <summary>Gives a group what a real node takes from its host and its configuration.</summary>
    protected void Complete(PaxosSettings group) =>
        group.CompleteCopy(new StateMachineSetup(_ => NewStateMachine(group.Group)), (int)Draw() | 1, !World.HasStandardRoles);

    protected abstract IStateMachine NewStateMachine(string group);

    /// <summary>A reference to an actor of another node.</summary>
    public virtual IActorRef LinkTo(string address, string path) => System.Provider.ResolveActorRef(address + path);

    /// <summary>Whether a message from another node reaches the actor that it is for.</summary>
    public virtual bool Admits(Frame frame) => PassesFence(frame) && !IsForEarlierSession(frame);

    // Real transports tell a session from that of an earlier start by the actor's uid.
    private bool IsForEarlierSession(Frame frame) => frame is { Message: Response or QueryResponse, Target.Depth: 2 }
        && System.Provider.ResolveActorRef(frame.Target).Path.Uid != frame.Target.Uid;

    private bool PassesFence(Frame frame) => frame.Sender is null || frame.From.Process is not { } sender
        || frame.Target.Depth != 4 || FindHeld(frame.Target.Parent.Name) is not { Peers.Fence: var fence } group
        || !group.Settings.Roles.Contains(frame.Target.Name) || fence.Admits(sender.Settings.Address)
        || fence.Admits(frame.Message, Stranger);

    public override Props SupervisorOf(GroupRuntime group)
    {
        var host = new SimulatedGroupHost(this, group);
        return Props.Create(typeof(GroupSupervisor), group, host, host);
    }

    // As on a real node, only the log journal reopens in a running actor system.
    public override bool MarkDiskLost(string reason)
    {
        IsDiskLost = true;
        return Life.Node.Disk.Log is not null;
    }

    public override async Task ReopenStores(TimeSpan timeout)
    {
        do await Waiter.Delay(TimeSpan.FromMilliseconds(10), default).ConfigureAwait(false);
        while (Life.Node.Disk.JournalTail.Unsynced + Life.Node.Disk.SnapshotTail.Unsynced > 0);
        (IsDiskLost, _stores) = (false, null);
        World.MoveDiskAside(Life.Node);
    }

    public override void DeleteState(string group, DiskId disk) => Life.Node.Disk.FilesOf(group).Delete();

    private sealed class Directory(SimulatedProcess process, PaxosSettings settings) : PeerDirectory(process.System, settings, null)
    {
        public override IActorRef Find(NodeId node, string role)
        {
            var found = base.Find(node, role);
            // The observer takes a replica's slotOut from its messages to the leader, and so needs them as dead letters.
            return found is Nobody && node == process.Id && role == "leader"
                ? process.System.Provider.ResolveActorRef($"akka://{process.Name}{PathOf("leader-0")}") : found;
        }

        public override IActorRef ReplicaAt(string address) => process.LinkTo(address, PathOf("replica"));

        protected override IActorRef LinkTo(NodeId node, string role, string address) => process.LinkTo(address, PathOf(role));
    }
}
