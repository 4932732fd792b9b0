using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>The introduction tells its node whether the roles may run on the node's disk.</summary>
/// <param name="MayRun">Whether a majority, this node among it, has this start of the disk on record.</param>
/// <param name="Problem">What the roles wait for, or why they must not run; null where they may.</param>
/// <param name="Unfit">
/// Why roles must not run on this disk whatever happens, and those that run must stop; null where nothing is wrong with it.
/// </param>
/// <param name="OthersSuffice">
/// Whether a majority of the members is there without this node. The cluster then needs nothing of what this disk holds, and would admit an
/// empty one.
/// </param>
/// <param name="OthersKnow">
/// Whether a majority has the latest members on disk. After a restart of all nodes, that majority waits for nobody who has been removed.
/// </param>
internal sealed record Admissibility(
    bool MayRun, string? Problem, string? Unfit = null, bool OthersSuffice = false, bool OthersKnow = false) : INodeMessage
{
    /// <summary>Whether the roles must not run whatever happens.</summary>
    public bool IsOver => Unfit is not null;

    /// <summary>Whether at least one other member of this cluster is serving, so that a replica could fetch its state.</summary>
    public bool AnotherServes { get; init; }

    /// <summary>Whether the node is to restart on a disk that has lost writes, as it would after a power failure.</summary>
    public bool IsNeededDespiteLoss { get; init; }
}

/// <summary>
/// Judges whether a node may vote with the disk that it has. A node with another disk, or an older copy, has forgotten promises (Paxos Made
/// Live 5.1). So a vote counts only with the disk that the log knows.
/// </summary>
/// <remarks>
/// Each node says in its hello what its own disk is and which disks it remembers of the others. <see cref="Founding"/> has empty disks
/// begin a cluster; <see cref="KnownStarts"/> finds older copies.
/// </remarks>
internal sealed class DiskStanding(PaxosSettings settings)
{
    private readonly Founding _founding =
        new(settings.NodeId, settings.Membership.Members, settings.Protocol.Window, settings.Membership.Latest.Quorums);
    private readonly KnownStarts _starts = new(settings.NodeId, settings.Membership);
    // The other members in the settings.
    private readonly NodeId[] _configured = [.. settings.Membership.Latest.Ids.Where(id => id != settings.NodeId)];
    private readonly SortedDictionary<NodeId, DiskClaim> _claims = [];
    // Members whose latest claim would have told of a later start of this disk.
    private readonly HashSet<NodeId> _compared = [];
    private bool _hasWaited;

    /// <summary>What this node's disk has on record; null before the disk has been read.</summary>
    public DiskMemory? Memory { get; private set; }

    /// <summary>The latest judgement.</summary>
    public Admissibility Now { get; private set; } = new(false, "its disk has not been read yet");

    /// <summary>What keeps this disk out of a cluster until an operator does something; null where nothing does.</summary>
    public string? Conflict { get; private set; }

    /// <summary>Whether this node has read all that its roles need from its disk.</summary>
    public bool IsSound { get; set; }

    private Configuration Latest => settings.Membership.Latest;

    private NodeId Self => settings.NodeId;

    // A disk that has recorded the initial members must finish the bootstrap.
    private bool MayBootstrap(DiskMemory memory) =>
        settings.Placed is { } placed ? placed.MayBootstrap || memory.Founding is not null
        : !memory.HasPredecessor && ((settings.MayBootstrap && IsBootstrapRequested) || memory.Founding is not null);

    private bool IsBootstrapRequested => settings.BootstrapRequest is not { IsMade: false }
        || _claims.Values.Any(claim => claim.Stage is DiskStage.Empty or DiskStage.Recorded);

    private bool AwaitsRequest(DiskMemory memory) => memory is { HasPredecessor: false, Founding: null } && !IsBootstrapRequested;

    /// <summary>Whether this disk or that of another member belongs to a cluster.</summary>
    public bool KnowsCluster => Memory is { IsMember: true } || _claims.Values.Any(claim => claim.Stage == DiskStage.Member);

