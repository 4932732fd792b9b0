using System.Collections.Immutable;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>For each restored disk that a node knows of, the random id of the restore or recovery that wrote it.</summary>
/// <remarks>
/// Restoring the same source again repeats the disk ids, but not these. Invariant (P3): a node has recorded those of a majority before it
/// votes, so voters of two histories disagree about some disk. A disk that was restored late knows only its own, and can join either.
/// </remarks>
internal sealed record RestoreIds
{
    private readonly ImmutableSortedDictionary<ulong, ulong> _byDisk;

    private RestoreIds(ImmutableSortedDictionary<ulong, ulong> byDisk) => _byDisk = byDisk;

    public static RestoreIds None { get; } = new(ImmutableSortedDictionary<ulong, ulong>.Empty);

    /// <summary>The restore of each disk, in the order of the disks.</summary>
    public IEnumerable<(DiskId Disk, ulong Restore)> Entries => _byDisk.Select(id => (new DiskId(id.Key), id.Value));

    public static RestoreIds Of(DiskId disk, ulong restore) => new(None._byDisk.Add(disk.Value, restore));

    public bool ConflictsWith(RestoreIds other) => other._byDisk.Any(id => _byDisk.GetValueOrDefault(id.Key, id.Value) != id.Value);

    /// <summary>Whether the other has no further disks.</summary>
    public bool Covers(RestoreIds other) => other._byDisk.Keys.All(_byDisk.ContainsKey);

    /// <summary>Adds the other's further disks.</summary>
    public RestoreIds With(RestoreIds other) => Covers(other) ? this : new(other._byDisk.SetItems(_byDisk));

    public bool Equals(RestoreIds? other) => other is not null && _byDisk.SequenceEqual(other._byDisk);

    public override int GetHashCode() => _byDisk.Count;
}
