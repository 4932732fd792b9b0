using System.Collections.Concurrent;
using Akka.Event;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>Delivers a group's <see cref="SentMessages"/>, with one batch in flight per channel. Channels are independent.</summary>
/// <remarks>Safety depends on the groups' states alone, so a former leader's courier may still be running.</remarks>
/// <param name="host">The node.</param>
/// <param name="wake">Requests the next <see cref="PollAsync"/>. Any thread may call it.</param>
internal sealed class Courier(IOutboxHost host, Action wake)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan MaxRetryInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WarnAfter = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private readonly FailureLog _failures = new(host);
    private readonly List<ChannelId> _busy = [];
    private readonly Dictionary<ChannelId, TimeSpan> _stalledSince = [];
    private readonly ConcurrentQueue<(ChannelId Channel, Settlement? Settlement, string? Problem)> _finished = [];
    private Dictionary<string, TimeSpan> _heldSince = [];
    private TimeSpan _nextWarning;

    /// <summary>The setting <c>akkapaxos.allow-renamed-receivers</c>.</summary>
    public bool AllowsRenamedReceivers { get; init; }

    /// <summary>Settles the finished batches, and starts new ones. Call it regularly while there is work, one call at a time.</summary>
    public async Task PollAsync()
    {
        var settling = new OutboxChange();
        while (_finished.TryDequeue(out var batch))
        {
            _busy.Remove(batch.Channel);
            if (batch.Settlement is { } settlement) settling.Settlements.Add(settlement);
            if (batch.Problem is { } problem) OnStall(batch.Channel, problem);
            else _stalledSince.Remove(batch.Channel);
        }
        if (settling.Settlements.Count > 0) await host.ChangeAsync(settling).ConfigureAwait(false);

        var query = new OutboxQuery { Kind = OutboxQuery.Types.Kind.Messages, BusyChannels = { _busy } };
        var view = await host.QueryAsync(query, isLocal: true).ConfigureAwait(false);
        foreach (var batch in view.Batches)
        {
            _busy.Add(batch.Channel);
            // One message is enough to find out whether a receiver is back.
            var isStalled = _stalledSince.TryGetValue(batch.Channel, out var since);
            var pause = Math.Clamp(isStalled ? (host.Waiter.Now - since).Ticks / 8 : 0, RetryInterval.Ticks, MaxRetryInterval.Ticks);
            _ = RunAsync(batch, isStalled ? 1 : batch.Messages.Count, new TimeSpan(pause));
        }
        await ReleaseExpiredAsync(view.MessageTotals.Holds).ConfigureAwait(false);
    }

    private async Task RunAsync(Batch batch, int count, TimeSpan pauseAfterFailure)
    {
        try
        {
            if (batch.Route is null) await RouteAsync(batch.Channel.Receiver).ConfigureAwait(false);
            _finished.Enqueue((batch.Channel, batch.Route is null ? null : await DeliverAsync(batch, count).ConfigureAwait(false), null));
        }
        catch (Exception e)
        {
            await host.Waiter.Delay(pauseAfterFailure, CancellationToken.None).ConfigureAwait(false);
            _finished.Enqueue((batch.Channel, null, e.Message));
        }
        wake();
    }

    // The time distinguishes this group from an earlier one of the same name, whose data was lost.
    private async Task RouteAsync(string receiver)
    {
        var groups = await host.CountGroupsAsync(receiver).ConfigureAwait(false);
        var route = new Route { Receiver = receiver, Groups = groups, Source = $"{host.Group}@{host.Now.ToUnixTimeMilliseconds():x}" };
        route.Target = host.TargetOf(receiver);
        await host.ChangeAsync(new() { Route = route }).ConfigureAwait(false);
    }

    // The session puts concurrent calls into one request, and usually into one slot. Those that overtake others are refused and sent again.
    private async Task<Settlement> DeliverAsync(Batch batch, int count)
    {
        // Groups with another name are new and empty, so their messages would be lost when the name is corrected.
        if (batch.Route.Target.Length > 0 && host.TargetOf(batch.Channel.Receiver) is var target && target != batch.Route.Target)
        {
            if (!AllowsRenamedReceivers)
                throw new CommandRefusedException($"earlier ones went to {batch.Route.Target}, but this node runs it as {target}; correct "
                    + "that name, or set akkapaxos.allow-renamed-receivers = on if it is right");
            await host.ChangeAsync(new() { Route = new(batch.Route) { Target = target } }).ConfigureAwait(false);
        }
        // A message would fix the route's number in an empty group, whatever the receiver's other groups have agreed on.
        if (await host.CountGroupsAsync(batch.Channel.Receiver).ConfigureAwait(false) is var groups && groups != batch.Route.Groups)
            throw new CommandRefusedException(WhyNotTaken(new Reply { Groups = groups }, batch));
        var settled = batch.State.Settled;
        var replies = await Task.WhenAll(batch.Messages.Take(count).Select((message, index) =>
        {
            message.Call.Groups = batch.Route.Groups;
            message.Call.Envelope = new() { Source = batch.Route.Source, Epoch = message.Epoch, Sequence = settled + index + 1 };
            message.Call.Envelope.Settled = settled;
            return host.ExecuteAsync("message", message.Call, batch.Channel);
        })).ConfigureAwait(false);

        if (replies[0].Receipt == Receipt.NotTaken) throw new CommandRefusedException(WhyNotTaken(replies[0], batch));
        if (replies[0].FollowsGap)
            host.Log.Error("group {0} and {1} were restored from different moments, so messages between them were lost or repeated; "
                + "delivery continues, but reconcile their data", host.Group, Describe(batch.Channel));
        var settlement = new Settlement();
        List<Task> compensations = [];
        foreach (var (reply, message) in replies.TakeWhile(reply => reply.Receipt != Receipt.NotTaken).Zip(batch.Messages))
        {
            settlement.Through = new() { Channel = batch.Channel, Sequence = message.Call.Envelope.Sequence };
            if (reply.Receipt == Receipt.Done) continue;
            settlement.Failed.Add(settlement.Through.Sequence);
            if (message.OnFailure is not null) compensations.Add(CompensateAsync(message, settlement.Through));
            else if (!message.IsCompensated) _failures.Write(Describe(message, batch.Channel), message.Sender, reply);
        }
        await Task.WhenAll(compensations).ConfigureAwait(false);
        return settlement;
    }

    private async Task CompensateAsync(StoredMessage message, MessageId id)
    {
        var call = new Call(message.OnFailure) { FailureOf = id, Hops = message.Call.Hops, TraceParent = message.Call.TraceParent };
        if (await host.ExecuteAsync("onFailure", call).ConfigureAwait(false) is { Receipt: Receipt.Failed } reply)
            _failures.Write($"onFailure command {call.Name} for {Describe(message, id.Channel)}", message.Sender, reply);
    }

    // A backup may have died, or the state may be the backup's own.
    private async Task ReleaseExpiredAsync(IList<Hold> holds)
    {
        var now = host.Waiter.Now;
        _heldSince = holds.DistinctBy(hold => hold.Id).ToDictionary(hold => hold.Id, hold => _heldSince.GetValueOrDefault(hold.Id, now));
        foreach (var hold in holds.Where(hold => (now - _heldSince[hold.Id]).TotalMilliseconds >= hold.TimeoutMs))
            await host.ChangeAsync(new() { Release = hold.Id }).ConfigureAwait(false);
    }

    private void OnStall(ChannelId channel, string problem)
    {
        var now = host.Waiter.Now;
        if (_stalledSince.TryAdd(channel, now) || now - _stalledSince[channel] < WarnAfter || now < _nextWarning) return;
        _nextWarning = now + WarningInterval;
        host.Log.Warning("the messages from group {0} to {1} are waiting, and are kept: {2}", host.Group, Describe(channel), problem);
    }

    private static string WhyNotTaken(Reply reply, Batch batch) =>
        reply.Groups > 0 ? $"its entities are spread over {reply.Groups} groups, and no longer over {batch.Route.Groups}; restore its data"
        : reply.OtherRelease ? $"{batch.Messages[0].Call.Name} needs version {batch.Messages[0].Call.Version} of {batch.Channel.Receiver} "
            + "and this release of AkkaPaxos on all its nodes; finish the deployment"
        : reply.Message;

    private static string Describe(ChannelId channel) =>
        channel.Group < 0 ? channel.Receiver : $"group {channel.Group + 1} of {channel.Receiver}";

    private static string Describe(StoredMessage message, ChannelId channel) =>
        $"message {message.Call.Name} (to {channel.Receiver}{(message.Call.Entity.Length > 0 ? $" \"{message.Call.Entity}\"" : "")})";
}
