using System.Collections.Immutable;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// One start of a node on a disk, which lets other members distinguish the disk from an older copy. Starts are unique: a copy may reach the
/// same number, but with a different incarnation.
/// </summary>
/// <remarks>
/// A start in which no role ran keeps the previous number. Otherwise an older copy could overtake the current disk by restarting.
/// </remarks>
/// <param name="Disk">The disk.</param>
/// <param name="Number">The number of starts in which roles ran, including this one.</param>
/// <param name="Incarnation">A random id for this start.</param>
/// <param name="Before">The incarnations of the latest earlier starts with the same number.</param>
internal sealed record DiskStart(DiskId Disk, long Number, ulong Incarnation, ImmutableArray<ulong> Before = default)
{
    private const int MostBefore = 100;

    /// <summary>The incarnations of the latest earlier starts with the same number.</summary>
    public ImmutableArray<ulong> Before { get; } = Before.IsDefault ? [] : Before;

    /// <summary>The next start on the same disk.</summary>
    /// <param name="isDone">Whether roles may have run in this start.</param>
    /// <param name="incarnation">A new random number.</param>
    public DiskStart Next(bool isDone, ulong incarnation) => isDone
        ? new DiskStart(Disk, Number + 1, incarnation)
        : new DiskStart(Disk, Number, incarnation, [.. Before.TakeLast(MostBefore - 1), Incarnation]);

    /// <summary>Whether this start cannot follow the other: it belongs to another disk, or to a copy made before the other start.</summary>
    public bool IsRefutedBy(DiskStart other) =>
        Disk != other.Disk || Number < other.Number
            || (Number == other.Number && Incarnation != other.Incarnation && !Before.Contains(other.Incarnation));

    /// <inheritdoc/>
    public bool Equals(DiskStart? other) =>
        other is not null && (Disk, Number, Incarnation) == (other.Disk, other.Number, other.Incarnation);

    /// <inheritdoc/>
    public override int GetHashCode() => Incarnation.GetHashCode();

    /// <inheritdoc/>
    public override string ToString() => $"start {Number} of disk {Disk}";
}

/// <summary>In a node's disk journal: the disk has started. Nothing else of the node writes before.</summary>
/// <param name="Start">The start.</param>
/// <param name="IsAdopted">
/// Whether the disk takes part without having been founded: it was restored, or has promises from before disks had an identity.
/// </param>
/// <param name="WaitsForWelcome">Whether no role runs before <see cref="StartWelcomed"/>: always true.</param>
internal sealed record DiskStarted(DiskStart Start, bool IsAdopted, bool WaitsForWelcome = true) : IPaxosRecord
{
    /// <summary>The <see cref="ProtocolVariant.Name"/> of the roles in this start.</summary>
    internal string Variant { get; init; } = "";

    /// <summary>The runtime that executes the log in this start.</summary>
    internal RuntimeId Runtime { get; init; }
}

/// <summary>
/// In a node's disk journal: a majority has the latest start on record, and roles may run from here on. See <see cref="DiskStart"/>.
/// </summary>
internal sealed record StartWelcomed : IPaxosRecord;

/// <summary>
/// In the snapshot store: the disk that its journal is on, and the start that wrote this. The mark shows where journal and snapshots do not
/// belong together.
/// </summary>
/// <param name="Start">The start.</param>
internal sealed record DiskMark(DiskStart Start) : IPaxosRecord;

/// <summary>In a node's disk journal: the snapshot store holds the mark of this start, or of a later one.</summary>
/// <param name="Number">The start's number.</param>
internal sealed record DiskMarked(long Number) : IPaxosRecord;

/// <summary>In a node's disk journal: the one configuration that this disk can ever found a cluster with.</summary>
/// <param name="Configuration">All members with their disks.</param>
internal sealed record FoundingRecorded(Configuration Configuration) : IPaxosRecord
{
    /// <summary>The epoch at which a restored or recovered cluster began, which shows the newer of two clusters; otherwise 0.</summary>
    internal long Epoch { get; init; }
}

/// <summary>
/// In a node's disk journal: every member has recorded the same <see cref="FoundingRecorded"/>, so the cluster is founded.
/// </summary>
internal sealed record ClusterFounded : IPaxosRecord;

/// <summary>
/// In a node's disk journal: the disk was empty, and has joined a cluster that was founded without it. Its node's votes count once the log
/// knows the disk.
/// </summary>
/// <param name="Founding">The configuration that the cluster was founded with.</param>
internal sealed record ClusterJoined(Configuration Founding) : IPaxosRecord
{
    /// <summary>See <see cref="FoundingRecorded.Epoch"/>.</summary>
    internal long Epoch { get; init; }

    /// <summary>The restores that the cluster began with.</summary>
    internal RestoreIds Restores { get; init; } = RestoreIds.None;
}

