using System.IO.Hashing;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// A network of real roles that the caller drives step by step. Each message between nodes waits in <see cref="InFlight"/> until it is
/// delivered, dropped, duplicated or delayed. Time moves only on request (<see cref="Advance"/>). Messages within a node are handled
/// immediately. The same calls always give the same outcome.
/// </summary>
/// <remarks>
/// Everything runs on the calling thread, inside these calls. Use a network from one thread at a time. Roles must not use tasks, threads
/// or wall clocks. A node's name, such as n1 or client, has letters, digits, - and _, because it also names the node's actor system.
/// </remarks>
public sealed class SteppingNetwork
{
    private readonly World _world;

    /// <summary>A network without nodes, at virtual time 0.</summary>
    /// <param name="syncDelay">
    /// The duration of a disk sync; zero if writes are durable immediately. A crash loses unsynced writes.
    /// </param>
    /// <param name="config">More HOCON for the nodes' actor systems.</param>
    public SteppingNetwork(TimeSpan syncDelay = default, Config? config = null) => _world = new World(this, syncDelay, config);

    /// <summary>Raised for each event as it happens.</summary>
    internal event Action<SimulationEvent>? Happened;

    /// <summary>The <see cref="ProtocolChecker"/> class with the invariants of custom roles; null for none.</summary>
    public Type? Checker { get; init; }

    /// <summary>The names of the invariants that do not apply to custom roles, and are not checked.</summary>
    public IReadOnlySet<string> Exempt { get; init; } = new HashSet<string>();

    /// <summary>
    /// Whether a call throws <see cref="InvariantViolationException"/> if it leads to a wrong decision (R1, R2) or violates an invariant of
    /// <see cref="Checker"/>. It is on by default, but has no effect once the caller has provoked violations: with a mutant,
    /// <see cref="LoseDisk"/>, or a forged vote or decision.
    /// </summary>
    public bool ThrowsOnViolation { get; init; } = true;

    /// <summary>
    /// The first violation of each invariant, in order. The disks and messages of all <see cref="MultiPaxosNode"/> nodes are checked.
    /// </summary>
    public IReadOnlyList<Violation> Violations => _world.Checks.Violations;

    /// <summary>The invariants that cannot be checked with what the roles have shown so far, each with what it needs.</summary>
    public IReadOnlyDictionary<string, string> NotChecked => _world.Checks.NotChecked;

    internal SteppingChecks Checks => _world.Checks;

    /// <inheritdoc cref="SimulatedWorld.DiskFollower"/>
    internal void FollowDisks(Action<DiskUsed> follower) => _world.DiskFollower = follower;

    /// <summary>Whether a crashed node's actor system serves later nodes, which makes many short runs much faster.</summary>
    internal bool ReusesSystems { get; set; }

    /// <summary>The virtual time since the start.</summary>
    public TimeSpan Now => _world.Driver.Now;

    /// <summary>The pending messages, in the order they were sent.</summary>
    public IReadOnlyList<MessageInFlight> InFlight => [.. _world.Waiting.Values.Select(w => w.Message)];

    /// <summary>The roles' timers, ordered by due time.</summary>
    public IReadOnlyList<PendingTimer> Timers => [.. _world.Driver.Timers.Where(World.IsOfRole).Select(World.Describe)];

    /// <summary>The number of messages that were sent or duplicated, which is also the last one's id.</summary>
    internal long Sent => _world.Sent;

    /// <summary>The number of pending messages.</summary>
    internal int Pending => _world.Waiting.Count;

    /// <summary>When the next timer of a role is due, after now; null if there is none.</summary>
    internal TimeSpan? NextTimer => _world.Driver.Timers.FirstOrDefault(timer => timer.Due > Now && World.IsOfRole(timer))?.Due;

    /// <summary>The oldest pending message that is not delayed and meets a condition.</summary>
    internal MessageInFlight? NextDue(Func<MessageInFlight, bool> condition) =>
        _world.Waiting.Values.FirstOrDefault(waiting => waiting.Message.NotBefore <= Now && condition(waiting.Message))?.Message;

