using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>Upgrade records in the replicated state, the replica that submits them, and the handshake that allows them.</summary>
public sealed class VersionUpgradeTests : ReplicaTestBase
{
    private static readonly NodeId Two = new(2), Three = new(3);
    private static readonly Command Open = new(0, 99, 0, default);
    private readonly MemberVersions _versions = new();

    private sealed class Pair(IStateMachine part) : CompositeStateMachine(("part", part));

    private ReplicatedState StateOf(IStateMachine machine, params Command[][] slots)
    {
        var state = new ReplicatedState(machine, 10, Membership.Founding);
        foreach (var commands in slots) state.Execute(Value.Batch(commands), (_, _) => { });
        return state;
    }

    private ReplicatedState Restore(ReplicatedState from, IStateMachine machine)
    {
        var state = StateOf(machine);
        foreach (var part in from.Snapshot()()) state.Restore(part);
        state.Restored();
        return state;
    }

    private static Command To(int version) => ControlRecord.Upgrade(version);

    [Fact]
    public void An_upgrade_runs_once_before_the_commands_of_its_slot()
    {
        var machine = new VersionedMachine(4);
        var state = StateOf(machine, [Open, C(1)], [C(2), To(3), To(3)], [To(2), To(3), C(3)]);
        Assert.Equal(["1 to 3 in 2"], machine.Upgrades);
        Assert.Equal(["v1", "v3", "v3"], new long[] { 1, 2, 3 }.Select(n => state.TryAnswer(C(n), out var a) ? Text(a.Result) : ""));
        Assert.Equal((3, "c3"), (state.LastSlot.At.Version, Text(Assert.Single(state.LastSlot.Operations()))));
        Assert.Equal("v3", Text(Restore(state, new VersionedMachine(3)).Query(default)));
        Assert.Throws<UnsupportedVersionException>(() => Restore(state, new VersionedMachine(2)));
        Assert.Throws<UnsupportedVersionException>(() => StateOf(new VersionEcho(), [To(2)]));
    }

    [Fact]
    public void The_version_changes_checksum_and_snapshot_only_after_an_upgrade()
    {
        var (plain, versioned) = (StateOf(new VersionEcho(), [Open]), StateOf(new VersionedMachine(2), [Open]));
        Assert.Equal(plain.Snapshot()().Single().ToArray(), versioned.Snapshot()().Single().ToArray());
        Assert.NotEqual(plain.Checksum, StateOf(new VersionedMachine(2), [Open, To(2)]).Checksum);
    }

    [Fact]
    public void A_rolled_back_upgrade_is_not_repeated_and_its_text_is_in_no_checksum()
    {
        ReplicatedState Failed(string why) =>
            StateOf(new VersionedMachine(2) { Failure = new UpgradeRolledBackException(why, null) }, [To(2)]);
        Assert.Equal(Failed("one").Checksums(), Failed("other").Checksums());
        Assert.Equal("v1", Text(Restore(Failed("one"), new VersionEcho()).Query(default)));

        var machine = new VersionedMachine(3);
        var state = Restore(Failed("one"), machine);
        Assert.Equal("one", state.GroupVersion.Failure?.Message);
        state.Execute(Value.Batch([To(2), To(3)]), (_, _) => { });
        Assert.Equal(["1 to 3 in 2"], machine.Upgrades);
        Assert.Null(state.GroupVersion.Failure);
    }

    [Fact]
    public void A_composite_passes_the_version_to_queries_and_refuses_versioned_parts()
    {
        var answer = new Pair(new VersionEcho()).Query(CompositeStateMachine.Call("part", default), new AppliedAt { Version = 7 });
        Assert.Equal("v7", Text(CompositeStateMachine.Answer(answer)));
        Assert.Contains("its own group", Assert.Throws<ArgumentException>(() => new Pair(new VersionedMachine(1))).Message);
    }

    private IActorRef StartAtVersion(int version, MemberVersions? versions)
    {
        Peers.Put("acceptor", 1, ActorRefs.Nobody); // nothing to replay
        var context = Node(1) with { StateMachine = () => new VersionedMachine(version) };
        if (versions is not null)
            context = context with
            {
                Host = new TestHost { Versions = isUnused => versions.Common(Membership.Latest.Ids, new NodeId(1), isUnused) },
            };
        var replica = Sys.ActorOf(Props.Create(typeof(Replica), context));
        HandOver(replica, null);
        Lead(replica, 1);
        return replica;
    }

    [Fact]
    public void The_replica_proposes_the_lowest_version_once_every_member_is_running_it()
    {
        _versions.HasWaited = true;
        var replica = StartAtVersion(4, _versions);
        Decide(replica, 1, Open, C(1));
        Sync(replica);
        _versions.Set(Two, 4, ReleaseStage.Running);
        foreach (var stage in (ReleaseStage[])[ReleaseStage.Starting, ReleaseStage.Loading, ReleaseStage.Stopped])
        {
            _versions.Set(Three, 3, stage);
            ExpectNone<Propose>(replica, Leader);
        }
        _versions.Set(Three, 3, ReleaseStage.Running);
        Ticks(replica, 1);
        Assert.Equal(Value.Batch([To(3)]), ExpectPropose().Value);
    }

