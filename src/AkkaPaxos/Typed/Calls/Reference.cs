using System.Diagnostics;
using System.Runtime.CompilerServices;
using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Sends typed calls to a group through the node's session, each with a deadline.</summary>
/// <param name="codec">Encodes the calls.</param>
/// <param name="first">The type's first group.</param>
/// <param name="order">The order of the node's commands to the type.</param>
internal abstract class Reference<T>(CallCodec codec, GroupRuntime first, SubmissionOrder order)
    : IReplicated<T> where T : ReplicatedStateMachine
{
    protected CallCodec Codec => codec;

    public async Task<TResult> SubmitAsync<TResult>(
        ICommand<TResult> command, CommandOptions? options, CancellationToken cancellationToken)
    {
        var reply = await SendCommandAsync(command, options, cancellationToken).ConfigureAwait(false);
        try
        {
            return codec.Result<TResult>(reply);
        }
        catch (Exception e) when (reply.Status == Proto.Status.Ok) // any other exception would mean that it was rolled back
        {
            throw new OutcomeUnknownException($"{command.GetType().Name} was executed, but its result cannot be deserialized: {e.Message}");
        }
    }

    public async Task SubmitAsync(ICommand command, CommandOptions? options, CancellationToken cancellationToken) =>
        CallCodec.Succeeded(await SendCommandAsync(command, options, cancellationToken).ConfigureAwait(false));

    public async Task<TResult> QueryAsync<TResult>(IQuery<TResult> query, QueryOptions? options, CancellationToken cancellationToken) =>
        codec.Result<TResult>(await SendAsync(codec.Query(query), query.GetType(), options?.Timeout,
            options?.Consistency ?? ReadConsistency.Linearizable, command: null, options: null, cancellationToken).ConfigureAwait(false));

    public IAsyncEnumerable<TResult> WatchAsync<TResult>(IQuery<TResult> query, CancellationToken cancellationToken) =>
        StreamedReads.WatchAsync(codec.Query(query), first.Settings.CallTimeout, RouteAsync, VerifyRoute, cancellationToken)
            .Decode(codec.Result<TResult>, cancellationToken);

    public Task<int> GetVersionAsync(CancellationToken cancellationToken) =>
        GroupQuestions.ReadVersionAsync(first.Settings, async cancel => [await RouteAsync(new(), cancel).ConfigureAwait(false)],
            cancellationToken);

    public abstract IAsyncEnumerable<LoggedCommand> ReadLogAsync(long fromSlot, CancellationToken cancellationToken);

    /// <summary>Completes a call's address, and returns its group.</summary>
    protected abstract ValueTask<Paxos> RouteAsync(Proto.Call call, CancellationToken cancellationToken);

    /// <summary>Returns the epoch that the group must have, or null if the call carries it as a fencing token instead.</summary>
    protected virtual ValueTask<long?> FenceAsync(Proto.Call call, Paxos group, long epoch, CancellationToken cancellationToken) =>
        new(epoch);

    /// <summary>Throws if a reply says that the call went to the wrong group.</summary>
    protected virtual void VerifyRoute(Proto.Reply reply)
    {
    }

    /// <summary>The entity's id; empty for a state machine without entities.</summary>
    protected virtual string Id => "";

    // Queries still reach what an earlier release has stored under such an id.
    private Task<Proto.Reply> SendCommandAsync(ICommand command, CommandOptions? options, CancellationToken cancellationToken)
    {
        Keys.RequireWellFormed(Id, "entity id");
        return SendAsync(codec.Command(command, options), command.GetType(), options?.Timeout, read: null, command, options,
            cancellationToken);
    }

    private async Task<Proto.Reply> SendAsync(Proto.Call call, Type type, TimeSpan? timeout, ReadConsistency? read, ICommand? command,
        CommandOptions? options, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout ??= first.Settings.CallTimeout);
        using var place = read is null ? new SubmissionOrder.Place(order, Id) : null;
        ClientCall? submitted = null;
        var isRegrouping = false;
        var durations = first.Node.CallDurations is { Enabled: true } enabled ? enabled : null;
        var (started, outcome) = (durations is null ? 0 : Stopwatch.GetTimestamp(), "error");
        Paxos? group = null;
        try
        {
            Proto.Reply reply;
            while (true)
            {
                group = await InOrder(RouteAsync(call, deadline.Token)).ConfigureAwait(false);
                try
                {
                    var epoch = options?.Epoch is { } given
                        ? await InOrder(FenceAsync(call, group, given, deadline.Token)).ConfigureAwait(false) : null;
                    reply = Proto.Reply.Parser.ParseFrom((await Send(group, epoch).ConfigureAwait(false)).Span);
                }
                catch (RegroupingException)
                {
                    reply = Replies.Regrouping();
                }

                if (!Replies.IsRetried(reply)) break;
                // It was not executed. Another encoding is not asked for without end, because versions only grow.
                place?.OnRefused(reply.ToByteArray());
                if (submitted is not null) call.Content = Proto.Call.Parser.ParseFrom(submitted.Operation.Span).Content;
                submitted = null;
                if (reply.EncodeAt > 0 && codec.Command(command!, options, reply.EncodeAt) is var encoded)
                    (call.Content, call.EncodedAt, call.Since) = (encoded.Content, reply.EncodeAt, encoded.Since);
                if (!reply.IsRegrouping) continue;
                isRegrouping = true;
                await RegroupingWait.WaitAsync(group, deadline.Token).ConfigureAwait(false);
            }

            outcome = "refused";
            VerifyRoute(reply);
            if (reply.MasterEpoch > 0) throw new EpochOverException(call.MasterEpoch, reply.MasterEpoch);
            if (reply.KeyReused && options is { RefuseReusedKey: true }) throw ReusedKey(call);
            if (reply.Status != Proto.Status.Refused) outcome = reply.Status == Proto.Status.Ok ? "ok" : "threw";
            return reply;

            ValueTask<TStep> InOrder<TStep>(ValueTask<TStep> step) => place?.KeepDuring(step) ?? step;

            Task<ReadOnlyMemory<byte>> Send(Paxos to, long? epoch)
            {
                if (epoch is { } required) ArgumentOutOfRangeException.ThrowIfNegativeOrZero(required, nameof(epoch));
                var estimate = first.Node.Memory.EstimateOf(type);
                submitted = new ClientCall(call.ToByteArray(), KindOf(read))
                {
                    OrderKey = place is null ? null : Id,
                    Epoch = epoch ?? 0,
                    Timeout = timeout,
                    Estimate = estimate,
                    IsExpensive = estimate.IsLarge,
                };
                call.Content = ByteString.Empty; // the memory budget counts only one copy
                var session = to.Runtime.Session;
                return place?.ExecuteAsync(session, submitted, deadline.Token) ?? session.Execute(submitted, deadline.Token);
            }
        }
        catch (OverloadedException)
        {
            outcome = "overloaded";
            throw;
        }
        catch (OperationCanceledException e)
        {
            if (deadline.IsCancellationRequested) outcome = cancellationToken.IsCancellationRequested ? "canceled" : "timeout";
            cancellationToken.ThrowIfCancellationRequested();
            if (!deadline.IsCancellationRequested)
                throw new NodeFailedException($"{call.Name} failed because the node has stopped: {e.Message}");
            var isSent = read is null && submitted is { WasSent: true };
            throw new DeadlineExceededException($"{call.Name} got no answer within {timeout.Value.TotalSeconds:0.###} s"
                + (isSent ? " and may still be executed" : read is null ? " and was not executed" : "")
                + (isRegrouping ? $"; {first.Settings.PartOf} is being regrouped, so try again later"
                    : read is null && RestoreGate.WhyWritesWait(group?.Settings ?? first.Settings) is { } why ? $"; {why}"
                    : "; check that a majority of the nodes is running and reachable, and that the group is not overloaded"), isSent);
        }
        finally
        {
            durations?.Record(Stopwatch.GetElapsedTime(started).TotalSeconds, new("type", first.Settings.PartOf ?? first.Settings.Group),
                new("call", call.Name), new("outcome", outcome), PaxosMeter.NodeTag(first.Settings.NodeId.Value));
        }
    }

    private static CallKind KindOf(ReadConsistency? read) => read switch
    {
        null => CallKind.Command,
        ReadConsistency.Local => CallKind.SerializableRead,
        _ => CallKind.Read,
    };

    private static CommandRefusedException ReusedKey(Proto.Call call) => new($"idempotency key \"{call.IdempotencyKey}\" was already "
        + $"used for a {call.Name} with other properties; repeat that command unchanged, or use a new key for another one")
    {
        IsKeyReused = true,
    };
}

