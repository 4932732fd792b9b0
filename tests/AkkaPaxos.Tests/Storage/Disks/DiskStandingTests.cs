using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>Each rule by which node 1 decides whether its disk may vote, and the case in which that rule lets it pass.</summary>
public sealed class DiskStandingTests
{
    private static readonly DiskMemory Blank = new() { Own = StartOf(1) };

    private static DiskStart StartOf(int node, long number = 1) => new(new DiskId((ulong)node), number, (ulong)number);

    private static string AddressOf(int node) => $"akka.tcp://a@10.0.0.{node}:4053";

    private static Configuration Voters(int count) =>
        new(Enumerable.Range(1, count).Select(id => new Member(new(id), AddressOf(id)) { Disk = StartOf(id).Disk }));

    private static DiskMemory MemberOf(int voters) => Blank with { Founding = Voters(voters), IsFounded = true };

    private static PaxosSettings Settings(int configured, string more)
    {
        var members = Enumerable.Range(1, configured).Select(id => $$"""{ id = {{id}}, address = "{{AddressOf(id)}}" }""");
        return new PaxosSettings(ConfigurationFactory.ParseString($$"""
            akkapaxos {
              node-id = 1
              members = [{{string.Join(", ", members)}}]
              state-machine = "AkkaPaxos.Tests.ListMachine, AkkaPaxos.Tests"
              {{more}}
            }
            """));
    }

    private static DiskStanding Standing(DiskMemory memory, int configured = 3, string more = "")
    {
        var settings = Settings(configured, more);
        var standing = new DiskStanding(settings);
        if (memory.Founding is { } founding) settings.Membership.Found(founding);
        standing.Remember(memory);
        return standing;
    }

    /// <summary>A serving member of a cluster of three sends a hello, and has a start of node 1 on record.</summary>
    private static void Receive(DiskStanding standing, int from, DiskStart? known = null) => standing.Claimed(new(from),
        new(DiskStage.Member, StartOf(from), 1, Voters(3), known is null ? [] : [new(new(1), known, [new(from)])]) { IsSound = true });

    private static Admissibility Judge(DiskStanding standing, int[] reachable, bool hasWaited = true)
    {
        standing.Judge(reachable.Select(id => new NodeId(id)).ToHashSet(), new Dictionary<NodeId, string>(), hasWaited);
        return standing.Now;
    }

    private static void AssertWaits(string reason, Admissibility verdict)
    {
        Assert.Contains(reason, verdict.Problem);
        Assert.Equal((false, false), (verdict.MayRun, verdict.IsOver));
    }

    private static void AssertVotes(Admissibility verdict) => Assert.Equal((true, null), (verdict.MayRun, verdict.Problem));

    [Fact]
    public void A_damaged_disk_is_unfit_even_for_a_sole_voter()
    {
        var verdict = Judge(Standing(MemberOf(1) with { Unfit = "half is missing" }, configured: 1), []);
        Assert.Equal((false, "half is missing"), (verdict.MayRun, verdict.Unfit));
    }

    [Fact]
    public void A_running_disk_becomes_unfit_if_a_peer_knows_a_later_start()
    {
        var standing = Standing(MemberOf(3));
        Receive(standing, 2, StartOf(1));
        AssertVotes(Judge(standing, [2]));
        Receive(standing, 3, StartOf(1, number: 2));
        Assert.Contains("older copy", Judge(standing, [2, 3]).Unfit);
    }

    [Theory]
    [InlineData(true, "", new[] { 2 }, true)]
    [InlineData(true, "recover = manual", new[] { 2, 3 }, true)]
    [InlineData(true, "", new[] { 2, 3 }, false)] // it can rejoin, which loses nothing
    [InlineData(true, "", new int[0], false)] // the others may be serving behind a partition
    [InlineData(false, "", new[] { 2 }, false)]
    public void A_node_restarts_without_lost_writes_only_if_it_is_relaxed_and_cannot_rejoin(bool isRelaxed, string setting, int[] serving,
        bool restarts)
    {
        var standing = Standing(MemberOf(3) with { Unfit = "gone back", Rollback = new("entry 1", isRelaxed) }, more: setting);
        foreach (var peer in serving) Receive(standing, peer);
        var verdict = Judge(standing, serving);
        Assert.Equal((false, restarts), (verdict.MayRun, verdict.IsNeededDespiteLoss));
        Assert.Equal(!isRelaxed, verdict.Problem!.Contains("akkapaxos.accept-data-loss = 1/"));
    }

