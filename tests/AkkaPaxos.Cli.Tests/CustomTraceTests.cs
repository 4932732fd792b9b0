using System.Net.Http.Json;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.Gateway;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Diagrams;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary><c>akkapaxos trace</c> with a variant whose commander reaches the acceptor through a relay, as in PigPaxos.</summary>
public sealed class CustomTraceTests : NodeTestBase
{
    private protected override string More => $"""
        akkapaxos.role.leader = "{typeof(RelayedLeader).AssemblyQualifiedName}"
        akkapaxos.role.relay = "{typeof(VoteRelay).AssemblyQualifiedName}"
        akkapaxos.roles = [acceptor, leader, replica, relay]
        """;

    [Fact]
    public void A_custom_message_belongs_to_the_slots_that_it_names_or_contains()
    {
        Assert.Equal([4], MessageSlots.Of(new Numbered(4)));
        Assert.Equal([4, 5], MessageSlots.Of(new Votes([new(default, default, 5), new(default, default, 4)])));
        Assert.Equal([4], MessageSlots.Of(new Fanout(new Accept(new PValue(default, 4, Value.NoOp)))));
        Assert.Empty(MessageSlots.Of(new Votes([])));
    }

    [Fact]
    public void A_message_that_only_refers_to_a_slot_does_not_hide_the_slotless_ones()
    {
        Assert.False(MessageSlots.Replicates(new Numbered(4)));
        Assert.True(MessageSlots.Replicates(new Fanout(new Accept(new PValue(default, 4, Value.NoOp)))));
        Assert.True(MessageSlots.Replicates(new Accepted(default, default, 4)));
    }

    [Fact]
    public void A_custom_message_is_labeled_with_its_fields_but_no_content()
    {
        var label = MessageText.Of(new Append(3, new NodeId(1), true, [new Numbered(4)], "secret", new byte[2]));

        Assert.Equal("Append(Term=3, From=1, IsLast=True, Entries=[(Slot=4)], Text=6 chars, Bytes=2 B)", label);
        Assert.Equal("Outer(Inner=(Term=1))", $"{MessageLabel.Parse("Outer(Inner=(Term=1))")}");
    }

    [Fact]
    public void A_message_without_a_slot_belongs_to_the_decision_that_follows_it_soon_or_else_to_the_previous_one()
    {
        var trace = new SlotlessTrace(maxSlots: 2);
        Arrive(0, term: 1);
        trace.OnDecided(1, At(1));
        Arrive(2, term: 2);
        Arrive(3, term: 2);
        Arrive(9, term: 3);
        trace.OnDecided(2, At(9));
        Arrive(10, term: 4);

        Assert.Equal(["1 Beat(Term=1)", "1 Beat(Term=2)", "2 Beat(Term=3)", "2 Beat(Term=4)"],
            trace.Between(1, 2).Select(sent => $"{sent.Slot} {sent.Message}"));
        trace.OnDecided(3, At(20));
        Assert.Empty(trace.Between(1, 1));

        void Arrive(int second, long term) =>
            trace.Add(new MessageSent(At(second), new(1), "replica", new(2), "replica", 0, new Beat(term)));

        static DateTimeOffset At(int second) => DateTimeOffset.UnixEpoch.AddSeconds(second);
    }

    [Fact, Trait("Cost", "full")]
    public Task The_relay_is_drawn_between_commander_and_acceptor() => WhileNodeRuns(async () =>
    {
        await Run("put", "k", "v", "--endpoints", Endpoint);
        using var http = new HttpClient();
        var trace = await http.GetFromJsonAsync<TraceReport>($"http://{Endpoint}/trace?from=2&to=2");
        Assert.Equal(
            [
                "commander Fanout relay", "relay Accept acceptor", "acceptor Accepted relay", "relay Slotless commander",
                "relay Votes commander",
            ],
            trace!.Events.Select(e => $"{e.FromRole} {e.Message.Split('(')[0]} {e.ToRole}").Distinct()
                .Where(arrow => arrow.Contains("relay") || arrow.Contains("Accept")));
        Assert.Matches(@"relay1[\s\S]*Fanout", (await Run("trace", "--slots", "2", "--endpoints", Endpoint)).Output);
    });

    private sealed record Numbered(int Slot);

    private sealed record Beat(long Term);

    private sealed record Append(long Term, NodeId From, bool IsLast, IReadOnlyList<Numbered> Entries, string Text, byte[] Bytes);

    private sealed record Slotless; // as the paper's p2b

    private sealed record Fanout(Accept Accept);

    private sealed record Votes(IReadOnlyList<Accepted> All);

    private sealed class RelayedLeader(RoleContext context) : Leader(context)
    {
        private readonly RoleContext _context = context;

        protected override Props NewCommander(PValue pvalue) => Props.Create(typeof(RelayedCommander), _context, Self, pvalue);
    }

    private sealed class RelayedCommander(RoleContext context, IActorRef leader, PValue pvalue) : Commander(context, leader, pvalue)
    {
        private readonly RoleContext _context = context;
        private readonly Fanout _fanout = new(new Accept(pvalue));

        protected override IReadOnlyList<NodeId> ToAsk(Configuration governing)
        {
            _context.Peers.Find(_context.Self, "relay").Tell(_fanout);
            return [];
        }

        protected override void OnReceive(object message)
        {
            if (message is not Slotless) base.OnReceive(message is Votes votes ? votes.All[0] : message);
        }
    }

    private sealed class VoteRelay : ReceiveActor
    {
        public VoteRelay(RoleContext context)
        {
            Dictionary<long, IActorRef> commanders = [];
            Receive<Accepted>(vote =>
            {
                commanders[vote.Slot].Tell(new Slotless());
                commanders[vote.Slot].Tell(new Votes([vote]));
            });
            Receive<Fanout>(fanout =>
            {
                commanders[fanout.Accept.PValue.Slot] = Sender;
                context.Peers.Acceptor(context.Self).Tell(fanout.Accept);
            });
        }
    }
}
