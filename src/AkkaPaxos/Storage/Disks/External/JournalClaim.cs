using System.Reflection;
using System.Text;
using AkkaPaxos.Journal;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Storage;

namespace AkkaPaxos.Node;

/// <summary>
/// Records in an external journal which process and which service own a node's persistence ids. They contain only the group and the node
/// id, so two services on one table would otherwise share their state.
/// </summary>
/// <remarks>
/// The owner is recognized by a file in its data directory, so it can be renamed, or by its name, so that directory can change. The file is
/// also its lock. Each start claims again, which stops an earlier process (<see cref="ClaimFence"/>).
/// </remarks>
/// <param name="journal">The journal.</param>
/// <param name="service">The service's name; null if the journal was configured for the node, which then owns whatever it finds.</param>
internal sealed class JournalClaim(JournalAccess journal, string? service)
{
    public const string Superseded = "another process has started as this node on the same journal; run one process per node id";

    private const string WithDirectory = " with the data directory ";

    private static readonly string OwnProgram = Uri.EscapeDataString(Assembly.GetEntryAssembly()?.GetName().Name ?? "");

    /// <param name="Token">Names the owner's file.</param>
    /// <param name="Start">Identifies one start: "RANDOM/PROGRAM". Release 0efa1ac4 writes only the first part.</param>
    /// <param name="Name">The service and, if it is set, the data directory; empty if the node has no service.</param>
    private sealed record Owner(string Token, string Start, string Name)
    {
        public string Service => Name.Split(WithDirectory, 2)[0];

        public string? Directory => Name.Split(WithDirectory, 2).ElementAtOrDefault(1);

        public string? Program => Start.Split('/').ElementAtOrDefault(1);
    }

    /// <summary>The claim on a group, or on all groups of an entity type.</summary>
    private sealed record Claim(string Group, long LastSequenceNr, Owner? Owner);

    private readonly NodeSettings _node = journal.Node;
    private readonly HashSet<Owner> _predecessors = [];
    private List<Claim> _claims = [];
    private Owner? _self;
    private JournalUse? _use;

    /// <summary>The position of each claim after <see cref="Take"/>, by persistence id.</summary>
    public Dictionary<string, long> SequenceNrs => _claims.ToDictionary(claim => IdOf(claim.Group), claim => claim.LastSequenceNr);

    /// <summary>After <see cref="Take"/>, identifies the node's data in this journal. An emptied journal gets another.</summary>
    public string Token => _self!.Token;

    /// <summary>Whether <see cref="Read"/> has found that this service stores the node's data in a data directory instead.</summary>
    public bool HasOwnStorage { get; private set; }

    /// <summary>Identifies this deployment in a record of own storage: "PROGRAM NAME".</summary>
    public string Deployment => $"{OwnProgram} {Name}";

    private string Name =>
        _node.HasExplicitDirectory ? $"{service}{WithDirectory}{Path.TrimEndingDirectorySeparator(_node.DataDirectory)}" : $"{service}";

    /// <exception cref="Hocon.SettingException">The journal is unavailable.</exception>
    public JournalUse Read() => _use ??= journal.Retry(stores =>
    {
        _claims = [.. StorageRecords.GroupsOf(_node).Select(group => ReadClaim(stores, group))];
        var records = journal.RecordsIn(stores);
        HasOwnStorage = service is not null && records.WithOwnStorage.Any(IsSameService);
        if (_claims.Exists(IsForeign)) return JournalUse.Foreign;
        var claimed = _claims.Where(claim => claim.Owner is not null).Select(claim => claim.Group).ToHashSet();
        var unclaimed = _node.Groups.Where(group => !claimed.Contains(group.PartOf ?? group.Group));
        if (unclaimed.Any(stores.In(records.Generation).HasEntries)) return JournalUse.Unclaimed;
        return claimed.Count > 0 ? JournalUse.Ours : JournalUse.None;
    });

    /// <summary>The <see cref="Token"/> that the journal has; null if the node has never claimed it.</summary>
    /// <exception cref="Hocon.SettingException">The journal is unavailable.</exception>
    public string? ReadToken()
    {
        Read();
        return EarlierOwner?.Token;
    }

    private Owner? EarlierOwner => _claims.Find(claim => claim.Owner is not null && !IsForeign(claim))?.Owner;

    /// <summary>Claims the node's persistence ids.</summary>
    /// <returns>The lock; null if the data directory cannot be written.</returns>
    /// <exception cref="Hocon.SettingException">They belong to another service or process, or the journal is unavailable.</exception>
    public FileStream? Take()
    {
        if (Read() == JournalUse.Foreign && _node.Storage != StorageMode.TakeOver) throw Refuse(_claims.Find(IsForeign)!);
        var earlier = EarlierOwner;
        RequireEarlierData(earlier);
        var name = service is null ? earlier?.Name ?? "" : Name;
        _self = new Owner(earlier?.Token ?? $"{Guid.NewGuid():N}", $"{Guid.NewGuid():N}/{OwnProgram}", name);
        var held = Lock(ProofOf(_self, _node.DataDirectory));
        try
        {
            // The file names the last start in this directory, and the lock shows that it has ended.
            var ended = held is null ? null : new StreamReader(held).ReadToEnd();
            var mayOverlap = _claims.Exists(claim => claim.Owner is { } owner && owner.Start != ended);
            if (!TryRenew(journal)) throw StorageChoice.Refuse(Superseded);
            if (mayOverlap) Thread.Sleep(ClaimFence.Lease);
            if (held is not null) RecordStart(held, _self.Start);
        }
        catch
        {
            held?.Dispose();
            throw;
        }
        if (service is null) return held;
        if (_node.Storage == StorageMode.TakeOver)
            journal.Warn($"{StorageChoice.Key} = take-over lets node {_node.NodeId} use the data of any service; set it to host now");
        else if (_use == JournalUse.Unclaimed)
            journal.Warn($"node {_node.NodeId} has claimed its existing data in the application's journal for {Name}");
        return held;
    }

