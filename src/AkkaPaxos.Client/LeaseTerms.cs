using System.Runtime.Serialization;

namespace AkkaPaxos.Client;

/// <summary>
/// A lease was not renewed in time by the holder's own clock. It may expire at any moment: stop using the locks and keys that depend on it.
/// </summary>
public sealed class LeaseLostException : PaxosException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The lease, and how long it went without a renewal.</param>
    public LeaseLostException(string message) : base(message) { }

    private LeaseLostException(SerializationInfo info, StreamingContext context) : base(info, context) { }

    /// <inheritdoc/>
    public override bool IsOutcomeUnknown => true;
}

/// <summary>The latest terms of the leases that a client has granted or renewed, so that even a first renewal has a deadline.</summary>
internal sealed class LeaseTerms
{
    private const int MinPruningCount = 1024;

    private readonly Dictionary<long, LeaseTerm> _terms = [];
    private int _pruningCount = MinPruningCount;

    /// <summary>A lease's term; null if it is unknown or over.</summary>
    public LeaseTerm? Find(long id)
    {
        lock (_terms) return _terms.GetValueOrDefault(id) is { UntilLoss.Ticks: > 0 } term ? term : null;
    }

    public void Record(LeaseTerm term)
    {
        lock (_terms)
        {
            _terms[term.Id] = term;
            if (_terms.Count < _pruningCount) return;
            foreach (var (other, its) in _terms)
                if (its.UntilLoss == TimeSpan.Zero) _terms.Remove(other);
            _pruningCount = Math.Max(MinPruningCount, 2 * _terms.Count);
        }
    }

    public void Forget(long id)
    {
        lock (_terms) _terms.Remove(id);
    }
}
