using AkkaPaxos.Consensus;
using AkkaPaxos.Experiments.Matchmaker;
using AkkaPaxos.Kv;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Experiments;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>What Matchmaker Paxos must do beyond the checks that all experiments share.</summary>
public sealed class MatchmakerTests
{
    private static readonly Experiment Variant = ShippedExperiments.Named("matchmaker");
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private SteppingNetwork _network = new() { Checker = Variant.Checker };
    private IReadOnlyDictionary<string, Type> _roles = Variant.Roles;

    [Fact]
    public void Unresponsive_acceptors_are_replaced_one_after_another()
    {
        Start();
        Assert.Equal(["1.1:{1,2,3}"], SetsOf(1));
        _network.Crash("n2");
        _network.RunFor(2 * Second);
        Assert.Equal(["2.1:{1,3,4}"], SetsOf(1));
        _network.Crash("n3");
        _network.RunFor(2 * Second);
        Assert.Equal(["3.1:{1,4,5}"], SetsOf(1));
        Assert.True(Write());
        Assert.Single(Journal(1));
        Assert.Empty(_network.Violations);
    }

    [Fact]
    public void Leader_keeps_its_ballot_while_no_majority_of_matchmakers_is_reachable()
    {
        Start();
        foreach (var node in (string[])["n3", "n4", "n5"]) _network.Crash(node);
        _network.RunFor(2 * Second);
        Assert.True(Write());
        Assert.Equal(["1.1:{1,2,3}"], SetsOf(1));
    }

    [Fact]
    public void Invalid_requests_are_refused()
    {
        Start();
        Assert.Equal(new ChangeRefused("node 2 is not the leader"), Call("n2", "leader", new ChangeAcceptors([1, 2, 4])));
        foreach (var acceptors in (int[][])[[], [1, 2, 6]])
            Assert.Equal(new ChangeRefused("expected one or more of nodes 1, 2, 3, 4, 5"),
                Call("n1", "leader", new ChangeAcceptors(acceptors)));
        Assert.Equal(
            new Reconfigured("not supported: cannot remove 5: the voters are matchmakers, which this experiment cannot change", null),
            Call("n2", "replica", new Reconfigure([new MemberChange(MemberChangeKind.Remove, new NodeId(5))], Force: true)));
        Assert.Equal(["1.1:{1,2,3}"], SetsOf(1));
    }

    [Fact]
    public void Requested_acceptor_that_is_down_is_not_registered()
    {
        Start();
        _network.Crash("n5");
        Assert.Equal(new ChangeStarted(), Call("n1", "leader", new ChangeAcceptors([3, 4, 5])));
        _network.RunFor(2 * Second);
        var acceptors = Assert.Single(((MatchmakerState)Journal(1)[^1]).Sets);
        Assert.True(acceptors.Ballot.Round > 1);
        Assert.DoesNotContain(new NodeId(5), acceptors.Nodes);
        Assert.Equal(new ChangeRefused("the acceptor of node 5 does not respond"),
            Call($"n{acceptors.Ballot.Leader}", "leader", new ChangeAcceptors([3, 4, 5])));
        Assert.True(Write());
    }

    [Fact]
    public void Node_with_a_new_disk_is_neither_acceptor_nor_matchmaker()
    {
        Start();
        _network.Crash("n2");
        _network.LoseDisk("n2");
        _network.Restart("n2");
        _network.RunFor(3 * Second);
        Assert.Equal(["2.1:{1,3,4}"], SetsOf(1));
        Assert.Empty(Journal(2));
        Assert.True(Write());
        Assert.Empty(_network.Violations);
    }

    /// <summary>The simulation gives variants no master leases unless asked.</summary>
    [Fact, Trait("Cost", "full")]
    public void Runs_with_master_leases_change_and_collect_acceptors_without_a_violation()
    {
        var runs = Enumerable.Range(1, 10).Select(seed => Variant.Case(seed)).Select(run =>
            SimulatedCluster.Start(run.Seed, run.Nodes, run.Settings() with { HasMasters = true }).Run(run.Time)).ToList();
        Assert.Empty(runs.SelectMany(r => r.Violations));
        foreach (var name in (string[])["acceptor change", "collection", "E3"])
            Assert.True(runs.Sum(r => r.Checks.GetValueOrDefault(name)) >= 10, $"too few checks of {name}");
    }

    [Fact]
    public void Log_of_the_standard_protocol_is_recovered_from_a_majority_of_all_voters()
    {
        _roles = new Dictionary<string, Type>();
        _network = new SteppingNetwork { Exempt = new HashSet<string> { "M1" } };
        Start();
        foreach (var node in (string[])["n4", "n5"]) _network.Crash(node);
        Assert.True(Write());
        foreach (var node in (string[])["n1", "n2", "n3"]) _network.Crash(node);
        _roles = Variant.Roles;
        foreach (var node in (string[])["n3", "n4", "n5"]) _network.Restart(node);
        _network.Tell("n4", "leader", Lead.InsteadOfAnybody);
        while (_network.InFlight.FirstOrDefault() is { } next)
            if (next is { To: "n3", Message: Prepare }) _network.Drop(next.Id);
            else _network.Deliver(next.Id);

        // Acceptors 4 and 5 are a quorum of the new set, but have missed the last write.
        Assert.Equal(["1.4:{3,4,5}"], SetsOf(4));
        Assert.False(IsLed("n4"));
        _network.RunFor(Second);
        Assert.True(IsLed("n4"));
        Assert.Empty(_network.Violations);

        bool IsLed(string node) => _network.Ask(node, "replica", GetReplicaStatus.Instance) is [ReplicaStatus { IsLed: true }];
    }

    private void Start()
    {
        var founding = new Configuration(MultiPaxosNode.Founding(5).Members.Select(m => m with { Disk = new DiskId(1) }));
        foreach (var id in founding.Ids)
            _network.AddNode($"n{id}", node => MultiPaxosNode.Roles(node, id.Value, founding, MultiPaxosNode.Settings(),
                () => new KvStateMachine(), classes: _roles, disk: new DiskId(1 + (ulong)node.DisksLost)));
        _network.AddClient("c");
        _network.Tell("n1", "leader", Lead.InsteadOfAnybody);
        _network.RunFor(Second);
        Assert.True(Write());
    }

    // Opening a session takes a slot like any write.
    private bool Write() => Call("n1", "replica", new Request([new Command(0, 1 + _network.Received("c").Count, 1, default)]))
        is Response { Replies: [{ Status: ReplyStatus.Ok }] };

    private object Call(string node, string role, object request)
    {
        var answered = _network.Received("c").Count;
        _network.Send("c", node, role, request);
        _network.RunUntilQuiet();
        return Assert.Single(_network.Received("c").Skip(answered));
    }

    private IReadOnlyList<object> Journal(int node) => _network.Journal($"n{node}", $"paxos-default-{node}-matchmaker");

    private string[] SetsOf(int node) => [.. ((MatchmakerState)Journal(node)[^1]).Sets.Select(s => $"{s}")];
}