    [Theory]
    [InlineData(false, "bootstrap = off", "it has no data, and is waiting to join")]
    [InlineData(true, "", "its old data was moved aside")]
    public void An_empty_disk_that_must_not_bootstrap_waits_for_a_cluster(bool hasPredecessor, string setting, string reason) =>
        AssertWaits(reason, Judge(Standing(Blank with { HasPredecessor = hasPredecessor }, more: setting), []));

    [Theory]
    [InlineData("Unknown", "Unknown")]
    [InlineData("Member", "Unknown")] // or the last member to lose its disk would take this node's claim for a request
    [InlineData("Empty", "Empty")]
    public void An_empty_disk_that_needs_a_request_takes_only_that_of_another_empty_disk(string theirs, string own)
    {
        var settings = Settings(3, "");
        settings.BootstrapRequest = new();
        var standing = new DiskStanding(settings);
        standing.Remember(Blank);
        standing.Claimed(new(2), new(Enum.Parse<DiskStage>(theirs), StartOf(2), 1, theirs == "Member" ? Voters(3) : null, []));

        Assert.Equal(theirs == "Unknown", Judge(standing, [2]).Problem!.Contains(BootstrapRequest.Advice));
        Assert.Equal(Enum.Parse<DiskStage>(own), standing.Claim([]).Stage);
    }

    [Fact]
    public void An_empty_disk_that_may_bootstrap_waits_for_all_initial_members() =>
        AssertWaits("not bootstrapped yet, which requires all initial members: waiting for nodes 2, 3", Judge(Standing(Blank), []));

    [Fact]
    public void A_new_disk_catches_up_once_it_has_compared_with_a_majority_but_is_not_ready()
    {
        var standing = Standing(new() { Own = StartOf(9), Founding = Voters(3), IsJoined = true });
        Receive(standing, 2);
        AssertWaits("is new", Judge(standing, [2]));
        Receive(standing, 3);
        Assert.True(Judge(standing, [2, 3]).MayRun);
        Assert.Contains("until the new disk is admitted", standing.Now.Problem);
    }

    [Theory]
    [InlineData(9, true)]
    [InlineData(1, false)]
    public void A_custom_protocol_never_runs_on_a_second_disk_of_a_member(int disk, bool isUnfit)
    {
        var standing = Standing(new() { Own = StartOf(disk), Founding = Voters(3), IsJoined = true },
            more: $"role.replica = \"{typeof(CustomReplica).FullName}, AkkaPaxos.Tests\"");
        foreach (var peer in (int[])[2, 3]) Receive(standing, peer, StartOf(disk));

        var verdict = Judge(standing, [2, 3]);

        Assert.Equal((!isUnfit, isUnfit), (verdict.MayRun, verdict.IsOver));
        if (isUnfit) Assert.Matches("is registered with disk 0+1: .*member replace", verdict.Problem);
    }

    [Fact]
    public void A_simulated_node_with_a_custom_protocol_does_not_rejoin_with_an_empty_disk_either()
    {
        var standard = Settings(configured: 3, more: "");
        var custom = standard.CopyFor("g", Voters(3).Members[0], Voters(3), standard.Protocol, [("replica", typeof(CustomReplica))]);

        Assert.Equal((true, false), (standard.Recovers, custom.Recovers));
    }

    [Fact]
    public void A_member_waits_until_a_majority_has_recorded_its_start()
    {
        var standing = Standing(MemberOf(3));
        Receive(standing, 2);
        AssertWaits("node 2 has not acknowledged it yet; node 3 is unreachable", Judge(standing, [2]));
        Receive(standing, 2, StartOf(1));
        AssertVotes(Judge(standing, [2], hasWaited: false));
    }

    [Fact]
    public void A_sole_voter_that_has_had_peers_waits_briefly_unless_it_is_running()
    {
        AssertVotes(Judge(Standing(MemberOf(1), configured: 1), [], hasWaited: false));
        var standing = Standing(MemberOf(1).With(new PeerStarted(new(2), StartOf(2))), configured: 1);
        AssertWaits("peers with a newer membership", Judge(standing, [], hasWaited: false));
        AssertVotes(Judge(standing, []));
        AssertVotes(Judge(standing, [], hasWaited: false));
    }

    [Fact]
    public void A_sole_voter_waits_briefly_for_the_other_configured_nodes()
    {
        var standing = Standing(MemberOf(1));
        AssertWaits("its peers serve as a different cluster", Judge(standing, [], hasWaited: false));
        AssertVotes(Judge(standing, []));
    }

    public sealed class CustomReplica(RoleContext context) : ReceiveActor, IReconfigurableReplica
    {
        public void OnRequest(Value value) => context.Peers.Leader(context.Self).Tell(value);

        public void OnTruncate(long belowSlot) { }

        public void OnRestored() { }
    }
}
