using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>What node 1 records and reports after hundreds of deployments, each of which replaces another member.</summary>
public sealed class AgedDiskTests() : RoleTestBase(GatedJournal.Hocon)
{
    private const int Deployments = 300;

    private static readonly NodeId One = new(1);
    private static readonly Configuration Founding = new([MemberOf(1), MemberOf(2), MemberOf(3)]);

    [Fact]
    public void A_hello_does_not_grow()
    {
        var young = SizeOfHello(Aged(20));

        Assert.InRange(SizeOfHello(Aged(Deployments)), young, young * 1.2);
    }

    [Fact]
    public void A_node_that_was_removed_long_ago_is_recognized_but_an_older_copy_of_its_disk_is_not_acknowledged()
    {
        var member = Standing(1, Aged(Deployments));
        var history = HistoryAfter(Deployments);
        var disk = Founded(50) with { Configurations = history.Abridged(new(50), StartOf(50).Disk) };
        var claim = Standing(50, disk).Claim([]);
        Assert.Null(member.Find(new(50), claim));

        member.LearnMembers(claim);

        Assert.Equal(MemberOf(50), member.Find(new(50), claim));
        Assert.Null(member.Claimed(new(50), claim).Reason);
        Assert.Contains("older copy", member.Claimed(new(50), claim with { Start = StartOf(50) with { Number = 1 } }).Reason);
        Assert.DoesNotContain(member.Claim([]).Known, known => known.Node == new NodeId(50));
        Assert.Equal(StartOf(50), Assert.Single(member.Claim([new(50)]).Known, known => known.Node == new NodeId(50)).Start);
    }

    [Fact]
    public void An_abridged_history_keeps_the_nodes_disk_and_the_highest_id()
    {
        var history = new ConfigurationHistory(Founding);
        Member[][] others = [[MemberOf(9), MemberOf(4)], [MemberOf(4)], [MemberOf(4) with { Disk = new(44) }], [], [], [], [], [], []];
        foreach (var members in others) history = With(history, [MemberOf(1), .. members]);

        var abridged = history.Abridged(new(4), StartOf(4).Disk);

        Assert.Equal([0, 1, 2, 3, 6, 7, 8, 9], abridged.Entries.Select(entry => entry.Configuration.Version));
        Assert.Equal([0, 1, 6, 7, 8, 9], history.Abridged(One, StartOf(1).Disk).Entries.Select(entry => entry.Configuration.Version));
        Assert.Equal((true, false), (new Membership(abridged).MayHaveUsed(new(7)), new Membership(abridged).MayHaveUsed(new(10))));
        Assert.Equal((true, false), (new Membership(history).MayHaveUsed(new(9)), new Membership(history).MayHaveUsed(new(7))));
    }

    [Fact]
    public void A_replica_that_replays_old_slots_fills_the_gaps_that_hellos_leave()
    {
        var whole = HistoryAfter(20);
        var abridged = whole.Abridged(One, StartOf(1).Disk);
        var membership = new Membership(abridged);
        Assert.False(membership.History.IsWholeFrom(1));

        foreach (var entry in whole.Entries)
        {
            membership.Learn(ConfigurationHistory.Of([entry]));
            membership.Learn(abridged);
            Assert.Same(entry.Configuration, membership.At(entry.From));
        }
        Assert.True(membership.History.IsWholeFrom(1));
    }

    [Theory, InlineData("bootstrapped"), InlineData("restored"), InlineData("joined"), InlineData("adopted")]
    public void A_checkpoint_gives_the_same_memory_with_and_without_the_earlier_records(string origin)
    {
        var restores = RestoreIds.Of(StartOf(2).Disk, 22);
        IPaxosRecord[] first = origin switch
        {
            "bootstrapped" => [new FoundingRecorded(Founding), new ClusterFounded()],
            "restored" => [new FoundingRecorded(Founding) { Epoch = 7 }, new ClusterFounded()],
            "joined" => [new ClusterJoined(Founding) { Epoch = 7, Restores = restores }],
            _ => [],
        };
        var next = new DiskStarted(StartOf(1).Next(isDone: true, 77).Next(isDone: true, 78), origin == "adopted") { Variant = "mine" };
        var memory = Fold(DiskMemory.Empty,
        [
            next with { Start = StartOf(1) }, .. first, next with { Start = StartOf(1).Next(isDone: true, 77) }, new StartWelcomed(),
            new DiskMarked(3), new MembersChanged(HistoryAfter(1).Entries), new PeerClientUrl(new(2), "http://two"),
            new PeerStarted(new(2), StartOf(2)) { Restores = origin == "restored" ? restores : RestoreIds.None },
        ]);

        var expected = memory.With(next);
        foreach (var earlier in (DiskMemory[])[DiskMemory.Empty, memory])
        {
            var actual = Fold(earlier, [.. memory.Checkpoint(One), next]);
            Assert.Equal(expected.Peers, actual.Peers);
            Assert.Equal(expected.ClientUrls, actual.ClientUrls);
            Assert.Equal(expected.Configurations!.Entries, actual.Configurations!.Entries);
            Assert.Equal(expected,
                actual with { Peers = expected.Peers, ClientUrls = expected.ClientUrls, Configurations = expected.Configurations });
        }
    }

