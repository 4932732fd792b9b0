using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit;

/// <summary>
/// Checks X1 to X3 by comparing what handlers have sent and emitted with what has run or is parked. It matches messages by content and
/// order, and ignores the inboxes and settlements with which the product tracks them.
/// </summary>
internal sealed class DeliveryLedger
{
    // The checks read the whole outbox after each command.
    private const int MaxPending = 2000;

    private readonly List<(string Group, Func<DeliveryLedger, string?> Apply)> _events = [];
    private readonly List<Message> _inFlight = [];
    private readonly List<(Message Message, MessageId Id, bool HasFailed)> _unconcluded = [];
    private readonly List<Message> _unparked = [];
    private readonly Dictionary<(string Group, long Sequence), Effect> _effects = [];
    private readonly List<Effect> _pendingEffects = [];

    private bool IsDisabled { get; init; }

    /// <summary>The first violation; null if there is none.</summary>
    public string? Problem { get; private set; }

    /// <summary>The number of events so far.</summary>
    public int Position => _events.Count;

    public int PendingCount => _inFlight.Count + _unconcluded.Count + _unparked.Count + _pendingEffects.Count;

    /// <summary>Something that has yet to happen; null if there is nothing.</summary>
    public string? Pending => _inFlight.Count > 0 ? $"{_inFlight[0]} has not been executed"
        : _unconcluded is [var (message, _, hasFailed), ..]
        ? $"the {(hasFailed ? "onFailure" : "onReply")} command of {message} has not been executed"
        : _unparked.Count > 0 ? $"{_unparked[0]} has failed, but is not parked (X2)"
        : _pendingEffects.Count > 0 ? $"{_pendingEffects[0]} has not completed{_pendingEffects[0].LastError}"
        : null;

    /// <summary>A ledger that ignores all events.</summary>
    public static DeliveryLedger Disabled() => new() { IsDisabled = true };

    /// <summary>The ledger of a backup, which has each group's events up to its own <see cref="Position"/>.</summary>
    public DeliveryLedger CutAt(IReadOnlyDictionary<string, int> positions)
    {
        var cut = new DeliveryLedger();
        foreach (var (group, apply) in _events.Where((happened, index) => index < positions[happened.Group])) cut.Add(group, apply);
        return cut;
    }

    // ---- messages ----

    public void OnSent(string group, string receiver, StoredMessage message) => Add(group, ledger =>
    {
        ledger._inFlight.Add(new(group, receiver, message));
        return null;
    });

    public void OnReceived(string group, ChannelId channel, Call call, bool hasSucceeded, bool isPaused = false) => Add(group, ledger =>
    {
        var source = call.Envelope.Source[..call.Envelope.Source.LastIndexOf('@')];
        var index = ledger._inFlight.FindIndex(
            sent => sent.Group == source && sent.Receiver == channel.Receiver && sent.Stored.Call.Entity == call.Entity);
        if (index < 0) return $"message {RecordedEntry.SubjectOf(call)} was executed more often than group {source} sent it";
        var next = ledger._inFlight[index];
        if (next.Stored.Call.Name != call.Name || next.Stored.Call.Content != call.Content)
            return $"message {RecordedEntry.SubjectOf(call)} was executed, but {next} was next";
        ledger._inFlight.RemoveAt(index);
        if (!isPaused && (hasSucceeded ? next.Stored.OnReply : next.Stored.OnFailure) is not null)
            ledger._unconcluded.Add((next, new MessageId { Channel = channel, Sequence = call.Envelope.Sequence }, !hasSucceeded));
        else if (!hasSucceeded && call.Envelope.Stamp > 0) ledger._unparked.Add(next);
        return null;
    });

    // The content is not compared, because an upgrade may have converted it.
    public void OnConcluded(string group, Call call) => Add(group, ledger => ledger._unconcluded.RemoveAll(owed =>
        owed.Message.Group == group && owed.Message.Stored.Sender == call.Entity
            && owed.Id.Equals(owed.HasFailed ? call.FailureOf : call.ReplyTo))
        == 1 ? null : $"command {RecordedEntry.SubjectOf(call)} was executed twice, or for a message with another outcome");

    // A message from before the revision has no id, and was not expected here.
    public void OnMessageParked(string group, StoredMessage message) => Add(group, ledger => message.Stamp == 0
        || ledger._unparked.RemoveAll(failed => failed.Group == group && failed.Stored.Call.Lineage == message.Call.Lineage) > 0
        || message.Call.Lineage.IsEmpty ? null : $"message {RecordedEntry.SubjectOf(message.Call)} was parked, but has not failed");

