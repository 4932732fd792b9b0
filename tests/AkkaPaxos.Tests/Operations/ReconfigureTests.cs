using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>How a change of the members is asked for until it is known what has become of it, with answers as a test wants them.</summary>
public sealed class ReconfigureTests : IAsyncLifetime
{
    private readonly int _port = Ports.Free();
    private readonly List<Reconfigure> _asked = [];
    private ActorSystem _system = null!;
    private Paxos _paxos = null!;

    private sealed class Scripted : UntypedActor
    {
        private readonly Func<Reconfigure, Reconfigured> _answer;

        public Scripted(Func<Reconfigure, Reconfigured> answer) => _answer = answer;

        protected override void OnReceive(object message) => Sender.Tell(_answer((Reconfigure)message));
    }

    public Task InitializeAsync()
    {
        _system = ActorSystem.Create("akkapaxos", ConfigurationFactory.ParseString($$"""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{_port}} }
            {{TestLogs.Hocon("node")}}
            akka.persistence.journal.plugin = "akka.persistence.journal.inmem"
            akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
            akkapaxos {
              node-id = 1
              members = [{ id = 1, address = "akka.tcp://akkapaxos@127.0.0.1:{{_port}}" }]
              state-machine = "AkkaPaxos.Tests.ListMachine, AkkaPaxos.Tests"
            }
            """).WithFallback(PaxosSettings.DefaultConfig()));
        _paxos = Paxos.Get(_system);
        return Task.CompletedTask;
    }

    public Task DisposeAsync() => _system.Terminate();

    private static CancellationToken Soon => new CancellationTokenSource(TimeSpan.FromSeconds(30)).Token;

    private static MemberChange Add(int node) => new(MemberChangeKind.Add, new NodeId(node), $"akka.tcp://akkapaxos@10.0.0.{node}:4053");

    [Fact]
    public async Task A_node_is_not_ready_until_a_change_of_voters_has_taken_effect()
    {
        await _paxos.Until(status => status.NotReady is null);
        var membership = _paxos.Settings.Membership;
        var next = MemberChange.Apply(membership.Latest, [Add(2), new(MemberChangeKind.Promote, new NodeId(2))], out _)!;
        membership.Learn(membership.History.Decided(1_000_000, next));
        // The leader may notice the invented voter first, and step down.
        Assert.Equal("a membership change has not taken effect yet", (await _paxos.Status() with { Problem = null }).NotReady);
    }

    [Fact]
    public async Task Only_an_unforced_change_of_voters_waits_for_its_effect()
    {
        await _paxos.Until(status => status.NotReady is null);
        MemberChange[] promotion = [Add(2), new(MemberChangeKind.Promote, new NodeId(2))];
        var next = Next(promotion);
        _paxos.Settings.Membership.Learn(_paxos.Settings.Membership.History.Decided(1_000_000, next));
        using var caller = new CancellationTokenSource();

        Assert.True(MemberChanges.AwaitEffect(_paxos.Runtime, new(promotion, true), next, caller.Token).IsCompletedSuccessfully);
        Assert.True(MemberChanges.AwaitEffect(_paxos.Runtime, new([Add(2)], false), next, caller.Token).IsCompletedSuccessfully);
        var waiting = MemberChanges.AwaitEffect(_paxos.Runtime, new(promotion, false), next, caller.Token);
        await _paxos.Status(); // the replica has answered the first poll by now
        Assert.False(waiting.IsCompleted);

        await caller.CancelAsync();
        await waiting; // it does not throw, because the change is made
    }

    private Task<Configuration> Ask(IReadOnlyList<MemberChange> changes, params Reconfigured[] answers)
    {
        var left = new Queue<Reconfigured>(answers);
        Func<Reconfigure, Reconfigured> answer = asked =>
        {
            _asked.Add(asked);
            return left.Dequeue();
        };
        var replica = _system.ActorOf(Props.Create(typeof(Scripted), answer));
        return MemberChanges.Make(_paxos.Runtime, () => replica, new Reconfigure(changes, true), Soon);
    }

    private Configuration Next(params MemberChange[] changes) => MemberChange.Apply(_paxos.Settings.Membership.Latest, changes, out _)!;

    private void Learn(Configuration next) =>
        _paxos.Settings.Membership.Learn(
            ConfigurationHistory.Of([new Governing(1, _paxos.Settings.Membership.Latest, 1), new Governing(99, next, 99)]));

    [Fact]
    public async Task It_is_asked_for_until_a_leader_is_known()
    {
        var next = Next(Add(4));
        Assert.Same(next, await Ask([Add(4)], new(Reconfigured.Unled, null), new(Reconfigured.Unled, null), new("", next)));
        Assert.Equal(3, _asked.Count);
        Assert.All(_asked, a => Assert.True(a.Force && a.Changes.SequenceEqual([Add(4)])));
    }