    /// <summary>
    /// The other nodes that are known to wait for the first bootstrap. Null unless this node does, and knows of no existing cluster.
    /// </summary>
    public IReadOnlyList<NodeId>? Bootstrapping =>
        Memory is { } memory && !KnowsCluster && (MayBootstrap(memory) || AwaitsRequest(memory)) && Conflict is null && !Now.IsOver
            ? [.. _claims.Where(claim => HasNoCluster(claim.Value)).Select(claim => claim.Key)] : null;

    // A node that waits for the request reports no stage.
    private static bool HasNoCluster(DiskClaim claim) =>
        claim.Stage != DiskStage.Unknown || (!IsUnread(claim) && claim is { Founding: null, Configurations: null });

    /// <summary>Whether a reconfiguration has changed the members since the cluster was founded.</summary>
    public bool IsChanged => Latest.Version > 0;

    /// <summary>Whether this node can decide without any other.</summary>
    public bool IsSoleVoter => Latest.IsKeptBy(new HashSet<NodeId> { Self });

    // ---- what nodes say of their disks ----

    /// <summary>This node's disk has been read, or has recorded something.</summary>
    public void Remember(DiskMemory memory)
    {
        if (Memory is null && memory.IsMember) settings.BootstrapRequest?.Make();
        Memory = memory;
        _starts.Remember(memory);
    }

    /// <summary>
    /// Learns the latest members from a hello, whoever sends it. The members may have changed while this node was away, so that it knows
    /// neither the sender nor anybody else who is there.
    /// </summary>
    public void LearnMembers(DiskClaim? claim)
    {
        if (claim?.Configurations is { } configurations && IsOfThisCluster(claim)) settings.Membership.Learn(configurations);
    }

    /// <summary>Whether the claim proves that its disk belongs to this disk's cluster.</summary>
    /// <remarks>An adopted disk remembers no founding. The log has known that disk since, and members of the same log name it.</remarks>
    public bool IsOfThisCluster(DiskClaim? claim) => Memory is { IsMember: true } memory && claim is { Stage: DiskStage.Member }
        && !IsOfAnotherRestore(claim)
        && (memory.Founding is { } own && claim.Founding is { } founding ? founding.Equals(own) : NamesThisDisk(claim));

    /// <summary>Whether the claim proves that its disk belongs to another cluster than this one.</summary>
    /// <remarks>
    /// Adopted disks have no founding, and those that join them record a substitute. So nothing distinguishes two such clusters, but both
    /// differ from any that was bootstrapped or restored.
    /// </remarks>
    public bool IsForeign(NodeId from, DiskClaim? claim) =>
        Memory is { IsMember: true } memory && claim is { Stage: DiskStage.Member } or { Stage: DiskStage.Unknown, Founding: not null }
        && (IsOfAnotherRestore(claim) || HasForeignFounding(memory, from, claim));

    private bool IsOfAnotherRestore(DiskClaim claim) => _starts.Restores.ConflictsWith(claim.Restores);

    private bool HasForeignFounding(DiskMemory memory, NodeId from, DiskClaim claim) =>
        !Equals(memory.Founding, claim.Founding) && (IsIdentity(memory.Founding) || IsIdentity(claim.Founding))
        && !NamesThisDisk(claim) && Latest.Find(from)?.Disk != claim.Start.Disk;

    private static bool IsIdentity(Configuration? founding) =>
        founding is { Version: 0 } && founding.Members.All(m => m.Disk != DiskId.None);

    private bool NamesThisDisk(DiskClaim claim) => claim.Configurations?.Latest.Find(Self)?.Disk == Memory!.Own!.Disk;

    /// <summary>
    /// The member that sends a hello. One that was removed is found too, with the disk that it had: its vote may still be needed to decide
    /// the slots below its removal. A removed node ends by itself.
    /// </summary>
    public Member? Find(NodeId from, DiskClaim? claim) => Latest.Find(from)
        ?? (claim is not null && settings.Membership.History.FindLast(from) is { } last
            && (IsUnread(claim) || (claim.Stage == DiskStage.Member && (last.Disk == DiskId.None || last.Disk == claim.Start.Disk)))
            ? last : null);

    /// <summary>Whether a node has just started, and will report more once it has read its disk. A refusal would stop it.</summary>
    public static bool IsUnread(DiskClaim claim) => claim is { Stage: DiskStage.Unknown, Start.Disk.Value: 0 };

