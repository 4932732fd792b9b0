using Akka.Actor;
using Akka.Dispatch;
using Akka.Routing;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>Each way of sending that Akka.NET offers works in virtual time, or is refused by name.</summary>
public sealed class AkkaIdiomTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly SteppingNetwork _network = new();
    private readonly List<string> _outcomes = [];

    public AkkaIdiomTests()
    {
        foreach (var name in (string[])["n1", "n2"])
            _network.AddNode(name, node => [new SimulatedRole("x", Props.Create(typeof(Pinger), node.Peer("n2", "x"), _outcomes))]);
    }

    [Theory]
    [InlineData("selection")]
    [InlineData("group")]
    [InlineData("await")]
    [InlineData("pipe")]
    public void The_message_is_shown_as_sent_and_is_answered(string idiom)
    {
        _network.Tell("n1", "x", idiom);
        Assert.True(Assert.Single(_network.InFlight) is { FromRole: "x", To: "n2", ToRole: "x", Message: Ping });
        _network.RunFor(2 * Hour);
        Assert.Equal([nameof(Pong)], _outcomes);
    }

    [Theory]
    [InlineData("resolve", "n1")]
    [InlineData("pipe", "n2")]
    public void Chained_and_local_asks_stay_on_the_thread(string idiom, string node)
    {
        _network.Tell(node, "x", idiom);
        _network.RunUntilQuiet();
        Assert.Equal([nameof(Pong)], _outcomes);
    }

    [Theory]
    [InlineData("await")]
    [InlineData("pipe")]
    public void Ask_times_out_in_virtual_time_and_ignores_a_late_reply(string idiom)
    {
        _network.Tell("n1", "x", idiom);
        _network.Advance(Hour - TimeSpan.FromTicks(1));
        Assert.Empty(_outcomes);
        _network.Advance(TimeSpan.FromTicks(1));
        _network.RunUntilQuiet();
        Assert.Equal([nameof(AskTimeoutException)], _outcomes);
    }

    [Fact]
    public void A_reply_from_before_a_crash_completes_no_later_ask()
    {
        _network.Tell("n1", "x", "pipe");
        _network.Crash("n1");
        _network.Restart("n1");
        _network.Tell("n1", "x", "pipe");
        _network.Drop(_network.InFlight[^1].Id);
        _network.RunFor(Hour);
        Assert.Equal([nameof(AskTimeoutException)], _outcomes);
    }

    [Theory]
    [InlineData("cluster", "Cluster.Get .+ RoleContext.Membership")]
    [InlineData("akka://n2/user/node/*", "ActorSelection with the wildcard .+ Peers.Find")]
    [InlineData("akka://n2/user/paxos/default/x", "ActorSelection /user/paxos/default/x .+ Peers.Find")]
    [InlineData("/user/paxos/default/x", "ActorSelection /user/paxos/default/x .+ Peers.Find")]
    public void A_refusal_names_the_alternative(string idiom, string error)
    {
        _network.Tell("n1", "x", idiom);
        Assert.Matches(error, Assert.Single(_network.Failures).Cause.Message);
    }

    [Fact, Trait("Cost", "full")]
    public void Blocking_on_an_ask_is_refused_and_does_not_time_out_by_the_wall_clock() =>
        A_refusal_names_the_alternative("block", "Result .+ await or PipeTo");

    public sealed record Ping;

    public sealed record Pong;

    private sealed class Pinger(IActorRef peer, List<string> outcomes) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case "selection": Context.ActorSelection(peer.Path).Tell(new Ping()); break;
                case "group": Context.ActorOf(new BroadcastGroup($"{peer.Path}").Props()).Tell(new Ping()); break;
                case "await": ActorTaskScheduler.RunTask(AwaitAsync); break;
                case "pipe": peer.Ask<Pong>(new Ping(), Hour).PipeTo(Self); break;
                case "resolve": ResolveAsync(Context.ActorSelection(peer.Path)).PipeTo(Self); break;
                case "block": peer.Ask<Pong>(new Ping(), TimeSpan.FromSeconds(5)).Wait(); break;
                case "cluster": Akka.Cluster.Cluster.Get(Context.System); break;
                case string path: Context.ActorSelection(path).Tell(new Ping()); break;
                case Ping: Sender.Tell(new Pong()); break;
                default: outcomes.Add((message is Status.Failure failure ? failure.Cause : message).GetType().Name); break;
            }
        }

        private static async Task<Pong> ResolveAsync(ActorSelection selection) =>
            await (await selection.ResolveOne(Hour)).Ask<Pong>(new Ping(), Hour);

        private async Task AwaitAsync()
        {
            try
            {
                Self.Tell(await peer.Ask<Pong>(new Ping(), Hour));
            }
            catch (AskTimeoutException e)
            {
                Self.Tell(new Status.Failure(e));
            }
        }
    }
}
