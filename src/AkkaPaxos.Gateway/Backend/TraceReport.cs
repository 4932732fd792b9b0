using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Gateway;

/// <summary>The response of <c>GET /trace</c>.</summary>
/// <param name="Node">The queried node.</param>
/// <param name="Events">The messages that its roles sent.</param>
public sealed record TraceReport(int Node, IReadOnlyList<TraceEntry> Events);

/// <summary>A message that a role of the node sent.</summary>
/// <param name="At">When, by the sender's clock.</param>
/// <param name="From">The sender's node; 0 for a client.</param>
/// <param name="FromRole">The sender's role.</param>
/// <param name="To">The receiver's node; 0 for a client.</param>
/// <param name="ToRole">The receiver's role.</param>
/// <param name="Slot">The slot that the message is about.</param>
/// <param name="Message">The message's name and numbers: <c>Accept(1.2, 17)</c>.</param>
public sealed record TraceEntry(DateTimeOffset At, int From, string FromRole, int To, string ToRole, long Slot, string Message)
{
    internal static TraceEntry Of(MessageSent sent) =>
        new(sent.At, sent.From.Value, sent.FromRole, sent.To.Value, sent.ToRole, sent.Slot, Text(sent.Message));

    /// <summary>A message as sequence diagrams write it: its name and, in brackets, ballot, slot and commands.</summary>
    private static string Text(object message) => message switch
    {
        Request m => $"Request({Ids(m.Commands.Select(c => c.Id))})",
        Response m => $"Response({Ids(m.Replies.Select(r => new CommandId(r.Client, r.Sequence)))})",
        Forward m => $"Forward({Ids(m.Commands.Select(c => c.Id))})",
        Reconfigure m => $"Reconfigure({string.Join(", ", m.Changes)})",
        Reconfigured m => $"Reconfigured({(m.Refusal.Length > 0 ? m.Refusal : m.Configuration)})",
        Relay m => $"Relay({Ids(m.Commands.Select(c => c.Id))})",
        Propose m => $"Propose({m.Slot}, {m.Value})",
        Prepare m => $"Prepare({m.Ballot}, from {m.FromSlot})",
        Promise m => $"Promise({m.Promised}, {m.Accepted.Count} pvalues)",
        Accept m => $"Accept({m.PValue.Ballot}, {m.PValue.Slot}, {m.PValue.Value})",
        Accepted m => $"Accepted({m.Promised}, {m.Slot})",
        Learned m => $"Learned({m.PValue.Ballot}, {m.PValue.Slot})",
        Decision m => $"Decision({m.Slot}, {m.Ballot}{(m.Value is null ? "" : $", {m.Value}")})",
        Adopted m => $"Adopted({m.Ballot}, {m.PValues.Count} pvalues)",
        Preempted m => $"Preempted({m.Ballot})",
        SlotChosen m => $"Chosen({m.Ballot}, {m.Slot})",
        Decisions m => $"Decisions({Span(m.Entries)})",
        CatchUp m => $"CatchUp(from {m.FromSlot})",
        Heartbeat m => $"Heartbeat({m.Ballot}{(m.IsScouting ? ", scouting" : "")})",
        PollResult m => $"PollResult({m.Ballot}{(m.IsHeard ? ", heard" : "")})",
        Executed m => $"Executed({m.SlotOut})",
        _ => message.GetType().Name,
    };

    private static string Span(IReadOnlyList<Decision> decisions) =>
        decisions.Count == 0 ? "none" : decisions.Count == 1 ? $"{decisions[0].Slot}" : $"{decisions[0].Slot}..{decisions[^1].Slot}";

    private static string Ids(IEnumerable<CommandId> commands)
    {
        var ids = commands.ToList();
        return ids.Count <= 3 ? string.Join(' ', ids) : $"{ids[0]} {ids[1]} +{ids.Count - 2}";
    }
}
