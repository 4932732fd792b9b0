using System.Text;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit;

/// <summary>The latest state of one group of an application. It reports what each entry did to a <see cref="DeliveryLedger"/>.</summary>
/// <param name="replica">Has the state.</param>
/// <param name="index">The group's position among those of its class.</param>
/// <param name="count">The number of those groups; 0 if the class has no entities.</param>
internal sealed class ObservedGroup(LocalReplica replica, int index, int count)
{
    private HashSet<string> _messages = [];
    private List<long> _effects = [];

    public LocalReplica Replica => replica;

    public Contract Contract => replica.Release.Contract;

    public int Count => count;

    public string Name => field ??= count == 0 ? Contract.Name : $"{Contract.Name}-{index + 1}";

    /// <summary>How senders address it.</summary>
    public ChannelId Channel => field ??= new() { Receiver = Contract.Name, Group = index };

    /// <summary>What its replicas would report to the leader's <see cref="OutboxService"/>.</summary>
    public OutboxWork Work { get; private set; }

    /// <summary>When the earliest timer is due; null if there is none.</summary>
    public DateTimeOffset? NextTimer { get; private set; }

    /// <summary>Copies the state through a snapshot. The caller disposes the copy's replica.</summary>
    public ObservedGroup Copy() => new(replica.Copy(), index, count) { _messages = _messages, _effects = _effects, Work = Work };

    /// <summary>Takes the entry that the replica has just executed.</summary>
    public void Report(RecordedEntry entry, DeliveryLedger ledger)
    {
        // The reply to a duplicate repeats the receipt, but its status is Ok and no handler has succeeded.
        if (entry.Call is { } call && (entry.HasSucceeded || entry is { IsRejected: true, Reply.Receipt: Receipt.Failed }))
        {
            if (call.Envelope is not null) ledger.OnReceived(Name, Channel, call, entry.HasSucceeded);
            else if (call.FailureOf is not null) ledger.OnCompensated(Name, call);
            else if (call.AnswerTo > 0) ledger.OnAnswered(Name, call);
        }
        ReportMessages(entry, ledger);
        ReportEffects(ledger);
        Work = replica.Work;
        NextTimer = replica.Store.After(Keys.TimersByDueTime, Keys.TimersByDueTime) is not { } timer ? null
            : DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(Keys.TimeOf(timer), DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
    }

    private static string KeyOf(Row row) => Encoding.UTF8.GetString(row.Key.Span);

    // A new route gives messages other keys, but sends none.
    private void ReportMessages(RecordedEntry entry, DeliveryLedger ledger)
    {
        var rows = replica.Store.Below(Keys.Messages.ToArray()).ToList();
        foreach (var added in rows.Where(row => entry.Call?.OutboxChange is null && !_messages.Contains(KeyOf(row))))
            ledger.OnSent(Name, ApplicationState.FirstTextOf(added), StoredMessage.Parser.ParseFrom(added.Value.Span));
        _messages = [.. rows.Select(KeyOf)];
    }

    private void ReportEffects(DeliveryLedger ledger)
    {
        var stored = replica.Store.Below(Keys.Effects.ToArray()).Select(row => StoredEffect.Parser.ParseFrom(row.Value.Span)).ToList();
        var sequences = stored.ConvertAll(effect => effect.Sequence);
        foreach (var sequence in _effects.Except(sequences)) ledger.OnCompleted(Name, sequence);
        foreach (var added in stored.ExceptBy(_effects, effect => effect.Sequence)) ledger.OnEmitted(Name, added);
        _effects = sequences;
    }
}