    [Fact, Trait("Cost", "slow")]
    public void The_journal_does_not_grow_with_restarts_and_changes_of_the_members()
    {
        var history = new ConfigurationHistory(Founding);
        var memory = DiskMemory.Empty;
        for (var start = 1; start <= Deployments; start++)
        {
            var disk = ChildActorOf(Props.Create(typeof(NodeDisk), Node(), null, true, (Func<ulong>)NodeDisk.Draw,
                ProtocolVariant.Standard, false));
            memory = ExpectMsg<DiskMemory>(InTime);
            Assert.Equal((start, start - 1), (memory.Own!.Number, memory.Configurations?.Latest.Version ?? 0));
            history = With(history, Founding.Members);
            foreach (var request in (object[])[new Welcomed(), new RecordMembers(history), new RecordPeer(new(2), StartOf(2, start))])
            {
                disk.Tell(request);
                ExpectMsg<DiskMemory>(InTime);
            }
            StopAndWait(disk);
        }

        Sys.ActorOf(Props.Create(() => new Reader(Node(1).PersistenceId("disk"), TestActor)));
        var records = ExpectMsg<List<object>>(InTime);
        Assert.InRange(records.Count, 1, 50);
        Assert.All(records.OfType<MembersChanged>(), record => Assert.Equal(5, record.Configurations.Count));
        Assert.Equal(memory.Own, Fold(DiskMemory.Empty, records).Own);
    }

    private static DiskStart StartOf(int node, long number = 2) => new(new DiskId((ulong)node), number, (ulong)number);

    private static Member MemberOf(int node) => new(new(node), $"akka.tcp://a@node-{node:000}:4053") { Disk = StartOf(node).Disk };

    private static DiskMemory Fold(DiskMemory memory, IEnumerable<object> records) =>
        records.Aggregate(memory, (all, one) => all.With(one));

    private static ConfigurationHistory With(ConfigurationHistory history, IEnumerable<Member> members) =>
        history.Decided(history.LatestFrom, history.Latest.Next(members)).With(history);

    private static ConfigurationHistory HistoryAfter(int deployments) => Enumerable.Range(4, deployments)
        .Aggregate(new ConfigurationHistory(Founding), (history, node) => With(history, [MemberOf(1), MemberOf(node - 1), MemberOf(node)]));

    private static DiskMemory Founded(int node) => new() { Own = StartOf(node), Founding = Founding, IsFounded = true };

    // As 1.4.0 has left it: with all configurations.
    private static DiskMemory Aged(int deployments) => Fold(Founded(1) with { Configurations = HistoryAfter(deployments) },
        Enumerable.Range(2, deployments + 2).Select(node => new PeerStarted(new(node), StartOf(node))));

    private static DiskStanding Standing(int node, DiskMemory memory)
    {
        var settings = new PaxosSettings(ConfigurationFactory.ParseString($$"""
            akkapaxos {
              node-id = {{node}}
              members = [{ id = {{node}}, address = "{{MemberOf(node).Address}}" }]
              state-machine = "AkkaPaxos.Tests.ListMachine, AkkaPaxos.Tests"
            }
            """));
        var standing = new DiskStanding(settings);
        settings.Membership.Found(Founding);
        settings.Membership.Learn(memory.Configurations!.Abridged(new(node), memory.Own!.Disk));
        standing.Remember(memory);
        return standing;
    }

    private int SizeOfHello(DiskMemory memory) => Sys.Serialization
        .Serialize(new Hello(One, MemberOf(1).Address, memory.Configurations!.Latest.Members, "", Standing(1, memory).Claim([]))).Length;

    private sealed class Reader(string id, IActorRef test) : UntypedPersistentActor
    {
        private readonly List<object> _records = [];

        public override string PersistenceId => id;

        protected override void OnRecover(object message)
        {
            if (message is RecoveryCompleted) test.Tell(_records, Self);
            else _records.Add(message);
        }

        protected override void OnCommand(object message) => Unhandled(message);
    }
}