    /// <summary>The roles that threw, with their exceptions. They are stopped.</summary>
    public IReadOnlyList<RoleFailed> Failures => _world.Failures;

    /// <summary>The nodes' warnings, errors, unhandled messages and unsuppressed dead letters.</summary>
    public IReadOnlyList<string> Log => _world.Published;

    /// <summary>The names of all nodes, including clients.</summary>
    public IReadOnlyList<string> Nodes => [.. _world.Nodes.Keys];

    /// <summary>A hash of all events. Equal runs give the same hash, even across processes.</summary>
    public ulong TraceHash => _world.Driver.Trace.Value;

    /// <summary>Adds a node and starts it.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="roles">Creates its roles, at this start and after each restart.</param>
    /// <param name="holdOwnMessages">Whether messages between its own roles via <see cref="NodeStart.Peer"/> wait as well.</param>
    public void AddNode(string name, Func<NodeStart, IEnumerable<SimulatedRole>> roles, bool holdOwnMessages = false)
    {
        using var _ = _world.Driver.Enter();
        _world.AddNode(new SimulatedNode(_world, name, roles) { HoldsOwnMessages = holdOwnMessages });
    }

    /// <summary>
    /// Adds a node whose only role, <c>client</c>, keeps the messages that it receives. See <see cref="Send"/> and <see cref="Received"/>.
    /// </summary>
    public void AddClient(string name)
    {
        var received = new List<object>();
        _world.Received.Add(name, received);
        AddNode(name, _ => [new SimulatedRole("client", Props.Create(typeof(Recorder), received))]);
    }

    /// <summary>A client sends a message to a role; it waits in <see cref="InFlight"/> like any other.</summary>
    public void Send(string client, string node, string role, object message)
    {
        using var _ = _world.Driver.Enter();
        var up = _world.Up(client);
        var self = up.Role("client");
        up.System.Provider.ResolveActorRef(SimulatedNode.PathOf(node, role)).Tell(message, self);
        _world.Driver.RunReady();
    }

    /// <summary>The messages that a client has received, in order.</summary>
    public IReadOnlyList<object> Received(string client) =>
        _world.Received.TryGetValue(client, out var received) ? received : throw new ArgumentException($"unknown client {client}");

    /// <summary>Sends a node-local message to a role.</summary>
    public void Tell(string node, string role, object message)
    {
        using var _ = _world.Driver.Enter();
        Happened?.Invoke(new ToldDirectly(Now, node, role, message));
        _world.Checks.Injected(message);
        _world.Tell(node, role, message);
        _world.Driver.RunReady();
        _world.Checks.ThrowIfViolated();
    }

    /// <summary>Sends a node-local request to a role. Returns the replies, if any, that need neither the network nor time.</summary>
    public IReadOnlyList<object> Ask(string node, string role, object question)
    {
        using var _ = _world.Driver.Enter();
        Happened?.Invoke(new ToldDirectly(Now, node, role, question));
        _world.Checks.Injected(question);
        var replies = _world.Up(node).Ask(role, question);
        _world.Checks.ThrowIfViolated();
        return replies;
    }

    /// <summary>A role of a node that is up.</summary>
    internal IActorRef Role(string node, string role) => _world.Up(node).Role(role);

    /// <summary>Delivers a message, and runs the receiving node until it is idle.</summary>
    /// <exception cref="ArgumentException">No pending message has this id.</exception>
    public void Deliver(long id)
    {
        using var _ = _world.Driver.Enter();
        _world.Deliver(id);
        _world.Checks.ThrowIfViolated();
    }

    /// <summary>Drops a message.</summary>
    /// <exception cref="ArgumentException">No pending message has this id.</exception>
    public void Drop(long id)
    {
        using var _ = _world.Driver.Enter();
        _world.Drop(id, "dropped");
    }

    /// <summary>Makes a second copy of a message.</summary>
    /// <returns>The copy's id.</returns>
    /// <exception cref="ArgumentException">No pending message has this id.</exception>
    public long Duplicate(long id)
    {
        using var _ = _world.Driver.Enter();
        return _world.Duplicate(id);
    }

