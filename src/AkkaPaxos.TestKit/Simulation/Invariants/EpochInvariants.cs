using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Checks epochs and masters (E1 to E3), and that a command which was reported as not executed never is (R5).</summary>
internal sealed class EpochInvariants(ClusterObserver observer)
{
    private readonly Dictionary<ulong, long> _named = []; // by entry
    private readonly HashSet<ulong> _refused = [];
    private readonly Dictionary<ulong, string> _notExecuted = [];

    /// <summary>The highest epoch that any client or master was told of.</summary>
    public long Epoch { get; private set; }

    /// <summary>A client is about to write an entry that names an epoch, or none.</summary>
    public void Named(ulong entry, long epoch)
    {
        if (epoch > 0) _named.Add(entry, epoch);
    }

    /// <summary>A client was told that its entry was not executed, as its epoch is over.</summary>
    public void Refused(string client, ulong entry, long epoch, long present)
    {
        _refused.Add(entry);
        observer.Check("E2", present > epoch && observer.Executions.FirstExecution(entry) is null,
            () => $"{client} was told that entry {entry:x} was not executed, because epoch {epoch} has ended (now {present})");
    }

    /// <summary>A session has reported that an entry was not executed, and never will be.</summary>
    public void NotExecuted(ulong entry, string reason)
    {
        _notExecuted.Add(entry, reason);
        observer.Check("R5", observer.Executions.FirstExecution(entry) is null,
            () => $"entry {entry:x} was executed, but its caller got: {reason}");
    }

    /// <summary>A client was told an epoch with the answer to a read.</summary>
    public void ReadIn(string client, long epoch, long floor)
    {
        observer.Check("E2", epoch >= floor, () => $"{client} read in epoch {epoch}, but epoch {floor} had already been observed");
        Epoch = Math.Max(Epoch, epoch);
    }

    /// <summary>A node is the master, while these others are, too.</summary>
    public void IsMaster(string node, long epoch, IReadOnlyList<string> others)
    {
        observer.Check("E3", others.Count == 0,
            () => $"{node} is the master in epoch {epoch}, but {string.Join(", ", others)} still is");
        observer.Check("E3", epoch >= Epoch,
            () => $"{node} is the master in epoch {epoch}, but epoch {Epoch} had already been observed");
        Epoch = Math.Max(Epoch, epoch);
    }

    /// <summary>A replica is the first to execute an entry.</summary>
    public void CheckFirstExecution(string node, ulong entry, AppliedAt at)
    {
        if (_notExecuted.TryGetValue(entry, out var reason))
            observer.Check("R5", false, () => $"{node} executed entry {entry:x} after its caller got: {reason}");
        if (_named.TryGetValue(entry, out var epoch))
            observer.Check("E2", epoch == at.Epoch && !_refused.Contains(entry),
                () => $"{node} executed entry {entry:x}, which is fenced to epoch {epoch}, in epoch {at.Epoch}");
    }

    public void CheckAccepted(string node, PValue pvalue)
    {
        if (pvalue.Value.Stamp is { } stamp)
            observer.Check("E1", stamp.Epoch <= pvalue.Ballot.Epoch,
                () => $"{node} accepted {pvalue.Value} in slot {pvalue.Slot} under {pvalue.Ballot}, which precedes its epoch");
    }
}