    /// <summary>Writes this process's claims that the journal lacks. It returns false if another process has claimed since.</summary>
    public bool TryRenew(JournalAccess access)
    {
        _claims = _claims.ConvertAll(known => access.Retry(stores =>
        {
            var claim = ReadClaim(stores, known.Group);
            if (claim.Owner is { } owner && !_predecessors.Contains(owner)) return claim;
            stores.Append(IdOf(claim.Group), $"{claim.LastSequenceNr + 1} {_self!.Token} {_self.Start} {_self.Name}");
            return ReadClaim(stores, claim.Group);
        }));
        return _claims.TrueForAll(claim => claim.Owner == _self);
    }

    // Tests often get a new database for each run, and keep the default directory.
    private void RequireEarlierData(Owner? owner)
    {
        var isOtherInstallation = owner is not null && _node.Storage != StorageMode.TakeOver
            && !File.Exists(ProofOf(owner, _node.DataDirectory));
        if (!(_use == JournalUse.None || isOtherInstallation) || !_node.HasExplicitDirectory
            || FolderLock.FindClaims(_node).FirstOrDefault(file => new FileInfo(file).Length > 0) is not { } earlier) return;
        var problem = $"node {_node.NodeId} has used an external journal before, but this one has "
            + $"{(isOtherInstallation ? "the data of another installation" : "none of its data")}; check the connection string and the "
            + "group names";
        // Operators of earlier releases reset such a node by emptying its database.
        if (service is null && !isOtherInstallation) journal.Warn(problem);
        else throw StorageChoice.Refuse($"{problem}, or delete {Path.GetFullPath(earlier)} to start without the earlier data");
    }

    private bool IsForeign(Claim claim)
    {
        if (service is null || claim.Owner is not { Name.Length: > 0 } owner) return false;
        if (owner.Name == Name || File.Exists(ProofOf(owner, _node.DataDirectory))) return false;
        // Each deployment may have its own directory. But services can share a default name, and one program can run for two tenants.
        var isSameProgram = owner.Service == service && (owner.Program ?? OwnProgram) == OwnProgram;
        return !isSameProgram || FolderLock.IsHeld(ProofOf(owner, owner.Directory ?? DataLocation.DefaultFor(_node.NodeId)));
    }

    // As for claims, a deployment with another directory must have the same program, because services can share a default name.
    private bool IsSameService(string deployment) => deployment.Split(' ', 2) is [var program, var name]
        && (name == Name || (program == OwnProgram && name.Split(WithDirectory, 2)[0] == service));

    private string ProofOf(Owner owner, string folder) => Path.GetFullPath(Path.Combine(folder, FolderLock.ClaimOf(_node, owner.Token)));

    private Exception Refuse(Claim claim) => StorageChoice.Refuse($"in the application's journal, node {_node.NodeId} of group "
        + $"{claim.Group} belongs to {claim.Owner?.Name}, and this is {Name}; for a separate service set own, and to replace that "
        + "service, stop it first and, if it was renamed, start this one once with take-over");

    private string IdOf(string group) => RoleContext.PersistenceId(group, _node.NodeId, "owner");

    // An entry is "NUMBER TOKEN START NAME". It counts only at the sequence number that its writer expected, so a race has one winner.
    private Claim ReadClaim(OfflineStores stores, string group)
    {
        var claim = new Claim(group, 0, null);
        stores.Replay(IdOf(group), (entry, number) =>
        {
            claim = claim with { LastSequenceNr = number };
            if ($"{entry}".Split(' ', 4) is not [var expected, var token, var start, var name] || expected != $"{number}") return;
            claim = claim with { Owner = new(token, start, name) };
            if (_self is null) _predecessors.Add(claim.Owner);
        });
        return claim;
    }

    private FileStream? Lock(string proof)
    {
        try
        {
            PrivateFiles.CreateDataDirectory(_node.DataDirectory);
            return FolderLock.TakeAsHolder(proof);
        }
        catch (FileInUseException)
        {
            throw FolderLock.InUse(_node.DataDirectory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // a node with external stores needs no writable disk
        }
    }

    private void RecordStart(FileStream held, string start)
    {
        try
        {
            RandomAccess.Write(held.SafeFileHandle, Encoding.ASCII.GetBytes(start), fileOffset: 0);
            RandomAccess.SetLength(held.SafeFileHandle, start.Length);
        }
        catch (IOException e)
        {
            journal.Warn($"node {_node.NodeId} cannot write {held.Name} ({e.Message}), which protects it from a wrong database; check "
                + "that disk");
        }
    }
}
