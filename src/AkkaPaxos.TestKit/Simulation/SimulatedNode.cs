using Akka.Actor;
using Akka.Dispatch.SysMsg;
using AkkaPaxos.Consensus;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>A top role of a simulated node.</summary>
/// <param name="Name">Its name, as messages show it: <c>acceptor</c>.</param>
/// <param name="Props">The props of its actor.</param>
public sealed record SimulatedRole(string Name, Props Props);

/// <summary>One start of a node, with all that the node's roles may need at that start.</summary>
public sealed class NodeStart
{
    private readonly Incarnation _incarnation;

    internal NodeStart(Incarnation incarnation) => _incarnation = incarnation;

    /// <summary>The node's name.</summary>
    public string Name => _incarnation.Node.Name;

    /// <summary>The number of times that the node was started, this time included.</summary>
    public int Number => _incarnation.Number;

    /// <summary>The number of times that the node has lost its disk.</summary>
    public int DisksLost => _incarnation.Node.DisksLost;

    internal SimulatedWorld World => _incarnation.Node.World;

    internal ProtocolReport ReportOf(string role) => World.ReportOf(_incarnation, SimulatedGroup.First, role);

    internal TimeSpan SyncDelay => World.SyncDelay(_incarnation.Node);

    /// <summary>The node's actor system.</summary>
    public ActorSystem System => _incarnation.System;

    /// <summary>A reference to a role of any node, this one included. It stays good when that node restarts.</summary>
    /// <param name="node">The node's name.</param>
    /// <param name="role">The role's name there.</param>
    public IActorRef Peer(string node, string role)
    {
        var provider = (SimulatedActorRefProvider)_incarnation.System.Provider;
        var path = ActorPath.Parse(SimulatedNode.PathOf(node, role));
        return node != Name || _incarnation.Node.HoldsOwnMessages ? new SimulatedLink(path, provider) : new OwnRole(path, provider);
    }

    private IActorRef PeerOrOwn(string node, string role)
    {
        var provider = (SimulatedActorRefProvider)_incarnation.System.Provider;
        return node == Name ? new OwnRole(ActorPath.Parse(SimulatedNode.PathOf(node, role)), provider) : Peer(node, role);
    }

    /// <summary>
    /// A directory of MultiPaxos roles for this node, where each has the name that <c>akkapaxos.role</c> gives it. Messages to the node's
    /// own snapshotter and fetcher arrive at once, also where those between its other roles are held.
    /// </summary>
    /// <param name="nodeName">The name of the node with a number; by default <c>n1</c> for 1.</param>
    public IPeerDirectory Peers(Func<NodeId, string>? nodeName = null) => new LinkDirectory(this, nodeName ?? (id => $"n{id}"), Peer);

    /// <summary>A directory whose messages to this node's own roles always arrive at once.</summary>
    internal IPeerDirectory DirectPeers() => new LinkDirectory(this, id => $"n{id}", PeerOrOwn);

    private sealed class LinkDirectory(NodeStart node, Func<NodeId, string> nodeName, Func<string, string, IActorRef> peer) : IPeerDirectory
    {
        private readonly Dictionary<(NodeId, string), IActorRef> _known = [];

        public IActorRef Acceptor(NodeId id) => Find(id, "acceptor");

        public IActorRef Leader(NodeId id) => Find(id, "leader");

        public IActorRef Replica(NodeId id) => Find(id, "replica");

        public IActorRef Snapshotter(NodeId id) => Find(id, "snapshotter");

        public IActorRef Fetcher(NodeId id) => Find(id, "fetcher");

        public IActorRef Find(NodeId id, string role)
        {
            if (!_known.TryGetValue((id, role), out var found))
                _known.Add((id, role), found = (role is "snapshotter" or "fetcher" ? node.PeerOrOwn : peer)(nodeName(id), role));
            return found;
        }
    }

    /// <summary>
    /// A reference to a role of the own node. It finds the actor anew for each message, as the role may not run yet or was started again.
    /// </summary>
    private sealed class OwnRole(ActorPath path, SimulatedActorRefProvider provider) : WatchableRef
    {
        public override ActorPath Path => path;

        public override IActorRefProvider Provider => provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            provider.System.Life?.Driver.CheckThread();
            provider.ResolveActorRef(path).Tell(message, sender);
        }
    }
}

/// <summary>One life of a node, from start to crash. The messages and timers of a life that is over go nowhere.</summary>
internal sealed class Incarnation(SimulatedNode node, int number)
{
    private SimulatedSystem _system = null!;

    public SimulatedNode Node => node;

    public int Number => number;

