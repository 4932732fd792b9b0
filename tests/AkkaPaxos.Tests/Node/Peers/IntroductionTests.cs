using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>Node 1 of five introduces itself: this test is its node, and says hello in the name of the others.</summary>
public sealed class IntroductionTests : RoleTestBase
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);
    private readonly PaxosSettings _settings;
    private readonly IActorRef _introduction;
    private readonly TestHost _host = TestHost.Monitoring();
    private readonly PeerFence _fence = new();
    private volatile IActorRef? _allPeers; // if set, it receives the hellos

    public IntroductionTests()
        : base(virtualTime: true)
    {
        var members = Enumerable.Range(1, 5).Select(id => $$"""{ id = {{id}}, address = "akka.tcp://a@10.0.0.{{id}}:4053" }""");
        _settings = new PaxosSettings(ConfigurationFactory.ParseString($$"""
            akkapaxos {
              node-id = 1
              members = [{{string.Join(", ", members)}}]
              state-machine = "AkkaPaxos.Tests.ListMachine, AkkaPaxos.Tests"
            }
            """));
        _introduction = ChildActorOf(Introduction.Props(
            _settings, id => _allPeers ?? new PeerDirectory(Sys, _settings, null).Find(id, "introduction"), null, _host,
            new ReleaseCheck(_settings, new Release(1, []), new MemberVersions()), skips: null, _fence));
        ExpectMsg<GetDisk>(InTime);
    }

    private static DiskStart StartOf(int node, long number = 1) => new(new DiskId((ulong)node), number, (ulong)(node * 100 + number));

    private Configuration Map => new(_settings.Membership.Members.Select(m => m with { Disk = new DiskId((ulong)m.Id.Value) }));

    private static DiskMemory Empty => DiskMemory.Empty.With(new DiskStarted(StartOf(1), false));

    private DiskMemory Founded => Empty.With(new FoundingRecorded(Map)).With(new ClusterFounded());

    private static DiskMemory Adopted => DiskMemory.Empty.With(new DiskStarted(StartOf(1), true));

    private void Hello(int node, DiskClaim? disk, string problem = "") =>
        _introduction.Tell(new Hello(new NodeId(node), $"akka.tcp://a@10.0.0.{node}:4053", _settings.Membership.Members, problem, disk),
            TestActor);

    private DiskClaim Claim(int node, DiskStage stage, params KnownStart[] known) =>
        new(stage, StartOf(node), 64, stage is DiskStage.Recorded or DiskStage.Member ? Map : null, known) { IsSound = true };

    private static KnownStart Known(int node, params int[] by) => new(new NodeId(node), StartOf(node), [.. by.Select(n => new NodeId(n))]);

    /// <summary>What its node has been told by now, and in half a second from now.</summary>
    private List<object> Told()
    {
        var told = new List<object>();
        for (var time = TimeSpan.Zero; time < 5 * Step; time += Step)
        {
            Handled(_introduction);
            while (ReceiveOne(TimeSpan.Zero) is { } message) told.Add(message);
            ((TestScheduler)Sys.Scheduler).Advance(Step);
        }
        return told;
    }

    /// <summary>Lets time pass until its node is told something like that.</summary>
    private T Next<T>(Func<T, bool>? isIt = null)
    {
        for (var time = TimeSpan.Zero; time < TimeSpan.FromMinutes(1); time += Step)
        {
            Handled(_introduction);
            while (ReceiveOne(TimeSpan.Zero) is { } message)
                if (message is T wanted && isIt?.Invoke(wanted) != false) return wanted;
            ((TestScheduler)Sys.Scheduler).Advance(Step);
        }
        throw new TimeoutException($"no such {typeof(T).Name} in a minute");
    }

    private Admissibility Until(Func<Admissibility, bool> condition) => Next(condition);

    private Admissibility MayRun() => Until(s => s.MayRun);

    private void NobodyRuns()
    {
        Assert.DoesNotContain(Told(), message => message is Admissibility { MayRun: true });
    }

    [Fact]
    public void A_stranger_is_refused_only_once_it_has_read_its_disk()
    {
        _introduction.Tell(Founded);
        Hello(8, new DiskClaim(DiskStage.Unknown, new DiskStart(DiskId.None, 0, 0), 64, null, []));
        Assert.Empty(Told().OfType<Refused>());
        Hello(8, Claim(8, DiskStage.Empty));
        Assert.Contains("node id 8 is not among the members", Next<Refused>().Reason);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void After_a_set_aside_it_joins_the_newest_cluster_once_all_peers_have_answered_or_had_the_time(bool doAllAnswer)
    {
        _introduction.Tell(Empty with { HasPredecessor = true });
        Hello(2, Claim(2, DiskStage.Member));
        Assert.Empty(Told().OfType<Join>());
        foreach (var node in doAllAnswer ? (int[])[3, 4, 5] : [3]) Hello(node, Claim(node, DiskStage.Member) with { FoundingEpoch = 7 });
        Assert.Equal(7, (doAllAnswer ? Told().OfType<Join>().First() : Next<Join>()).Epoch);
    }

    private Hello ServingHello(int node, int version = ClusterVersion.Current) =>
        new(new NodeId(node), $"akka.tcp://a@10.0.0.{node}:4053", _settings.Membership.Members, "",
            Claim(node, DiskStage.Member, Known(1, node)))
        { Version = version, IsReply = true };

    // Lets these peers answer for six seconds, and returns a probe that has the hellos of the following second.
    private TestProbe HellosAfterAnswersFrom(params Hello[] answers)
    {
        _introduction.Tell(Founded);
        _introduction.Tell(new OwnProblem(null, IsDiskSound: true));
        var peers = CreateTestProbe();
        for (var round = 0; round < 16; round++)
        {
            if (round == 14) _allPeers = peers.Ref;
            foreach (var answer in answers) _introduction.Tell(answer, TestActor);
            Told();
        }
        return peers;
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Hellos_end_unless_a_running_member_sends_none(bool fifthRuns)
    {
        _host.Reachable.UnionWith(fifthRuns ? [2, 3, 4, 5] : [2, 3, 4]);
        Assert.Equal(fifthRuns, HellosAfterAnswersFrom(ServingHello(2), ServingHello(3), ServingHello(4)).HasMessages);
    }

    [Fact]
    public void An_idle_handshake_replies_to_a_hello_but_not_to_a_reply()
    {
        _host.Reachable.UnionWith([2, 3]);
        var peers = HellosAfterAnswersFrom(ServingHello(2), ServingHello(3));
        Assert.False(peers.HasMessages);

        _introduction.Tell(ServingHello(2) with { IsReply = false }, TestActor);
        Assert.True(peers.ExpectMsg<Hello>(InTime).IsReply);
    }

    [Fact]
    public void A_review_finds_a_peer_whose_node_runs_but_whose_group_has_stopped()
    {
        _host.Reachable.UnionWith([2, 3]);
        HellosAfterAnswersFrom(ServingHello(2), ServingHello(3));
        _introduction.Tell(Review.Full);
        for (var round = 0; round < 5; round++)
        {
            _introduction.Tell(ServingHello(2), TestActor);
            Told();
        }
        _introduction.Tell(new GetSeen(), TestActor);
        Assert.Equal([1, 2], Next<Seen>().Nodes.Select(node => node.Value));
    }

    [Fact]
    public void All_empty_disks_found_a_cluster_and_then_a_majority_welcomes_the_node()
    {
        _introduction.Tell(Empty);
        for (var node = 2; node <= 5; node++) Hello(node, Claim(node, DiskStage.Empty));
        Assert.Equal(Map, Next<RecordFounding>().Configuration);
        _introduction.Tell(Empty.With(new FoundingRecorded(Map)));
        for (var node = 2; node <= 5; node++) Hello(node, Claim(node, DiskStage.Recorded));
        Next<Found>();
        _introduction.Tell(Founded);
        Hello(2, Claim(2, DiskStage.Member, Known(1, 2)));
        Assert.Equal(StartOf(2), Next<RecordPeer>().Start);
        NobodyRuns();
        Hello(3, Claim(3, DiskStage.Member, Known(1, 3)));
        MayRun();
    }

    [Fact]
    public void The_common_version_rises_only_while_every_member_reports_a_higher_one()
    {
        const int Higher = ClusterVersion.Current + 1;
        _introduction.Tell(Founded);
        Handled(_introduction);
        _settings.Membership.Version.Report(_settings.NodeId, Higher);
        int CommonAfter(Hello hello)
        {
            _introduction.Tell(hello, TestActor);
            Handled(_introduction);
            return _settings.Membership.Version.Common;
        }

        foreach (var node in (int[])[2, 3, 4]) Assert.Equal(ClusterVersion.Minimum, CommonAfter(ServingHello(node, Higher)));
        Assert.Equal(Higher, CommonAfter(ServingHello(5, Higher + 1)));
        Assert.Equal(ClusterVersion.Minimum, CommonAfter(ServingHello(5, ClusterVersion.Minimum))); // a rollback
    }

    [Theory]
    [InlineData(0, true), InlineData(ClusterVersion.Minimum - 1, true), InlineData(ClusterVersion.Minimum, false)]
    public void A_node_older_than_the_previous_release_is_refused_with_the_step_to_take(int version, bool isRefused)
    {
        _introduction.Tell(Founded);
        _introduction.Tell(ServingHello(2, version), TestActor);
        var reasons = Told().OfType<Refused>().Select(refusal => refusal.Reason);
        if (isRefused) Assert.Matches("node 2 runs AkkaPaxos 1.3.0 or earlier.*stop all nodes, then start all", Assert.Single(reasons));
        else Assert.Empty(reasons);
        Assert.Equal(!isRefused, _fence.Admits(ServingHello(2).Address));
    }

    [Fact]
    public void It_is_welcomed_by_way_of_the_only_one_that_it_hears()
    {
        _introduction.Tell(Founded);
        Hello(2, Claim(2, DiskStage.Member, Known(1, 2)));
        NobodyRuns();
        Hello(2, Claim(2, DiskStage.Member, Known(1, 2, 3)));
        MayRun();
    }

    [Fact]
    public void A_welcome_from_a_disk_that_is_empty_or_another_or_older_does_not_count()
    {
        _introduction.Tell(Founded.With(new PeerStarted(new NodeId(4), StartOf(4, 2))));
        Hello(2, Claim(2, DiskStage.Empty, Known(1, 1, 2, 3)));
        Hello(3, Claim(3, DiskStage.Member, Known(1, 1, 2, 3)) with { Start = StartOf(7) });
        Hello(4, Claim(4, DiskStage.Member, Known(1, 1, 2, 3)));
        Hello(5, Claim(5, DiskStage.Unknown, Known(1, 1, 2, 3)), "its disk is half");
        var why = Until(s => s.Problem?.Contains("node 5 does not vote: its disk is half") == true).Problem;
        Assert.Contains("node 2 must not vote: its disk 0000000000000002 is empty, but it is registered with disk 0000000000000002", why);
        Assert.Contains("node 3 must not vote: it has disk 0000000000000007, but is registered with disk 0000000000000003", why);
        Assert.Contains("node 4 must not vote: its start counter is 1, but was 2 in an earlier run", why);
        NobodyRuns();
    }

    [Fact]
    public void A_founders_hello_that_comes_after_the_founding_is_no_cause_for_a_warning_and_a_copy_from_before_it_is()
    {
        var (node, again) = (new NodeId(2), StartOf(2).Next(isDone: false, 7));
        string? Against(DiskMemory memory, DiskStart start)
        {
            var standing = new DiskStanding(_settings);
            standing.Remember(memory);
            var (reason, news) = standing.Claimed(node, Claim(2, DiskStage.Empty) with { Start = start });
            Assert.Empty(news);
            return reason;
        }

        Assert.Null(Against(Founded, StartOf(2)));
        Assert.Null(Against(Founded.With(new PeerStarted(node, again)), again));
        Assert.StartsWith("its disk 0000000000000002 is empty", Against(Founded.With(new PeerStarted(node, StartOf(2))), again));
        Assert.StartsWith("its disk 0000000000000007 is empty", Against(Founded, StartOf(7)));
    }

    [Fact]
    public void A_disk_that_others_have_seen_further_ends_what_runs_already()
    {
        _introduction.Tell(Founded);
        Hello(2, Claim(2, DiskStage.Member, Known(1, 2, 3)));
        MayRun();
        Hello(4, Claim(4, DiskStage.Member, new KnownStart(new NodeId(1), StartOf(1, 2), [new NodeId(4)])));
        var over = Until(s => s.IsOver);
        Assert.StartsWith("its start counter is 1, but node 4 saw 2 in an earlier run: its data directory is an older copy", over.Problem);
        Hello(3, Claim(3, DiskStage.Member, Known(1, 2, 3, 4, 5)));
        NobodyRuns();
    }

    /// <summary>Its disk may be an older copy, from when nobody else voted.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void One_that_alone_votes_gives_those_that_it_has_met_a_moment_to_say_hello(bool isOlderCopy)
    {
        var alone = new ConfigurationHistory(Map).Decided(5, Map.Next([Map.Members[0]]));
        _settings.Membership.Learn(alone);
        _introduction.Tell(Founded.With(new PeerStarted(new NodeId(2), StartOf(2))).With(new MembersChanged(alone.Entries)));
        Assert.StartsWith("it appears to be the only voter", Until(s => s.Problem?.Contains("only voter") == true).Problem);
        NobodyRuns();
        if (isOlderCopy)
        {
            Hello(2, Claim(2, DiskStage.Member, new KnownStart(new NodeId(1), StartOf(1, 2), [new NodeId(2)])));
            Until(s => s.IsOver);
            NobodyRuns();
        }
        else MayRun();
    }

    [Fact]
    public void Half_a_disk_is_over_at_once()
    {
        _introduction.Tell(DiskMemory.Empty with { Unfit = "its journal is missing" });
        Assert.Equal(
            new Admissibility(false,
                "its journal is missing: it does not vote or serve requests; keep its data until a majority of the other nodes is serving; "
                    + "it can then rejoin with an empty disk", "its journal is missing"),
            Until(s => s.IsOver));
    }

    [Fact]
    public void What_half_a_disk_holds_is_not_needed_where_a_majority_of_the_others_is_there_with_the_disks_that_the_log_knows()
    {
        _introduction.Tell(DiskMemory.Empty with { Unfit = "its journal is missing" });
        for (var node = 2; node <= 3; node++) Hello(node, Claim(node, DiskStage.Member));
        Hello(4, Claim(4, DiskStage.Member) with { Start = StartOf(14) }); // it is on its way back itself
        Hello(5, Claim(5, DiskStage.Member) with { IsSound = false }); // it has not read its own yet, and may be no better off
        Assert.DoesNotContain(Told(), message => message is Admissibility { OthersSuffice: true });
        Hello(4, Claim(4, DiskStage.Member));
        Assert.True(Until(s => s.OthersSuffice).IsOver);
        Until(s => !s.OthersSuffice); // they have fallen silent
    }

    [Fact]
    public void A_disk_of_a_cluster_that_was_founded_otherwise_is_none_of_this_one()
    {
        _introduction.Tell(Founded);
        var other = new Configuration(_settings.Membership.Members.Select(m => m with { Disk = new DiskId((ulong)m.Id.Value + 10) }));
        Hello(2, new DiskClaim(DiskStage.Member, StartOf(12), 64, other, [Known(1, 2, 3)]) { IsSound = true });
        Until(s => s.Problem?.Contains("node 2 must not vote: its disk belongs to another cluster") == true);
        NobodyRuns();

        // Where most are of that cluster it is this disk that is the wrong one.
        for (var node = 3; node <= 4; node++)
            Hello(node, new DiskClaim(DiskStage.Member, StartOf(node + 10), 64, other, []) { IsSound = true });
        var over = Until(s => s.IsOver);
        Assert.Equal(("its disk 0000000000000001 belongs to a different cluster than nodes 2, 3, 4", true),
            (over.Unfit, over.OthersSuffice));
    }

    private DiskClaim ForeignClaim(int node, long epoch = 0) => new(DiskStage.Member, StartOf(node + 10), 64,
        new Configuration(_settings.Membership.Members.Select(m => m with { Disk = new DiskId((ulong)m.Id.Value + 10) })), [])
    {
        IsSound = true,
        FoundingEpoch = epoch,
    };

    private int[] Admitted()
    {
        Handled(_introduction);
        return [.. Enumerable.Range(2, 6).Where(node => _fence.Admits($"akka.tcp://a@10.0.0.{node}:4053"))];
    }

    private DiskMemory Restored => Empty.With(new FoundingRecorded(Map) { Epoch = 9 }).With(new ClusterFounded());

    private DiskClaim RestoredClaim(int node, params (ulong Disk, ulong Id)[] restores) => Claim(node, DiskStage.Member) with
    {
        FoundingEpoch = 9,
        Restores = restores.Aggregate(RestoreIds.None, (all, one) => all.With(RestoreIds.Of(new DiskId(one.Disk), one.Id))),
    };

    [Fact]
    public void A_node_of_an_identical_earlier_restore_is_ignored_and_one_that_is_restored_late_is_admitted()
    {
        _introduction.Tell(Restored);
        Hello(2, RestoredClaim(2, (2, 22)) with { Known = [Known(1, 2, 3)] });
        Hello(4, RestoredClaim(4, (1, 11), (4, 41)) with { Known = [new(new(1), StartOf(1, 7), [])] });
        Hello(5, RestoredClaim(5, (2, 21), (5, 51))); // it has never met node 1, which has not recorded node 2 yet
        Assert.Equal([2], Admitted());
        Assert.Equal(Restored.Restores.With(RestoreIds.Of(new(2), 22)), Next<RecordPeer>().Restores);
        Assert.True(Told().OfType<Admissibility>().Last().MayRun);

        Hello(3, RestoredClaim(3)); // an earlier release
        Hello(4, RestoredClaim(4, (4, 42)));
        Assert.Equal([2, 3, 4], Admitted());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_disk_yields_to_the_majority_of_an_identical_restore_and_is_kept_if_it_has_served(bool hasServed)
    {
        var disk = Restored.With(new PeerStarted(new(2), StartOf(2)) { Restores = RestoreIds.Of(new(2), 21) });
        _introduction.Tell(hasServed ? disk.With(new StartWelcomed()) : disk);
        for (var node = 2; node <= 4; node++) Hello(node, RestoredClaim(node, (2, 22)));
        Assert.Equal(!hasServed, Until(s => s.IsOver).OthersSuffice);
        Assert.Empty(Admitted());
    }

    [Theory]
    [InlineData(9, false)]
    [InlineData(10, true)]
    public void A_foreign_sole_voter_stops_a_serving_majority_only_if_it_has_replaced_it(long epoch, bool stops)
    {
        _introduction.Tell(Restored);
        for (var node = 2; node <= 3; node++) Hello(node, RestoredClaim(node) with { Known = [Known(1, node)] });
        var claim = ForeignClaim(5, epoch);
        Hello(5, claim with { Founding = new(claim.Founding!.Members.Select(m => m with { Votes = m.Id.Value == 5 })) });
        Assert.Equal(!stops, Told().OfType<Admissibility>().Last().MayRun);
    }

    [Fact]
    public void Only_nodes_whose_handshake_shows_the_same_cluster_are_admitted()
    {
        Hello(2, Claim(2, DiskStage.Member));
        Assert.Empty(Admitted());
        _introduction.Tell(Founded);
        Hello(3, ForeignClaim(3));
        Hello(4, Claim(4, DiskStage.Empty));
        Hello(6, Claim(6, DiskStage.Member)); // removed long ago
        Hello(7, Claim(7, DiskStage.Empty)); // refused
        Assert.Equal([2, 6], Admitted());
        Told();
        Told();
        Assert.StartsWith("node 3 belongs to a different cluster", _fence.Warning);

        Hello(2, ForeignClaim(2));
        Hello(3, Claim(3, DiskStage.Member));
        Assert.Equal([3, 6], Admitted());
    }

    [Fact]
    public void An_adopted_disk_admits_its_peers_but_no_restored_cluster()
    {
        _introduction.Tell(Adopted);
        Hello(2, Claim(2, DiskStage.Member) with { Founding = null });
        Hello(3, Claim(3, DiskStage.Member) with { Founding = new Configuration(_settings.Membership.Members) }); // it has joined
        Hello(4, ForeignClaim(4));
        Assert.Equal([2, 3], Admitted());
    }

    [Theory]
    [InlineData(0, 5, true, null)]
    [InlineData(5, 9, true, null)]
    [InlineData(5, 5, false, null)]
    [InlineData(5, 5, true, "its cluster was restored separately and has served")]
    [InlineData(5, 0, false, "its cluster is the newer one")]
    public void A_disk_is_given_up_for_another_cluster_only_if_that_has_replaced_its_own(long own, long theirs, bool hasRun, string? kept)
    {
        _introduction.Tell(Founded with { FoundingEpoch = own, IsWelcomed = hasRun });
        for (var node = 2; node <= 4; node++) Hello(node, ForeignClaim(node, theirs));
        var over = Until(s => s.IsOver);
        Assert.Equal(kept is null, over.OthersSuffice);
        Assert.Contains(kept ?? "rejoin with an empty disk", over.Problem);
    }

    // ---- who takes part has changed while the node was away ----

    private static Member MemberOf(int node, int disk) =>
        new(new NodeId(node), $"akka.tcp://a@10.0.0.{node}:4053", Disk: new DiskId((ulong)disk));

    private ConfigurationHistory Since(params Member[] members) => new ConfigurationHistory(Map).Decided(100, Map.Next(members));

    private DiskClaim Claim(int node, int disk, ConfigurationHistory since, params KnownStart[] known) =>
        Claim(node, DiskStage.Member, known) with { Start = StartOf(disk), Configurations = since };

    [Fact]
    public void Where_all_others_have_been_replaced_it_learns_of_those_that_are_there_now_from_them()
    {
        _introduction.Tell(Founded);
        var since = Since(MemberOf(1, 1), MemberOf(6, 6), MemberOf(7, 7));
        Hello(6, Claim(6, 6, since, Known(1, 6, 7)));
        Assert.Equal(new NodeId(6), Next<RecordPeer>().Node);
        Assert.Same(since.Latest, _settings.Membership.Latest);
        MayRun();
    }

    [Fact]
    public void Where_all_others_have_other_disks_it_learns_of_these_from_them()
    {
        _introduction.Tell(Founded);
        var since = Since([MemberOf(1, 1), .. Enumerable.Range(2, 4).Select(node => MemberOf(node, node + 10))]);
        Hello(2, Claim(2, 12, since, Known(1, 2, 3)));
        AwaitCondition(() => ReferenceEquals(since.Latest, _settings.Membership.Latest), InTime);
        _introduction.Tell(Founded.With(new MembersChanged(since.Entries)));
        Hello(2, Claim(2, 12, since, Known(1, 2, 3)));
        MayRun();
    }

    /// <summary>Should all start again before they have, they wait for those who took part before.</summary>
    [Fact]
    public void Who_takes_part_is_written_down_as_soon_as_the_node_knows_it()
    {
        var gate = new DiskGate(_settings, hasPredecessor: false);
        gate.Pass(Founded);
        var since = Since(MemberOf(1, 1), MemberOf(2, 2));
        _settings.Membership.Learn(since);
        var step = Assert.IsType<GroupStep.ToRole>(Assert.Single(gate.Pass(new MembersLearned())));
        Assert.Equal("disk", step.Role);
        Assert.Same(since.Latest, Assert.IsType<RecordMembers>(step.Message).Configurations.Latest);
    }

    /// <summary>It votes up to the slot from which it is a member no more, and starts again before that.</summary>
    [Fact]
    public void One_that_has_been_removed_is_welcomed_with_the_disk_that_it_had_and_with_no_other()
    {
        var since = Since(MemberOf(1, 1), MemberOf(2, 2), MemberOf(3, 3));
        // who founded the cluster is all five
        var (other, empty, own) =
            (Claim(4, DiskStage.Member) with { Start = StartOf(14) }, Claim(4, DiskStage.Empty), Claim(5, DiskStage.Member));
        _introduction.Tell(Founded.With(new MembersChanged(since.Entries)));
        _settings.Membership.Learn(since);
        Hello(4, other);
        Assert.Contains("node id 4 is not among the members", Next<Refused>().Reason);
        Hello(4, empty);
        Assert.Contains("node id 4 is not among the members", Next<Refused>().Reason);
        // it has not read it yet
        Hello(5, own with { Stage = DiskStage.Unknown, Start = new DiskStart(DiskId.None, 0, 0), Founding = null });
        Hello(5, own);
        Assert.Equal(new NodeId(5), Assert.IsType<RecordPeer>(Next<object>(m => m is RecordPeer or Refused)).Node);
    }

    [Fact]
    public void A_stranger_of_another_cluster_is_ignored_and_says_nothing_about_this_one()
    {
        _introduction.Tell(Founded);
        var other = new Configuration(_settings.Membership.Members.Select(m => m with { Disk = new DiskId((ulong)m.Id.Value + 10) }));
        var since = new ConfigurationHistory(other).Decided(100, other.Next([MemberOf(1, 11), MemberOf(6, 6)]));
        Hello(6, Claim(6, 6, since) with { Founding = other });
        Assert.Equal(Map, Next<Hello>().Disk!.Founding); // so that it can report this node too
        Assert.Empty(Admitted());
        Assert.Equal(0, _settings.Membership.Latest.Version);
    }

    /// <summary>It was copied while it was empty, and put back after it had voted.</summary>
    [Fact]
    public void An_empty_disk_that_others_know_is_an_older_copy_and_does_not_join()
    {
        _introduction.Tell(Empty);
        var later = new KnownStart(new NodeId(1), new DiskStart(new DiskId(1), 1, 7), [new NodeId(2)]);
        Hello(2, Claim(2, 2, Since(MemberOf(1, 1), MemberOf(2, 2), MemberOf(3, 3)), later));
        Assert.Contains("its data directory is an older copy",
            Assert.IsType<Admissibility>(Next<object>(m => m is Join or Admissibility { IsOver: true })).Unfit);
    }

    /// <summary>
    /// It was copied after it had joined and before the log knew it, and put back after it had voted: the node asks to be admitted, and
    /// would vote at once.
    /// </summary>
    [Fact]
    public void A_disk_that_has_just_joined_does_not_go_by_what_others_said_before_it_was_read()
    {
        void HelloOfAll()
        {
            for (var node = 2; node <= 5; node++)
                Hello(node, Claim(node, DiskStage.Member, new KnownStart(new NodeId(1), StartOf(1, 2), [new NodeId(node)])));
        }

        HelloOfAll();
        _introduction.Tell(Joined());
        NobodyRuns();
        HelloOfAll();
        Assert.Contains("its data directory is an older copy", UntilDecided().Unfit);
    }

    [Fact]
    public void A_disk_that_has_just_joined_waits_for_a_majority_whose_own_disks_count()
    {
        _introduction.Tell(Joined());
        for (var node = 3; node <= 5; node++) Hello(node, Claim(node, DiskStage.Member) with { Start = StartOf(node + 10) });
        NobodyRuns();
        for (var node = 3; node <= 5; node++) Hello(node, Claim(node, DiskStage.Member));
        MayRun();
    }

    /// <summary>It was made a member that votes before it had ever started, and its own vote is needed to admit its disk.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_disk_that_has_just_joined_waits_for_nobody_where_all_others_who_vote_are_there(bool isAlone)
    {
        Member[] members = isAlone ? [MemberOf(1, 0)] : [MemberOf(1, 0), MemberOf(2, 2)];
        _introduction.Tell(Joined(members));
        if (!isAlone)
        {
            NobodyRuns();
            Hello(2, Claim(2, DiskStage.Member));
        }
        MayRun();
    }

    // The log knows the node by the disk that it had before.
    private DiskMemory Joined() => Joined([MemberOf(1, 9), .. Enumerable.Range(2, 4).Select(node => MemberOf(node, node))]);

    private DiskMemory Joined(Member[] members)
    {
        var since = Since(members);
        _settings.Membership.Learn(since);
        return Empty.With(new ClusterJoined(Map)).With(new MembersChanged(since.Entries));
    }

    private Admissibility UntilDecided() => Until(s => s.MayRun || s.IsOver);

    [Fact]
    public void With_an_empty_disk_it_joins_those_that_know_it_though_its_file_names_none_of_them()
    {
        _introduction.Tell(Empty);
        var since = Since(MemberOf(1, 1), MemberOf(6, 6), MemberOf(7, 7));
        Hello(8, Claim(8, 8, Since(MemberOf(7, 7), MemberOf(8, 8)))); // these do not
        Assert.Contains("node id 8 is not among the members", Next<Refused>().Reason);
        Hello(6, Claim(6, 6, since));
        Assert.Equal((Map, since), Next<Join>() is var join ? (join.Founding, join.Configurations) : default);
    }

    [Fact]
    public void What_half_a_disk_holds_is_not_needed_where_a_majority_of_others_is_there_that_its_file_does_not_name()
    {
        _introduction.Tell(DiskMemory.Empty with { Unfit = "its journal is missing" });
        var since = Since(MemberOf(1, 1), MemberOf(6, 6), MemberOf(7, 7));
        Hello(6, Claim(6, 6, since));
        Hello(7, Claim(7, 7, since));
        Until(s => s is { IsOver: true, OthersSuffice: true });
    }
}
