using System.Collections.Immutable;

namespace AkkaPaxos.Consensus;

/// <summary>
/// The protocol versions that a group's members report in their hellos. A node serves together with nodes of its own release and of the
/// previous one, so it may propose a record that only its own can execute once <see cref="Common"/> has reached it. Thread-safe.
/// </summary>
/// <param name="membership">The group's members.</param>
internal sealed class ClusterVersion(Membership membership)
{
    /// <summary>The version of the previous release, 1.4.0. A node that reports a lower one is refused.</summary>
    public const int Minimum = 13;

    /// <summary>The version of this release. A new kind of log record, or a new revision of typed execution, raises it.</summary>
    public const int Current = 14;

    private ImmutableDictionary<NodeId, int> _reported = ImmutableDictionary<NodeId, int>.Empty;

    /// <summary>The lowest version among the members. One that has not reported yet may run the previous release.</summary>
    public int Common => membership.Latest.Ids.Min(id => Volatile.Read(ref _reported).GetValueOrDefault(id, Minimum));

    /// <summary>Records the version in a node's latest hello.</summary>
    public void Report(NodeId node, int version) => ImmutableInterlocked.AddOrUpdate(ref _reported, node, version, (_, _) => version);
}
