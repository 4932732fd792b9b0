using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>The outcome of a <see cref="StoreCall"/>. The caller has not seen its <see cref="Replies"/> yet.</summary>
internal sealed class StoreResult(StoreRequest request, Action<StoreResult> then) : INodeMessage
{
    public StoreRequest Request => request;

    public List<Envelope> Replies { get; } = [];

    /// <summary>Why a read or a write has failed.</summary>
    public Exception? Failure { get; set; }

    /// <summary>The first required sequence number that a read did not find.</summary>
    public long? Missing { get; set; }

    /// <summary>The last consecutive journal entries that were written or replayed.</summary>
    public SequenceRange Entries { get; set; }

    public SelectedSnapshot? Loaded { get; set; }

    /// <summary>Whether a disk's journal has a start beyond the required range in which roles have run.</summary>
    public bool ShowsOtherRun { get; set; }

    /// <summary>Runs the continuation. Only the actor that started the call may do that.</summary>
    public void Continue() => then(this);
}

/// <summary>
/// Collects the replies to one request, compares them with what the store must have, and sends its parent the <see cref="StoreResult"/>.
/// Replayed entries go straight to the caller, up to the first missing one.
/// </summary>
internal sealed class StoreCall(StoreResult result, SequenceRange required) : UntypedActor, IWithTimers
{
    // A plugin that restarts drops its requests. Roles have their own timeouts.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly int _replyCount = result.Request.ReplyCount;
    private long _replayed;
    private bool _hasLaterStart;
    private long? _replacedFrom; // the first required entry, if a disk's journal begins beyond all of them

    public ITimerScheduler Timers { get; set; } = null!;

    private ReplayMessages Replay => (ReplayMessages)result.Request.Message;

    // Null once the replay has passed the required range.
    private long? NextRequired => Math.Max(Math.Max(required.First, Replay.FromSequenceNr), result.Entries.Last + 1) is var next
        && next <= Math.Min(required.Last, Replay.ToSequenceNr) && _replayed < Replay.Max ? next : null;

    protected override void PreStart()
    {
        if (result.Request.Caller is { } caller) Context.Watch(caller);
        else Timers.TickAfter(Timeout);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Terminated: Context.Stop(Self); break;
            case Tick:
                result.Failure = new TimeoutException($"the store has not answered for {Timeout.TotalSeconds:0} s");
                Finish();
                break;
            case ReplayedMessage replayed: OnReplayed(replayed); break;
            default:
                Examine(message);
                result.Replies.Add(new Envelope(message, Sender));
                if (result.Replies.Count == _replyCount) Finish();
                break;
        }
    }

    private void OnReplayed(ReplayedMessage replayed)
    {
        var entry = replayed.Persistent;
        // A run with another data directory may have replaced the disk's records with a checkpoint.
        if (_replayed == 0 && entry.SequenceNr > required.Last && NodeDisk.IsPersistenceId(entry.PersistenceId))
            _replacedFrom = NextRequired;
        else if (entry.SequenceNr > NextRequired) result.Missing ??= NextRequired;
        if (result.Missing is not null) return;
        _replayed++;
        _hasLaterStart |= entry.Payload is DiskStarted && required.Last > 0 && entry.SequenceNr > required.Last;
        result.ShowsOtherRun |= _hasLaterStart && entry.Payload is StartWelcomed;
        AddEntry(entry);
        result.Request.Caller?.Forward(replayed);
    }

    private void Examine(object reply)
    {
        switch (reply)
        {
            case WriteMessageSuccess written: AddEntry(written.Persistent); break;
            case RecoverySuccess end:
                // Plugins report the highest number only from the replay's start on.
                var isShort = end.HighestSequenceNr < required.Last && Replay.FromSequenceNr <= required.Last;
                result.Missing ??= isShort ? required.Last : NextRequired;
                if (!result.ShowsOtherRun) result.Missing ??= _replacedFrom;
                break;
            case LoadSnapshotResult loaded:
                var load = (LoadSnapshot)result.Request.Message;
                var expected = Math.Min(required.Last, Math.Min(load.ToSequenceNr, load.Criteria.MaxSequenceNr));
                if (expected >= required.First && expected > (loaded.Snapshot?.Metadata.SequenceNr ?? 0)) result.Missing = expected;
                result.Loaded = loaded.Snapshot;
                break;
            case WriteMessagesFailed failed: result.Failure = failed.Cause; break;
            case ReplayMessagesFailure failed: result.Failure = failed.Cause; break;
            case SaveSnapshotFailure failed: result.Failure = failed.Cause; break;
            case LoadSnapshotFailed failed: result.Failure = failed.Cause; break;
        }
    }

    private void AddEntry(IPersistentRepresentation entry) =>
        result.Entries = result.Entries.Extend(new(entry.SequenceNr, entry.SequenceNr));

    private void Finish()
    {
        Context.Parent.Tell(result, Self);
        Context.Stop(Self);
    }
}
