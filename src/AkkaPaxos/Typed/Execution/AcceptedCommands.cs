using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>Executes the commands that have no caller: timers, messages, their onReply and onFailure commands, and answers.</summary>
/// <remarks>
/// Invariant (X1, X2): however often such a command is submitted, it takes effect at most once. It leaves its place only if it has
/// succeeded or is parked. A message that fails is left to its sender, which compensates or parks it.
/// </remarks>
internal sealed class AcceptedCommands(Contract contract, Outbox outbox, Transaction transaction, StoredFormats formats)
{
    private static readonly TimeSpan PausedTimerDelay = TimeSpan.FromSeconds(30); // in revision 2

    /// <param name="origin">The case of the call.</param>
    /// <param name="call">The call.</param>
    /// <param name="operation">Its bytes in the log.</param>
    /// <param name="runHandler">Runs its handler, and rolls back unless that succeeds.</param>
    public Reply Execute(OperationCase origin, Call call, ReadOnlySpan<byte> operation, Func<Reply> runHandler) => origin switch
    {
        OperationCase.Timer => Fire(call, operation, runHandler),
        OperationCase.Message => Receive(call, runHandler),
        OperationCase.OnFailure => Conclude(call, call.FailureOf, ParkedEntry.Types.Kind.OnFailure, runHandler),
        OperationCase.OnReply => Conclude(call, call.ReplyTo, ParkedEntry.Types.Kind.OnReply, runHandler),
        OperationCase.Answer => Answer(call, runHandler),
        OperationCase.Retry => Retry(call, runHandler),
        _ => throw new ArgumentOutOfRangeException(nameof(origin)),
    };

    private Reply Fire(Call timer, ReadOnlySpan<byte> operation, Func<Reply> runHandler)
    {
        if (!outbox.Timers.TryTake(timer, operation)) return Replies.Refusal("the timer is not due");
        transaction.Commit(); // a timer that throws has still fired
        if (transaction.At.KeepsWork && contract.Outbox.IsUsedAt(transaction.At.Version)) timer.Lineage = Lineage.Of(timer, operation);
        var reply = RunOrPark(timer, ParkedEntry.Types.Kind.Timer, runHandler);
        if (reply.IsPaused && transaction.At.TracksOutcomes) outbox.Timers.Hold(timer);
        else if (reply.IsDeferred) outbox.Timers.Postpone(timer, reply.IsPaused ? PausedTimerDelay : MemoryAlarm.Interval);
        reply.Receipt = Receipt.NotTaken;
        return reply;
    }

    private Reply Receive(Call message, Func<Reply> runHandler)
    {
        var (envelope, at) = (message.Envelope, transaction.At);
        var inbox = new Inbox(transaction, envelope.Source);
        if (inbox.Screen(envelope) is { } screened) return screened;
        if (at.TracksOutcomes && envelope.Formers.Count > 0)
        {
            if (FindEarlierOutcome(message) is { } earlier)
            {
                inbox.Record(envelope, earlier);
                return earlier;
            }

            transaction.Commit(); // the former inboxes stay closed if the handler throws
            envelope.OldestVersion = envelope.MovedOldestVersion;
        }

        if (at.KeepsWork && envelope.Version > 0) message.Version = envelope.Version;
        if ((at.KeepsWork && envelope.OldestVersion > 0 ? envelope.OldestVersion : message.Version) is var needed && needed > at.Version)
            return Replies.OtherRelease(Contract.WhyUnavailable(message.Name, new(needed), at.Version)!);
        var reply = Run(message, runHandler);
        if (reply.IsPaused && !envelope.CanPark) Defer(reply);
        if (!reply.IsDeferred) inbox.Record(envelope, reply);
        return reply;
    }

    // A later inbox repeats the outcome of an earlier one, so the latest number comes first.
    private Reply? FindEarlierOutcome(Call message) => message.Envelope.Formers.Reverse()
        .Select(former => Inbox.FindOutcomeOrClose(transaction, former, message.Layout)).FirstOrDefault(reply => reply is not null);

    private Reply Conclude(Call call, MessageId message, ParkedEntry.Types.Kind kind, Func<Reply> runHandler)
    {
        if (!outbox.Messages.Awaits(message, call)) return Replies.Refusal("it has run, or a backup holds the messages");
        var reply = RunOrPark(call, kind, runHandler);
        if (!reply.IsDeferred) outbox.Messages.Conclude(message, hasFailed: kind == ParkedEntry.Types.Kind.OnFailure, reply);
        return reply;
    }