    /// <summary>
    /// Whether the sender belongs to a cluster that has this node as a member, while this disk belongs to none. Such a sender is no
    /// stranger, whatever this node's file says.
    /// </summary>
    public bool IsMemberOfTheirs(DiskClaim? claim) =>
        Memory is { IsMember: false } && claim is { Stage: DiskStage.Member }
            && (claim.Configurations?.Latest ?? claim.Founding)?.Find(Self) is { } own && settings.AddressOf(own) == settings.Address;

    /// <summary>Takes what another member says of its disk.</summary>
    /// <returns>Why that member's votes do not count; where they do, what this disk is to record.</returns>
    public (string? Reason, IReadOnlyList<RecordPeer> News) Claimed(NodeId from, DiskClaim claim)
    {
        _compared.Remove(from);
        _claims[from] = claim;
        if (Memory is { IsMember: false } && claim.Stage == DiskStage.Member) _starts.Compare(from, claim);
        if (Memory is not { IsMember: true } || claim.Stage == DiskStage.Unknown || IsLate(Memory, from, claim)) return (null, []);
        if (Against(from, claim) is { } reason) return (reason, []);
        // That disk is about to become a member's.
        if (claim.Stage != DiskStage.Member) return (null, []);
        // The claim has the members of that node's log, which may be ahead of this node's.
        if (claim.Configurations is { } configurations) settings.Membership.Learn(configurations);
        _compared.Add(from);
        return (null, _starts.Heard(from, claim));
    }

    // A founder's hello from before the founding may come after it: this node may have learned of the founding from a third one, and links
    // overtake remoting. A copy of the disk from that time says "empty" too, but in a further start.
    private static bool IsLate(DiskMemory memory, NodeId from, DiskClaim claim) =>
        claim.Stage == DiskStage.Empty && claim.Start.Disk == memory.Founding?.Find(from)?.Disk
        && (claim.Start.Before.IsEmpty || claim.Start == memory.Peers.GetValueOrDefault(from));

    /// <summary>What this node says of its own disk, with the members as far as the disk has them on record.</summary>
    /// <param name="reachable">The nodes that have sent a hello lately. Former members' starts are reported only for these.</param>
    public DiskClaim Claim(IEnumerable<NodeId> reachable)
    {
        var stage = Memory is null or { Unfit: not null } or { Own: null } || Now.IsOver ? DiskStage.Unknown
            : Memory.IsMember ? DiskStage.Member
            : Memory.Founding is not null ? DiskStage.Recorded
            : !MayBootstrap(Memory) ? DiskStage.Unknown
            : DiskStage.Empty;
        var own = Memory?.Own ?? new DiskStart(DiskId.None, 0, 0);
        HashSet<NodeId> current = [Self, .. Latest.Ids, .. reachable];
        KnownStart[] known = [.. _starts.Known.Where(start => current.Contains(start.Node))];
        // A disk of 1.4.0 has all configurations.
        return new DiskClaim(stage, own, _founding.Window, Memory?.Founding, known, Memory?.Configurations?.Abridged(Self, own.Disk))
        {
            Quorums = _founding.Quorums,
            IsSound = IsSound && !Now.IsOver,
            FoundingEpoch = Memory?.FoundingEpoch ?? 0,
            Restores = _starts.Restores,
        };
    }

    /// <summary>Why votes with another member's disk do not count; null where they do.</summary>
    private string? Against(NodeId from, DiskClaim claim)
    {
        var isAlike = Memory!.Founding is null || claim.Founding is null || Memory.Founding.Equals(claim.Founding);
        return claim.Stage == DiskStage.Empty || (claim.Stage == DiskStage.Recorded && !isAlike)
                ? $"its disk {claim.Start.Disk} is empty, but "
                    + $"{(Memory.DiskOf(from) is { Value: > 0 } disk ? $"it is registered with disk {disk}" : "a cluster already exists")}"
            : claim.Start.Disk == DiskId.None ? "it reports no disk id"
            : IsOfAnotherRestore(claim) ? "its disk belongs to another cluster, which was restored separately from the same source"
            : !isAlike || IsForeign(from, claim) ? "its disk belongs to another cluster, which was bootstrapped with different disks"
            : Memory.Refutes(from, claim.Start);
    }

