using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The peer that a replica receives the state from. Only that peer retains the snapshot and the log after it, so the fetcher stays with it
/// until the replica has caught up. The more it has sent, the longer it may be silent.
/// </summary>
/// <param name="node">The peer.</param>
/// <param name="receivedBytes">The bytes that it may have sent before this node restarted.</param>
internal sealed class TransferSource(NodeId node, long receivedBytes)
{
    // In progress intervals. The timeout grows by one for each interval with progress, or for each MiB of a resumed transfer.
    private const long MinTimeout = 30;
    private const long MaxTimeout = 3000;
    // Reports that waited while the replica was loading are outdated, so one interval is no proof.
    private const long CaughtUpIntervals = 3;

    private long _timeout = MinTimeout + (receivedBytes >> 20);
    private long _silent;
    private long _caughtUp;
    private bool _hasAdvanced;
    private bool _countsSilence;

    /// <summary>The peer.</summary>
    public NodeId Node => node;

    /// <summary>Whether the replica has caught up, or the peer has been silent for too long.</summary>
    public bool IsOver => _caughtUp >= CaughtUpIntervals || _silent >= Math.Min(_timeout, MaxTimeout);

    /// <summary>The peer has sent something useful.</summary>
    public void OnAdvanced() => _hasAdvanced = true;

    /// <summary>A peer has reported its progress.</summary>
    /// <param name="from">That peer.</param>
    /// <param name="isBehind">Whether it is behind this replica. Such a source may have lost its state, and need this node's.</param>
    public void OnReport(NodeId from, bool isBehind) => _countsSilence |= from != node || isBehind;

    /// <summary>
    /// Counts a progress interval. This node may be cut off, so silence counts only if another peer is reachable or the source is behind.
    /// </summary>
    /// <param name="isCaughtUp">Whether every peer has in memory what the replica lacks.</param>
    public void Tick(bool isCaughtUp)
    {
        _caughtUp = isCaughtUp ? _caughtUp + 1 : 0;
        if (_hasAdvanced) (_timeout, _silent) = (_timeout + 1, 0);
        else if (_countsSilence) _silent++;
        (_hasAdvanced, _countsSilence) = (false, false);
    }
}
