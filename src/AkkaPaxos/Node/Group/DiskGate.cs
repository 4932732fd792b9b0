using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>The node tells itself that it has learned of a change of the members.</summary>
internal sealed record MembersLearned : INodeMessage;

/// <summary>
/// Holds a node's roles back until the node may vote with its disk: an acceptor on the wrong disk would break promises that it has
/// forgotten (Paxos Made Live 5.1).
/// </summary>
/// <remarks>
/// The gate stands between <see cref="NodeDisk"/>, which reads and records, and <see cref="Introduction"/>, which hears what the other
/// nodes know.
/// </remarks>
/// <param name="settings">The node's settings.</param>
/// <param name="hasPredecessor">Whether the node has put an earlier disk aside itself.</param>
internal sealed class DiskGate(PaxosSettings settings, bool hasPredecessor)
{
    /// <summary>What the disk has on record; null before it has been read.</summary>
    public DiskMemory? Memory { get; private set; }

    /// <summary>The introduction's latest judgement of the disk.</summary>
    public Admissibility Admissibility { get; private set; } = new(false, "its disk has not been read yet");

    /// <summary>The disk's identity.</summary>
    public DiskId Disk => Memory?.Own?.Disk ?? DiskId.None;

    /// <summary>Whether the group still knows this node by an earlier disk.</summary>
    public bool IsReplacement => Disk != DiskId.None && settings.Membership.Latest.Find(settings.NodeId) is { } own
        && own.Disk != DiskId.None && own.Disk != Disk;

    /// <summary>Whether roles may run.</summary>
    public bool IsOpen => Admissibility is { MayRun: true, IsOver: false } && Memory is { IsWelcomed: true };

    /// <summary>Whether this is the first start of an initial member, or the node is the only voter.</summary>
    public bool ExpectsNoLeader =>
        Memory is { IsFounded: true, Own.Number: 1 } || settings.Membership.Latest.Voters.SequenceEqual([settings.NodeId]);

    /// <summary>Whether <see cref="Pass"/> takes a message.</summary>
    public static bool Takes(object message) =>
        message is GetDisk or DiskMemory or Node.Admissibility or RecordPeer or RecordFounding or Found or Join or MembersLearned
            or RecordClientUrl;

    /// <summary>Routes a message between the disk and the handshake. What the disk misses while it is down is repeated.</summary>
    public IEnumerable<GroupStep> Pass(object message)
    {
        switch (message)
        {
            case DiskMemory when Memory is { Rollback: not null }: return []; // of a write that was in flight
            case DiskMemory recorded:
                Memory = recorded with { HasPredecessor = hasPredecessor };
                if (Memory is { IsMember: true, Founding: { } founding }) settings.Membership.Found(founding);
                if (Memory.Configurations is { } configurations) settings.Membership.Learn(configurations);
                break;
            case Admissibility judged:
                Admissibility = judged;
                return RecordAcknowledgement();
            case MembersLearned: return RecordMembers();
            case not GetDisk: return ToDisk(message);
        }
        return Memory is null ? [] : [new GroupStep.ToRole(Introduction.Name, Memory), .. RecordAcknowledgement()];
    }

    // This precedes the start of any role: see DiskStart.
    private GroupStep[] RecordAcknowledgement() =>
        Admissibility is { MayRun: true, IsOver: false } && Memory is { IsWelcomed: false } ? ToDisk(new Welcomed()) : [];

    /// <summary>Makes the disk record the latest members, if it lacks them. Call it repeatedly, because a write may fail.</summary>
    public GroupStep[] RecordMembers() => Memory is { IsMember: true } memory && memory.IsNews(settings.Membership.History)
        ? ToDisk(new RecordMembers(settings.Membership.History)) : [];

    private static GroupStep[] ToDisk(object message) => [new GroupStep.ToRole(GroupState.DiskRole, message)];

    /// <summary>
    /// Whether the node has been removed from the members and may end. A majority of the others must have on disk what was decided while
    /// this node voted, and that it votes no more.
    /// </summary>
    /// <param name="others">How far each of the other nodes is.</param>
    public bool IsDismissed(OthersProgress others)
    {
        var (latest, from) = (settings.Membership.Latest, settings.Membership.History.QuorumsFrom);
        return latest.Find(settings.NodeId) is null
            && Admissibility.OthersKnow && latest.IsKeptBy(others.Peers.Where(p => p.SnapshotSlot >= from).Select(p => p.From).ToHashSet());
    }

    /// <summary>Why the node is to go on with an empty disk, which the others would admit; null where it is not.</summary>
    /// <param name="damage">What reading the disk has shown to be damaged; null where nothing has.</param>
    public string? WhyLost(string? damage) => settings.Recovers && Admissibility.OthersSuffice ? Admissibility.Unfit ?? damage : null;
}
