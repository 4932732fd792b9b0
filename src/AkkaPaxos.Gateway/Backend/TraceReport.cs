using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Gateway;

/// <summary>The response of <c>GET /trace</c>.</summary>
/// <param name="Node">The queried node.</param>
/// <param name="Events">The messages that its roles sent.</param>
internal sealed record TraceReport(int Node, IReadOnlyList<TraceEntry> Events);

/// <summary>The response of <c>GET /trace/election</c>.</summary>
/// <param name="Node">The queried node.</param>
/// <param name="Group">The group.</param>
/// <param name="Round">The highest round in which the node's scout or acceptor has sent a message; 0 if there is none.</param>
/// <param name="Events">The messages that they sent in that round.</param>
internal sealed record ElectionReport(int Node, string Group, long Round, IReadOnlyList<TraceEntry> Events);

/// <summary>An item of the response of <c>GET /trace/commands</c>.</summary>
/// <param name="Id">The command's id, as the messages of a trace name it.</param>
/// <param name="Text">What the caller may see of it, shortened: <c>put color=red</c>.</param>
/// <param name="WritesKeys">Whether that is a put or a deletion.</param>
internal sealed record TracedCommand(string Id, string Text, bool WritesKeys);

/// <summary>A message that a role of the node sent.</summary>
/// <param name="At">When, by the sender's clock.</param>
/// <param name="From">The sender's node; 0 for a client.</param>
/// <param name="FromRole">The sender's role.</param>
/// <param name="To">The receiver's node; 0 for a client.</param>
/// <param name="ToRole">The receiver's role.</param>
/// <param name="Slot">The slot that the message is about.</param>
/// <param name="Message">The message's name and numbers: <c>Accept(1.2, 17)</c>.</param>
internal sealed record TraceEntry(DateTimeOffset At, int From, string FromRole, int To, string ToRole, long Slot, string Message)
{
    internal static TraceEntry Of(MessageSent sent) =>
        new(sent.At, sent.From.Value, sent.FromRole, sent.To.Value, sent.ToRole, sent.Slot, MessageText.Of(sent.Message));
}