    /// <summary>Delays a message. It arrives after the given time, unless it is delivered or dropped first.</summary>
    /// <exception cref="ArgumentException">No pending message has this id.</exception>
    public void Delay(long id, TimeSpan delay)
    {
        using var _ = _world.Driver.Enter();
        _world.Delay(id, delay);
    }

    /// <summary>Advances time and fires due timers. New messages stay pending; delayed ones arrive when due.</summary>
    public void Advance(TimeSpan by) => RunTo(Now + by, false);

    /// <summary>Advances time like <see cref="Advance"/>, and delivers every message as soon as it is sent.</summary>
    public void RunFor(TimeSpan by) => RunTo(Now + by, true);

    /// <summary>Delivers pending and new messages in order, until only delayed ones remain. Time does not advance.</summary>
    /// <param name="limit">The maximum number of messages to deliver.</param>
    /// <returns>The number of messages that were delivered.</returns>
    /// <exception cref="InvalidOperationException">Still not quiet after <paramref name="limit"/> messages.</exception>
    public int RunUntilQuiet(int limit = 100_000)
    {
        using var _ = _world.Driver.Enter();
        var delivered = _world.DeliverAll(limit);
        _world.Checks.ThrowIfViolated();
        return delivered;
    }

    /// <summary>Fires a timer without advancing time, for example to start an election.</summary>
    /// <exception cref="ArgumentException">There is no such timer.</exception>
    public void Fire(long timer)
    {
        using var _ = _world.Driver.Enter();
        _world.Driver.Fire(_world.FindTimer(timer));
        _world.Driver.RunReady();
        _world.Checks.ThrowIfViolated();
    }

    /// <summary>All timers of a node but its disk's, also those without a key, ordered by due time.</summary>
    internal IEnumerable<PendingTimer> TimersOf(string node) =>
        _world.Driver.CompactTimers().Where(timer => timer.Owner?.Node.Name == node && !timer.IsSync).Select(World.Describe);

    /// <summary>
    /// Advances time while all actors are paused. An actor resumes with its next message, and handles its overdue timers first. So no
    /// timer fires early, and no actor misses that its time is up: leases stay safe.
    /// </summary>
    internal void Pause(TimeSpan time) => _world.PauseUntil(Now + time);

    /// <summary>Pauses all actors until a timer is due, and resumes the one that has set it.</summary>
    internal void TimeOut(long timer)
    {
        using var _ = _world.Driver.Enter();
        _world.TimeOut(timer);
        _world.Checks.ThrowIfViolated();
    }

    /// <summary>Whether a node is up and waits for its disk.</summary>
    internal bool IsSyncing(string node) =>
        _world.Find(node) is { Current: not null, Disk: var disk } && disk.JournalTail.Unsynced + disk.SnapshotTail.Unsynced > 0;

    /// <summary>Completes a node's syncs that are in flight, without advancing time.</summary>
    internal void Sync(string node)
    {
        using var _ = _world.Driver.Enter();
        var life = _world.Up(node);
        foreach (var sync in _world.Driver.CompactTimers().Where(timer => timer.IsSync && timer.Owner == life)) _world.Driver.Fire(sync);
        _world.Driver.RunReady();
        _world.Checks.ThrowIfViolated();
    }

    /// <summary>Runs an action while <see cref="Happened"/> reaches only one observer, or none.</summary>
    internal T ObservedOnlyBy<T>(Action<SimulationEvent>? observer, Func<T> action)
    {
        var observers = Happened;
        Happened = observer;
        try
        {
            return action();
        }
        finally
        {
            Happened = observers;
        }
    }

    /// <summary>The number of a node's writes that a crash may lose, as they are not safe yet.</summary>
    internal int Unsynced(string node) => _world.Find(node).Disk.JournalTail.Unsynced;

    /// <summary>Whether a node is up.</summary>
    public bool IsUp(string node) => _world.Find(node).Current is not null;

