using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit;

/// <summary>
/// Checks X1 by comparing what handlers have sent and emitted with the handlers that have run. It matches messages by content and order,
/// and ignores the inboxes and settlements with which the product tracks them.
/// </summary>
internal sealed class DeliveryLedger
{
    // The checks read the whole outbox after each command.
    private const int MaxPending = 2000;

    private readonly List<(string Group, Func<DeliveryLedger, string?> Apply)> _events = [];
    private readonly List<Message> _inFlight = [];
    private readonly List<(Message Message, MessageId Id)> _uncompensated = [];
    private readonly Dictionary<(string Group, long Sequence), Effect> _effects = [];
    private readonly List<Effect> _pendingEffects = [];

    /// <summary>The first violation; null if there is none.</summary>
    public string? Problem { get; private set; }

    /// <summary>The number of events so far.</summary>
    public int Position => _events.Count;

    public int PendingCount => _inFlight.Count + _uncompensated.Count + _pendingEffects.Count;

    /// <summary>Something that has yet to happen; null if there is nothing.</summary>
    public string? Pending => _inFlight.Count > 0 ? $"{_inFlight[0]} has not been executed"
        : _uncompensated.Count > 0 ? $"the onFailure command of {_uncompensated[0].Message} has not been executed"
        : _pendingEffects.Count > 0 ? $"{_pendingEffects[0]} has not completed{_pendingEffects[0].LastError}"
        : null;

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

    public void OnReceived(string group, ChannelId channel, Call call, bool hasSucceeded) => Add(group, ledger =>
    {
        var source = call.Envelope.Source[..call.Envelope.Source.LastIndexOf('@')];
        var index = ledger._inFlight.FindIndex(
            sent => sent.Group == source && sent.Receiver == channel.Receiver && sent.Stored.Call.Entity == call.Entity);
        if (index < 0) return $"message {RecordedEntry.SubjectOf(call)} was executed more often than group {source} sent it";
        var next = ledger._inFlight[index];
        if (next.Stored.Call.Name != call.Name || next.Stored.Call.Content != call.Content)
            return $"message {RecordedEntry.SubjectOf(call)} was executed, but {next} was next";
        ledger._inFlight.RemoveAt(index);
        if (!hasSucceeded && next.Stored.OnFailure is not null)
            ledger._uncompensated.Add((next, new MessageId { Channel = channel, Sequence = call.Envelope.Sequence }));
        return null;
    });

    // The content is not compared, because an upgrade may have converted it.
    public void OnCompensated(string group, Call call) => Add(group, ledger => ledger._uncompensated.RemoveAll(
        owed => owed.Message.Group == group && owed.Message.Stored.Sender == call.Entity && owed.Id.Equals(call.FailureOf)) == 1 ? null
            : $"onFailure command {RecordedEntry.SubjectOf(call)} was executed twice, or for a message that has not failed");

    // ---- effects ----

    public void OnEmitted(string group, StoredEffect stored) => Add(group, ledger =>
    {
        var effect = new Effect(group, stored);
        ledger._pendingEffects.Add(effect);
        return ledger._effects.TryAdd((group, stored.Sequence), effect) ? null : $"{effect} has the number of an earlier one";
    });

    /// <summary>Runs the fake of an effect, which is synchronous, and records its outcome.</summary>
    public async Task<ICommand?> PerformAsync(string group, EffectSetup fakes, object content, EffectContext context)
    {
        try
        {
            var answer = await fakes.RunAsync(content, context, CancellationToken.None).ConfigureAwait(false);
            Add(group, ledger => ledger.RecordSuccess(group, context, answer is not null));
            return answer;
        }
        catch (Exception e)
        {
            if (_effects.TryGetValue((group, context.Sequence), out var effect))
                effect.LastError = $"; its fake threw {e.GetType().Name}: {e.Message}";
            throw;
        }
    }

    public void OnAnswered(string group, Call call) => Add(group, ledger =>
    {
        if (ledger._effects.GetValueOrDefault((group, call.AnswerTo)) is not { HasSucceeded: true, IsAnswered: false } effect
            || effect.Stored.Entity != call.Entity)
            return $"the answer {RecordedEntry.SubjectOf(call)} was executed twice, or without its effect";
        effect.IsAnswered = true;
        return null;
    });

    public void OnCompleted(string group, long sequence) => Add(group, ledger =>
    {
        var effect = ledger._effects[(group, sequence)];
        ledger._pendingEffects.Remove(effect);
        return effect.IsAnswered || effect.NeedsNoAnswer ? null
            : $"{effect} was deleted before {(effect.HasSucceeded ? "its answer was executed" : "it had succeeded")}";
    });

    private string? RecordSuccess(string group, EffectContext context, bool hasAnswer)
    {
        if (!_effects.TryGetValue((group, context.Sequence), out var effect) || new Guid(effect.Stored.Id.Span) != context.Id)
            return $"effect {context.Id} ran, but group {group} has not emitted it";
        effect.HasSucceeded = true;
        effect.NeedsNoAnswer |= !hasAnswer;
        var earlier = _pendingEffects.Find(
            other => other.Group == group && other.Stored.Entity == context.EntityId && other.Stored.Sequence < context.Sequence);
        return earlier is null ? null : $"{effect} ran before {earlier} had completed";
    }

    private void Add(string group, Func<DeliveryLedger, string?> apply)
    {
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

        public bool HasSucceeded { get; set; }

        public bool NeedsNoAnswer { get; set; }

        public bool IsAnswered { get; set; }

        public string LastError { get; set; } = "";

        public override string ToString() => $"effect {stored.Name} (number {stored.Sequence} of group {group})";
    }
}
