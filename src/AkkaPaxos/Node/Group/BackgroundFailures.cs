using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>A group's background work that keeps failing, which its status reports until the work succeeds. Thread-safe.</summary>
/// <remarks>The node stays ready: all nodes may share the cause, and they must keep serving and let a fix be rolled out.</remarks>
internal sealed class BackgroundFailures
{
    /// <summary>How often work must fail without a success in between. Fewer failures are only logged.</summary>
    public const int MinFailures = 5;

    private readonly Lock _lock = new();
    private readonly SortedDictionary<string, (long Count, string Cause)> _failing = new(StringComparer.Ordinal);

    /// <summary>Null if no work keeps failing.</summary>
    public string? Problem
    {
        get
        {
            lock (_lock)
                foreach (var (work, (count, cause)) in _failing)
                    if (count >= MinFailures) return $"{work} keeps failing: {cause}; it is being retried, see the node's log";
            return null;
        }
    }

    /// <param name="work">Its name for operators, such as "lease expiry".</param>
    /// <param name="cause">The failure.</param>
    public void RecordFailure(string work, Exception cause)
    {
        lock (_lock) _failing[work] = (_failing.GetValueOrDefault(work).Count + 1, cause.OneLine());
    }

    public void RecordSuccess(string work)
    {
        lock (_lock) _failing.Remove(work);
    }
}
