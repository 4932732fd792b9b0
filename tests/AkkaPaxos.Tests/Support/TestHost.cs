using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

/// <summary>A node whose peer table has these nodes as reachable.</summary>
internal sealed class TestHost(params int[] reachable) : IRoleHost
{
    public HashSet<int> Reachable { get; } = [.. reachable];

    public bool IsIdle { get; private set; }

    public bool IsPeriodic { get; private set; }

    public bool IsMonitored(NodeId node) => !IsPeriodic && Reachable.Contains(node.Value);

    public void SetPeerWithoutHeartbeats(bool isPresent) => IsPeriodic = isPresent;

    public void Publish(long slotOut, bool isIdle) => IsIdle = isIdle;
}
