using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>The messages that a group has sent and not yet settled, numbered in one channel per receiving group.</summary>
/// <remarks>
/// Invariant (X1): a message stays until its receiver has executed it, or until it has failed and its onFailure command has run. While a
/// backup holds the group, no message is offered or settled. So if all groups are captured during their holds, every message that was
/// received was also sent, and every message that was settled was also received.
/// </remarks>
internal sealed class SentMessages(Contract contract, StateStore store, Transaction transaction, StoredFormats formats)
{
    private const int Unrouted = -1;
    private const int MaxBatch = 256;
    private const int MaxBatchBytes = 128 << 10;
    private const int MaxViewBytes = 1 << 20;

    public MessageTotals Totals
    {
        get => MessageTotals.Parser.ParseFrom(store.Find(Keys.MessageTotals).Span);
        private set => transaction.Replace(Keys.MessageTotals.ToArray(), value.ToByteArray());
    }

    public bool HasWork => store.After(Keys.Messages, Keys.Messages) is not null || IsHeld;

    private bool IsHeld => Totals.Holds.Count > 0;

    public void Send(Type receiver, string entity, ICommand command, ICommand? onFailure, Call? cause)
    {
        ArgumentNullException.ThrowIfNull(command);
        var at = transaction.At;
        var type = contract.Outbox.MessageOf(receiver, command.GetType(), at.Version);
        if (type.IsToEntity != entity.Length > 0)
            throw new ArgumentException($"{receiver.Name} is {(type.IsToEntity ? "an entity; pass its id" : "not an entity; pass no id")}");
        Keys.Text(entity); // refuses an id that the wire format would change
        // The last message of a chain can still be compensated.
        if (cause?.Hops >= OutboxLimits.MaxHops + (cause?.FailureOf is null ? 0 : 1))
            throw new InvalidOperationException($"message {type.Name} would extend a chain of {OutboxLimits.MaxHops} messages; check for "
                + "handlers that answer each other without end, or continue from a timer");
        var version = type.ReceiverVersion ?? at.Version;
        var rules = transaction.Rules with { Oldest = version, Version = version };
        var message = new StoredMessage
        {
            Call = new Call
            {
                Entity = entity,
                Name = type.Name,
                Content = UnsafeByteOperations.UnsafeWrap(type.Encode(command, rules)),
                Version = version,
                Verify = rules.Verifies,
                Hops = (cause?.Hops ?? 0) + 1,
                TraceParent = cause?.TraceParent ?? "",
            },
            OnFailure = onFailure is null ? null : Defer(onFailure),
            Epoch = at.Epoch,
            SentMs = at.Time.ToUnixTimeMilliseconds(),
            Sender = transaction.Entity,
        };
        OutboxLimits.RequireSmall("message", type.Name, message.CalculateSize());
        var channel = ChannelTo(type.ReceiverName, entity);
        var state = StateOf(channel);
        if (OutboxLimits.IsFull(state.Sent - state.Settled, state.Bytes, cause))
            throw OutboxLimits.Full($"messages to {type.ReceiverName}", state.Sent - state.Settled, state.Bytes);
        formats.Record(type.Format);
        Append(channel, state, message);
    }

    /// <summary>Records the first route to a class, and moves the messages that have waited for it to their channels.</summary>
    public bool AddRoute(Route route)
    {
        // A later route may change only the target, after a rename.
        if (RouteTo(route.Receiver) is { } known && (known.Source, known.Groups) != (route.Source, route.Groups)) return true;
        transaction.Replace(Keys.Join(Keys.Routes, Keys.Text(route.Receiver)), route.ToByteArray());
        var waiting = KeyOf(route.Receiver, Unrouted);
        foreach (var row in store.Below(Keys.Join(Keys.Messages, waiting)))
        {
            var message = StoredMessage.Parser.ParseFrom(transaction.Replace(row.Key, default).Span);
            var channel = ChannelTo(route.Receiver, message.Call.Entity);
            Append(channel, StateOf(channel), message);
        }
        transaction.Replace(Keys.Join(Keys.Channels, waiting), default);
        return true;
    }

    /// <summary>The channels that have messages, without those messages.</summary>
    public IEnumerable<Batch> Backlogs()
    {
        foreach (var (id, channel, first) in ChannelsInUse())
            yield return new Batch { Channel = id, State = StateOf(channel), OldestMs = StoredMessage.Parser.ParseFrom(first.Span).SentMs };
    }

    /// <summary>The next messages of the channels that are not busy. A batch without a route has none.</summary>
    public IEnumerable<Batch> Offer(HashSet<ChannelId> busy)
    {
        if (IsHeld) yield break;
        var bytes = 0;
        foreach (var (id, channel, _) in ChannelsInUse().Where(used => !busy.Contains(used.Id)))
        {
            var batch = new Batch { Channel = id, Route = RouteTo(id.Receiver), State = StateOf(channel) };
            var limit = bytes + MaxBatchBytes;
            foreach (var row in batch.Route is null ? [] : store.Below(Keys.Join(Keys.Messages, channel)).Take(MaxBatch))
            {
                batch.Messages.Add(StoredMessage.Parser.ParseFrom(row.Value.Span));
                if ((bytes += row.Value.Length) >= limit) break;
            }
            yield return batch;
            if (bytes >= MaxViewBytes) break;
        }
    }

    /// <summary>Whether a call is the onFailure command that a message still has.</summary>
    public bool AwaitsCompensation(Call call) => !IsHeld
        && Find(call.FailureOf).Message.OnFailure is { } stored && stored.Name == call.Name && stored.Content == call.Content;

