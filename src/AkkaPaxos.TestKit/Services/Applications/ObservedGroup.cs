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
    private List<ParkedEntry> _parked = [];

    public LocalReplica Replica => replica;

    public Contract Contract => replica.Release.Contract;

    public int Count => count;

    public string Name { get; init; } = count == 0 ? replica.Release.Contract.Name : $"{replica.Release.Contract.Name}-{index + 1}";

    /// <summary>How senders address it.</summary>
    public ChannelId Channel => field ??= new() { Receiver = Contract.Name, Group = index };

    /// <summary>What its replicas would report to the leader's <see cref="OutboxService"/>.</summary>
    public OutboxWork Work { get; private set; }

    /// <summary>When the earliest timer is due; null if there is none.</summary>
    public DateTimeOffset? NextTimer { get; private set; }

    /// <summary>Copies the state through a snapshot. The caller disposes the copy's replica.</summary>
    public ObservedGroup Copy() =>
        new(replica.Copy(), index, count) { Name = Name, _messages = _messages, _effects = _effects, _parked = _parked, Work = Work };

    public Call CallOf(TestCommand command)
    {
        var call = replica.Release.Codec.Command(command.Command, options: null, replica.At.Version);
        // The test's own trace id would change context.Random from run to run.
        (call.Entity, call.Groups, call.TraceParent) = (command.EntityId, count, "");
        return call;
    }

    /// <summary>Resumes the paused types, and retries the parked work, as an operator would.</summary>
    public async Task ReleaseParkedAsync(IOutboxHost host)
    {
        foreach (var type in replica.Parked.Types.Where(type => type.IsPaused).ToList())
            await host.ChangeAsync(new() { Resume = type.Name }).ConfigureAwait(false);
        Task retries = Task.WhenAll(replica.Parked.Items.ToList().Select(item => host.RetryAsync(item.Id, item.Command is not null)));
        await retries.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // what is not retried stays parked
    }

    /// <summary>Takes the entry that the replica has just executed.</summary>
    public void Report(RecordedEntry entry, DeliveryLedger ledger)
    {
        // The reply to a duplicate repeats the receipt, but its status is Ok and no handler has succeeded.
        if (entry.Call is { } call && (entry.HasSucceeded || entry is { IsRejected: true, Reply.Receipt: Receipt.Failed }))
        {
            if (call.Envelope is not null) ledger.OnReceived(Name, Channel, call, entry.HasSucceeded, entry.Reply.IsPaused);
            else if (call.FailureOf is not null || call.ReplyTo is not null) ledger.OnConcluded(Name, call);
            else if (call.AnswerTo > 0) ledger.OnAnswered(Name, call);
        }
        var parked = ReportParked(entry, ledger);
        ReportMessages(entry, ledger);
        ReportEffects(entry, parked, ledger);
        Work = replica.Work;
        NextTimer = replica.Store.After(Keys.TimersByDueTime, Keys.TimersByDueTime) is not { } timer ? null
            : DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(Keys.TimeOf(timer), DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
    }

    private static string KeyOf(Row row) => Encoding.UTF8.GetString(row.Key.Span);

    // A new route gives messages other keys, but sends none.
    private void ReportMessages(RecordedEntry entry, DeliveryLedger ledger)
    {
        var rows = replica.Store.Below(Keys.Messages.ToArray()).ToList();
        foreach (var added in rows.Where(row => entry.Call?.OutboxChange?.Route is null && !_messages.Contains(KeyOf(row))))
            ledger.OnSent(Name, ApplicationState.FirstTextOf(added), StoredMessage.Parser.ParseFrom(added.Value.Span));
        _messages = [.. rows.Select(KeyOf)];
    }

    private void ReportEffects(RecordedEntry entry, List<ParkedEntry> parked, DeliveryLedger ledger)
    {
        var stored = replica.Store.Below(Keys.Effects.ToArray()).Select(row => StoredEffect.Parser.ParseFrom(row.Value.Span)).ToList();
        var sequences = stored.ConvertAll(effect => effect.Sequence);
        // A handler may cancel an effect.
        foreach (var sequence in _effects.Except(sequences))
            if (parked.Exists(item => item.Effect?.Sequence == sequence)) ledger.OnEffectParked(Name, sequence);
            else ledger.OnCompleted(Name, sequence, mayBeCanceled: entry.Call is null || entry.HasSucceeded);
        foreach (var added in stored.ExceptBy(_effects, effect => effect.Sequence).OrderBy(effect => effect.Sequence))
            ledger.OnEmitted(Name, added);
        _effects = sequences;
    }

    /// <summary>Checks X2 for the group's own commands and its parked work.</summary>
    /// <returns>What the entry has parked.</returns>
    private List<ParkedEntry> ReportParked(RecordedEntry entry, DeliveryLedger ledger)
    {
        var items = replica.Parked.Items.ToList();
        var added = items.ExceptBy(_parked.Select(item => item.Id), item => item.Id).ToList();
        foreach (var item in added.Where(item => item.Message is not null)) ledger.OnMessageParked(Name, item.Message);
        var hasFailed = entry is { IsRejected: true, Call: { Envelope: null, OutboxChange: null } }
            && (entry.HasTakenTimer || entry.Reply.Receipt == Receipt.Failed);
        if (hasFailed && entry.At.KeepsWork && !added.Exists(item => item.Command?.Content == entry.Call!.Content))
            ledger.OnDropped(Name, $"{entry.Subject} has failed, but is not parked");
        var removed = _parked.ExceptBy(items.Select(item => item.Id), item => item.Id);
        if (removed.Any(item => !MayRemove(entry, item)))
            ledger.OnDropped(Name, $"parked work has disappeared with {entry.Subject}");
        _parked = items;
        return added;
    }

    // A retry takes an item, a late success completes an effect, and a handler may delete a timer's entity.
    private static bool MayRemove(RecordedEntry entry, ParkedEntry item)
    {
        if (item.Id.Equals(entry.Call?.RetryOf ?? entry.Call?.OutboxChange?.Requeue)) return true;
        if (item.Effect is { } effect) return effect.Id == (entry.Call?.OutboxChange?.LateSuccess?.Id ?? entry.Call?.Lineage);
        var mayHaveDeleted = entry.Call is null || (entry.HasSucceeded && entry.Call.Entity == item.Command?.Entity);
        return item.Kind == ParkedEntry.Types.Kind.Timer && mayHaveDeleted;
    }
}
