using System.Diagnostics;
using Akka.Event;
using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>All that a <see cref="Courier"/> or an <see cref="EffectRunner"/> needs of its node, whether real or simulated.</summary>
internal interface IOutboxHost
{
    /// <summary>The name of the group whose outbox this is.</summary>
    string Group { get; }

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

    /// <summary>The number of groups that a class's entities are spread over; 0 if it has no entities.</summary>
    Task<int> CountGroupsAsync(string receiver);

    /// <summary>The name of a class's group or set of groups; empty for this group's own, which a restore may rename.</summary>
    string TargetOf(string receiver);
}

internal static class OutboxHosts
{
    /// <returns>False if the change does not apply, such as to an effect that is no longer pending.</returns>
    /// <exception cref="CommandRefusedException">The group has members of a release without an outbox.</exception>
    public static async Task<bool> ChangeAsync(this IOutboxHost host, OutboxChange change) =>
        (await host.SubmitAsync(new Call { OutboxChange = change }).ConfigureAwait(false)).Receipt switch
        {
            Receipt.NotTaken => throw new CommandRefusedException(
                $"group {host.Group} has a member with an earlier release of AkkaPaxos; finish the deployment"),
            var receipt => receipt == Receipt.Done,
        };

    /// <summary>Submits a call that has an origin, in a span of the trace that caused it.</summary>
    public static async Task<Reply> ExecuteAsync(this IOutboxHost host, string kind, Call call, ChannelId? to = null)
    {
        using var span = StartSpan(kind, call.Name, call.Entity, call.TraceParent);
        (call.Since, call.TraceParent) = (int.MaxValue, span?.Id ?? call.TraceParent); // see Call.origin
        var reply = await host.SubmitAsync(call, to).ConfigureAwait(false);
        if (reply.Receipt != Receipt.Done) span?.SetStatus(ActivityStatusCode.Error, reply.Message);
        return reply;
    }

    public static Activity? StartSpan(string kind, string name, string entity, string traceParent) =>
        Spans.Source.HasListeners() && ActivityContext.TryParse(traceParent, null, isRemote: true, out var parent)
            ? Spans.Source.StartActivity($"{kind} {name}", ActivityKind.Consumer, parent)?.SetTag("akkapaxos.entity", entity) : null;

    public static string Describe(this IOutboxHost host, string what, string entity) =>
        $"in group {host.Group}, {what}{(entity.Length > 0 ? $" of entity \"{entity}\"" : "")}";
}