    public void RecordCompensation(MessageId id, bool hasSucceeded)
    {
        var (key, message) = Find(id);
        (message.OnFailure, message.IsCompensated) = (null, hasSucceeded);
        Rewrite(KeyOf(id.Channel), key, message);
    }

    /// <summary>Deletes messages whose outcome is known, up to the first failed one whose onFailure command has not run.</summary>
    public bool Settle(IEnumerable<Settlement> settlements)
    {
        if (IsHeld) return false;
        foreach (var settlement in settlements)
        {
            var channel = KeyOf(settlement.Through.Channel);
            var state = StateOf(channel);
            for (; state.Settled < Math.Min(settlement.Through.Sequence, state.Sent); state.Settled++)
            {
                var key = Keys.Join(Keys.Messages, channel, Keys.Number(state.Settled + 1));
                var failed = settlement.Failed.Contains(state.Settled + 1) ? StoredMessage.Parser.ParseFrom(store.Find(key).Span) : null;
                if (failed?.OnFailure is not null) break;
                if (failed is { IsCompensated: false }) Totals = new(Totals) { Failed = Totals.Failed + 1 };
                state.Bytes -= transaction.Replace(key, default).Length;
            }
            Save(channel, state);
        }
        return true;
    }

    /// <remarks>Submit an id only once: a second hold would hide from <see cref="Release"/> that the first has expired.</remarks>
    public bool AddHold(Hold hold)
    {
        Totals = new(Totals) { Holds = { hold } };
        return true;
    }

    /// <returns>False if the hold was released before.</returns>
    public bool Release(string id)
    {
        var totals = Totals;
        if (totals.Holds.FirstOrDefault(hold => hold.Id == id) is not { } released) return false;
        totals.Holds.Remove(released);
        Totals = totals;
        return true;
    }

    /// <summary>The onFailure commands that may still run, each with a function that replaces it.</summary>
    public IEnumerable<(Call Call, Action<ICommand> Replace)> Compensations()
    {
        foreach (var (_, channel, _) in ChannelsInUse())
            foreach (var row in store.Below(Keys.Join(Keys.Messages, channel)))
                if (StoredMessage.Parser.ParseFrom(row.Value.Span) is { OnFailure: { } call } message)
                    yield return (call, command => Rewrite(channel, row.Key, new(message) { OnFailure = Defer(command) }));
    }

    /// <summary>The subject of each pending message's format.</summary>
    public IEnumerable<string> Subjects() =>
        from channel in ChannelsInUse()
        from row in store.Below(Keys.Join(Keys.Messages, channel.Key))
        let call = StoredMessage.Parser.ParseFrom(row.Value.Span).Call
        select contract.Outbox.MessageSubject(call.Name, channel.Id.Receiver, call.Version);

    private Call Defer(ICommand onFailure)
    {
        var call = contract.Deferred(onFailure, transaction.Entity, store.Groups, transaction.Rules);
        formats.Record(contract.FormatOf(contract.HandlerOf(onFailure)));
        return call;
    }

    private IEnumerable<(ChannelId Id, byte[] Key, ReadOnlyMemory<byte> First)> ChannelsInUse()
    {
        for (var bound = Keys.Messages.ToArray(); store.After(bound, Keys.Messages) is { } row;)
        {
            var rest = row.Key.Span[Keys.Messages.Length..];
            var id = new ChannelId { Receiver = Keys.ReadText(ref rest), Group = (int)Keys.ReadNumber(ref rest) };
            var channel = row.Key.Span[Keys.Messages.Length..^rest.Length].ToArray();
            bound = Keys.Join(Keys.Messages, channel, Keys.Number(long.MaxValue));
            yield return (id, channel, row.Value);
        }
    }

    private void Append(byte[] channel, ChannelState state, StoredMessage message)
    {
        var bytes = message.ToByteArray();
        transaction.Replace(Keys.Join(Keys.Messages, channel, Keys.Number(++state.Sent)), bytes);
        state.Bytes += bytes.Length;
        Save(channel, state);
    }

    private void Rewrite(byte[] channel, ReadOnlyMemory<byte> key, StoredMessage message)
    {
        var (state, bytes) = (StateOf(channel), message.ToByteArray());
        state.Bytes += bytes.Length - transaction.Replace(key, bytes).Length;
        Save(channel, state);
    }

    private (byte[] Key, StoredMessage Message) Find(MessageId id)
    {
        var key = Keys.Join(Keys.Messages, KeyOf(id.Channel), Keys.Number(id.Sequence));
        return (key, StoredMessage.Parser.ParseFrom(store.Find(key).Span));
    }

    private byte[] ChannelTo(string receiver, string entity) => KeyOf(receiver, RouteTo(receiver) is not { } route ? Unrouted
        : PaxosEntities.GroupIndexOf(entity, Math.Max(1, route.Groups)));

    private Route? RouteTo(string receiver) =>
        store.Find(Keys.Join(Keys.Routes, Keys.Text(receiver))) is { IsEmpty: false } row ? Route.Parser.ParseFrom(row.Span) : null;

    private ChannelState StateOf(byte[] channel) => ChannelState.Parser.ParseFrom(store.Find(Keys.Join(Keys.Channels, channel)).Span);

    private void Save(byte[] channel, ChannelState state) => transaction.Replace(Keys.Join(Keys.Channels, channel), state.ToByteArray());

    private static byte[] KeyOf(ChannelId channel) => KeyOf(channel.Receiver, channel.Group);

    private static byte[] KeyOf(string receiver, int group) => Keys.Join(Keys.Text(receiver), Keys.Number(group));
}