/// <summary>
/// In a node's disk journal: the members, as far as the node's replica has executed the log. By them the node finds the others once all
/// founders are gone.
/// </summary>
/// <param name="Configurations">The <see cref="ConfigurationHistory.Abridged"/> history. Earlier releases wrote all of it.</param>
internal sealed record MembersChanged(IReadOnlyList<Governing> Configurations) : IPaxosRecord;

/// <summary>In a node's disk journal: another member was heard of with this start.</summary>
/// <param name="Node">The member.</param>
/// <param name="Start">Its latest start.</param>
internal sealed record PeerStarted(NodeId Node, DiskStart Start) : IPaxosRecord
{
    /// <summary>The restores that the node knew of by then.</summary>
    internal RestoreIds Restores { get; init; } = RestoreIds.None;
}

/// <summary>In a node's disk journal: the URL at which another member serves clients.</summary>
/// <param name="Node">The member.</param>
/// <param name="Url">The URL; empty if the member has been removed.</param>
internal sealed record PeerClientUrl(NodeId Node, string Url) : IPaxosRecord;

/// <summary>
/// What the records of a node's disk journal add up to: the disk's identity, the founding of its cluster, and the other members' disks. By
/// it the node knows an impostor's disk from a member's.
/// </summary>
internal sealed record DiskMemory : INodeMessage
{
    /// <summary>What an empty disk has on record: nothing.</summary>
    public static readonly DiskMemory Empty = new();

    /// <summary>The disk's latest start; null before the first.</summary>
    public DiskStart? Own { get; init; }

    /// <summary>Whether the disk takes part without having been founded; see <see cref="DiskStarted"/>.</summary>
    public bool IsAdopted { get; init; }

    /// <summary>The <see cref="ProtocolVariant.Name"/> of the latest start.</summary>
    public string Variant { get; init; } = "";

    /// <summary>The runtime of the latest start.</summary>
    public RuntimeId Runtime { get; init; }

    /// <summary>Whether roles may have run since the latest start.</summary>
    public bool IsWelcomed { get; init; }

    /// <summary>The latest start whose mark the snapshot store is known to hold; 0: none.</summary>
    public long Marked { get; init; }

    /// <summary>The configuration that the cluster was founded with, or is to be; null where the disk has none on record.</summary>
    public Configuration? Founding { get; init; }

    /// <summary>See <see cref="FoundingRecorded.Epoch"/>.</summary>
    public long FoundingEpoch { get; init; }

    /// <summary>The restores that this disk's history began with.</summary>
    public RestoreIds Restores { get; init; } = RestoreIds.None;

    /// <summary>Whether roles may have run on this disk, in any start.</summary>
    public bool HasRun => IsWelcomed || Own?.Number > 1;

    /// <summary>Whether the cluster of <see cref="Founding"/> is founded.</summary>
    public bool IsFounded { get; init; }

    /// <summary>Whether the disk has joined a cluster that was founded without it.</summary>
    public bool IsJoined { get; init; }

    /// <summary>The members as the node last knew them; null where they have never changed.</summary>
    public ConfigurationHistory? Configurations { get; init; }

    /// <summary>The latest start of each other member that the node has heard of.</summary>
    public ImmutableSortedDictionary<NodeId, DiskStart> Peers { get; init; } = ImmutableSortedDictionary<NodeId, DiskStart>.Empty;

    /// <summary>The latest client URL of each other member; empty for a removed one.</summary>
    public ImmutableSortedDictionary<NodeId, string> ClientUrls { get; init; } = ImmutableSortedDictionary<NodeId, string>.Empty;

    /// <summary>
    /// Whether the node has put an earlier disk aside. Then there is a cluster, and this disk founds none. The host knows this; the journal
    /// does not.
    /// </summary>
    public bool HasPredecessor { get; init; }

    /// <summary>
    /// Why nothing on this disk counts: half of it is missing, or older than the other half. Null where the disk is whole.
    /// </summary>
    public string? Unfit { get; init; }

    /// <summary>Null unless it is <see cref="Unfit"/> because its database lacks an acknowledged write.</summary>
    public Rollback? Rollback { get; init; }

    /// <summary>Whether the disk belongs to a cluster.</summary>
    public bool IsMember => Unfit is null && (IsFounded || IsAdopted || IsJoined);

    /// <summary>This memory with one more record of the journal.</summary>
    /// <exception cref="ArgumentException">The record is none of a disk's.</exception>
    public DiskMemory With(object record) => record switch
    {
        DiskStarted r => this with { Own = r.Start, IsAdopted = r.IsAdopted, IsWelcomed = false, Variant = r.Variant, Runtime = r.Runtime },
        StartWelcomed => this with { IsWelcomed = true },
        DiskMarked r => this with { Marked = r.Number },
        // A restore writes this record together with the first start, whose incarnation is random.
        FoundingRecorded { Epoch: > 0 } r when Own is { } first =>
            this with { Founding = r.Configuration, FoundingEpoch = r.Epoch, Restores = RestoreIds.Of(first.Disk, first.Incarnation) },
        FoundingRecorded r => this with { Founding = r.Configuration, FoundingEpoch = r.Epoch },
        ClusterFounded => this with { IsFounded = true },
        ClusterJoined r => this with { Founding = r.Founding, FoundingEpoch = r.Epoch, Restores = r.Restores, IsJoined = true },
        MembersChanged r => this with { Configurations = ConfigurationHistory.Of(r.Configurations) },
        PeerStarted r => this with { Peers = Peers.SetItem(r.Node, r.Start), Restores = Restores.With(r.Restores) },
        PeerClientUrl r => this with { ClientUrls = ClientUrls.SetItem(r.Node, r.Url) },
        _ => throw new ArgumentException($"{record} is not a disk record", nameof(record)),
    };

