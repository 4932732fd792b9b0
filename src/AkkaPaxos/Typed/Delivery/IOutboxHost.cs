using System.Diagnostics;
using System.Runtime.Serialization;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>All that the delivery of timers, messages and effects needs of its node, whether real or simulated.</summary>
internal interface IOutboxHost
{
    /// <summary>The name of the group whose outbox this is.</summary>
    string Group { get; }

    /// <summary>That group's class, as this release declares it.</summary>
    Contract Contract { get; }

    Waiter Waiter { get; }

    /// <summary>The wall clock.</summary>
    DateTimeOffset Now { get; }

    ILoggingAdapter Log { get; }

    /// <summary>Submits a call. Like the other calls, it throws if there is no answer in time.</summary>
    /// <param name="call">The call.</param>
    /// <param name="to">The receiving group; null for this one.</param>
    Task<Reply> SubmitAsync(Call call, ChannelId? to = null);

    /// <summary>Reads this group's outbox, from the local replica or linearizably.</summary>
    Task<OutboxView> QueryAsync(OutboxQuery query, bool isLocal);

    /// <summary>The number of groups that a class's entities are spread over, and that layout's id; 0 if it has no entities.</summary>
    Task<(int Groups, ulong Id)> LayoutOfAsync(string receiver);

    /// <summary>The group that an entity of this one has moved to; null unless this node knows that this one was regrouped.</summary>
    IOutboxHost? FindHeir(string entity);

    /// <summary>The name of a class's group or set of groups; empty for this group's own, which a restore may rename.</summary>
    string TargetOf(string receiver);

    /// <summary>A class as this release declares it.</summary>
    Contract ContractOf(string receiver);

    /// <summary>The epochs of this group and of a receiver in one version of the cluster map; 0 for a group that is not in it.</summary>
    (long Own, long Receiver) EpochsInMap(ChannelId receiver);
}

/// <summary>A call was not executed, because it is based on a history that a recovery has replaced, or has reached one.</summary>
internal sealed class OtherHistoryException : PaxosException
{
    public OtherHistoryException(string group) : base($"group {group} or its receiver is being recovered or rolled back; try again") { }

    private OtherHistoryException(SerializationInfo info, StreamingContext context) : base(info, context) { }
}

/// <summary>A receiver takes no more messages on a route, because it has received messages that had moved away from that route.</summary>
internal sealed class InboxClosedException : PaxosException
{
    public InboxClosedException() : base("the receiver has closed this route") { }

    private InboxClosedException(SerializationInfo info, StreamingContext context) : base(info, context) { }
}

internal static class OutboxHosts
{
    /// <returns>False if the change does not apply, such as to an effect that is no longer pending.</returns>
    public static async Task<bool> ChangeAsync(this IOutboxHost host, OutboxChange change, long history = 0) =>
        (await host.SubmitChangeAsync(change, history).ConfigureAwait(false)).Receipt == Receipt.Done;

    public static Task<Reply> SubmitChangeAsync(this IOutboxHost host, OutboxChange change, long history) =>
        host.SubmitAndReportAsync(new Call { OutboxChange = change, History = history });

    /// <summary>The receiver's history that belongs with a batch's. One change of the map replaces all groups of a roll-back.</summary>
    /// <exception cref="OtherHistoryException">The batch comes from a replica that has been replaced.</exception>
    public static long HistoryOfReceiver(this IOutboxHost host, Batch batch)
    {
        var (own, receiver) = host.EpochsInMap(batch.Channel);
        return History.IsSame(own, batch.History) ? receiver : throw new OtherHistoryException(host.Group);
    }

    /// <summary>Submits a call, and logs what it has done to other work.</summary>
    public static async Task<Reply> SubmitAndReportAsync(this IOutboxHost host, Call call, ChannelId? to = null)
    {
        var reply = await host.SubmitAsync(call, to).ConfigureAwait(false);
        if (reply.IsOtherHistory) throw new OtherHistoryException(host.Group);
        if (reply.IsInboxClosed) throw new InboxClosedException();
        if (reply.IsRegrouping) throw new RegroupingException(to is null ? host.Group : $"{to.Group + 1} of {to.Receiver}");
        if (reply.IsRunaway)
            host.Log.Error("{0} has paused {1}, whose handlers keep adding to a full backlog in a loop, and parks them; fix the loop, and "
                + "run `akkapaxos outbox resume {1}`", to is null ? $"group {host.Group}" : BatchDelivery.Describe(to), call.Name);
        return reply;
    }

    /// <summary>Submits a call that has an origin, in a span of the trace that caused it.</summary>
    public static async Task<Reply> ExecuteAsync(this IOutboxHost host, string kind, Call call, ChannelId? to = null)
    {
        using var span = StartSpan(kind, call.Name, call.Entity, call.TraceParent);
        (call.Since, call.TraceParent) = (int.MaxValue, span?.Id ?? call.TraceParent); // see Call.origin
        var reply = await host.SubmitAndReportAsync(call, to).ConfigureAwait(false);
        if (reply.Receipt != Receipt.Done) span?.SetStatus(ActivityStatusCode.Error, reply.Message);
        return reply;
    }

    /// <inheritdoc cref="PaxosOutbox.RetryAsync"/>
    public static async Task<bool> RetryAsync(this IOutboxHost host, ParkedId id, bool isCommand, FailureLog? failures = null)
    {
        if (!isCommand) return await host.ChangeAsync(new() { Requeue = id }).ConfigureAwait(false);
        var view = await host.QueryAsync(new() { Kind = OutboxQuery.Types.Kind.Parked, Item = id }, isLocal: false).ConfigureAwait(false);
        if (view.Parked is not [{ Command: { } call }]) return false;
        if (ReplyFormats.WhyUnreadable(host, call) is { } why)
            throw new CommandRefusedException($"{host.Describe(call.Name, call.Entity)} stays parked: {why}");
        call.RetryOf = id;
        call.History = view.History;
        var reply = await host.ExecuteAsync("retry", call).ConfigureAwait(false);
        if (reply.IsDeferred) throw new CommandRefusedException($"{host.Describe(call.Name, call.Entity)} stays parked: {reply.Message}");
        if (reply is { Receipt: Receipt.Failed, IsPaused: false })
            failures?.Error($"the retry of {call.Name}", call.Entity, reply, isParked: true);
        return reply.Receipt != Receipt.NotTaken;
    }

    public static Activity? StartSpan(string kind, string name, string entity, string traceParent) =>
        Spans.Source.HasListeners() && ActivityContext.TryParse(traceParent, null, isRemote: true, out var parent)
            ? Spans.Source.StartActivity($"{kind} {name}", ActivityKind.Consumer, parent)?.SetTag("akkapaxos.entity", entity) : null;

    public static string Describe(this IOutboxHost host, string what, string entity) =>
        PlainText.Escape($"in group {host.Group}, {what}{(entity.Length > 0 ? $" of entity \"{entity}\"" : "")}".ReplaceLineEndings(" "));
}