    public SimulationDriver Driver => node.World.Driver;

    public bool IsAlive { get; private set; } = true;

    /// <summary>How many times its actors have called Akka.NET's <c>Ask</c>.</summary>
    public long Asks { get; set; }

    public ExtendedActorSystem System => _system.Actors;

    /// <summary>Hands one of the node's actors a system message of Akka.NET; returns false where there is no such actor.</summary>
    public bool TrySend(ActorPath actor, SystemMessage message) => _system.Dispatcher.TrySend(actor, message);

    public void Boot() => _system = node.World.SystemFor(this);

    /// <summary>
    /// The role, or its child, that sends a message now, also where it passes the message on in another actor's name.
    /// </summary>
    /// <param name="sender">The actor in whose name the message is sent.</param>
    public string Speaker(ActorPath? sender) =>
        Driver.Running is { } running && SimulatedNode.RoleOf(running) is var role && role != running ? role
        : sender is null ? "" : SimulatedNode.RoleOf(sender.ToStringWithoutAddress());

    /// <summary>The production node that it runs; null if it runs only single roles.</summary>
    public SimulatedProcess? Process { get; set; }

    /// <summary>The current actor of a role, named as by <see cref="SimulatedNode.RoleOf"/>.</summary>
    public IActorRef Role(string role)
    {
        if (Process is null) return System.Provider.ResolveActorRef(SimulatedNode.PathOf(node.Name, role));
        var names = role.Split('/');
        var (group, top) = names[0].Split('.', 2) is [var prefix, var name] ? (prefix, name) : (SimulatedGroup.First, names[0]);
        var actor = Process.FindHeld(group)?[top] ?? ActorRefs.Nobody;
        return actor.IsNobody() ? actor : System.Provider.ResolveActorRef(actor.Path / names.Skip(1));
    }

    public IActorRef NewAsker(Action<object> answered) => new Asker(System, answered);

    /// <summary>Asks a role, as from within the node; returns the answers that need neither the network nor time.</summary>
    public IReadOnlyList<object> Ask(string role, object question)
    {
        List<object> answers = [];
        Role(role).Tell(question, NewAsker(answers.Add));
        Driver.RunReady();
        return answers;
    }

    public void End()
    {
        IsAlive = false;
        _system.End();
    }

    private sealed class Asker(ExtendedActorSystem system, Action<object> answered) : WatchableRef
    {
        public override ActorPath Path { get; } = system.Provider.RootPath / "asker";

        public override IActorRefProvider Provider => system.Provider;

        protected override void TellInternal(object message, IActorRef sender) => answered(message);
    }
}

/// <summary>A simulated node has a name, a disk and, while it is up, an actor system.</summary>
internal sealed class SimulatedNode(SimulatedWorld world, string name, Action<Incarnation> boot)
{
    private const string Prefix = "/user/node/";
    private const string GroupsPrefix = "/user/paxos/";

    private (TimeSpan At, TimeSpan Clock) _rateChange;

    /// <summary>A node with single roles, such as clients or those of a scenario.</summary>
    public SimulatedNode(SimulatedWorld world, string name, Func<NodeStart, IEnumerable<SimulatedRole>> roles) : this(world, name,
        boot: life => life.System.ActorOf(Props.Create(typeof(RoleParent), life, roles(new NodeStart(life)).ToArray()), "node"))
    {
    }

    public SimulatedWorld World => world;

    public string Name => name;

    public SimulatedProcess? Process => Current?.Process;

    /// <summary>Whether it has ever moved a disk aside itself.</summary>
    public bool HasReplacedDisk { get; set; }

    public SimulatedDisk Disk { get; set; } = new();

    /// <summary>The number of times that it has lost its disk.</summary>
    public int DisksLost { get; set; }

    /// <summary>Whether messages between the node's own roles also wait in the network.</summary>
    public bool HoldsOwnMessages { get; init; }

    /// <summary>
    /// The time after which a role that fails or stops is started again, unless it found an invariant violated; null for never.
    /// </summary>
    public TimeSpan? RestartRolesAfter { get; init; }

    /// <summary>
    /// The factor by which the node's timers take longer than virtual time, and by which its monotonic clock goes slower.
    /// </summary>
    public double TimerRate { get; private set; } = 1;

    public TimeSpan MonotonicClock => _rateChange.Clock + ((World.Driver.Now - _rateChange.At) / TimerRate);

    /// <summary>The time that the running turn has taken. Virtual time itself passes only between turns.</summary>
    public TimeSpan TimeInTurn { get; set; }

