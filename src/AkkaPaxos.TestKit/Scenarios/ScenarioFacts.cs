using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Scenarios;

/// <summary>A value that a quorum of acceptors has accepted under one ballot.</summary>
internal sealed record ScenarioChoice(long Slot, string Value, string Ballot, IReadOnlyList<string> By)
{
    public override string ToString() => $"{Value} is chosen under {Ballot} by {string.Join(' ', By)}";
}

/// <summary>Counts the acceptors' votes in a run. If it is given a list, it also records the facts that a lesson's goals need.</summary>
internal sealed class ScenarioFacts(Protocol protocol, ScenarioDrawing drawing, List<Fact>? facts)
{
    private readonly SortedDictionary<long, SortedDictionary<(string Value, string Ballot), SortedSet<string>>> _votesBySlot = [];

    public IEnumerable<ScenarioChoice> AllChosen => _votesBySlot.Keys.SelectMany(Chosen);

    public List<ScenarioChoice> Chosen(long slot) =>
        [.. (_votesBySlot.GetValueOrDefault(slot) ?? []).Where(v => protocol.IsQuorum(slot, v.Key.Ballot, v.Value))
            .Select(v => new ScenarioChoice(slot, v.Key.Value, v.Key.Ballot, [.. v.Value]))];

    public void Observe(SimulationEvent what)
    {
        if (facts is not null && FactOf(what) is { } fact) facts.Add(fact);
    }

    public void Record(Fact fact) => facts?.Add(fact);

    public void RecordOnce(Fact fact)
    {
        if (facts?.Contains(fact) == false) facts.Add(fact);
    }

    public void CountVote(Vote vote)
    {
        if (!_votesBySlot.TryGetValue(vote.Slot, out var votes)) _votesBySlot.Add(vote.Slot, votes = []);
        var key = (vote.Value, vote.Ballot);
        if (!votes.TryGetValue(key, out var by)) votes.Add(key, by = new SortedSet<string>(StringComparer.Ordinal));
        if (!by.Add(vote.Acceptor) || facts is null) return;
        facts.Add(new Fact(vote.Acceptor, Fact.Accepts, vote.Value, Slot: $"{vote.Slot}", Ballot: vote.Ballot));
        if (protocol.IsQuorum(vote.Slot, vote.Ballot, by))
            RecordOnce(new Fact(vote.Value, Fact.IsChosen, Slot: $"{vote.Slot}", Ballot: vote.Ballot));
    }

    private Fact? FactOf(SimulationEvent what) => what switch
    {
        MessageLeft e when !drawing.IsHidden(e.Message) && drawing.Arrow(e.Message) is var a =>
            new Fact(a.From.Name, Fact.Sends, $"{a.Label}", a.To.Name),
        MessageDelivered e when !drawing.IsHidden(e.Message) && drawing.Arrow(e.Message) is var a =>
            new Fact(a.To.Name, Fact.Receives, $"{a.Label}", a.From.Name),
        NodeCrashed e => new Fact(e.Node, Fact.Crashes),
        NodeStarted e => new Fact(e.Node, Fact.Restarts),
        DiskLost e => new Fact(e.Node, Fact.LosesDisk),
        _ => null,
    };
}
