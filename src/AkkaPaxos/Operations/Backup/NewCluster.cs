using System.IO.Hashing;
using System.Text;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>The identity with which a restored group starts: its initial members, and the ballot that its acceptors promise.</summary>
/// <remarks>
/// The disk ids are a hash of the state, the options and the members. So nodes that are restored separately agree on them, and every other
/// disk, of the old cluster or of another restore, belongs to a different cluster and does not vote (M2). If a restore is repeated
/// exactly, <see cref="RestoreIds"/> separates the histories.
/// <para>
/// Nodes cannot tell that a source was restored before, but a later restore must give out higher fencing tokens. So each node's clock
/// decides what its acceptor has promised and accepted. Acceptors may differ in that, and the first leader's phase 1 settles it.
/// </para>
/// <para>
/// A recovery makes one member the only voter, and the others learners that are promoted once they have caught up, as after a lost disk.
/// That voter depends on the source and never on the node that runs the recovery, or recovering each node would create several clusters.
/// </para>
/// </remarks>
internal sealed class NewCluster
{
    private const long RoundsLeftForElections = 10_000_000;
    private const double RoundsPerLogOfAge = 14_000;

    private readonly PaxosSettings _group;

    /// <param name="group">The group's new settings.</param>
    /// <param name="options">The options.</param>
    /// <param name="survivor">The node whose disk is recovered; null for a backup.</param>
    /// <param name="state">The slot and checksum of the old cluster's state.</param>
    /// <param name="highest">The highest ballot that the source knows of.</param>
    /// <exception cref="BackupException">Too few epochs would be left, or no node could lead.</exception>
    public NewCluster(PaxosSettings group, RestoreOptions options, NodeId? survivor, (long SlotOut, ulong Checksum) state, Ballot highest)
    {
        _group = group;
        Promised = Above(highest, options);

        var configured = group.Membership.Latest;
        var seed = survivor is { } node && AdmitsEmptyDisks(group) ? configured.Find(node) ?? configured.Members[0] : null;
        if (seed?.Id == group.NodeId && group.Protocol.LeaderPriority == 0)
            throw BackupException.Usage($"node {group.NodeId} must lead group {group.Group} until the others have joined: set "
                + "akkapaxos.leader.priority above 0 for now");
        var origin = FormattableString.Invariant($"{group.Group} {state.SlotOut} {state.Checksum} {Promised.Round} ")
            + FormattableString.Invariant($"{options.RevisionIncrement} {seed?.Id} {string.Join(' ', configured.Members)}")
            + (options.ClusterToken is { } token ? $" token {token}" : "");
        Members = new Configuration(configured.Members.Select(member => member with
        {
            Disk = new DiskId(XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(origin), member.Id.Value) | 1),
            Votes = seed is null || member == seed,
            Returns = seed is not null && member != seed,
        }), window: configured.Window, quorums: configured.Quorums);
    }

    /// <summary>A group whose identity the placement has recorded.</summary>
    public NewCluster(PaxosSettings group, Placement.GroupRecovery recovery) =>
        (_group, Members, Promised) = (group, recovery.Founding, Ballot.OfEpoch(recovery.Epoch));

    /// <summary>The ballot that skips the epochs which the old cluster may have used after this one.</summary>
    /// <exception cref="BackupException">Too few epochs would be left.</exception>
    public static Ballot Above(Ballot highest, RestoreOptions options)
    {
        var max = Math.Max(1, Ballot.MaxRound - RoundsLeftForElections - highest.Round);
        return options.EpochIncrement <= max ? new Ballot(highest.Round + options.EpochIncrement, NodeId.None)
            : throw BackupException.Usage(
                $"--bump-epoch {options.EpochIncrement} leaves too few epochs for later leaders: use at most {max}");
    }

    /// <summary>Whether a single recovered node suffices, because the others can join it.</summary>
    public static bool AdmitsEmptyDisks(PaxosSettings group) =>
        group.Recovers && group.Roles.Contains("admission") && group.Membership.Latest.Quorums.Equals(QuorumSystem.Majority);

    public Configuration Members { get; }

    /// <summary>Every leader of the new cluster has a higher ballot, and so a higher epoch.</summary>
    public Ballot Promised { get; }

    /// <summary>The time from the source's last write to this node's restore.</summary>
    public TimeSpan SourceAge { get; init; }

    // The logarithm keeps growing, and adds about 250,000 rounds in a century. From 500,000 on, History would see another recovery.
    private Ballot OwnPromise =>
        Promised with { Round = Promised.Round + (long)(RoundsPerLogOfAge * Math.Log(1 + Math.Max(0, SourceAge.TotalMinutes))) };

    /// <summary>This node's disk.</summary>
    public DiskId Disk => Members.Find(_group.NodeId)!.Disk;

    /// <summary>
    /// Journals a disk that has bootstrapped this cluster, and an acceptor that has forgotten every slot of the snapshot, which must be
    /// saved already. If all voters start so, no lower slot is ever decided again.
    /// </summary>
    /// <param name="stores">The node's stores.</param>
    /// <param name="slotOut">The first slot that the snapshot lacks.</param>
    /// <param name="first">This node's proposal for that slot; null for none.</param>
    public void WriteJournals(OfflineStores stores, long slotOut, Value? first)
    {
        var start = new DiskStart(Disk, 1, NodeDisk.Draw());
        // No other node uses this ballot (A4). It is below every leader's, so a node that is restored late overrides no chosen value (A5).
        if (first is not null)
            stores.Append(IdOf("acceptor"), new AcceptorAccepted(new(new Ballot(Promised.Round - 1, _group.NodeId), slotOut, first)));
        stores.Append(IdOf("acceptor"), new AcceptorTruncated(slotOut, OwnPromise));
        stores.Save(IdOf("disk-mark"), start.Number, new DiskMark(start));
        stores.Append(IdOf("disk"),
            new DiskStarted(start, IsAdopted: false) { Runtime = RuntimeId.Own }, new DiskMarked(start.Number),
            new FoundingRecorded(Members) { Epoch = Promised.Epoch }, new ClusterFounded());
    }

    private string IdOf(string role) => RoleContext.PersistenceId(_group.Group, _group.NodeId, role);
}
