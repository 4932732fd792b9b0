using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Shows the local leader that a remote one is alive, from an acceptor's requests. Safety does not depend on it.</summary>
/// <param name="self">The acceptor's node.</param>
internal sealed class LivenessHints(NodeId self)
{
    private const int BytesPerHeartbeat = 64 << 10;

    private long _bytesSinceHeartbeat;

    /// <summary>Takes the pvalue of an <see cref="Accept"/>.</summary>
    /// <returns>A message for the local leader, or null.</returns>
    public Heartbeat? Observe(PValue pvalue)
    {
        _bytesSinceHeartbeat += pvalue.Value.Encoded.Length;
        // A remote leader's heartbeats queue behind its values, so the values count as heartbeats.
        if (pvalue.Ballot.Leader == self || _bytesSinceHeartbeat < BytesPerHeartbeat) return null;
        _bytesSinceHeartbeat = 0;
        return new Heartbeat(pvalue.Ballot);
    }
}
