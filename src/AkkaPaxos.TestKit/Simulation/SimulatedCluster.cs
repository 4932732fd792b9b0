using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Diagrams;
using AkkaPaxos.TestKit.Linearizability;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Messages of one class that one node has sent to another.</summary>
/// <param name="From">The role that sent the first of them: <c>leader</c> also for its scouts and commanders.</param>
/// <param name="To">The role that received the first of them.</param>
/// <param name="Messages">The number of messages.</param>
/// <param name="Bytes">The number of their bytes, without envelopes.</param>
public readonly record struct Traffic(string From, string To, long Messages, long Bytes);

/// <summary>
/// A whole cluster of real MultiPaxos roles on nodes n1, n2, ..., with clients, in virtual time and one thread. All faults, and the order
/// in which everything runs, follow from the seed alone. The invariants of docs/lab/simulation.md are checked at every step.
/// </summary>
public sealed class SimulatedCluster
{
    private readonly ClusterWorld _world;

    private SimulatedCluster(ClusterWorld world) => _world = world;

    /// <summary>Starts a cluster.</summary>
    /// <param name="seed">All chance comes from it.</param>
    /// <param name="nodes">The number of nodes.</param>
    /// <param name="settings">The faults and other settings; no faults by default.</param>
    /// <exception cref="ArgumentOutOfRangeException">There is no node.</exception>
    public static SimulatedCluster Start(int seed, int nodes = 3, SimulationSettings? settings = null) =>
        Start(seed, nodes, settings ?? SimulationSettings.Calm, false);

