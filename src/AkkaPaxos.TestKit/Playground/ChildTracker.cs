using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Scenarios;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Playground;

/// <summary>
/// Follows the scouts and commanders of a run. They are recognized by their messages, so custom ones count too: a role's child that sends
/// <see cref="Prepare"/> is a scout, and one that sends <see cref="Accept"/> is a commander.
/// </summary>
internal sealed class ChildTracker
{
    private readonly OrderedDictionary<(string Node, string Path), Child> _children = []; // in the order of their first message

    private sealed record Child(Ballot Ballot, PValue? PValue)
    {
        public SortedSet<string> Votes { get; } = new(StringComparer.Ordinal);

        public string? Outcome { get; set; }
    }

    public void Observe(SimulationEvent what)
    {
        switch (what)
        {
            case MessageLeft { Message: { Message: Prepare m } sent }: Add(sent, new Child(m.Ballot, null)); break;
            case MessageLeft { Message: { Message: Accept m } sent }: Add(sent, new Child(m.PValue.Ballot, m.PValue)); break;
            case MessageDelivered { Message: var reply } when Running(reply.To, reply.ToRole) is { } child && IsVote(reply.Message, child):
                child.Votes.Add($"a{Declarations.Number(reply.From)}");
                break;
            case ToldWithinNode e when Running(e.Node, e.FromRole) is { } child:
                child.Outcome = e.Message switch { Adopted => "adopted", SlotChosen => "chosen", Preempted => "preempted", _ => null };
                break;
            case NodeCrashed e:
                foreach (var (key, child) in _children)
                    if (key.Node == e.Node) child.Outcome ??= "crashed";
                break;
        }
    }

    /// <summary>The name of the scout or commander at a role's path, as in <c>n1/leader/scout-1</c>; null for any other actor.</summary>
    public string? NameOf(string node, string path) => _children.ContainsKey((node, path)) ? $"{node}/{path}" : null;

    /// <summary>A role's children that are running, and those that have exited while messages from or to them are in flight.</summary>
    public IReadOnlyList<PlayedChild> Of(SteppingNetwork network, Participant parent)
    {
        var inFlight = network.InFlight;
        List<PlayedChild> shown = [];
        foreach (var ((node, path), child) in _children)
        {
            if (node != parent.Node || !path.StartsWith($"{parent.Role}/", StringComparison.Ordinal)) continue;
            var outcome = child.Outcome ?? (network.Role(node, path) is ActorRefWithCell ? null : "stopped");
            if (outcome is null || inFlight.Any(m => (m.From, m.FromRole) == (node, path) || (m.To, m.ToRole) == (node, path)))
                shown.Add(new PlayedChild($"{node}/{path}", child.PValue is null ? "scout" : "commander", State(child), outcome));
        }
        return shown;
    }

    private static Variable[] State(Child child)
    {
        var (ballot, votes) = (new Variable("ballot", $"{child.Ballot}"), $"[{string.Join("; ", child.Votes)}]");
        return child.PValue is { } p
            ? [ballot, new("slot", $"{p.Slot}"), new("value", MultiPaxosProtocol.Text(p.Value)), new("votes", votes)]
            : [ballot, new("promises", votes)];
    }

    private static bool IsVote(object reply, Child child) => reply switch
    {
        Promise m => m.Promised == child.Ballot && m.NextSlot == 0,
        Accepted m => m.Promised == child.Ballot,
        _ => false,
    };

    private Child? Running(string node, string path) => _children.GetValueOrDefault((node, path)) is { Outcome: null } child ? child : null;

    // A node that has lost its disk may use a child's name again.
    private void Add(MessageInFlight sent, Child child)
    {
        if (sent.FromRole.Contains('/') && Running(sent.From, sent.FromRole) is null) _children[(sent.From, sent.FromRole)] = child;
    }
}
