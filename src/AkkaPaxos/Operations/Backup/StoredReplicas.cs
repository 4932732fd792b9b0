using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>Reads what a node has stored of its groups, for a recovery. It changes nothing.</summary>
/// <param name="stores">The node's journal and snapshots.</param>
/// <param name="owner">The node.</param>
/// <param name="location">The full path of its data directory, or the name of its external stores.</param>
/// <param name="storesFolder">Where the stores are, which may be a temporary copy.</param>
internal sealed class StoredReplicas(OfflineStores stores, NodeId owner, string location, string storesFolder)
{
    private readonly List<string> _warnings = [];

    public NodeId Owner => owner;

    public string Location => location;

    /// <summary>For external stores, the directories that may have the state machines' own files; otherwise null.</summary>
    public IReadOnlyList<string>? Folders { get; init; }

    /// <inheritdoc cref="StorageRecords.Loss"/>
    public string? Loss { get; init; }

    public IEnumerable<string> Warnings => _warnings.Distinct();

    public bool Contains(string group) => stores.HasEntries(IdOf(group, "disk")) || stores.HasEntries(IdOf(group, "acceptor"));

    /// <summary>Whether the disk votes in the latest configuration that it knows. Any other replica may be incomplete.</summary>
    public bool IsVoter(string group) => ReadDisk(group) is { IsMember: true, Own: { } own } disk
        && (disk.Configurations?.Latest ?? disk.Founding)?.Counts(owner, own.Disk) != false;

    /// <summary>Whether the disk is still waiting to bootstrap or join a cluster.</summary>
    public bool IsBlank(string group) => !stores.HasEntries(IdOf(group, "acceptor")) && !ReadDisk(group).IsMember;

    /// <summary>The latest members that the disk knows.</summary>
    public IEnumerable<NodeId> ReadMembers(string group) => ReadConfiguration(group)?.Ids ?? [];

    /// <summary>The latest configuration that the disk knows; null if there is none.</summary>
    public Configuration? ReadConfiguration(string group)
    {
        try
        {
            var disk = ReadDisk(group);
            return disk.Configurations?.Latest ?? disk.Founding;
        }
        catch (IOException)
        {
            return null; // Read reports it
        }
    }

    private DiskMemory ReadDisk(string group)
    {
        var disk = DiskMemory.Empty;
        stores.Replay(IdOf(group, "disk"), (record, _) => disk = disk.With(record));
        return disk;
    }

    /// <exception cref="BackupException">The group cannot be read, or a protocol variant has written it.</exception>
    public SourceGroup Read(string group)
    {
        try
        {
            var (disk, acceptor, replica) = (ReadDisk(group), new DurableAcceptorState(owner), IdOf(group, "replica"));
            if (disk.Variant != "")
                throw new BackupException($"group {group} of {location} was written by the protocol variant {disk.Variant}, whose "
                    + "acknowledged writes recovery could lose; keep the directory, and restore a backup instead");
            var (executedBelow, hasStandard, custom) = (0L, false, (Type?)null);
            var gap = stores.ReplayAndFindGap(IdOf(group, "acceptor"), (record, sequenceNr) =>
            {
                acceptor.Replay(record, sequenceNr);
                hasStandard |= record is AcceptorAccepted or SlotsExecuted or AcceptorTruncated;
                if (!record.GetType().IsBuiltIn()) custom = record.GetType();
                foreach (var run in (record as AcceptorAccepted)?.Decided ?? (record as SlotsExecuted)?.Decided ?? [])
                    executedBelow = Math.Max(executedBelow, run.BelowSlot);
            });
            if (custom is not null && !hasStandard)
                throw new BackupException($"group {group} of {location} has the journal of a protocol variant ({custom.Name}), whose "
                    + "writes recovery would lose; keep the directory");
            var snapshot = stores.FindSnapshot(replica);
            if (custom is not null)
                _warnings.Add($"group {group} of {location}: a custom acceptor's events ({custom.Name}) are not carried over");
            else if (!hasStandard && snapshot.SlotOut <= 1)
                _warnings.Add($"group {group} of {location} has no snapshot and no accepted value, so no write is recovered");
            if (Loss is not null) _warnings.Add($"{location} has lost writes that it had acknowledged: {Loss}");
            if (gap is not null) _warnings.Add($"{location} has a gap in its journal: {gap}");
            var files = (Folders ?? [location]).Select(folder => Path.Combine(folder, $"{DataFolder.StateName}{disk.Own?.Disk}"));
            return new SourceGroup(snapshot.SlotOut, snapshot.Size > 0 ? ReadParts(replica, snapshot) : null)
            {
                Location = location,
                FoundingEpoch = disk.FoundingEpoch,
                Restores = disk.Restores,
                Owner = owner,
                Acceptor = acceptor,
                ExecutedBelow = Math.Max(executedBelow, acceptor.Executions.Digests.Keys.LastOrDefault()),
                Members = disk.Configurations?.Latest,
                StateFolder = files.FirstOrDefault(Directory.Exists),
                HasGoneBack = Folders is not null && (Loss ?? gap) is not null,
                Founding = disk.Founding ?? disk.Configurations?.Entries.Select(e => e.Configuration).FirstOrDefault(c => c.Version == 0),
            };
        }
        catch (Exception e) when (e is IOException or FormatException)
        {
            throw Unreadable(e, location, storesFolder, group);
        }
    }

    private IEnumerable<ReadOnlyMemory<byte>> ReadParts(string replica, SavedSnapshot snapshot)
    {
        using var parts = stores.ReadParts(replica, snapshot).GetEnumerator();
        while (MoveNext()) yield return parts.Current;

        bool MoveNext()
        {
            try
            {
                return parts.MoveNext();
            }
            catch (Exception e) when (e is IOException or FormatException)
            {
                throw Unreadable(e, location, storesFolder);
            }
        }
    }

    private string IdOf(string group, string role) => RoleContext.PersistenceId(group, owner, role);

    public static BackupException Unreadable(Exception cause, string location, string storesFolder, string? group = null) =>
        new($"{(group is null ? "" : $"group {group} of ")}{location} cannot be read: "
            + $"{cause.OneLine().Replace(storesFolder, location, StringComparison.Ordinal)}; keep the directory, and try another disk "
            + "or a backup");
}
