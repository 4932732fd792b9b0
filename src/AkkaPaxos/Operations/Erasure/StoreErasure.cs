using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.Journal;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>The part of an erasure for what all groups share: the journal, the snapshot store and the data directory.</summary>
internal sealed class StoreErasure(PaxosNode node, Findings findings, CancellationToken cancellationToken)
{
    private const long ReserveBytes = 16 << 20;
    private const string Acceptor = "acceptor";

    private readonly ConcurrentDictionary<string, long> _lastFound = []; // by persistence id

    private string Folder => Path.GetFullPath(node.Settings.DataDirectory);

    private string JournalPlugin => PluginOf(PersistencePlugins.Of(node.System).Journal, "journal");

    private string SnapshotPlugin => PluginOf(PersistencePlugins.Of(node.System).Snapshots, "snapshot-store");

    /// <summary>Whether the journal still has a value of a slot below this one. Only the node's own journal is searched.</summary>
    /// <remarks>A journal deletes only a prefix, so a truncated slot stays if it was accepted after one that is still needed.</remarks>
    public async Task<bool> HasSlotBelowAsync(GroupRuntime group, long slot)
    {
        if (await FindLogAsync().ConfigureAwait(false) is not { } log) return false;
        var (id, hasSlot) = (RoleContext.PersistenceId(group.Settings.Group, node.Settings.NodeId, Acceptor), false);
        // While the entry that the previous poll has found is there, no other one need be read.
        if (_lastFound.TryGetValue(id, out var found)) await log.Replay(id, found, found, 1, Check).ConfigureAwait(false);
        if (!hasSlot) await log.Replay(id, 1, long.MaxValue, long.MaxValue, Check).ConfigureAwait(false);
        return hasSlot;

        void Check(Journal.LogEntry entry)
        {
            if (IsBelow(entry)) (hasSlot, _lastFound[id]) = (true, entry.SequenceNr);
        }

        bool IsBelow(Journal.LogEntry entry) => ReplayedEntry.Of(entry, node.System).Payload switch
        {
            AcceptorAccepted accepted => accepted.PValue.Slot < slot,
            SlotsExecuted executed => executed.Missed.Any(pvalue => pvalue.Slot < slot),
            _ => false,
        };
    }

    /// <summary>Why a database of this size must not be rewritten, which could fill the disk; null if there is room.</summary>
    public string? WhyNoRoomToRewrite(long bytes) => DiskSpace.Measure(node.Settings)?.Free < (2 * bytes) + ReserveBytes
        ? $"the disk of {Folder} lacks the room to rewrite a database, which is twice its size; enlarge the disk" : null;

    /// <summary>Rewrites the stores without what they have deleted, and reports the data that it must leave.</summary>
    /// <param name="destroyed">The lost nodes that need no report any more.</param>
    public async Task VacuumAsync(ICollection<string> destroyed)
    {
        if (node.Stores.Durability.Level == DurabilityLevel.InMemory) return;
        if (Directory.Exists(Folder))
        {
            foreach (var copy in DataFolder.FindCopies(Folder))
                findings.Add($"{copy} has an earlier copy of the node's data; delete it once the cluster is healthy and has a new backup");
            if (Directory.GetFiles(Folder, $"{PreparedStates.Prefix}*") is [var prepared, ..])
                findings.Add($"{prepared} has the state for a recovery of groups; repeat once the node has deleted it");
            ReportLostNodes(destroyed);
        }
        await AttemptAsync("journal", VacuumJournalAsync).ConfigureAwait(false);
        await AttemptAsync("snapshot store", VacuumSnapshotsAsync).ConfigureAwait(false);
    }

    private void ReportLostNodes(ICollection<string> destroyed)
    {
        var file = new MapFile(Folder);
        foreach (var lost in file.LoadLostNodes())
        {
            var name = lost.Address.Split('@')[^1];
            if (destroyed.Contains(name)) file.DeleteLostNode(lost.Id);
            else
                findings.Add(new ActivityProto.Finding
                {
                    Kind = ActivityProto.Finding.Types.Kind.Group,
                    Text = $"{name}: its groups were repaired on other nodes, but its disk still has them; start it again, or destroy "
                        + $"that disk and pass --destroyed {name}",
                });
        }
    }

    private async Task VacuumJournalAsync()
    {
        if (await FindLogAsync().ConfigureAwait(false) is not { } log)
        {
            ReportPlugin("journal");
            return;
        }
        await log.EraseDeletedAsync(cancellationToken).ConfigureAwait(false);
        var ids = await log.Ask(open => open.Index.LivePersistenceIds.ToList()).WaitAsync(cancellationToken).ConfigureAwait(false);
        var stored = ids.Select(id => RoleContext.FindGroupOf(id, node.Settings.NodeId, Acceptor)).OfType<string>();
        foreach (var group in stored.Except(node.Groups.Select(held => held.Settings.Group)))
            new GroupFindings(findings, group).AddOfNode("the node has data of a group that it does not run: the group is moving, "
                + "was removed from the configuration, or awaits `akkapaxos placement discard`");
    }

    private async Task VacuumSnapshotsAsync()
    {
        var config = node.System.Settings.Config;
        if (config.GetString($"{SnapshotPlugin}.class") != SqliteSnapshotStore.Name) ReportPlugin("snapshot store");
        else if (new FileInfo(Path.Combine(Folder, StoreFiles.SnapshotsName)) is { Exists: true } file
            && WhyNoRoomToRewrite(file.Length) is { } why)
            findings.Add(why);
        else
            await PersistencePlugins.SnapshotStoreOf(node.System).Ask<Akka.Done>(new VacuumFiles(), Timeout.InfiniteTimeSpan,
                cancellationToken).ConfigureAwait(false);
    }

    private void ReportPlugin(string store) => findings.Add(
        $"its {store} is another Akka.Persistence plugin, which may keep deleted rows; reclaim their space there, for example with VACUUM");

    private async Task AttemptAsync(string store, Func<Task> vacuum)
    {
        try
        {
            await vacuum().ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (OutOfMemoryException or OperationCanceledException))
        {
            findings.Add($"its {store} could not be rewritten: {e.OneLine()}");
        }
    }

    private async Task<LogWriter?> FindLogAsync() => JournalPlugin != LogJournal.PluginId ? null
        : (await Persistence.Instance.Apply(node.System).JournalFor(JournalPlugin)
            .Ask<OpenLog>(GetOpenLog.Instance, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false)).Writer;

    private string PluginOf(string chosen, string store) =>
        chosen.Length > 0 ? chosen : Durability.PluginOf(node.System.Settings.Config, store);
}