    // ---- what follows from it ----

    /// <summary>What this disk is to record next, to found a cluster or to join one; null where there is nothing to do.</summary>
    /// <param name="refusedBy">The nodes that take this one for no member.</param>
    public INodeMessage? Next(IReadOnlyCollection<NodeId> refusedBy) =>
        Memory is null || Now.IsOver ? null : (MayBootstrap(Memory) ? _founding.Next(Memory, _claims) : null) ?? ToJoin(Memory, refusedBy);

    /// <summary>Updates <see cref="Now"/>.</summary>
    /// <param name="heard">The nodes that were heard of lately.</param>
    /// <param name="problems">What keeps other nodes from their work, as they say.</param>
    /// <param name="hasWaited">Whether nodes that are there have had the time to say hello.</param>
    public void Judge(IReadOnlySet<NodeId> heard, IReadOnlyDictionary<NodeId, string> problems, bool hasWaited)
    {
        _hasWaited = hasWaited;
        if (Memory is { IsMember: true }) ForgetDeparted(heard);
        Now = (Now.IsOver || Memory is null ? Now : Of(Memory, heard, problems, hasWaited)) with
        {
            OthersSuffice = OthersSuffice(heard),
            OthersKnow = Latest.IsKeptBy(OthersThatKnow().ToHashSet()),
            AnotherServes = Members(heard).Any(c => !IsOfAnotherCluster(c.Value) && Latest.Find(c.Key) is not null),
            IsNeededDespiteLoss = IsNeededDespiteLoss(heard),
        };
        if (Memory is { IsMember: true } or { Founding: not null })
            settings.Placed?.OnDiskJudged(Memory.Founding, MajorityKnows() ? Latest.Version : null);
    }

    private void ForgetDeparted(IReadOnlySet<NodeId> heard)
    {
        foreach (var node in _claims.Keys.Except(Latest.Ids).Except(heard).ToList())
        {
            _claims.Remove(node);
            _compared.Remove(node);
        }
    }

    // The first rule that applies decides, so each may assume that the earlier ones do not.
    private Admissibility Of(DiskMemory memory, IReadOnlySet<NodeId> heard, IReadOnlyDictionary<NodeId, string> problems, bool hasWaited)
    {
        Conflict = _founding.Conflict(memory, _claims);
        if (Conflict is not null && _claims.Values.Any(claim => claim.Stage == DiskStage.Member)) Conflict += settings.RemedyByNewMember;
        HashSet<NodeId> acknowledgedBy = [Self, .. _starts.OfSelf];
        return IfUnfit(memory, heard)
            ?? IfEmptyWithoutBootstrap(memory)
            ?? IfBootstrapping(memory, heard)
            ?? IfNotAdmitted(memory)
            ?? IfAlreadyRunning()
            ?? IfNotAcknowledged(acknowledgedBy, heard, problems)
            ?? IfSoleVoterMayBeStale(memory, acknowledgedBy, hasWaited)
            ?? IfSoleVoterMayBeForeign(acknowledgedBy, heard, hasWaited)
            ?? new Admissibility(true, null);
    }

    // ---- the rules; each returns null if it does not apply ----

    private Admissibility? IfUnfit(DiskMemory memory, IReadOnlySet<NodeId> heard) =>
        (memory.Unfit ?? _starts.Refuted ?? Foreign(heard) ?? SecondDisk(memory)) is { } unfit
            ? new(false, $"{unfit}: it does not vote or serve requests; {Remedy(heard)}", unfit) : null;

    // MayJoin relies on one peer, which may have missed the admission of this node's first disk.
    private string? SecondDisk(DiskMemory memory) => memory.IsJoined && settings.Registry.HasLogReplica
        && settings.Membership.History.FindLast(Self) is { Disk: var known } && known != DiskId.None && known != memory.Own!.Disk
            ? $"its disk {memory.Own.Disk} is new, but it is registered with disk {known}" : null;

