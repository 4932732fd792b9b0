using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

public sealed class ElectionTraceTests
{
    private readonly ElectionTrace _trace = new();

    private static Ballot B(long round, int node = 1) => new(round, new NodeId(node));

    private void Add(Ballot ballot, object message) =>
        _trace.Add(ballot, new MessageSent(default, new NodeId(1), "scout", new NodeId(2), "acceptor", 0, message));

    private IEnumerable<object> Messages => _trace.Latest.Messages.Select(sent => sent.Message);

    [Fact]
    public void It_keeps_all_ballots_of_the_highest_round_until_it_is_cleared()
    {
        foreach (var ballot in (Ballot[])[B(1), B(2, 3), B(2, 2), B(1, 3)]) Add(ballot, new Prepare(ballot, 5));
        Assert.Equal(2, _trace.Latest.Round);
        Assert.Equal(["Prepare(2.3, from 5)", "Prepare(2.2, from 5)"], Messages);

        _trace.Clear();
        Add(B(1), new Prepare(B(1), 1));
        Assert.Equal(["Prepare(1.1, from 1)"], Messages);
    }

    [Fact]
    public void A_long_election_is_bounded_and_keeps_its_outcome_but_no_values()
    {
        for (var i = 0; i < 1000; i++) Add(B(2), new Prepare(B(2), 1));
        for (var i = 0; i < 2; i++) Add(B(2), new Adopted(B(2), 1, [new PValue(B(1), 1, Value.NoOp)]));
        Assert.Equal([.. Enumerable.Repeat("Prepare(2.1, from 1)", ElectionTrace.MaxMessages), "Adopted(2.1, 1 pvalues)"], Messages);
    }
}