    public void OnDropped(string group, string what) => Problem ??= IsDisabled ? null : $"X2: in group {group}, {what}";

    // ---- effects ----

    public void OnEmitted(string group, StoredEffect stored) => Add(group, ledger =>
    {
        var effect = new Effect(group, stored);
        ledger._pendingEffects.Add(effect);
        return ledger._effects.TryAdd((group, stored.Sequence), effect) ? null : $"{effect} has the number of an earlier one";
    });

    /// <summary>Runs the fake of an effect, which is synchronous, and records its outcome.</summary>
    public async Task<ICommand?> PerformAsync(EffectSetup fakes, object content, EffectContext context)
    {
        try
        {
            var answer = await fakes.RunAsync(content, context, CancellationToken.None).ConfigureAwait(false);
            if (Find(context) is { } effect) Add(effect.Group, ledger => ledger.RecordSuccess(context, answer is not null));
            else if (!IsDisabled) Problem ??= $"X1: effect {context.Id} ran, but no group has emitted it";
            return answer;
        }
        catch (Exception e)
        {
            if (Find(context) is { } effect) effect.LastError = $"; its fake threw {e.GetType().Name}: {e.Message}";
            throw;
        }
    }

    public void OnAnswered(string group, Call call) => Add(group, ledger =>
    {
        if (ledger._effects.GetValueOrDefault((group, call.AnswerTo)) is not { IsAnswered: false } effect
            || !(effect.HasSucceeded || call.Outcome?.Failure is not null) || effect.Stored.Entity != call.Entity)
            return $"the answer {RecordedEntry.SubjectOf(call)} was executed twice, or without its effect";
        effect.IsAnswered = true;
        return null;
    });

    public void OnEffectParked(string group, long sequence) => Add(group, ledger =>
    {
        ledger._pendingEffects.Remove(ledger._effects[(group, sequence)]);
        return null;
    });

    public void OnCompleted(string group, long sequence, bool mayBeCanceled) => Add(group, ledger =>
    {
        var effect = ledger._effects[(group, sequence)];
        ledger._pendingEffects.Remove(effect);
        return effect.IsAnswered || effect.NeedsNoAnswer || (mayBeCanceled && !effect.HasSucceeded) ? null
            : $"{effect} was deleted before {(effect.HasSucceeded ? "its answer was executed" : "it had succeeded")}";
    });

    private string? RecordSuccess(EffectContext context, bool hasAnswer)
    {
        var effect = Find(context)!;
        // The answer may name the number that the effect had before a retry.
        foreach (var same in _effects.Values.Where(other => other.Stored.Id == effect.Stored.Id)) same.HasSucceeded = true;
        effect.NeedsNoAnswer |= !hasAnswer;
        // A former leader may still run an effect that was parked and retried meanwhile.
        if (effect.Stored.FirstSequence > 0) return null;
        var earlier = _pendingEffects.Find(other =>
            other.Group == effect.Group && other.Queue == effect.Queue && other.Stored.Sequence < context.Sequence);
        return earlier is null ? null : $"{effect} ran before {earlier} had completed";
    }

    // A retry gives an effect a new number.
    private Effect? Find(EffectContext context) => _effects.Values.LastOrDefault(effect => new Guid(effect.Stored.Id.Span) == context.Id);

    private void Add(string group, Func<DeliveryLedger, string?> apply)
    {
        if (IsDisabled) return;
        _events.Add((group, apply));
        if (Problem is null && apply(this) is { } problem) Problem = $"X1: {problem}";
        if (PendingCount > MaxPending)
            Problem ??= $"over {MaxPending} messages and effects are pending; check for handlers that answer each other without end, or "
                + $"generate smaller commands; {Pending}";
    }

    private sealed record Message(string Group, string Receiver, StoredMessage Stored)
    {
        public override string ToString() => $"message {RecordedEntry.SubjectOf(Stored.Call)} from group {Group} to {Receiver}";
    }

    private sealed class Effect(string group, StoredEffect stored)
    {
        public string Group => group;

        public StoredEffect Stored => stored;

        public (string Entity, string Type) Queue => (stored.Entity, stored.HasOwnQueue ? stored.Name : "");

        public bool HasSucceeded { get; set; }

        public bool NeedsNoAnswer { get; set; }

        public bool IsAnswered { get; set; }

        public string LastError { get; set; } = "";

        public override string ToString() => $"effect {stored.Name} (number {stored.Sequence} of group {group})";
    }
}
