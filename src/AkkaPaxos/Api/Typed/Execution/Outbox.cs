using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>What an outbox has for its leader to do.</summary>
[Flags]
internal enum OutboxWork : byte
{
    None = 0,
    Messages = 1,
    Effects = 2,
}

/// <summary>A group's side of messages and effects: the operations and queries with which its leader delivers them.</summary>
/// <remarks>Invariant: any node may submit these operations, late or repeatedly, and each command among them runs at most once.</remarks>
internal sealed class Outbox(Contract contract, StateStore store, Transaction transaction, StoredFormats formats)
{
    private long _changes;

    /// <summary>The long poll of <see cref="WatchWork"/>. It is not a valid protobuf, so it is no other query.</summary>
    public static ReadOnlyMemory<byte> WorkQuery { get; } = new byte[] { 0 };

    public SentMessages Messages { get; } = new(contract, store, transaction, formats);

    public PendingEffects Effects { get; } = new(contract, store, transaction, formats);

    public void NoteChange() => _changes++;

    /// <summary>Executes a message, an onFailure command or the answer to an effect, if it is its turn.</summary>
    /// <param name="call">A call with an origin.</param>
    /// <param name="execute">Runs its handler.</param>
    public Reply ExecuteOnce(Call call, Func<Reply> execute)
    {
        Reply reply;
        switch (call)
        {
            case { Envelope: { } envelope }:
                var inbox = new Inbox(transaction, envelope.Source);
                if (inbox.Screen(envelope) is { } screened) return screened;
                if (call.Version > transaction.At.Version)
                    return Replies.OtherRelease(Contract.WhyUnavailable(call.Name, new(call.Version), transaction.At.Version)!);
                if ((reply = execute()).IsDeferred) return reply;
                inbox.Record(envelope, WithReceipt(reply));
                return reply;
            case { FailureOf: { } id }:
                if (!Messages.AwaitsCompensation(call)) return Replies.Refusal("it has run, or a backup holds the messages");
                reply = WithReceipt(execute());
                Messages.RecordCompensation(id, reply.Receipt == Receipt.Done);
                return reply;
            default:
                if (Effects.FirstOf(call.Entity) is not { } effect || effect.Sequence != call.AnswerTo)
                    return new Reply { Receipt = Receipt.Done };
                if (call.Version != transaction.At.Version) return Replies.OtherRelease("the group was upgraded while the effect ran");
                if ((reply = execute()).IsDeferred) return reply;
                Effects.Remove(effect, WithReceipt(reply).Receipt == Receipt.Failed);
                NoteChange();
                return reply;
        }

        static Reply WithReceipt(Reply outcome)
        {
            outcome.Receipt = outcome.Status == Status.Ok ? Receipt.Done : Receipt.Failed;
            return outcome;
        }
    }

    public Reply Apply(OutboxChange change)
    {
        NoteChange();
        var isDone = change.ChangeCase switch
        {
            OutboxChange.ChangeOneofCase.Route => Messages.AddRoute(change.Route),
            OutboxChange.ChangeOneofCase.Hold => Messages.AddHold(change.Hold),
            OutboxChange.ChangeOneofCase.Release => Messages.Release(change.Release),
            OutboxChange.ChangeOneofCase.Effect => Effects.Change(change.Effect),
            _ => Messages.Settle(change.Settlements),
        };
        return new Reply { Receipt = isDone ? Receipt.Done : Receipt.Failed };
    }

    public OutboxView Query(OutboxQuery query, AppliedAt at) => query.Kind switch
    {
        OutboxQuery.Types.Kind.Messages => new() { Batches = { Messages.Offer([.. query.BusyChannels]) }, MessageTotals = Messages.Totals },
        // Before the revision, the completion of an effect would be refused.
        OutboxQuery.Types.Kind.DueEffects => new() { Effects = { at.IsRevised ? Effects.Due(query) : [] }, Version = at.Version },
        OutboxQuery.Types.Kind.FailingEffects => Effects.Failing(query.Cursor),
        _ => new() { Batches = { Messages.Backlogs() }, MessageTotals = Messages.Totals, EffectTotals = Effects.Totals },
    };

    /// <summary>A long poll that returns the <see cref="OutboxWork"/> at first, and then after each change.</summary>
    public Func<bool, ReadOnlyMemory<byte>?> WatchWork()
    {
        var seenChanges = -1L;
        return hasTimedOut =>
        {
            if (seenChanges == _changes && !hasTimedOut) return null;
            seenChanges = _changes;
            return new[] { (byte)((Messages.HasWork ? OutboxWork.Messages : 0) | (Effects.HasWork ? OutboxWork.Effects : 0)) };
        };
    }
}
