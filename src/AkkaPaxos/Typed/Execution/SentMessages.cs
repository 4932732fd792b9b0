using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>The messages that a group has sent and not yet settled, numbered in one channel per receiving group.</summary>
/// <remarks>
/// Invariant (X1): a message stays until its receiver has executed it, or it has failed, and the command for that outcome has run. A failed
/// message without such a command is parked (X2). While a backup holds the group, no message is offered or settled. So if all groups are
/// captured during their holds, every message that was received was also sent, and every message that was settled was also received.
/// </remarks>
internal sealed class SentMessages(Contract contract, StateStore store, Transaction transaction, StoredFormats formats, ParkedWork parked)
{
    private const int Unrouted = -1;
    private const int MaxBatch = 256;
    private const int MaxBatchBytes = 128 << 10;
    private const int MaxViewBytes = 1 << 20;
    private static readonly MessageParser<StoredReply> ReplyParser = StoredReply.Parser.WithDiscardUnknownFields(true);

    private (ReadOnlyMemory<byte> Row, Route? Route) _lastRoute; // saves decoding it for each message

    public MessageTotals Totals
    {
        get => MessageTotals.Parser.ParseFrom(store.Find(Keys.MessageTotals).Span);
        private set => transaction.Replace(Keys.MessageTotals.ToArray(), value.ToByteArray());
    }

    public bool HasWork => store.After(Keys.Messages, Keys.Messages) is not null || IsHeld;

    public IEnumerable<Route> Routes => store.Below(Keys.Routes.ToArray()).Select(row => Route.Parser.ParseFrom(row.Value.Span));

    private bool IsHeld => Totals.Holds.Count > 0;

