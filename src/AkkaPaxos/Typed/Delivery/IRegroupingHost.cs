using System.Runtime.Serialization;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>All that a <see cref="Regrouper"/> needs of its node, whether real or simulated. Calls throw if they take too long.</summary>
internal interface IRegroupingHost
{
    NodeId Self { get; }

    Waiter Waiter { get; }

    ILoggingAdapter Log { get; }

    /// <summary>What the node's placement agent knows; null before it has started.</summary>
    AgentState? Placement { get; }

    /// <summary>The settings of a group.</summary>
    PaxosSettings SettingsOf(string group);

    /// <summary>Calls a group of either layout, or the placement group.</summary>
    Task<ReadOnlyMemory<byte>> CallAsync(string group, byte[] call, CallKind kind);

    /// <summary>Whether each of some groups has all its replicas, and they have executed a slot.</summary>
    Task<bool> AreReplicatedAsync(IReadOnlyDictionary<string, long> slots);
}

/// <summary>A regrouping cannot continue, and is canceled unless it has switched.</summary>
internal sealed class RegroupingFailedException : PaxosException
{
    public RegroupingFailedException(string reason) : base(reason) { }

    private RegroupingFailedException(SerializationInfo info, StreamingContext context) : base(info, context) { }
}

internal static class RegroupingHosts
{
    /// <summary>Executes a step through a group's log, or reads the group linearizably.</summary>
    public static async Task<Reply> StepAsync(this IRegroupingHost host, string group, RegroupStep step, CallKind kind = CallKind.Command)
    {
        var call = new Call { Regroup = step }.ToByteArray();
        return Reply.Parser.ParseFrom((await host.CallAsync(group, call, kind).ConfigureAwait(false)).Span);
    }

    /// <summary>Executes a step in each of some groups, and waits for all of them even if one fails.</summary>
    public static async Task<RegroupView[]> StepAsync(this IRegroupingHost host, IEnumerable<string> groups, RegroupStep step,
        CallKind kind = CallKind.Command) => await Task.WhenAll(groups.Select(async group =>
    {
        var reply = await host.StepAsync(group, step, kind).ConfigureAwait(false);
        return reply.Receipt == Receipt.Done ? reply.Regroup : throw new CommandRefusedException(
            $"group {group} has refused the step {step.StepCase}, because it is in the stage {reply.Regroup.Layout.Stage}");
    })).ConfigureAwait(false);
}
