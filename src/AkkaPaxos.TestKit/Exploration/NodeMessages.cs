using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Exploration;

/// <summary>A message from one role to another in an exploration of Multi-Paxos.</summary>
/// <param name="From">The sender, as in <c>n1/leader/scout-1</c>; "" for nobody.</param>
/// <param name="To">The receiver.</param>
/// <param name="Message">The message itself.</param>
internal sealed record NodeMessage(string From, string To, object Message)
{
    /// <summary>The receiver's node and role, as in <c>n1/leader</c>, also where a child of that role is the receiver.</summary>
    public string Role { get; } = string.Join('/', To.Split('/').Take(2));

    /// <summary>Whether the receiver is a scout, commander or confirmer.</summary>
    public bool IsForChild => To.Length > Role.Length;

    /// <summary>The ballot of a request to an acceptor; the lowest one for any other message.</summary>
    public Ballot Ballot { get; } = Message switch { Prepare m => m.Ballot, Accept m => m.PValue.Ballot, _ => Ballot.Bottom };

    /// <summary>
    /// Whether the message stays on a node: to a replica from the roles beside it, or from it to its leader. It arrives once, and in order.
    /// </summary>
    public bool IsLocal { get; } = Message is Executed or Learned or LeaderChanged
        || (Message is Propose && From.Split('/')[0] == To.Split('/')[0]);

    /// <summary>
    /// Whether the exploration leaves the message out, as it is for a client, or says who leads, which the exploration decides.
    /// </summary>
    public bool IsLeftOut { get; } = Message is Heartbeat or Poll or PollResult or Lead or Response or Reconfigured;

    /// <summary>Whether the message is an acceptor's refusal: it has promised a higher ballot than that of the role that asked.</summary>
    public bool IsRefusal { get; } = Message switch
    {
        Promise m => !IsOf(m.Promised, To),
        Accepted m => !IsOf(m.Promised, To),
        _ => false,
    };

    /// <summary>Whether it goes to an acceptor, and the exploration could not match the reply with a scout or commander.</summary>
    public bool IsUnknownRequest => Role.EndsWith("/acceptor", StringComparison.Ordinal)
        && (Message is Prepare or Accept ? !IsOf(Ballot, From) : Simulation.Introspection.IsCustom(Message.GetType()));

    // The names of scouts and commanders have their round: n1/leader/scout-1, n1/leader/commander-1-2.
    private static bool IsOf(Ballot ballot, string child) =>
        child.Split('/') is [var node, _, var name]
            && node == $"n{ballot.Leader}" && name.Split('-') is [_, var round, ..] && round == $"{ballot.Round}";
}

/// <summary>Gives messages their numbers. Equal messages have the same number.</summary>
internal sealed class NodeMessages
{
    private readonly Dictionary<string, int> _numbers = [];
    private readonly List<NodeMessage> _messages = [new NodeMessage("", "/", "")]; // the number 0 stands for no message

    public NodeMessage this[int number] => _messages[number];

    public int Of(NodeMessage message)
    {
        var key = $"{message.From} {message.To} {message.Message.GetType().Name} {StateText.Of(message.Message)}";
        if (_numbers.TryGetValue(key, out var number)) return number;
        _numbers.Add(key, _messages.Count);
        _messages.Add(message);
        return _messages.Count - 1;
    }
}