/// <summary>The state machine of one group.</summary>
internal sealed class StateMachineReference<T>(CallCodec codec, Paxos group)
    : Reference<T>(codec, group.Runtime, group.Order) where T : ReplicatedStateMachine
{
    public override IAsyncEnumerable<LoggedCommand> ReadLogAsync(long fromSlot, CancellationToken cancellationToken) =>
        group.Log.ReadAsync(fromSlot, cancellationToken).Select(Codec.Logged);

    protected override ValueTask<Paxos> RouteAsync(Proto.Call call, CancellationToken cancellationToken) => new(group);
}

/// <summary>The entities of one name.</summary>
internal sealed class EntityReferences<T>(CallCodec codec, PaxosEntities entities) : IReplicatedEntities<T> where T : ReplicatedEntity
{
    public int GroupCount => entities.Groups.Count;

    public Task<int> GetGroupCountAsync(CancellationToken cancellationToken) => GroupQuestions.AskAsync(entities.Groups[0].Settings,
        deadline => RegroupingWait.ReadGroupCountAsync(entities, deadline), cancellationToken);

    public Task<int> GetVersionAsync(CancellationToken cancellationToken) => GroupQuestions.ReadVersionAsync(entities.Groups[0].Settings,
        async cancel => (await entities.ResolveAsync(cancel).ConfigureAwait(false)).Groups, cancellationToken);

