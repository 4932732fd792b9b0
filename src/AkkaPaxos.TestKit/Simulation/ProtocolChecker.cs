using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>The order in which replicas execute operations.</summary>
public enum ExecutionOrder
{
    /// <summary>All replicas execute all operations in the same order.</summary>
    Total,

    /// <summary>Only operations with a common key have the same order everywhere; see <see cref="IKeyedStateMachine"/>.</summary>
    PerKey,
}

/// <summary>
/// Checks the invariants of a protocol variant during a simulated run. It sees every message and every durable journal event of one group,
/// on all nodes. Each run creates its own instance, so a subclass needs a public constructor without parameters.
/// </summary>
/// <remarks>Nodes are named n1, n2 and so on. Any other name belongs to clients.</remarks>
public abstract class ProtocolChecker
{
    private ClusterObserver? _observer;

    /// <summary>The invariants that this checker adds: each one's name, such as <c>EP1</c>, and its statement.</summary>
    public virtual IReadOnlyDictionary<string, string> Invariants => new Dictionary<string, string>();

    /// <summary>The order that the variant guarantees. The built-in workload checks only that order, and linearizability.</summary>
    public virtual ExecutionOrder Order => ExecutionOrder.Total;

    /// <summary>The latest chosen configuration.</summary>
    protected Configuration Members => Observer.Members;

    private ClusterObserver Observer => _observer ?? throw new InvalidOperationException($"{GetType().Name} is not part of a run yet");

    /// <summary>Called when a role sends a message, which may still be lost. The two nodes can be the same.</summary>
    public virtual void OnSent(string sender, string receiver, object message)
    {
    }

    /// <summary>Called when a journal event or snapshot has become durable on a node.</summary>
    public virtual void OnStored(string node, object record)
    {
    }

    /// <summary>Called when a node has lost everything that it had stored.</summary>
    public virtual void OnDiskLost(string node)
    {
    }

    /// <summary>Called at the end of a seeded run, after the faults have ended and the replicas have converged.</summary>
    public virtual void OnConverged()
    {
    }

    /// <summary>
    /// For variants in which slots have owners, returns the slots that a message skips; otherwise null. The owner never proposes in a
    /// skipped slot, which is decided once a higher slot is chosen under the same ballot.
    /// </summary>
    public virtual SkippedSlots? SkippedBy(object message) => null;

    /// <summary>Whether a pvalue is chosen once these acceptors have stored it. Override it if the variant has its own quorums.</summary>
    /// <param name="pvalue">The pvalue.</param>
    /// <param name="acceptors">The acceptors that have stored it, on the disks recorded in the log.</param>
    /// <param name="governing">The configuration of the pvalue's slot.</param>
    public virtual bool IsChosen(PValue pvalue, IReadOnlySet<NodeId> acceptors, Configuration governing) =>
        governing.Phase2.IsMetBy(acceptors);

    /// <summary>Whether a ballot may start phase 2 once these acceptors have promised it (M1).</summary>
    /// <param name="ballot">The ballot.</param>
    /// <param name="acceptors">The acceptors that have stored a promise of it, on the disks recorded in the log.</param>
    /// <param name="governing">The configuration of the slot that phase 2 is for.</param>
    public virtual bool IsAdopted(Ballot ballot, IReadOnlySet<NodeId> acceptors, Configuration governing) =>
        governing.Phase1.IsMetBy(acceptors);

    /// <summary>Counts an event among the run's checks, to show that runs exercise it.</summary>
    protected void Count(string name) => Observer.Count(name);

    /// <summary>
    /// Reports that a node knows a client's command to be committed, for <see cref="LatencyKind.Commit"/>. Only a variant that commits
    /// commands before it can execute them needs this. Every command that starts later must be ordered after this one. The
    /// earliest report counts.
    /// </summary>
    protected void ReportCommitted(string node, Command command) =>
        Observer.Latencies.Committed(ClusterObserver.IdOf(node).Value, command);

    /// <summary>Counts a check of an invariant, and fails the run unless it holds.</summary>
    /// <param name="invariant">The invariant's name.</param>
    /// <param name="holds">Whether it holds.</param>
    /// <param name="describe">Describes the violation in one line.</param>
    protected void Check(string invariant, bool holds, Func<string> describe) => Observer.Check(invariant, holds, describe);

    /// <summary>Creates the checker of a run.</summary>
    /// <exception cref="ArgumentException">The class is not a checker with a public constructor without parameters.</exception>
    internal static ProtocolChecker Create(Type type, ClusterObserver observer)
    {
        if (!type.IsAssignableTo(typeof(ProtocolChecker)) || type.IsAbstract || type.GetConstructor([]) is null)
            throw new ArgumentException(
                $"class {type.FullName} must derive from ProtocolChecker and have a public constructor without parameters");
        var checker = (ProtocolChecker)Activator.CreateInstance(type)!;
        checker._observer = observer;
        return checker;
    }
}