    /// <summary>Crashes a node, which loses its memory and unsynced writes. Messages that it sent stay in flight.</summary>
    /// <param name="node">The node.</param>
    /// <param name="keepUnsynced">The number of the oldest unsynced writes that survive.</param>
    public void Crash(string node, int keepUnsynced = 0)
    {
        using var _ = _world.Driver.Enter();
        _world.Crash(node, keepUnsynced);
    }

    /// <summary>Starts a node that is down; its roles recover from its disk.</summary>
    public void Restart(string node)
    {
        using var _ = _world.Driver.Enter();
        _world.Restart(node);
        _world.Checks.ThrowIfViolated();
    }

    /// <summary>Erases the disk of a node that is down. For teaching: Paxos does not tolerate an acceptor that loses state.</summary>
    public void LoseDisk(string node)
    {
        using var _ = _world.Driver.Enter();
        _world.LoseDisk(node);
    }

    /// <summary>Drops all messages from one node to another, including those in flight.</summary>
    public void CutOneWay(string from, string to)
    {
        using var _ = _world.Driver.Enter();
        _world.Cut(from, to);
    }

    /// <summary>Drops all messages between two nodes, including those in flight.</summary>
    public void Cut(string a, string b)
    {
        CutOneWay(a, b);
        CutOneWay(b, a);
    }

    /// <summary>Undoes <see cref="Cut"/> and <see cref="CutOneWay"/> between two nodes.</summary>
    public void Heal(string a, string b)
    {
        using var _ = _world.Driver.Enter();
        _world.Heal(a, b);
        _world.Heal(b, a);
    }

    /// <summary>The durable events in a persistent actor's journal, in order.</summary>
    public IReadOnlyList<object> Journal(string node, string persistenceId)
    {
        using var _ = _world.Driver.Enter();
        var (found, reader) = (_world.Find(node), _world.Nodes.Values.FirstOrDefault(n => n.Current is not null)?.Current);
        if (reader is null) throw new InvalidOperationException("cannot read a journal: at least one node must be up to deserialize it");
        return [.. found.Disk.Journal(persistenceId).Events.Values.Select(e => e.Object.Load(reader.System))];
    }

    private void RunTo(TimeSpan until, bool deliver)
    {
        using var _ = _world.Driver.Enter();
        if (until < Now) throw new ArgumentOutOfRangeException(nameof(until), "time cannot go backwards");
        do
        {
            if (deliver) _world.DeliverAll(int.MaxValue);
            _world.Driver.RunReady();
        }
        while (_world.Driver.FireNext(until));
        _world.Driver.MoveTo(until);
        if (deliver) _world.DeliverAll(int.MaxValue);
        _world.Checks.ThrowIfViolated();
    }

    private sealed class Recorder(List<object> received) : UntypedActor
    {
        protected override void OnReceive(object message) => received.Add(message);
    }

    // ---- the messages that wait, and what becomes of them ----

    private sealed record InTransit(Frame Frame, MessageInFlight Message);

    private sealed class World(SteppingNetwork network, TimeSpan syncDelay, Config? config) : SimulatedWorld(null, config)
    {
        private readonly HashSet<(string From, string To)> _cut = [];
        private List<VirtualTimer> _overdue = []; // of paused actors

        public long Sent { get; private set; }

        public SortedDictionary<long, InTransit> Waiting { get; } = [];

        public SteppingChecks Checks { get; } = new(network);

        public List<RoleFailed> Failures { get; } = [];

        public List<string> Published { get; } = [];

        public Dictionary<string, List<object>> Received { get; } = [];

        private TimeSpan Now => Driver.Now;

        public static bool IsOfRole(VirtualTimer timer) =>
            timer.Owner is not null && timer.Key.Length > 0 && timer.Receiver.StartsWith("/user/node/", StringComparison.Ordinal);

        public static PendingTimer Describe(VirtualTimer timer) =>
            new(timer.Number, timer.Owner!.Node.Name, SimulatedNode.RoleOf(timer.Receiver), timer.Name, timer.Due) { Delay = timer.Delay };

        public SimulatedNode Find(string name) => Node(name);

        public void AddNode(SimulatedNode node)
        {
            Add(node);
            Start(node);
        }

