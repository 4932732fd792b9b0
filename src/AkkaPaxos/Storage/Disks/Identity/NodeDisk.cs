using System.Security.Cryptography;
using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>Asks the disk to record another member's start, unless something speaks against it.</summary>
internal sealed record RecordPeer(NodeId Node, DiskStart Start) : INodeMessage
{
    public RestoreIds Restores { get; init; } = RestoreIds.None;
}

/// <summary>Asks the disk to record another member's client URL.</summary>
internal sealed record RecordClientUrl(PeerClientUrl Peer) : INodeMessage;

/// <summary>Asks the disk to record the configuration that it is to found a cluster with. The first one counts, for ever.</summary>
internal sealed record RecordFounding(Configuration Configuration) : INodeMessage;

/// <summary>Tells the disk that every member has recorded the same configuration, so the cluster is founded.</summary>
internal sealed record Found : INodeMessage;

/// <summary>Tells the disk, which is empty, to join a cluster that was founded without it.</summary>
internal sealed record Join(Configuration Founding, ConfigurationHistory? Configurations, long Epoch = 0) : INodeMessage
{
    public RestoreIds Restores { get; init; } = RestoreIds.None;
}

/// <summary>Tells the disk that a majority has its start on record, and that the roles are about to run.</summary>
internal sealed record Welcomed : INodeMessage;

/// <summary>Asks the disk to record the latest members.</summary>
internal sealed record RecordMembers(ConfigurationHistory Configurations) : INodeMessage;

/// <summary>Notifies the node that it must not run: no majority can acknowledge it, or its release or variant conflicts.</summary>
internal sealed record TurnedAway(string Reason) : INodeMessage;

/// <summary>
/// The identity of a node's disk: a vote counts only with the disk that the log knows, as any other one has forgotten promises (Paxos Made
/// Live 5.1). The disk draws its identity at random at the first start on empty stores.
/// </summary>
/// <remarks>
/// Its journal also counts the starts, and holds the cluster's founding and the other members' disks. A mark in the snapshot store shows
/// where journal and snapshots do not belong together; stores in memory have none. The node is told a <see cref="DiskMemory"/> once the
/// start is recorded, and after each change. A start that finds many outdated records replaces them with a checkpoint.
/// </remarks>
internal sealed class NodeDisk : UntypedPersistentActor
{
    private const string Role = "disk";
    private const int MaxOutdatedRecords = 32;

    private readonly RoleContext _context;
    private readonly RoleJournal _store;
    private readonly DiskStart? _underWay;
    private readonly bool _hasMarks;
    private readonly Func<ulong> _draw;
    private readonly ProtocolVariant _variant;
    private readonly bool _isErasable;
    private DiskMemory _memory = DiskMemory.Empty;
    private int _replayed;
    private long _replacedTo; // the records up to this one precede this start's checkpoint; 0 if it has written none

    /// <param name="context">What every role is given.</param>
    /// <param name="underWay">The start that is under way, where only this actor starts again.</param>
    /// <param name="hasMarks">Whether journal and snapshots outlive the process.</param>
    /// <param name="draw">Makes numbers that no other disk has: <see cref="Draw"/>.</param>
    /// <param name="variant">The protocol that the group's roles run on this node.</param>
    /// <param name="isErasable">Whether the node erases the group's data when the group moves away, and may get it again later.</param>
    public NodeDisk(RoleContext context, DiskStart? underWay, bool hasMarks, Func<ulong> draw, ProtocolVariant variant, bool isErasable)
    {
        (_context, _underWay, _hasMarks, _draw) = (context, underWay, hasMarks, draw);
        _variant = variant;
        _isErasable = isErasable;
        _store = new RoleJournal(Context, context);
        PersistenceId = context.PersistenceId(Role);
        (JournalPluginId, SnapshotPluginId) = PersistencePlugins.Of(Context.System);
    }

    /// <summary>Whether a persistence id is that of a group's disk records.</summary>
    public static bool IsPersistenceId(string id) => RoleContext.IsPersistenceIdOf(Role, id);

