using Akka.Persistence;

namespace AkkaPaxos.Node;

/// <summary>Selects snapshots by number and timestamp. All bounds are inclusive.</summary>
internal sealed record SnapshotRange(long MinNumber, long MaxNumber, long MinTicks, long MaxTicks)
{
    public static SnapshotRange Of(long number) => new(number, number, 0, long.MaxValue);

    public static SnapshotRange Of(SnapshotSelectionCriteria criteria) =>
        new(criteria.MinSequenceNr, criteria.MaxSequenceNr, criteria.MinTimestamp?.Ticks ?? 0, criteria.MaxTimeStamp.Ticks);
}