    /// <summary>
    /// The records that, followed by a <see cref="DiskStarted"/>, replace all earlier ones. They give the same memory whether or not those
    /// have been deleted yet, so they must be written together with that start.
    /// </summary>
    /// <param name="self">The disk's node.</param>
    public IEnumerable<IPaxosRecord> Checkpoint(NodeId self)
    {
        var disk = Own!.Disk;
        if (IsJoined) yield return new ClusterJoined(Founding!) { Epoch = FoundingEpoch, Restores = Restores };
        else if (Founding is not null)
        {
            // The id of the restore that wrote this disk is the incarnation of the start before its FoundingRecorded.
            foreach (var (_, restore) in Restores.Entries.Where(entry => entry.Disk == disk))
                yield return new DiskStarted(new DiskStart(disk, 1, restore), IsAdopted);
            yield return new FoundingRecorded(Founding) { Epoch = FoundingEpoch };
        }
        if (IsFounded) yield return new ClusterFounded();
        if (Marked > 0) yield return new DiskMarked(Marked);
        if (Configurations is not null) yield return new MembersChanged(Configurations.Abridged(self, disk).Entries);
        // Former members stay: an older copy of such a disk could still vote for a leader that lags behind its removal (S3).
        foreach (var (node, start) in Peers) yield return new PeerStarted(node, start) { Restores = Restores };
        foreach (var (node, url) in ClientUrls.Where(peer => peer.Value.Length > 0)) yield return new PeerClientUrl(node, url);
    }

    /// <summary>The disk that a member is known by; <see cref="DiskId.None"/> where none is known.</summary>
    public DiskId DiskOf(NodeId node) =>
        Configurations?.Latest.Find(node)?.Disk is { Value: > 0 } admitted ? admitted
        : Peers.TryGetValue(node, out var start) ? start.Disk : Founding?.Find(node)?.Disk ?? DiskId.None;

    /// <summary>Why a start that another member claims cannot be right; null where nothing speaks against it.</summary>
    public string? Refutes(NodeId node, DiskStart start)
    {
        var known = DiskOf(node);
        if (known != DiskId.None && known != start.Disk) return $"it has disk {start.Disk}, but is registered with disk {known}";
        return Peers.TryGetValue(node, out var latest) && latest.Disk == start.Disk && start.IsRefutedBy(latest)
            ? $"its start counter is {start.Number}, but was {latest.Number} in an earlier run: its data directory is an older copy"
            : null;
    }

    /// <summary>Whether another member's start can be right, and is not on record yet.</summary>
    public bool IsNews(NodeId node, DiskStart start) =>
        Refutes(node, start) is null && (!Peers.TryGetValue(node, out var latest) || latest != start);

    /// <summary>Whether a member's start can be right, and it or a restore is not on record yet.</summary>
    public bool IsNews(RecordPeer peer) =>
        IsNews(peer.Node, peer.Start) || (!Restores.Covers(peer.Restores) && Refutes(peer.Node, peer.Start) is null);

    /// <summary>Whether another member's client URL differs from the one on record.</summary>
    public bool IsNews(PeerClientUrl peer) => ClientUrls.GetValueOrDefault(peer.Node, "") != peer.Url;

    /// <summary>Whether these members are later ones than those on record.</summary>
    public bool IsNews(ConfigurationHistory configurations) => configurations.Latest.Version > (Configurations?.Latest.Version ?? 0);

    /// <summary>Why journal and snapshots do not belong together; null where they do.</summary>
    /// <param name="mark">The mark that the snapshot store holds; null where it holds none.</param>
    public string? WhyHalf(DiskStart? mark)
    {
        if (Own is null)
            return mark is null ? null : $"its snapshots belong to disk {mark.Disk}, but their journal is missing";
        if (mark is null)
            return Marked == 0 ? null : $"its journal belongs to disk {Own.Disk}, but the snapshots that it refers to are missing";
        if (mark.Disk != Own.Disk) return $"its journal belongs to disk {Own.Disk}, but its snapshots belong to disk {mark.Disk}";
        if (mark.Number < Marked) return $"its snapshots are an older copy (start {mark.Number}) than its journal (start {Marked})";
        return Own.IsRefutedBy(mark)
            ? $"its journal is an older copy (start {Own.Number}) than its snapshots (start {mark.Number})"
            : null;
    }
}