        private void Start(SimulatedNode node)
        {
            node.Start();
            Tell(new NodeStarted(Now, node.Name, node.Starts));
            Driver.RunReady();
        }

        public override void Send(Frame frame)
        {
            var message = frame.InFlight(++Sent, Now) with { Content = frame.Bytes is { } bytes ? XxHash3.HashToUInt64(bytes) : 0 };
            Driver.Trace.Add(frame.From.Name);
            Driver.Trace.Add(frame.To);
            if (frame.Bytes is not null) Driver.Trace.Add(frame.Bytes);
            Waiting.Add(message.Id, new InTransit(frame, message));
            Checks.Sent(frame);
            Tell(new MessageLeft(Now, message));
            if (_cut.Contains((message.From, message.To))) Drop(message.Id, $"{message.From} is cut off from {message.To}");
        }

        public override SimulatedSystem SystemFor(Incarnation life) =>
            network.ReusesSystems ? SimulatedSystem.Ready(life, Config, isKept: true) : base.SystemFor(life);

        public override TimeSpan SyncDelay(SimulatedNode node) => syncDelay;

        public void Deliver(long id)
        {
            var (frame, message) = Take(id);
            if (!Nodes.TryGetValue(frame.To, out var node) || node.Current is not { } target)
            {
                Tell(new MessageDropped(Now, message, node is null ? $"there is no node {frame.To}" : $"{frame.To} is down"));
                return;
            }
            Tell(new MessageDelivered(Now, message));
            frame.Arrive(target);
            Driver.RunReady();
        }

        public int DeliverAll(int limit)
        {
            var delivered = 0;
            while (Next() is { } id)
            {
                if (delivered == limit)
                    throw new InvalidOperationException($"still not quiet after {limit} messages; the next is {Waiting[id].Message}");
                Deliver(id);
                delivered++;
            }
            return delivered;

            long? Next()
            {
                foreach (var (id, waiting) in Waiting)
                    if (waiting.Message.NotBefore <= Now) return id;
                return null;
            }
        }

        public void Drop(long id, string reason) => Tell(new MessageDropped(Now, Take(id).Message, reason));

        public long Duplicate(long id)
        {
            var original = Peek(id);
            var copy = original.Message with { Id = ++Sent };
            Waiting.Add(copy.Id, original with { Message = copy });
            Tell(new MessageDuplicated(Now, original.Message, copy));
            return copy.Id;
        }

        public void Delay(long id, TimeSpan delay)
        {
            var waiting = Peek(id);
            var delayed = waiting.Message with { NotBefore = Now + delay };
            Waiting[id] = waiting with { Message = delayed };
            Tell(new MessageDelayed(Now, delayed));
            Driver.Schedule(null, delay, null, null, null, () =>
            {
                if (Waiting.TryGetValue(id, out var still) && still.Message.NotBefore == delayed.NotBefore) Deliver(id);
            }, null);
        }

        public VirtualTimer FindTimer(long number) =>
            Driver.Timers.FirstOrDefault(timer => timer.Number == number) ?? throw new ArgumentException($"unknown timer {number}");

        public void PauseUntil(TimeSpan time)
        {
            Driver.MoveTo(time);
            _overdue = Driver.CompactTimers().FindAll(timer => timer is { Owner: not null, IsSync: false } && timer.Due <= Now);
        }

        public void TimeOut(long number)
        {
            var timer = FindTimer(number);
            PauseUntil(timer.Due);
            Resume(timer.Owner!.Node, timer.LocalActor);
            Driver.RunReady();
        }

        // A timer that tells no actor, such as that of an Ask, may belong to any actor of its node.
        private void Resume(SimulatedNode node, IActorRef? actor)
        {
            List<VirtualTimer>? due = null;
            foreach (var timer in _overdue)
                if (timer.Owner!.Node == node && timer.LocalActor?.Equals(actor) != false) (due ??= []).Add(timer);
            if (due is null) return;
            _overdue.RemoveAll(due.Contains);
            due.ForEach(Driver.Fire);
        }

