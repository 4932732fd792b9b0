using Akka.Actor;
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

    /// <summary>Whether roles may run.</summary>
    public bool IsOpen => Admissibility is { MayRun: true, IsOver: false } && Memory is { IsWelcomed: true };

    /// <summary>Whether this is the first start of an initial member, or the node is the only voter.</summary>
    public bool ExpectsNoLeader =>
        Memory is { IsFounded: true, Own.Number: 1 } || settings.Membership.Latest.Voters.SequenceEqual([settings.NodeId]);

    /// <summary>Whether <see cref="Pass"/> takes a message.</summary>
    public static bool Takes(object message) =>
        message is GetDisk or DiskMemory or Node.Admissibility or RecordPeer or RecordFounding or Found or Join or MembersLearned
            or RecordClientUrl;

    /// <summary>Passes what the disk, the introduction or the node itself says on to whom it concerns.</summary>
    /// <param name="message">The message.</param>
    /// <param name="disk">The disk's actor; null while it does not run. What it misses then is said again.</param>
    /// <param name="introduction">The introduction's actor.</param>
    /// <param name="node">The node's own reference.</param>
    public void Pass(object message, IActorRef? disk, IActorRef introduction, IActorRef node)
    {
        switch (message)
        {
            case DiskMemory said:
                Memory = said with { HasPredecessor = hasPredecessor };
                if (Memory is { IsMember: true, Founding: { } founding }) settings.Membership.Found(founding);
                if (Memory.Configurations is { } configurations) settings.Membership.Learn(configurations);
                introduction.Tell(Memory, node);
                break;
            case GetDisk when Memory is not null: introduction.Tell(Memory, node); break;
            // The introduction is told as soon as the disk has been read.
            case GetDisk: break;
            case Admissibility judged: Admissibility = judged; break;
            case MembersLearned: RecordMembers(disk, node); return;
            default: disk?.Tell(message, node); return;
        }
        // The disk records the welcome before any role runs: see DiskStart.
        if (Admissibility is { MayRun: true, IsOver: false } && Memory is { IsWelcomed: false }) disk?.Tell(new Welcomed(), node);
    }

    /// <summary>
    /// Has the node told at once when the members change. Should all nodes start again before that is on record, they would wait for
    /// members that have been removed.
    /// </summary>
    public void Watch(IActorRef node) => settings.Membership.Learned += () => node.Tell(new MembersLearned(), ActorRefs.NoSender);

    /// <summary>
    /// Has the disk record the latest members, where they are news to it. The node asks again and again, as a write may have failed.
    /// </summary>
    public void RecordMembers(IActorRef? disk, IActorRef node)
    {
        if (Memory is { IsMember: true } memory && memory.IsNews(settings.Membership.History))
            disk?.Tell(new RecordMembers(settings.Membership.History), node);
    }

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
