using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>A replica that orders values with a protocol of its own, and leaves its clients to a <see cref="ReplicaFrontend"/>.</summary>
/// <remarks>
/// Its cluster has fixed members and disks, and no snapshots. So its node runs no standard snapshotter, fetcher or admission role, and
/// simulations neither reconfigure it nor replace its disks.
/// </remarks>
public interface ILogReplica
{
    /// <summary>
    /// Clients of this node ask for a value to be appended to the log. The call is repeated until the value has been executed, so the
    /// replica may lose it, or append it more than once.
    /// </summary>
    void OnRequest(Value value);
}
