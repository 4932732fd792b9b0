using AkkaPaxos.Journal;

namespace AkkaPaxos.Node;

/// <summary>
/// Records in the application's journal that a node has chosen its data directory without being told to. That directory may be temporary,
/// and the node's next process must then not serve an empty state.
/// </summary>
internal sealed class OwnStorageRecord(JournalAccess journal, JournalClaim claim, string service)
{
    private static readonly TimeSpan MaxStartDelay = TimeSpan.FromSeconds(15);

    private readonly NodeSettings _node = journal.Node;
    private readonly string _folder = Path.GetFullPath(journal.Node.DataDirectory);

    private string Loss => $"the application's journal shows that node {_node.NodeId} of {service} has stored its data in a data "
        + $"directory, but {_folder} does not have it";

    /// <summary>Checks and records the choice of a directory whose stores are not open yet.</summary>
    /// <exception cref="Hocon.SettingException">The node has lost its data and has no peers, or the journal is unavailable.</exception>
    public void PrepareDirectory(DataFolder folder)
    {
        var isNew = !DiskFolder.HasSegments(StoreFiles.LogIn(_folder));
        if (isNew && claim.HasOwnStorage)
        {
            RequirePeers("own");
            if (folder.SetAsideCount == 0) folder.SetAside(Loss);
        }
        folder.RecordOwnStorage();
        if (isNew) journal.Update(records => records.RecordOwnStorage(claim.Deployment));
        TryRecord();
        journal.Warn($"node {_node.NodeId} stores its data in {_folder}, not in the application's journal, and warns until "
            + $"{StorageChoice.Key} is set: set own if that directory outlives a deployment; otherwise restore a backup with host");
    }

    /// <summary>Checks a node that is about to use the application's journal.</summary>
    /// <inheritdoc cref="PrepareDirectory" path="/exception"/>
    public void PrepareJournal()
    {
        if (claim.Read() != JournalUse.None || !claim.HasOwnStorage || _node.Storage == StorageMode.TakeOver) return;
        RequirePeers("take-over");
        var generation = StorageRecords.GenerationAfter(0);
        journal.Update(records => records.RecordSetAside(generation, Loss));
    }

    private void RequirePeers(string startsEmpty)
    {
        if (_node.Groups.Any(group => group.Placed is null && group.Membership.Members.Count == 1))
            throw StorageChoice.Refuse($"{Loss}; put that directory back or restore a backup; for a separate service, or to start without "
                + $"the data, set {startsEmpty}");
        journal.Warn($"{Loss}, so it will only rejoin its peers; if no node has the data, restore a backup, or start a new cluster with "
            + $"empty directories and {StorageChoice.Key} = own");
    }

    // Release 0efa1ac4 and restores record nothing. A node that has its data starts even if the journal is unavailable, and its file
    // names the recorded deployment so that later starts do not wait for it.
    private void TryRecord()
    {
        var file = Path.Combine(_folder, DataFolder.OwnStorageName);
        try
        {
            if (File.ReadAllText(file) == claim.Deployment) return;
            using var stores = (journal with { Timeout = MaxStartDelay }).Open();
            journal.RecordsIn(stores).RecordOwnStorage(claim.Deployment);
            File.WriteAllText(file, claim.Deployment);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            journal.Warn($"node {_node.NodeId} cannot record in the application's journal where its data is ({e.Message}); its next "
                + "start retries");
        }
    }
}
