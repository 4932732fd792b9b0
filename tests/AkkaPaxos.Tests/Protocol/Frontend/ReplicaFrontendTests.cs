using System.Text;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

/// <summary>What the frontend of a custom replica refuses, and how it tells the client.</summary>
public sealed class ReplicaFrontendTests : RoleTestBase
{
    private const int MaxRequestBytes = 16;

    private readonly ListMachine _machine = new();
    private readonly IActorRef _replica;

    public ReplicaFrontendTests()
        : base(virtualTime: true)
    {
        Settings = Settings with { MaxRequestBytes = MaxRequestBytes };
        NewStateMachine = () => _machine;
        _replica = Sys.ActorOf(Props.Create(typeof(ImmediateReplica), Node()));
        Assert.Equal(ReplyStatus.Ok, Execute(new Command(0, 99, 0, default)).Status); // opens session 1
    }

    [Fact]
    public void A_command_above_the_size_limit_is_not_executed()
    {
        Assert.Equal(ReplyStatus.TooLarge, Execute(new Command(1, 1, 1, new byte[MaxRequestBytes + 1])).Status);
        Assert.Empty(_machine.Lines);
    }

    [Fact]
    public void A_query_above_the_size_limit_is_refused() =>
        Assert.Equal(QueryStatus.TooLarge, Read(TestActor, new byte[MaxRequestBytes + 1]).Status);

    [Fact]
    public void A_result_above_the_size_limit_is_refused_only_to_a_remote_client()
    {
        Execute(new Command(1, 1, 1, new byte[MaxRequestBytes]));
        Execute(new Command(1, 2, 1, new byte[MaxRequestBytes]));

        Assert.Equal(QueryStatus.Ok, Read(TestActor, []).Status);
        Assert.Equal(QueryStatus.TooLarge, Read(new RemoteClient(TestActor), []).Status);
    }

    [Fact]
    public void A_query_that_throws_fails_by_itself()
    {
        _machine.OnQuery = () => throw new InvalidOperationException("broken query");
        var result = Read(TestActor, []);

        Assert.Equal(QueryStatus.Failed, result.Status);
        Assert.EndsWith("InvalidOperationException: broken query", Encoding.UTF8.GetString(result.Result.Span));
        Assert.Equal(ReplyStatus.Ok, Execute(new Command(1, 1, 1, new byte[1])).Status);
    }

    [Fact]
    public void A_membership_change_is_refused()
    {
        _replica.Tell(new Reconfigure([]), TestActor);
        Assert.StartsWith(Reconfigured.Unsupported, ExpectMsg<Reconfigured>(InTime).Refusal);
    }

    private Reply Execute(Command command)
    {
        _replica.Tell(new Request([command]), TestActor);
        return Assert.Single(ExpectMsg<Response>(InTime).Replies);
    }

    private QueryResult Read(IActorRef client, byte[] query)
    {
        _replica.Tell(new QueryRequest([new Query(1, Serializable: false, query)]), client);
        return Assert.Single(ExpectMsg<QueryResponse>(InTime).Results);
    }

    /// <summary>Decides every value by itself.</summary>
    private sealed class ImmediateReplica : UntypedActor, ILogReplica
    {
        private readonly ReplicaFrontend _frontend;

        public ImmediateReplica(RoleContext context) => _frontend = new ReplicaFrontend(this, Context, context);

        public void OnRequest(Value value) => Self.Tell(value);

        protected override void OnReceive(object message)
        {
            if (message is Value value) _frontend.Execute(value);
            else _frontend.Handle(message);
        }
    }
}
