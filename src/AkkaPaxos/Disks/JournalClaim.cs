using System.Diagnostics;
using System.Text;
using Akka.Actor;
using AkkaPaxos.Journal;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Storage;

namespace AkkaPaxos.Node;

/// <summary>What the application's journal has under a node's persistence ids.</summary>
internal enum JournalUse
{
    None,

    /// <summary>Data that an earlier release or a restore has written.</summary>
    Unclaimed,
    Ours,
    Foreign,
}

/// <summary>
/// Records in the application's journal which service owns a node's persistence ids. They contain only the group and the node id, so two
/// services on one table would otherwise share their state.
/// </summary>
/// <remarks>
/// The owner is recognized by a file in its data directory, so it can be renamed, or by its name and settings, so that directory can be
/// temporary. The file is also its lock. Each start claims again, which stops an earlier process (<see cref="FencedJournal"/>).
/// </remarks>
/// <param name="system">Has the journal as its default plugin.</param>
/// <param name="node">The node's settings.</param>
/// <param name="service">The name of the node's service.</param>
/// <param name="warn">Writes a warning to the node's log.</param>
internal sealed class JournalClaim(ActorSystem system, NodeSettings node, string service, Action<string> warn)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    private sealed record Owner(string Token, string Start, string Name);

    /// <summary>The claim on a group, or on all groups of an entity type.</summary>
    private sealed record Claim(string Group, long LastSequenceNr, Owner? Owner);

    private readonly string _name = node.HasExplicitDirectory
        ? $"{service} with the data directory {Path.TrimEndingDirectorySeparator(node.DataDirectory)}" : $"{service}";
    private List<Claim> _claims = [];
    private JournalUse? _use;

    /// <summary>How long the journal may be unavailable.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Ends the wait for the journal.</summary>
    public CancellationToken Stopping { get; init; }

    /// <summary>The position of each claim after <see cref="Take"/>, by persistence id.</summary>
    public Dictionary<string, long> SequenceNrs => _claims.ToDictionary(claim => IdOf(claim.Group), claim => claim.LastSequenceNr);

    private string ProofOf(Owner owner, string folder) => Path.GetFullPath(Path.Combine(folder, FolderLock.ClaimOf(node, owner.Token)));

    /// <exception cref="Hocon.SettingException">The journal is unavailable.</exception>
    public JournalUse Read() => _use ??= Retry(stores =>
    {
        _claims = [.. node.Groups.Select(group => group.PartOf ?? group.Group).Distinct().Select(group => ReadClaim(stores, group))];
        var claimed = _claims.Where(claim => claim.Owner is not null).Select(claim => claim.Group).ToHashSet();
        return _claims.Exists(IsForeign) ? JournalUse.Foreign
            : node.Groups.Any(group => !claimed.Contains(group.PartOf ?? group.Group) && stores.HasEntries(group)) ? JournalUse.Unclaimed
            : claimed.Count > 0 ? JournalUse.Ours : JournalUse.None;
    });

    /// <summary>Claims the node's persistence ids.</summary>
    /// <returns>The lock; null if the data directory cannot be written.</returns>
    /// <exception cref="Hocon.SettingException">They belong to another service or process, or the journal is unavailable.</exception>
    public FileStream? Take()
    {
        if (Read() == JournalUse.Foreign && node.Storage != StorageMode.TakeOver) throw Refuse(_claims.Find(IsForeign)!);
        // Tests often get a new database for each run, and keep the default directory.
        if (_use == JournalUse.None && node.HasExplicitDirectory
            && FolderLock.FindClaims(node).FirstOrDefault(file => new FileInfo(file).Length > 0) is { } earlier)
            throw StorageChoice.Refuse($"node {node.NodeId} has used the application's journal before, but that has none of its data; "
                + $"check the connection string and the group names, or delete {Path.GetFullPath(earlier)} to start without the data");
        var token = _claims.Find(claim => claim.Owner is not null && !IsForeign(claim))?.Owner!.Token;
        var self = new Owner(token ?? $"{Guid.NewGuid():N}", $"{Guid.NewGuid():N}", _name);
        var held = Lock(ProofOf(self, node.DataDirectory));
        try
        {
            // The file names the last start in this directory, and the lock shows that it has ended.
            var ended = held is null ? null : new StreamReader(held).ReadToEnd();
            var mayOverlap = _claims.Exists(claim => claim.Owner is { } owner && owner.Start != ended);
            _claims = _claims.ConvertAll(claim =>
                Retry(stores => Replace(stores, claim, self)) is var result && result.Owner == self ? result : throw Refuse(result));
            if (mayOverlap) Thread.Sleep(FencedJournal.Lease);
            if (held is not null) RecordStart(held, self.Start);
        }
        catch
        {
            held?.Dispose();
            throw;
        }
        if (node.Storage == StorageMode.TakeOver)
            warn($"{StorageChoice.Key} = take-over lets node {node.NodeId} use the data of any service; set it to host now");
        else if (_use == JournalUse.Unclaimed)
            warn($"node {node.NodeId} has claimed its existing data in the application's journal for {_name}");
        return held;
    }

    // A node that has used the default directory may be given one.
    private bool IsForeign(Claim claim) =>
        claim.Owner is { } owner && owner.Name != _name && !File.Exists(ProofOf(owner, node.DataDirectory))
        && !(owner.Name == service && File.Exists(ProofOf(owner, DataLocation.DefaultFor(node.NodeId))));

    private Exception Refuse(Claim claim) => StorageChoice.Refuse($"in the application's journal, node {node.NodeId} of group "
        + $"{claim.Group} belongs to {claim.Owner?.Name}, and this is {_name}; for a separate service set own, and if that service was "
        + "renamed or moved, stop it and start this one once with take-over");

    private string IdOf(string group) => RoleContext.PersistenceId(group, node.NodeId, "owner");

    // An entry is "NUMBER TOKEN START NAME". It counts only at the sequence number that its writer expected, so a race has one winner.
    private Claim ReadClaim(OfflineStores stores, string group)
    {
        var claim = new Claim(group, 0, null);
        stores.Replay(IdOf(group), (entry, number) => claim = new(group, number,
            $"{entry}".Split(' ', 4) is [var expected, var token, var start, var name] && expected == $"{number}"
                ? new(token, start, name) : claim.Owner));
        return claim;
    }

    private Claim Replace(OfflineStores stores, Claim claim, Owner self)
    {
        stores.Append(IdOf(claim.Group), $"{claim.LastSequenceNr + 1} {self.Token} {self.Start} {self.Name}");
        return ReadClaim(stores, claim.Group);
    }

    private FileStream? Lock(string proof)
    {
        try
        {
            PrivateFiles.CreateDirectory(node.DataDirectory);
            return FolderLock.TakeAsHolder(proof);
        }
        catch (FileInUseException)
        {
            throw FolderLock.InUse(node.DataDirectory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // a node in the application's journal needs no writable disk
        }
    }

    private void RecordStart(FileStream held, string start)
    {
        try
        {
            RandomAccess.Write(held.SafeFileHandle, Encoding.ASCII.GetBytes(start), fileOffset: 0);
        }
        catch (IOException e)
        {
            warn($"node {node.NodeId} cannot write {held.Name} ({e.Message}), which protects it from a wrong database; check that disk");
        }
    }

    // A database often starts together with its service.
    private T Retry<T>(Func<OfflineStores, T> call)
    {
        var elapsed = Stopwatch.StartNew();
        using var stores = new OfflineStores(system, Stopping) { Timeout = Timeout };
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return call(stores);
            }
            catch (IOException e)
            {
                if (elapsed.Elapsed + RetryInterval >= Timeout)
                    throw StorageChoice.Refuse($"node {node.NodeId} cannot check the application's journal for its data ({e.Message}); "
                        + "fix that journal, or set own if the node has never used it", e);
                if (attempt == 1) warn($"node {node.NodeId} is waiting for the application's journal: {e.Message}");
                Stopping.WaitHandle.WaitOne(RetryInterval);
            }
        }
    }
}