    [Fact]
    public void A_new_group_holds_calls_until_it_has_heard_from_all_members_and_upgraded()
    {
        var replica = StartAtVersion(3, _versions);
        var client = CreateTestProbe();
        replica.Tell(new Request([Open]), client.Ref);
        replica.Tell(new QueryRequest([new Query(1, Serializable: true, default)]), client.Ref);
        _versions.Set(Two, 3, ReleaseStage.Starting);
        ExpectNone<Propose>(replica, Leader);
        _versions.Set(Three, 3, ReleaseStage.Stopped);
        Ticks(replica, 1);
        Assert.Equal(Value.Batch([To(3)]), ExpectPropose().Value);
        Decide(replica, 1, To(3));
        Assert.Equal("v3", Text(Next<QueryResponse>(client).Results[0].Result));
        Assert.Equal(Value.Batch([Open]), ExpectPropose().Value);
    }

    [Fact]
    public void A_log_at_an_old_revision_is_raised_to_the_previous_release_s_before_any_call_although_members_are_absent()
    {
        Membership.UsesStamps = true;
        Peers.Put("acceptor", 1, ActorRefs.Nobody);
        var replica = Sys.ActorOf(Props.Create(typeof(Replica), Node(1) with { StateMachine = () => new Contracted() }));
        HandOver(replica, null);
        Decide(replica, 1, Open, C(1));
        var client = CreateTestProbe();
        replica.Tell(new QueryRequest([new Query(1, Serializable: true, default)]), client.Ref);
        ExpectNone<QueryResponse>(replica, client);

        Lead(replica, 1);
        Assert.Equal(Value.Batch([ControlRecord.Revision(4)]), ExpectPropose().Value);
        Decide(replica, 2, ControlRecord.Revision(4));
        Next<QueryResponse>(client);
        ExpectNone<Propose>(replica, Leader);
    }

    private sealed class Contracted : VersionEcho, IHasContract
    {
        public (int Required, int Latest) Revisions => (4, 5);

        public long MinEpoch => 0;

        public long MemoryBytes => 0;

        public IEnumerable<string> Receivers => [];

        public bool HasData => true;

        public int Version => 1;

        public RunningCall? RunningCall => null;

        public void Upgrade(int fromVersion, AppliedAt at) { }

        public ulong ContractAt(int version) => 0;

        public string? WhyUnreadable() => null;

        public IEnumerable<string> Describe(IEnumerable<ReadOnlyMemory<byte>> operations) => [];

        public byte[]? Summarize(ReadOnlySpan<byte> operation, string entity) => null;

        public void OnSkipped(ReadOnlyMemory<byte> operation, AppliedAt at) { }

        public void OnTimeReset(AppliedAt at) { }
    }

    [Fact]
    public void A_replica_without_a_handshake_assumes_that_all_members_run_its_release()
    {
        StartAtVersion(2, null);
        Assert.Equal(Value.Batch([To(2)]), ExpectPropose().Value);
    }

    private ReleaseCheck CheckOf(Release own) => new(new PaxosSettings(Akka.Configuration.ConfigurationFactory.ParseString($$"""
        akkapaxos {
          node-id = 1
          members = [{{string.Join(", ", Enumerable.Range(1, 3).Select(n => $"{{ id = {n}, address = \"akka.tcp://a@h{n}:1\" }}"))}}]
          state-machine = "AkkaPaxos.Tests.ListMachine, AkkaPaxos.Tests"
        }
        """)), own, _versions);

    [Fact]
    public void Two_restarted_nodes_wait_for_the_third_to_object()
    {
        var check = CheckOf(new Release(2, [20, 11]));
        check.Add(Two, new Release(2, [20, 11]));
        Assert.Contains("waiting to compare", check.TryStart());
        check.Add(Three, new Release(1, [10], ReleaseStage.Running));
        Assert.Contains("differ at version 1 from those on node 3, which is running", check.Refusal());
    }

    [Fact]
    public void Starting_nodes_with_different_contracts_need_a_majority()
    {
        var check = CheckOf(new Release(1, [10]));
        check.Add(Two, new Release(1, [11]));
        check.Retain(new HashSet<NodeId> { Two }, hasWaited: true);
        Assert.Contains("waiting for a majority", check.TryStart());
        check.Add(Three, new Release(2, [20, 10]));
        Assert.Equal((null, null), (check.Refusal(), check.TryStart()));
    }

    [Fact]
    public void A_running_node_yields_only_to_a_running_majority()
    {
        var check = CheckOf(new Release(1, [10]));
        _versions.OwnStage = ReleaseStage.Running;
        check.Add(Two, new Release(1, [11], ReleaseStage.Running));
        Assert.Null(check.Refusal());
        check.Add(Three, new Release(1, [11], ReleaseStage.Running));
        Assert.NotNull(check.Refusal());
    }
}