    private Admissibility? IfEmptyWithoutBootstrap(DiskMemory memory)
    {
        if (memory.IsMember || MayBootstrap(memory)) return null;
        if (settings.Placed is not null) return new(false, "it is waiting for a member that has the group's data");
        if (memory.HasPredecessor)
            return new(false, "its old data was moved aside, so bootstrap is disabled: it is waiting to rejoin the existing cluster; "
                + "to bootstrap a new cluster, give it another data directory");
        if (AwaitsRequest(memory)) return new(false, Conflict ?? $"no reachable member has data of a cluster; {BootstrapRequest.Advice}");
        return new(false, "it has no data, and is waiting to join an existing cluster; check the data directory, or start a new cluster "
            + "with akkapaxos.bootstrap = on (for `akkapaxos etcd`: --initial-cluster-state=new)");
    }

    private Admissibility? IfBootstrapping(DiskMemory memory, IReadOnlySet<NodeId> heard) =>
        memory.IsMember ? null : new(false, Conflict ?? _founding.Waits(_claims, heard));

    // The roles run to catch up, but no quorum counts this disk.
    private Admissibility? IfNotAdmitted(DiskMemory memory) =>
        memory.IsJoined && !IsAdmitted(memory) ? new(Now.MayRun || HearsMajority(), WaitsForAdmission(memory)) : null;

    // The remaining rules guard only the start.
    private Admissibility? IfAlreadyRunning() => Now.MayRun ? new(true, null) : null;

    private Admissibility? IfNotAcknowledged(HashSet<NodeId> acknowledgedBy, IReadOnlySet<NodeId> heard,
        IReadOnlyDictionary<NodeId, string> problems) =>
        Latest.IsKeptBy(acknowledgedBy) ? null : new(false, WaitsForWelcome(acknowledgedBy, heard, problems));

    // This disk may be an older copy, from a time when this node alone voted.
    private static Admissibility? IfSoleVoterMayBeStale(DiskMemory memory, HashSet<NodeId> acknowledgedBy, bool hasWaited) =>
        acknowledgedBy.Count == 1 && !hasWaited && memory.Peers.Count > 0
            ? new(false, "it appears to be the only voter, and is waiting briefly for peers with a newer membership") : null;

    // This disk may have been restored by mistake, or its old cluster may be serving again.
    private Admissibility? IfSoleVoterMayBeForeign(HashSet<NodeId> acknowledgedBy, IReadOnlySet<NodeId> heard, bool hasWaited) =>
        acknowledgedBy.Count == 1 && !hasWaited && _configured.Any(node => !IsHeardAndNotForeign(node, heard))
            ? new(false, "it is the only voter, and is waiting briefly in case its peers serve as a different cluster") : null;

    private bool IsHeardAndNotForeign(NodeId node, IReadOnlySet<NodeId> heard) =>
        heard.Contains(node) && _claims.TryGetValue(node, out var claim) && claim.Stage != DiskStage.Unknown && !IsForeign(node, claim);

    // ---- whether the others can do without this disk ----

    private List<KeyValuePair<NodeId, DiskClaim>> Members(IReadOnlySet<NodeId> heard) =>
        [.. _claims.Where(c => c.Value is { Stage: DiskStage.Member, IsSound: true } && heard.Contains(c.Key))];

    private bool IsOfAnotherCluster(DiskClaim claim) =>
        IsOfAnotherRestore(claim) || (Memory?.Founding is { } own && claim.Founding is { } founding && !founding.Equals(own));

    // A single node may have the wrong disk itself; a majority has not, unless the placement or another majority vouches for this one (P3).
    private List<KeyValuePair<NodeId, DiskClaim>>? ForeignMajority(IReadOnlySet<NodeId> heard) =>
        Members(heard).Where(c => IsOfAnotherCluster(c.Value)).ToList() is { Count: > 0 } others && IsClusterOf(others, null)
            && !PlacementVouches(others) && !MajorityVouches(others, heard) ? others : null;

    // The placement knows only the initial members, which all restores of one source share.
    private bool PlacementVouches(List<KeyValuePair<NodeId, DiskClaim>> others) =>
        settings.Placed?.IsOnRecord(Memory!.Founding) == true && !others.TrueForAll(c => IsOfAnotherRestore(c.Value));