    /// <summary>Changes the clock's speed. It does not jump, and each timer stays due at the same time by that clock.</summary>
    public void SetTimerRate(double rate)
    {
        if (Current is { } life) World.Driver.Stretch(life, rate / TimerRate);
        (_rateChange, TimerRate) = ((World.Driver.Now, MonotonicClock), rate);
    }

    /// <summary>The time by which the node's wall clock is ahead of virtual time.</summary>
    public TimeSpan ClockOffset { get; set; }

    public DateTimeOffset Clock => SimulatedWorld.Epoch + World.Driver.Now + World.SkippedTime + ClockOffset;

    /// <summary>The present life; null while the node is down.</summary>
    public Incarnation? Current { get; private set; }

    public int Starts { get; private set; }

    /// <summary>The path of a role's actor: <c>akka://n1/user/node/acceptor</c>.</summary>
    public static string PathOf(string node, string role) => $"akka://{node}{Prefix}{role}";

    /// <summary>The part of a path below the node: <c>leader/scout-1</c>; the whole path of an actor that belongs to no role.</summary>
    public static string RoleOf(string path)
    {
        var at = path.IndexOf(Prefix, StringComparison.Ordinal);
        if (at >= 0) return path[(at + Prefix.Length)..];
        // /user/paxos/g2/leader-3/scout-1 is g2.leader/scout-1.
        at = path.IndexOf(GroupsPrefix, StringComparison.Ordinal);
        if (at < 0 || path[(at + GroupsPrefix.Length)..].Split('/', 3) is not [var group, var role, .. var child]) return path;
        if (role.AsSpan().TrimEnd("0123456789") is [.. var stem, '-']) role = stem.ToString();
        return child is [] ? SimulatedGroup.PrefixOf(group) + role : $"{SimulatedGroup.PrefixOf(group)}{role}/{child[0]}";
    }

    /// <summary>The group of a role or a client, or of one of its children; null if its path names none.</summary>
    public static string? GroupOf(ActorPath actor)
    {
        while (actor.Depth > 3) actor = actor.Parent;
        return actor.Depth < 3 ? null : actor.Parent.Name == "paxos" ? actor.Name
            : actor.Name.IndexOf('.') is > 0 and var dot ? actor.Name[..dot] : null;
    }

    public void Start()
    {
        var incarnation = Current = new Incarnation(this, ++Starts);
        incarnation.Boot();
        boot(incarnation);
    }

    public void Crash()
    {
        Current?.End();
        Current = null;
    }

    public void Told(ActorCell cell, Envelope envelope) => World.OnTold(this, cell, envelope);

    public void TimerFired(VirtualTimer timer) => World.OnTimer(this, timer);

    public void Failed(string role, Exception cause) => World.OnFailed(this, role, cause);

    public void Synced(IReadOnlyList<IDiskOperation> operations)
    {
        World.ReportDiskUse(this, operations, isSync: true);
        World.OnSynced(this, operations);
    }
}

/// <summary>Runs single roles at <c>/user/node</c>. A role that fails is stopped, and reported.</summary>
internal sealed class RoleParent(Incarnation incarnation, SimulatedRole[] roles) : UntypedActor, IWithTimers
{
    private readonly HashSet<string> _over = [];

    private sealed record StartRole(string Name);

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        foreach (var role in roles) Start(role);
    }

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(failure =>
    {
        // The strategy runs while the child's failure is handled, so the sender is the child.
        var cause = Innermost(failure);
        if (cause is InvariantViolationException or StateMachineException) _over.Add(Sender.Path.Name);
        incarnation.Node.Failed(Sender.Path.Name, cause);
        return Directive.Stop;
    });

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Terminated m:
                var name = m.ActorRef.Path.Name;
                if (!_over.Contains(name) && incarnation.Node.RestartRolesAfter is { } delay)
                    Timers.StartSingleTimer(name, new StartRole(name), delay);
                break;
            case RecoveryFailed m:
                // The role stops. Like any other it is started again, unless it found an invariant violated.
                if (Innermost(m.Cause) is InvariantViolationException) _over.Add(Sender.Path.Name);
                incarnation.Node.Failed(Sender.Path.Name, Innermost(m.Cause));
                break;
            case WriteFailed:
                break; // the role stops, and is started again like any other
            case StartRole m:
                if (Context.Child(m.Name).IsNobody()) Start(roles.First(r => r.Name == m.Name));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private static Exception Innermost(Exception failure)
    {
        while (failure is not (InvariantViolationException or StateMachineException or StateFilesException)
            && failure.InnerException is { } inner) failure = inner;
        return failure;
    }

    private void Start(SimulatedRole role) => Context.Watch(Context.ActorOf(role.Props, role.Name));
}