    public override string PersistenceId { get; }

    /// <summary>The mark in the snapshot store is no state of this actor, and is read beside the journal.</summary>
    public override Recovery Recovery { get; } = new(SnapshotSelectionCriteria.None);

    /// <summary>A number that no other disk has, also where the settings make random numbers repeat.</summary>
    internal static ulong Draw()
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        do RandomNumberGenerator.Fill(bytes);
        while (BitConverter.ToUInt64(bytes) == 0);
        return BitConverter.ToUInt64(bytes);
    }

    private string MarkId => _context.PersistenceId("disk-mark");

    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case RecoveryCompleted:
                _store.Recovered();
                // An erased journal keeps its sequence number, and so do those of the roles. They have no promises to adopt.
                if (_memory.Own is null && _isErasable && LastSequenceNr > 0) Begin(isAdopted: false);
                else if (_memory.Own is null) Context.LocalActorOf(Props.Create(typeof(StoreProbe), _context, _hasMarks), "earlier");
                else if (_hasMarks) AskForMark();
                else Begin(_memory.IsAdopted);
                break;
            default:
                _memory = _memory.With(message);
                _replayed++;
                break;
        }
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case StoreProbe.Found found: OnProbed(found); break;
            case LoadSnapshotResult m: BeginIfWhole((m.Snapshot?.Snapshot as DiskMark)?.Start, _memory.IsAdopted); break;
            case LoadSnapshotFailed m: Unreadable("disk-mark", m.Cause); break;
            case StoreProbe.Unread m: Unreadable(m.Role, m.Cause); break;
            case SaveSnapshotSuccess m: OnMarkSaved(m.Metadata.SequenceNr); break;
            case SaveSnapshotFailure m: OnMarkNotSaved(m.Cause); break;
            case RecordPeer m when _memory.IsNews(m): Write(new PeerStarted(m.Node, m.Start) { Restores = m.Restores }); break;
            case RecordFounding m when _memory is { Founding: null, IsAdopted: false }: Write(new FoundingRecorded(m.Configuration)); break;
            case Found when _memory is { Founding: not null, IsFounded: false }: Write(new ClusterFounded()); break;
            case Welcomed when _memory is { Own: not null, IsWelcomed: false }: Write(new StartWelcomed(), OnWelcomed); break;
            case Join m when _memory is { Founding: null, IsMember: false }: Write(RecordsOf(m), () => Say(_memory)); break;
            case RecordMembers m when _memory.IsNews(m.Configurations): Write(RecordOf(m.Configurations)); break;
            case RecordClientUrl m when _memory.IsNews(m.Peer): Write(m.Peer); break;
            case RecordPeer or RecordFounding or RecordClientUrl
                or Found or Welcomed or Join or RecordMembers or DeleteSnapshotsSuccess or DeleteSnapshotsFailure
                or DeleteMessagesSuccess or DeleteMessagesFailure:
                break;
            default: Unhandled(message); break;
        }
    }

    // ---- at the start: whose the disk is, and whether its halves belong together ----

    // The journal of this disk is empty; the node's other journals and its snapshots may not be.
    private void OnProbed(StoreProbe.Found found)
    {
        if (found is { HasSnapshot: true, HasJournal: false, Mark: null })
            Say(_memory with { Unfit = "it has snapshots, but their journal is missing" });
        else BeginIfWhole(found.Mark, isAdopted: found.HasJournal);
    }

    private void AskForMark() => SnapshotStore.Tell(new LoadSnapshot(MarkId, SnapshotSelectionCriteria.Latest, long.MaxValue), Self);

    private void BeginIfWhole(DiskStart? mark, bool isAdopted)
    {
        if (_memory.WhyHalf(mark) is { } half) Say(_memory with { Unfit = half });
        else Begin(isAdopted);
    }

    private void Begin(bool isAdopted)
    {
        // No role has run on a disk that belongs to no cluster. A refused disk is not unfit, because the node would replace it.
        if ((isAdopted || _memory.IsMember) && _variant.WhyNotUse(_memory.Variant) is { } why)
        {
            Context.Parent.Tell(new TurnedAway(why), Self);
            return;
        }
        if (_memory.Own is { } own && own == _underWay)
        {
            Started();
            return;
        }
        if (_memory.Own is not null) _context.Membership.Runtimes.RecordPreviousStart(_memory.Runtime);
        var start = _memory.Own?.Next(_memory.IsWelcomed, _draw()) ?? new DiskStart(new DiskId(_draw()), 1, _draw());
        var started = new DiskStarted(start, isAdopted) { Variant = _variant.Name, Runtime = RuntimeId.Own };
        IPaxosRecord[] checkpoint = _memory.Own is null ? [] : [.. _memory.Checkpoint(_context.Self)];
        if (_replayed - checkpoint.Length > MaxOutdatedRecords)
        {
            _replacedTo = LastSequenceNr;
            Write([.. checkpoint, started], Started);
        }
        else Write(started, Started);
    }

    // A StoreCall accepts that records are gone only if a later start has been acknowledged.
    private void OnWelcomed()
    {
        Say(_memory);
        if (_replacedTo > 0) DeleteMessages(_replacedTo);
    }

    private void Started()
    {
        if (!_hasMarks || _memory.Marked == _memory.Own!.Number)
        {
            Say(_memory);
            return;
        }
        var number = _memory.Own.Number;
        _store.Saves();
        SnapshotStore.Tell(
            new SaveSnapshot(new SnapshotMetadata(MarkId, number, Context.System.Scheduler.Now.UtcDateTime), new DiskMark(_memory.Own)),
            Self);
    }

    private void OnMarkSaved(long number)
    {
        _store.Wrote();
        Write(new DiskMarked(number), () =>
        {
            Say(_memory);
            // The bound is never 0, which MemorySnapshotStore takes for none.
            if (number > 1) SnapshotStore.Tell(new DeleteSnapshots(MarkId, new SnapshotSelectionCriteria(number - 1)), Self);
        });
    }

    private void OnMarkNotSaved(Exception cause)
    {
        _store.Failed("the disk id cannot be saved in the snapshot store", cause);
        Context.Parent.Tell(new WriteFailed(cause), Self);
        Context.Stop(Self);
    }

    private void Unreadable(string role, Exception cause)
    {
        new RoleLink(Context, _context, Role).TellRecoveryFailed(Log, cause, role);
        Context.Stop(Self);
    }

    // ---- what is journaled, and told to the node ----

    // Both records go in one write. With the founders alone the node might ask members for a welcome that have been removed.
    private IReadOnlyList<IPaxosRecord> RecordsOf(Join join)
    {
        var joined = new ClusterJoined(join.Founding) { Epoch = join.Epoch, Restores = join.Restores };
        return join.Configurations is { } configurations ? [joined, RecordOf(configurations)] : [joined];
    }

    private MembersChanged RecordOf(ConfigurationHistory history) =>
        new(history.Abridged(_context.Self, _memory.Own?.Disk ?? DiskId.None).Entries);

    private void Write(IPaxosRecord record) => Write(record, () => Say(_memory));

    private void Write(IPaxosRecord record, Action then) => Write([record], then);

    private void Write(IReadOnlyList<IPaxosRecord> records, Action then)
    {
        var left = records.Count;
        _store.Writes();
        PersistAll(records, written =>
        {
            _memory = _memory.With(written);
            if (--left > 0) return;
            _store.Wrote();
            then();
        });
    }

    private void Say(DiskMemory memory) => Context.Parent.Tell(memory, Self);

    // Akka.Persistence stops the actor afterwards.
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _store.WriteFailed(cause);

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        _store.WriteFailed(cause);
        Context.Stop(Self);
    }

    protected override void OnRecoveryFailure(Exception reason, object? message = null) =>
        new RoleLink(Context, _context, Role).TellRecoveryFailed(Log, reason);
}