        public void Crash(string name, int keepUnsynced)
        {
            Up(name);
            var node = Node(name);
            node.Crash();
            node.Synced(node.Disk.JournalTail.Crash(Math.Min(keepUnsynced, node.Disk.JournalTail.Unsynced)));
            node.Disk.SnapshotTail.Crash(0);
            Tell(new NodeCrashed(Now, name));
        }

        public void Restart(string name)
        {
            if (Node(name).Current is not null) throw new InvalidOperationException($"{name} is up: crash it first");
            Start(Node(name));
        }

        public void LoseDisk(string name)
        {
            if (Node(name).Current is not null) throw new InvalidOperationException($"{name} is up: crash it first");
            Node(name).Disk.Lose();
            Node(name).DisksLost++;
            Checks.DiskLost(name);
            Tell(new DiskLost(Now, name));
        }

        public void Cut(string from, string to)
        {
            Node(from);
            Node(to);
            if (!_cut.Add((from, to))) return;
            Tell(new LinkCut(Now, from, to));
            foreach (var lost in Waiting.Values.Where(w => w.Message.From == from && w.Message.To == to).ToList())
                Drop(lost.Message.Id, $"{from} is cut off from {to}");
        }

        public void Heal(string from, string to)
        {
            if (_cut.Remove((from, to))) Tell(new LinkHealed(Now, from, to));
        }

        public override void OnMultiPaxosRoles(string node, Configuration founding, DiskId disk, IEnumerable<(string, Type)> customRoles) =>
            Checks.Add(node, founding, disk, customRoles.ToDictionary());

        public override MultiPaxos.ProtocolReport ReportOf(Incarnation life, string group, string role) =>
            new ObservedReport(Checks.Observer!, life, role);

        public override void OnSynced(SimulatedNode node, IReadOnlyList<IDiskOperation> operations)
        {
            if (Checks.ObserverOf(node.Name) is not { } observer) return;
            foreach (var (_, payload) in RecordsOf(operations)) observer.Synced(node.Name, payload);
        }

        public override void OnTold(SimulatedNode node, ActorCell cell, Envelope envelope)
        {
            Resume(node, cell.Self);
            Checks.ObserverOf(node.Name)?.Told(node, cell.Self.Path, envelope, Driver.Running is not null);
            if (network.Happened is null || envelope.Sender is not { } sender || node.Current is not { } life) return;
            // Akka's own messages say nothing about the protocol.
            if (envelope.Message.GetType().Namespace is { } name && (name == "Akka" || name.StartsWith("Akka.", StringComparison.Ordinal)))
                return;
            var (from, to) = (sender.Path, cell.Self.Path);
            // A message from another node was seen when it left.
            if (Driver.Running is null && (from.Address != to.Address || sender is SimulatedLink)) return;
            var (fromRole, toRole) = (life.Speaker(from), SimulatedNode.RoleOf(to.ToStringWithoutAddress()));
            if (fromRole.StartsWith('/') || toRole.StartsWith('/') || fromRole == toRole) return;
            Tell(new ToldWithinNode(Now, node.Name, fromRole, toRole, envelope.Message));
        }

        public override void OnTimer(SimulatedNode node, VirtualTimer timer)
        {
            if (network.Happened is not null && IsOfRole(timer))
                Tell(new TimerDue(Now, node.Name, SimulatedNode.RoleOf(timer.Receiver), timer.Key));
        }

        public override void OnFailed(SimulatedNode node, string role, Exception cause)
        {
            var failed = new RoleFailed(Now, node.Name, role, cause);
            Failures.Add(failed);
            Tell(failed);
        }

        public override void OnPublished(SimulatedNode node, object what)
        {
            if (what is not MultiPaxos.MessageSent) Published.Add($"{node.Name}: {what}");
        }

        private InTransit Peek(long id) =>
            Waiting.TryGetValue(id, out var waiting) ? waiting : throw new ArgumentException($"no message {id} is in flight");

        private InTransit Take(long id)
        {
            var waiting = Peek(id);
            Waiting.Remove(id);
            return waiting;
        }

        private void Tell(SimulationEvent what) => network.Happened?.Invoke(what);
    }
}