    private Reply Answer(Call answer, Func<Reply> runHandler)
    {
        if (outbox.Effects.FindFirst(answer.Entity, answer.AnswerTo) is not { } effect) return AnswerLate(answer, runHandler);
        if (answer.Outcome is not null && outbox.Effects.IsSuperseded(effect, answer.Attempt?.Runner ?? 0)) return Ignored;
        if (answer.Version != transaction.At.Version) return Outdated;
        var reply = RunOrPark(answer, ParkedEntry.Types.Kind.Answer, runHandler);
        if (reply.IsDeferred) return reply;
        if (reply.IsParked && transaction.At.IsStrict) outbox.Parked.AddCause(answer.Name, effect.Name);
        outbox.Effects.Remove(effect, hasAnswerFailed: reply is { Receipt: Receipt.Failed, IsPaused: false });
        if (answer.Outcome is { IsCertain: false }) outbox.Abandoned.Add(effect, parkedAs: null);
        outbox.NoteChange();
        return reply;
    }

    private Reply AnswerLate(Call answer, Func<Reply> runHandler)
    {
        if (answer is not { Outcome: null, Attempt.FirstSequence: var number }) return Ignored;
        if (outbox.Abandoned.Find(answer.Entity, number) is not { } abandoned) return Ignored;
        if (answer.Version != transaction.At.Version) return Outdated;
        var reply = abandoned.Parked is null ? new Reply { Receipt = Receipt.Done, IsLate = true }
            : RunOrPark(answer, ParkedEntry.Types.Kind.Answer, runHandler);
        if (reply.IsLate) Park(answer, ParkedEntry.Types.Kind.Answer, AbandonedEffects.LateSuccess);
        if (!reply.IsDeferred) outbox.Abandoned.Remove(number, abandoned);
        outbox.NoteChange();
        return reply;
    }

    private static Reply Ignored => new() { Receipt = Receipt.Done };

    private static Reply Outdated => Replies.OtherRelease("the group was upgraded while the effect ran");

    private Reply Retry(Call call, Func<Reply> runHandler)
    {
        if (outbox.Parked.Find(call.RetryOf) is not { Command: { } parked } item || !IsSame(parked, call))
            return Replies.Refusal("it is no longer parked");
        var reply = RunOrPark(call, item.Kind, runHandler);
        if (!reply.IsDeferred) outbox.Parked.Remove(item.Id);
        outbox.NoteChange();
        return reply;
    }

    /// <summary>Whether a submitted command is the stored one, which an upgrade may have converted meanwhile.</summary>
    public static bool IsSame(Call? stored, Call submitted) => stored?.Name == submitted.Name && stored.Content == submitted.Content;

    private Reply RunOrPark(Call call, ParkedEntry.Types.Kind kind, Func<Reply> runHandler)
    {
        var reply = Run(call, runHandler);
        if (reply.Receipt != Receipt.Failed || !transaction.At.KeepsWork) return reply;
        // A paused timer stays pending, so that its entity can still cancel or replace it.
        if (reply.IsPaused && kind == ParkedEntry.Types.Kind.Timer) return Defer(reply);
        if (!transaction.At.IsStrict && WaitForRoom(call, reply) is { } deferral) return deferral;
        Park(call, kind, reply.IsPaused ? null : Replies.ReasonOf(reply));
        reply.IsParked = true;
        return reply;
    }

    // Logs from before revision 6 let this work wait.
    private Reply? WaitForRoom(Call call, Reply reply)
    {
        if (reply.IsPaused) return outbox.Parked.HasRoomForPaused(call.Name) ? null : Defer(reply);
        return call.AnswerTo > 0 && transaction.At.Retains && !outbox.Parked.HasRoomForFailed(call.Name)
            ? Replies.Deferral($"{call.Name} has failed, and no more of them can be parked; retry or discard them") : null;
    }

    private void Park(Call call, ParkedEntry.Types.Kind kind, Failure? reason)
    {
        // Without a version it keeps the properties that later ones remove, as a timer does.
        var parked = new Call(call) { Version = 0, Since = 0 };
        parked.ClearOrigin();
        if (contract.Find(call.Name) is { IsCommand: true } handler && handler.Versions.Contains(transaction.At.Version))
            formats.Record(contract.FormatOf(handler));
        outbox.Parked.Add(new() { Kind = kind, Command = parked }, call.Name, reason);
        outbox.NoteChange();
    }

    private Reply Run(Call call, Func<Reply> runHandler)
    {
        var isPaused = transaction.At.KeepsWork && outbox.Parked.IsPaused(call.Name);
        var reply = isPaused ? Replies.Refusal($"{call.Name} is paused") : runHandler();
        if (reply.IsRunaway) outbox.SetPaused(call.Name, true);
        reply.IsPaused = isPaused || reply.IsRunaway;
        if (!reply.IsDeferred) reply.Receipt = reply.Status == Status.Ok ? Receipt.Done : Receipt.Failed;
        return reply;
    }

    private static Reply Defer(Reply reply)
    {
        (reply.IsDeferred, reply.Receipt) = (true, Receipt.NotTaken);
        return reply;
    }
}