    // The other cluster's majority may be a single node. It still fences this cluster if it has replaced it.
    private bool MajorityVouches(List<KeyValuePair<NodeId, DiskClaim>> others, IReadOnlySet<NodeId> heard) =>
        !IsSoleVoter && others.TrueForAll(c => c.Value.FoundingEpoch <= Memory!.FoundingEpoch)
        && Latest.IsKeptBy(_compared.Where(heard.Contains).Append(Self).ToHashSet());

    private string? Foreign(IReadOnlySet<NodeId> heard) => ForeignMajority(heard) is { } others
        ? $"its disk {Memory!.Own!.Disk} belongs to a different cluster than nodes {string.Join(", ", others.Select(c => c.Key))}"
        : null;

    // Only an operator can choose between two histories. A restore is such a choice, so the disks that it has replaced may go.
    private string? WhyKept(List<KeyValuePair<NodeId, DiskClaim>> others)
    {
        var (own, theirs) = (Memory!.FoundingEpoch, others.Max(c => c.Value.FoundingEpoch));
        return own > theirs ? "its cluster is the newer one"
            : !Memory.HasRun ? null
            : IsSoleVoter ? "it has served as the only voter"
            : own == theirs && own > 0 ? "its cluster was restored separately and has served"
            : null;
    }

    private string Remedy(IReadOnlySet<NodeId> heard) => ForeignMajority(heard) is { } others && WhyKept(others) is { } why
        ? $"{why}, so it may hold acknowledged writes that they lack; either keep its history (stop those nodes, move their data away, "
            + "and restart them and this node) or keep theirs (stop this node, move its data away and start it again)"
        : Memory!.Rollback is { } rollback ? RemedyOf(rollback) : settings.RemedyOfLostDisk;

    private string RemedyOf(Rollback rollback)
    {
        if (rollback.IsTolerated) return "it will rejoin or restart by itself once it reaches a majority";
        var withMajority = settings.Recovers
            ? "it keeps its data, and rejoins with an empty disk once a majority of the other nodes is serving; without such a majority"
            : "it keeps its data; to rejoin, set akkapaxos.recover = automatic; if no majority of the other nodes is serving";
        return $"{withMajority}, stop all nodes, and either go back to the database that has the latest writes, or give those up by "
            + $"starting this node first with {LossId.Key} = {new LossId(Self, rollback.Code)} (AkkaPaxos:AcceptDataLoss in a service)";
    }

    private bool OthersSuffice(IReadOnlySet<NodeId> heard)
    {
        var members = Members(heard);
        var others = members.Where(c => IsOfAnotherCluster(c.Value)).ToList();
        return (ForeignMajority(heard) is not null && WhyKept(others) is null) || IsClusterOf([.. members.Except(others)], Latest);
    }

    // Rejoining with an empty disk loses nothing, so it is preferred. A node that is cut off cannot serve anyway, so it waits for that.
    private bool IsNeededDespiteLoss(IReadOnlySet<NodeId> heard)
    {
        if (Memory?.Rollback is not { IsTolerated: true }) return false;
        var canRejoin = settings.Recovers && OthersSuffice(heard);
        return !canRejoin && Latest.IsKeptBy(heard.Append(Self).ToHashSet());
    }

    private bool MajorityKnows() =>
        Latest.IsKeptBy(OthersThatKnow().Concat((Memory!.Configurations?.Latest.Version ?? 0) >= Latest.Version ? [Self] : []).ToHashSet());

    private IEnumerable<NodeId> OthersThatKnow() =>
        _claims.Where(c => (c.Value.Configurations?.Latest.Version ?? 0) >= Latest.Version).Select(c => c.Key);

    // The latest configuration that any of them names decides: a node that cannot read its disk knows only the members in its file. A node
    // counts only with the disk by which the log knows it, so one that is about to be readmitted does not count.
    private bool IsClusterOf(IReadOnlyList<KeyValuePair<NodeId, DiskClaim>> members, Configuration? known)
    {
        // An empty disk could not join such a cluster either: see ToJoin.
        if (members.All(c => FoundingOf(c.Value) is null)) return false;
        var latest = members.Select(c => c.Value.Configurations?.Latest ?? c.Value.Founding).Append(known).MaxBy(c => c?.Version ?? -1)!;
        return latest.Find(Self) is { } own && (own.Disk != DiskId.None || !own.Votes)
            && latest.IsKeptBy(members.Where(c => latest.Find(c.Key) is { } member
                && (member.Disk == DiskId.None || member.Disk == c.Value.Start.Disk)).Select(c => c.Key).ToHashSet());
    }