    /// <param name="seed">All chance comes from it.</param>
    /// <param name="nodes">The number of nodes.</param>
    /// <param name="settings">The faults and other settings.</param>
    /// <param name="keepsSystems">Whether to use actor systems of runs before this one, which ended in <see cref="End"/>.</param>
    internal static SimulatedCluster Start(int seed, int nodes, SimulationSettings settings, bool keepsSystems)
    {
        if (nodes < 1) throw new ArgumentOutOfRangeException(nameof(nodes), nodes, "a cluster has at least one node");
        ArgumentOutOfRangeException.ThrowIfLessThan(settings.Groups, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(settings.GroupSize ?? nodes, nodes);
        var world = new ClusterWorld(seed, nodes, settings, keepsSystems);
        world.Start();
        return new SimulatedCluster(world);
    }

    /// <summary>Ends the cluster. Its actor systems may then serve another run.</summary>
    internal void End() => _world.End();

    /// <summary>The virtual time since the start.</summary>
    public TimeSpan Now => _world.Driver.Now;

    /// <summary>The violations of invariants and other checks; empty where all is well.</summary>
    public IReadOnlyList<Violation> Violations => _world.Observer.Violations;

    /// <summary>The history of the simulation's own clients where no order explains it; null otherwise.</summary>
    public HistoryReport? Unexplained => _world.Unexplained;

    /// <summary>The number of times that each invariant was checked.</summary>
    public IReadOnlyDictionary<string, long> Checks => _world.Observer.Checks;

    /// <summary>The number of times that each kind of fault happened.</summary>
    public IReadOnlyDictionary<string, long> Faults => _world.Faults.Counts;

    /// <summary>
    /// The faults that have a number, in the order in which they happened: <c>crash.1</c>, as <see cref="SimulationSettings.Without"/>
    /// takes it.
    /// </summary>
    public IReadOnlyList<string> NumberedFaults => _world.Faults.Happened;

    /// <summary>A hash of all events, which is equal for equal seeds and settings, also in different processes.</summary>
    public ulong TraceHash => _world.Driver.Trace.Value;

    /// <summary>The number of messages that left a node.</summary>
    public long Messages => _world.Messages;

    /// <summary>The traffic from each node to each other one, the clients' node included, by the messages' classes; in no order.</summary>
    public IReadOnlyDictionary<(string From, string To, Type Message), Traffic> Traffic => _world.Traffic;

    /// <summary>
    /// The number of messages to actors that were not there, except those that are meant to be suppressed. It is 0 where no fault happens.
    /// </summary>
    public long DeadLetters => _world.DeadLetters;

    /// <summary>The number of mailbox runs, which take one message each.</summary>
    public long Steps => _world.Driver.Steps;

    /// <summary>The number of slots in which a value is chosen.</summary>
    public long Chosen => _world.Groups.Sum(g => g.Observer.Chosen);

    /// <summary>The number of operations that the simulation's own clients began.</summary>
    public long Operations => _world.Groups.Sum(g => g.Clients.Begun);

    /// <summary>The number of writes that were answered.</summary>
    public long Written => _world.Groups.Sum(g => g.Clients.Written);

    /// <summary>The number of linearizable reads that were answered.</summary>
    public long Read => _world.Groups.Sum(g => g.Clients.Read);

    /// <summary>
    /// The time that the cluster took, after the last fault, to answer every client and to bring all replicas to one slot; null before
    /// <see cref="Quiet"/>.
    /// </summary>
    public TimeSpan? Recovery { get; private set; }

    /// <summary>Where liveness is violated, the lowest slot that a replica still waits for; null otherwise.</summary>
    internal long? Hanging { get; private set; }

    /// <summary>The node whose leader is active, the one with the highest ballot where two believe that; null where none is.</summary>
    public string? Leader
    {
        get
        {
            using var _ = _world.Driver.Enter();
            return _world.Leader();
        }
    }

    /// <summary>Runs for that much virtual time, or until an invariant is violated.</summary>
    public void RunFor(TimeSpan time)
    {
        using var _ = _world.Driver.Enter();
        _world.RunTo(Now + time);
    }

    /// <summary>Runs until a condition holds, which is checked every 10 ms of virtual time.</summary>
    /// <returns>False where it did not hold within <paramref name="limit"/>, or an invariant is violated.</returns>
    public bool RunUntil(Func<bool> condition, TimeSpan limit)
    {
        for (var end = Now + limit; Violations.Count == 0 && Now < end; RunFor(TimeSpan.FromMilliseconds(10)))
            if (condition()) return true;
        return Violations.Count == 0 && condition();
    }

    /// <summary>
    /// Ends all faults. The cluster must then answer every client and bring all replicas to the same slot within
    /// <see cref="SimulationSettings.TimeToDecide"/>, or liveness is violated. After that the clients' history is checked.
    /// </summary>
    public void Quiet()
    {
        using var _ = _world.Driver.Enter();
        _world.EndFaults();
        var (from, until) = (Now, Now + _world.TimeToDecide);
        while (Violations.Count == 0 && _world.Unquiet() is { } group)
        {
            if (Now >= until)
            {
                Hanging = _world.LowestOpen(group);
                group.Observer.Violated("liveness",
                    $"{_world.TimeToDecide.TotalSeconds} s after the last fault: {_world.Describe(group)}");
            }
            else
            {
                _world.RunTo(Now + TimeSpan.FromMilliseconds(100));
            }
        }
        if (Violations.Count > 0) return;
        _world.Observer.Count(_world.Groups.All(g => g.Observer.CanDecide) ? "liveness" : "no disks left");
        Recovery = Now - from;
        _world.CheckWhole();
    }

    /// <summary>Runs with faults for that much virtual time, and then does <see cref="Quiet"/>.</summary>
    public SimulatedCluster Run(TimeSpan chaos)
    {
        RunFor(chaos);
        if (Violations.Count == 0) Quiet();
        return this;
    }

    /// <summary>
    /// Gives the cluster an operation of <see cref="SimulationSettings.StateMachine"/>, which is executed once, while the cluster runs.
    /// </summary>
    public SimulatedOperation Submit(ReadOnlyMemory<byte> operation) => Submit(operation, 1);

    /// <summary>The same for one of several groups, by its number from 1.</summary>
    public SimulatedOperation Submit(ReadOnlyMemory<byte> operation, int group) => Give(new SimulatedOperation(operation, false), group);

    /// <summary>
    /// Gives the cluster a linearizable read of <see cref="SimulationSettings.StateMachine"/>, which is answered while the cluster runs.
    /// </summary>
    public SimulatedOperation Ask(ReadOnlyMemory<byte> question) => Ask(question, 1);

    /// <summary>The same for one of several groups, by its number from 1.</summary>
    public SimulatedOperation Ask(ReadOnlyMemory<byte> question, int group) => Give(new SimulatedOperation(question, true), group);

    private SimulatedOperation Give(SimulatedOperation operation, int group)
    {
        using var _ = _world.Driver.Enter();
        _world.Give(operation, group);
        return operation;
    }

    /// <summary>Crashes a node.</summary>
    public void Crash(string node)
    {
        using var _ = _world.Driver.Enter();
        _world.Crash(node);
    }

    /// <summary>Starts a node that is down.</summary>
    public void Restart(string node)
    {
        using var _ = _world.Driver.Enter();
        _world.Restart(node);
    }

    /// <summary>Parts the nodes in <paramref name="side"/> from all others, clients excepted, until <see cref="Heal"/>.</summary>
    public void Partition(params string[] side)
    {
        using var _ = _world.Driver.Enter();
        _world.Partition(side);
    }

    /// <summary>Loses all messages from one node to another, until <see cref="Heal"/>. The other direction is not touched.</summary>
    public void Cut(string from, string to)
    {
        using var _ = _world.Driver.Enter();
        _world.Cut(from, to);
    }

    /// <summary>Ends every partition and cut.</summary>
    public void Heal()
    {
        using var _ = _world.Driver.Enter();
        _world.Heal();
    }

    /// <summary>Tells a role of a node something, as from within that node.</summary>
    /// <exception cref="InvalidOperationException">The node is down.</exception>
    public void Tell(string node, string role, object message)
    {
        using var _ = _world.Driver.Enter();
        _world.Tell(node, role, message);
    }

    /// <summary>
    /// Asks a role of a node directly, as from within that node. Returns the answers that need neither the network nor time, which may be
    /// none.
    /// </summary>
    /// <exception cref="InvalidOperationException">The node is down.</exception>
    public IReadOnlyList<object> Ask(string node, string role, object question)
    {
        using var _ = _world.Driver.Enter();
        return _world.Up(node).Ask(role, question);
    }

    /// <summary>
    /// Draws the latest events, <see cref="SimulationSettings.KeepEvents"/> of them, as a sequence diagram. Heartbeats and other messages
    /// that are sent again and again are left out.
    /// </summary>
    public string Draw(DiagramFormat format = DiagramFormat.Text) => _world.Events.Diagram().Draw(format);

    /// <summary>The last events, as many as were to be kept.</summary>
    internal Diagram Diagram => _world.Events.Diagram();

    /// <summary>Whether there is anything to draw.</summary>
    internal bool HasEvents => _world.Events.Any;
}