    public void Send(Type receiver, string entity, ICommand command, ICommand? onReply, ICommand? onFailure, CommandContext context)
    {
        ArgumentNullException.ThrowIfNull(command);
        var at = transaction.At;
        var type = contract.Outbox.MessageOf(receiver, command.GetType(), at.Version);
        if (type.IsToEntity != entity.Length > 0)
            throw new ArgumentException($"{receiver.Name} is {(type.IsToEntity ? "an entity; pass its id" : "not an entity; pass no id")}");
        Keys.Text(entity); // refuses an id that the wire format would change
        if (onReply is not null) context.RequireKeptWork("onReply");
        var hops = context.Admission.ExtendChain(type.Name);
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
                Hops = hops,
                TraceParent = context.TraceParent,
                Lineage = context.NextId($"message {type.Name} {type.ReceiverName} {entity}"),
                HasContentIds = context.HasContentIds,
            },
            OnFailure = onFailure is null ? null : Defer(onFailure),
            OnReply = onReply is null ? null : Defer(onReply),
            Epoch = at.Epoch,
            SentMs = at.Time.ToUnixTimeMilliseconds(),
            Sender = transaction.Entity,
        };
        OutboxLimits.RequireSmall("message", type.Name, message.CalculateSize() - Lineage.StoredSize(message.Call));
        var group = GroupOf(type.ReceiverName, entity);
        var channel = KeyOf(type.ReceiverName, group);
        var state = StateOf(channel);
        context.Admission.Admit(new(type.ReceiverName, group, state.Sent - state.Settled, state.Bytes, state.WaitDepth));
        parked.Admit(type.Name, entity, context);
        if (message.OnReply is not null) parked.Admit(message.OnReply.Name, transaction.Entity, context);
        if (message.OnFailure is not null) parked.Admit(message.OnFailure.Name, transaction.Entity, context);
        formats.Record(type.Format);
        Append(channel, state, message);
    }

    /// <summary>Records the route to a class or to its new layout, and moves the messages that wait for it to their channels.</summary>
    public bool AddRoute(Route route)
    {
        // A later route to the same layout may change only the target, after a rename, and the version of results.
        if (RouteTo(route.Receiver) is { } known && (known.Source, known.Groups) != (route.Source, route.Groups))
        {
            if (!transaction.At.TracksOutcomes || route.Replaces != known.Source || route.Source == known.Source) return true;
            Unroute(route.Receiver);
            route.Replaces = "";
        }

        transaction.Replace(Keys.Join(Keys.Routes, Keys.Text(route.Receiver)), route.ToByteArray());
        var waiting = KeyOf(route.Receiver, Unrouted);
        foreach (var row in store.Below(Keys.Join(Keys.Messages, waiting)))
        {
            var message = StoredMessage.Parser.ParseFrom(transaction.Replace(row.Key, default).Span);
            var channel = KeyOf(route.Receiver, GroupOf(route.Receiver, message.Call.Entity));
            Append(channel, StateOf(channel), message);
            transaction.Commit(); // nothing rolls this back, and the undo log would keep a copy of every message
        }

        transaction.Replace(Keys.Join(Keys.Channels, waiting), default);
        return true;
    }

    // The channels keep counting, so a late settlement for the old route finds nothing to settle.
    private void Unroute(string receiver)
    {
        foreach (var row in store.Below(Keys.Join(Keys.Messages, Keys.Text(receiver))))
        {
            var message = WithFormerNumber(row);
            transaction.Replace(row.Key, default);
            Import(receiver, message); // that channel sorts first, so the enumeration has passed it
            transaction.Commit();
        }

        foreach (var row in store.Below(Keys.Join(Keys.Channels, Keys.Text(receiver))))
        {
            if (row.Key.Span.EndsWith(Keys.Number(Unrouted))) continue;
            var state = ChannelState.Parser.ParseFrom(row.Value.Span);
            Save(row.Key.Span[Keys.Channels.Length..].ToArray(),
                new() { Sent = state.Sent, Settled = state.Sent, Stamp = state.Stamp, ReroutedAt = state.Sent });
        }
    }

    /// <summary>Decodes a message that leaves its channel. It keeps its number there, under which it may have been executed (X1).</summary>
    public StoredMessage WithFormerNumber(Row row)
    {
        var key = row.Key.Span[Keys.Messages.Length..];
        return WithFormerNumber(row, RouteTo(Keys.ReadText(ref key)));
    }

    /// <inheritdoc cref="WithFormerNumber(Row)"/>
    public static StoredMessage WithFormerNumber(Row row, Route? route)
    {
        var message = StoredMessage.Parser.ParseFrom(row.Value.Span);
        if (route is null) return message;
        var key = row.Key.Span[Keys.Messages.Length..];
        Keys.ReadText(ref key);
        var (group, sequence) = ((int)Keys.ReadNumber(ref key), Keys.ReadNumber(ref key));
        message.Formers.Add(new FormerNumber
        {
            Source = route.Source,
            Layout = route.Layout,
            Group = group,
            Epoch = message.Epoch,
            Sequence = sequence,
            Stamp = message.Stamp,
        });
        // A message from revision 1 derives its id from that number (X3).
        var number = new Envelope { Source = route.Source, Epoch = message.Epoch, Sequence = sequence };
        if (message.Call.Lineage.IsEmpty) message.Call.Lineage = Lineage.Of(new() { Envelope = number }, []);
        return message;
    }

    /// <summary>Adds a message from another channel or group. It waits for the next route.</summary>
    public void Import(string receiver, StoredMessage message)
    {
        var channel = KeyOf(receiver, Unrouted);
        message.Epoch = transaction.At.Epoch;
        Append(channel, StateOf(channel), message);
    }

    /// <summary>Adds the counters of an old group. Its holds end with it, which fails their backups.</summary>
    public void Import(MessageTotals totals) =>
        Totals = new(Totals) { Failed = Totals.Failed + totals.Failed, Compensated = Totals.Compensated + totals.Compensated };

    /// <summary>The channels that have messages, without those messages.</summary>
    public IEnumerable<Batch> Backlogs()
    {
        foreach (var (id, channel, first) in ChannelsInUse())
            yield return new Batch { Channel = id, State = StateOf(channel), OldestMs = StoredMessage.Parser.ParseFrom(first.Span).SentMs };
    }

    /// <summary>The next messages of the channels that are not busy. A batch without a route has none.</summary>
    public IEnumerable<Batch> Offer(HashSet<ChannelId> busy, StateMachine.AppliedAt at)
    {
        if (IsHeld || !store.IsActive) yield break;
        var bytes = 0;
        List<string> fullTypes = at.IsStrict ? [] : [.. parked.FullTypes];
        foreach (var (id, channel, _) in ChannelsInUse().Where(used => !busy.Contains(used.Id)))
        {
            var batch = new Batch { Channel = id, Route = RouteTo(id.Receiver), State = StateOf(channel), Sender = contract.Name };
            batch.Version = at.Version;
            batch.History = at.Epoch;
            batch.FullTypes.Add(fullTypes);
            var limit = bytes + MaxBatchBytes;
            foreach (var row in batch.Route is null ? [] : store.Below(Keys.Join(Keys.Messages, channel)).Take(MaxBatch))
            {
                batch.Rows.Add(UnsafeByteOperations.UnsafeWrap(row.Value));
                if ((bytes += row.Value.Length) >= limit) break;
            }
            yield return batch;
            if (bytes >= MaxViewBytes) break;
        }
    }

    /// <summary>Appends a message that was parked.</summary>
    public void Requeue(string receiver, StoredMessage message)
    {
        (message.Epoch, message.SentMs) = (transaction.At.Epoch, transaction.At.Time.ToUnixTimeMilliseconds());
        message.Formers.Clear(); // it has failed under all those numbers
        var channel = KeyOf(receiver, GroupOf(receiver, message.Call.Entity));
        Append(channel, StateOf(channel), message);
    }

    /// <summary>Whether a call is the onReply or onFailure command that a message still has.</summary>
    public bool Awaits(MessageId id, Call call) =>
        !IsHeld && Find(id).Message is var message
            && AcceptedCommands.IsSame(call.ReplyTo is null ? message.OnFailure : message.OnReply, call);

    /// <summary>Records that a message's onReply or onFailure command has run.</summary>
    public void Conclude(MessageId id, bool hasFailed, Reply outcome)
    {
        var (key, message) = Find(id);
        (message.OnFailure, message.OnReply) = (null, null);
        message.IsCompensated = hasFailed && (outcome.Receipt == Receipt.Done || outcome.IsParked);
        Rewrite(KeyOf(id.Channel), key, message);
        if (!hasFailed || !transaction.At.KeepsWork) return;
        Totals = outcome.Receipt == Receipt.Done || outcome.IsPaused
            ? new(Totals) { Compensated = Totals.Compensated + 1 } : new(Totals) { Failed = Totals.Failed + 1 };
    }

    /// <summary>Removes messages whose outcome is known, up to the first that must stay.</summary>
    public bool Settle(IEnumerable<Settlement> settlements)
    {
        if (IsHeld) return false;
        foreach (var settlement in settlements)
        {
            var channel = KeyOf(settlement.Through.Channel);
            var state = StateOf(channel);
            var before = state.Settled;
            while (state.Settled < Math.Min(settlement.Through.Sequence, state.Sent) && TrySettleFirst(channel, state, settlement))
                state.Settled++;
            // It falls slowly, so that a cycle that still exists is found again at once.
            if (transaction.At.KeepsWork)
                state.WaitDepth = settlement.HasWaitDepth ? settlement.WaitDepth
                    : Math.Max(0, state.WaitDepth - (state.Settled > before ? 1 : 0));
            if (transaction.At.TracksOutcomes) state.WaitsFor = settlement.WaitsFor;
            Save(channel, state);
        }
        return true;
    }

    private bool TrySettleFirst(byte[] channel, ChannelState state, Settlement settlement)
    {
        var sequence = state.Settled + 1;
        var key = Keys.Join(Keys.Messages, channel, Keys.Number(sequence));
        var row = store.Find(key);
        if (transaction.At.KeepsWork && settlement.Paused.Contains(sequence)) Park(reason: null);
        else if (!settlement.Failed.Contains(sequence))
        {
            if (ReplyParser.ParseFrom(row.Span).HasOnReply) return false;
        }
        else if (StoredMessage.Parser.ParseFrom(row.Span) is var failed && failed.OnFailure is not null) return false;
        else if (!failed.IsCompensated)
        {
            Totals = new(Totals) { Failed = Totals.Failed + 1 };
            if (transaction.At.KeepsWork) Park(settlement.Reasons.GetValueOrDefault(sequence) ?? new());
        }
        state.Bytes -= transaction.Replace(key, default).Length;
        return true;

        void Park(Failure? reason)
        {
            var (message, receiver) = (StoredMessage.Parser.ParseFrom(row.Span), settlement.Through.Channel.Receiver);
            parked.Add(new() { Kind = ParkedEntry.Types.Kind.Message, Message = message, Receiver = receiver }, message.Call.Name, reason);
        }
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

    /// <summary>The pending messages, each with a function that stores its changes.</summary>
    public IEnumerable<(StoredMessage Message, Action Save)> All() =>
        from channel in ChannelsInUse()
        from row in store.Below(Keys.Join(Keys.Messages, channel.Key))
        let message = StoredMessage.Parser.ParseFrom(row.Value.Span)
        select (message, (Action)(() => Rewrite(channel.Key, row.Key, message)));

    /// <summary>The subject of each pending message's format.</summary>
    public IEnumerable<string> Subjects() =>
        from channel in ChannelsInUse()
        from row in store.Below(Keys.Join(Keys.Messages, channel.Key))
        let call = StoredMessage.Parser.ParseFrom(row.Value.Span).Call
        select contract.Outbox.MessageSubject(call.Name, channel.Id.Receiver, call.Version);

    /// <summary>Encodes a command that this group stores for later.</summary>
    public Call Defer(ICommand command)
    {
        var call = contract.Deferred(command, transaction.Entity, store.Groups, transaction.Rules);
        formats.Record(contract.FormatOf(contract.HandlerOf(command)));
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
        if (transaction.At.KeepsWork)
            message.Stamp = state.Stamp = Math.Max(Math.Max(1, state.Stamp), transaction.At.Time.ToUnixTimeMilliseconds());
        var bytes = message.ToByteArray();
        transaction.Replace(Keys.Join(Keys.Messages, channel, Keys.Number(++state.Sent)), bytes);
        if (message.Formers.Count > 0) state.MovedThrough = state.Sent;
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

    private int GroupOf(string receiver, string entity) =>
        RouteTo(receiver) is { } route ? PaxosEntities.GroupIndexOf(entity, Math.Max(1, route.Groups)) : Unrouted;

    private Route? RouteTo(string receiver)
    {
        var row = store.Find(Keys.Join(Keys.Routes, Keys.Text(receiver)));
        if (!row.Span.SequenceEqual(_lastRoute.Row.Span)) _lastRoute = (row, row.IsEmpty ? null : Route.Parser.ParseFrom(row.Span));
        return _lastRoute.Route;
    }

    private ChannelState StateOf(byte[] channel) => ChannelState.Parser.ParseFrom(store.Find(Keys.Join(Keys.Channels, channel)).Span);

    private void Save(byte[] channel, ChannelState state) => transaction.Replace(Keys.Join(Keys.Channels, channel), state.ToByteArray());

    private static byte[] KeyOf(ChannelId channel) => KeyOf(channel.Receiver, channel.Group);

    private static byte[] KeyOf(string receiver, int group) => Keys.Join(Keys.Text(receiver), Keys.Number(group));
}