    // ---- an empty disk, and a cluster that is there ----

    // A voter joins with an empty disk only where the log knows its former one. Otherwise nothing tells a lost disk from a first one, and
    // an operator has to say that nothing was lost.
    private Join? ToJoin(DiskMemory memory, IReadOnlyCollection<NodeId> refusedBy) =>
        memory is not { IsMember: false, Unfit: null, Founding: null, Own: not null }
            || _starts.Refuted is not null || MustHearAll(memory) ? null
        : _claims.Where(c => c.Value.Stage == DiskStage.Member && FoundingOf(c.Value) is not null && !refusedBy.Contains(c.Key))
            .Where(c => settings.Placed?.MayJoin(c.Value.Founding) != false)
            .Select(c => new Join(FoundingOf(c.Value)!, c.Value.Configurations, c.Value.FoundingEpoch) { Restores = c.Value.Restores })
            .Where(MayJoin).MaxBy(j => (j.Epoch, j.Configurations?.Latest.Version ?? 0));

    // A custom protocol's votes do not name their disk, so only a node that has never had another one joins its cluster (M2).
    private bool MayJoin(Join cluster)
    {
        var known = (cluster.Configurations?.Latest ?? cluster.Founding).Find(Self);
        if (settings.Recovers) return known is null || known.Disk != DiskId.None || !known.Votes;
        return settings.Registry.Is<IReconfigurableReplica>("replica") && known is not null && cluster.Founding.Find(Self) is null
            && cluster.Configurations!.Entries.All(entry => entry.Configuration.Find(Self) is null or { Votes: false, Disk.Value: 0 });
    }

    // The first peer to answer may be left from the cluster whose data was just moved aside. Joining it would cost this disk too.
    private bool MustHearAll(DiskMemory memory) => memory.HasPredecessor && settings.Placed is null && !_hasWaited
        && !_configured.All(node => _claims.TryGetValue(node, out var claim) && !IsUnread(claim));

    // A disk that was restored or adopted remembers no founding; the earliest members that it knows take the founders' place.
    private static Configuration? FoundingOf(DiskClaim claim) => claim.Founding ?? claim.Configurations?.Entries[0].Configuration;

    private bool IsAdmitted(DiskMemory memory) => Latest.Find(Self)?.Disk == memory.Own!.Disk;

    // Some node of any majority knows whether this disk is an older copy. Where the others are no majority without this node's own vote, it
    // is enough to hear all of them.
    private bool HearsMajority() => Latest.IsKeptBy(_compared) || Latest.Voters.All(v => v == Self || _compared.Contains(v));

    private string WaitsForAdmission(DiskMemory memory) => Latest.Find(Self) is { Disk: var known } && known != DiskId.None
        ? $"its disk {memory.Own!.Disk} is new, and it is registered with disk {known}: it does not vote or serve requests until the "
            + "new disk is admitted; if a majority has lost its disks, see `akkapaxos recover --help`"
        : $"its disk {memory.Own!.Disk} is new: it does not vote or serve requests until the disk is admitted";

    private string WaitsForWelcome(IReadOnlySet<NodeId> welcomedBy, IReadOnlySet<NodeId> heard,
        IReadOnlyDictionary<NodeId, string> problems)
    {
        var missing = settings.Membership.Members.Where(m => m.Id != Self && !welcomedBy.Contains(m.Id)).Select(m =>
            $"node {m.Id} " + (!heard.Contains(m.Id) ? "is unreachable"
                : _claims.TryGetValue(m.Id, out var claim) && claim.Stage != DiskStage.Unknown && Against(m.Id, claim) is { } reason
                ? $"must not vote: {reason}"
                : claim?.Stage == DiskStage.Unknown && problems.TryGetValue(m.Id, out var problem) ? $"does not vote: {problem}"
                : "has not acknowledged it yet"));
        return $"it is waiting for a majority of the members to acknowledge its disk: {string.Join("; ", missing)}";
    }
}