    [Fact]
    public async Task Retries_depend_on_the_code_and_not_on_the_text()
    {
        var refused = await Assert.ThrowsAsync<ReconfigurationRefusedException>(() => Ask([Add(4)],
            new("first", null) { Code = RefusalCode.NoLeader }, new("second", null) { Code = RefusalCode.Temporary }));
        Assert.Equal(("second", RefusalCode.Temporary), (refused.Message, refused.Code));
    }

    [Theory]
    [InlineData("no leader is known", 0, "NoLeader")]
    [InlineData(Reconfigured.LeadsNoMore, 0, "OutcomeUnknown")]
    [InlineData("not supported: the members are fixed", 0, "Unsupported")]
    [InlineData("nothing is heard of node 4", 0, "Temporary")]
    [InlineData("the disk of node 4 is not known yet", 0, "Temporary")]
    [InlineData("node 4 is 500 slots behind", 99, "Temporary")] // a code of a later release
    [InlineData("reworded", 3, "Temporary")]
    [InlineData("no voter would be left", 0, "None")]
    public void A_refusal_keeps_its_code_on_the_wire_or_gets_one_from_its_text(string text, int sent, string expected)
    {
        var serializer = new AkkaPaxos.Wire.PaxosSerializer((ExtendedActorSystem)_system);
        var bytes = serializer.ToBinary(new Reconfigured(text, null) { Code = (RefusalCode)sent });
        Assert.Equal(expected, ((Reconfigured)serializer.FromBinary(bytes, "Reconfigured/1")).Code.ToString());
    }

    [Fact]
    public void A_copy_of_a_refusal_with_another_text_gets_the_code_of_that_text()
    {
        var refusal = new Reconfigured("first", null) { Code = RefusalCode.Temporary };
        Assert.Equal(RefusalCode.NoLeader, (refusal with { Refusal = Reconfigured.Unled }).Code);
    }

    [Fact]
    public async Task A_refusal_is_thrown_also_where_it_is_so_already()
    {
        Learn(Next(Add(4)));
        var refused = await Assert.ThrowsAsync<ReconfigurationRefusedException>(
            () => Ask([Add(4)], new Reconfigured("node 4 is already a member, at X", null)));
        Assert.Equal("node 4 is already a member, at X", refused.Message);
        Assert.Single(_asked);
    }

    [Fact]
    public async Task Where_the_leader_was_lost_it_is_asked_again_and_what_is_made_counts()
    {
        var next = Next(Add(4));
        Assert.Same(next, await Ask([Add(4)], new(Reconfigured.LeadsNoMore, null), new("", next))); // it was not made
        _asked.Clear();
        Learn(next);
        Assert.Equal(next, await Ask([Add(4)], new Reconfigured(Reconfigured.LeadsNoMore, null))); // it was, as this node knows
        Assert.Single(_asked);
    }

    [Fact]
    public async Task Where_this_node_learns_later_that_it_was_made_it_counts_too()
    {
        var next = Next(Add(4));
        var asking = Ask([Add(4)], new(Reconfigured.LeadsNoMore, null), new("node 4 is already a member", null));
        while (_asked.Count < 2) await Task.Delay(10, Soon);
        Learn(next);
        Assert.Equal(next, await asking);
        // Another change came in its place.
        var other = await Assert.ThrowsAsync<ReconfigurationRefusedException>(
            () => Ask([Add(5)], new(Reconfigured.LeadsNoMore, null), new("address X is already used by node 4", null)));
        Assert.Equal("address X is already used by node 4", other.Message);
    }

    [Theory]
    [InlineData("10.0.0.4")]
    [InlineData("akka.tcp://akkapaxos")]
    [InlineData("akka.tcp://other@10.0.0.4:4053")]
    [InlineData("akka://akkapaxos@10.0.0.4:4053")]
    [InlineData("http://10.0.0.4:4053")]
    [InlineData("")]
    public async Task An_address_that_no_node_of_the_cluster_can_have_is_refused(string address)
    {
        foreach (var kind in (MemberChangeKind[])[MemberChangeKind.Add, MemberChangeKind.Update])
        {
            var wrong = await Assert.ThrowsAsync<ArgumentException>(
                () => _paxos.Reconfigure([new MemberChange(kind, new NodeId(1), address)], cancellation: Soon));
            Assert.Equal($"\"{address}\" is not an address like akka.tcp://akkapaxos@10.0.0.4:4053", wrong.Message);
        }
    }
}
