using System.Collections.Immutable;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>An entry of <c>akkapaxos.stop-at</c>. A running handler cannot be interrupted safely, so it must not start.</summary>
internal sealed record StopPoint(string Group, Skip Operation)
{
    private const string Key = "stop-at";

    /// <summary>What an operator does to skip the operation.</summary>
    public string Remedy => $"restart the group's nodes with akkapaxos.{Key} = {Group}/{Operation.Slot}/{Operation.Command} and run "
        + $"`akkapaxos skip {Operation.Slot}`";

    public static ImmutableList<StopPoint> Read(Section section) =>
        [.. section.Text(Key).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(text =>
            Parse(text) ?? throw section.Wrong(Key, "GROUP/SLOT/CLIENT/SEQUENCE as in the node's log, with commas between several"))];

    private static StopPoint? Parse(string text) => text.Split('/') is [var group, .. var rest]
        && Array.ConvertAll(rest, part => long.TryParse(part, out var number) ? number : 0)
            is [> 0 and var slot, > 0 and var client, > 0 and var sequence]
        ? new(group, new Skip(slot, new CommandId(client, sequence))) : null;
}