    public IReplicated<T> this[string id]
    {
        get
        {
            ArgumentException.ThrowIfNullOrEmpty(id);
            return new Entity(codec, entities, id);
        }
    }

    public IAsyncEnumerable<string> ListAsync(string prefix, CancellationToken cancellationToken) =>
        ScanAsync(new Proto.Call(), prefix, cancellationToken).Decode(entry => entry.Entity, cancellationToken);

    public IAsyncEnumerable<(string Id, TResult Result)> QueryAllAsync<TResult>(
        IQuery<TResult> query, string prefix, CancellationToken cancellationToken) =>
        ScanAsync(codec.Query(query), prefix, cancellationToken)
            .Decode(entry => (entry.Entity, ResultOf<TResult>(entry)), cancellationToken);

    public IAsyncEnumerable<LoggedCommand> ReadLogAsync(int group, long fromSlot, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(group);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(group, GroupCount);
        return ReadLogAsync(codec, entities, layout => layout.Groups.ElementAtOrDefault(group), fromSlot, cancellationToken);
    }

    // Readers see the slots that handlers see. So a position from before a regrouping is never taken for one in a new group's log.
    private static async IAsyncEnumerable<LoggedCommand> ReadLogAsync(CallCodec codec, PaxosEntities entities,
        Func<EntityLayout, Paxos?> choose, long fromSlot, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(fromSlot);
        var layout = await entities.ResolveAsync(cancellationToken).ConfigureAwait(false);
        if (fromSlot <= layout.SlotBase || choose(layout) is not { } group)
            throw LogTruncatedException.Regrouped(layout.Groups[0].Settings.PartOf!, fromSlot, layout.SlotBase + 1);
        var log = group.Log.ReadAsync(fromSlot - layout.SlotBase, cancellationToken).GetAsyncEnumerator(cancellationToken);
        await using var disposal = log.ConfigureAwait(false);
        while (await MoveNextAsync().ConfigureAwait(false))
            yield return codec.Logged(log.Current with { At = log.Current.At with { Slot = log.Current.At.Slot + layout.SlotBase } });

        async ValueTask<bool> MoveNextAsync()
        {
            try
            {
                return await log.MoveNextAsync().ConfigureAwait(false);
            }
            catch (LogTruncatedException e) when (layout.SlotBase > 0 && layout == entities.Layout)
            {
                throw new LogTruncatedException(e.Slot + layout.SlotBase, e.FirstKept + layout.SlotBase, e.Message);
            }
        }
    }

    private IAsyncEnumerable<Proto.ScanEntry> ScanAsync(Proto.Call query, string prefix, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        _ = Keys.Text(prefix); // throws for an unpaired surrogate, which protobuf would replace
        return StreamedReads.ScanAsync(entities, query, prefix, cancellationToken);
    }

    private TResult ResultOf<TResult>(Proto.ScanEntry entry)
    {
        try
        {
            return codec.Result<TResult>(Proto.Reply.Parser.ParseFrom(entry.Reply.Span));
        }
        catch (Exception e)
        {
            e.Data[nameof(QueryContext.EntityId)] = entry.Entity;
            throw;
        }
    }

    private sealed class Entity(CallCodec codec, PaxosEntities entities, string id)
        : Reference<T>(codec, entities.Groups[0].Runtime, entities.Order)
    {
        protected override string Id => id;

        public override async IAsyncEnumerable<LoggedCommand> ReadLogAsync(
            long fromSlot, [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            var log = EntityReferences<T>.ReadLogAsync(Codec, entities, layout => layout.GroupOf(id), fromSlot, cancellationToken);
            LoggedCommand? held = null; // until it is known whether it is this entity's last one in its slot
            await foreach (var next in log.ConfigureAwait(false))
            {
                if (next.EntityId == id)
                {
                    if (held is not null) yield return held;
                    held = next;
                }
                if (!next.EndsSlot || held is null) continue;
                yield return held with { EndsSlot = true };
                held = null;
            }
        }

        protected override async ValueTask<Paxos> RouteAsync(Proto.Call call, CancellationToken cancellationToken)
        {
            var layout = await entities.ResolveAsync(cancellationToken).ConfigureAwait(false);
            (call.Entity, call.Groups) = (id, layout.Count);
            return layout.GroupOf(id);
        }

        // The entities' master leads their first group, whose epochs mean nothing in the others. So the first group confirms that the epoch
        // is current, and the entity's group refuses the command if one of a later master has overtaken it.
        protected override async ValueTask<long?> FenceAsync(Proto.Call call, Paxos group, long epoch, CancellationToken cancellationToken)
        {
            var first = entities.Groups[0];
            if (!first.Runtime.MasterLease.IsWanted || group.Runtime.MasterLease.IsWanted) return epoch;
            await first.Submit(new Proto.Call { Groups = call.Groups }.ToByteArray(), epoch, cancellationToken).ConfigureAwait(false);
            call.MasterEpoch = epoch;
            return null;
        }

        protected override void VerifyRoute(Proto.Reply reply)
        {
            if (reply.Groups != 0) throw new EntitiesSpreadOtherwiseException(entities.Layout.Differs(reply.Groups));
        }
    }
}
