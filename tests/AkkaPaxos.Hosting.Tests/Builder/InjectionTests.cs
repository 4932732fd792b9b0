using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Remote.Hosting;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Builder;

/// <summary>What a host can inject, and how its node shares an actor system.</summary>
public sealed class InjectionTests : BuilderTestBase
{
    public sealed class NeedsClock(TimeProvider clock) : Counter
    {
        public TimeProvider Clock => clock;
    }

    public sealed class Throwing : Counter
    {
        public Throwing() => throw new InvalidOperationException("no\nlicense");
    }

    public sealed class Circular(Paxos paxos) : Counter
    {
        public Paxos Paxos => paxos;
    }

    public sealed class Echo : IEntity
    {
        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at) => operation;

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => query;

        public ReadOnlyMemory<byte> Save() => default;

        public void Restore(ReadOnlyMemory<byte> state)
        {
        }
    }

    public sealed class Echoes : EntityStateMachine<Echo>;

    private class Caller(IReplicated<Tally> tally) : IHostedService
    {
        public int TotalAtStop { get; private set; }

        public Task StartAsync(CancellationToken cancellationToken) => tally.SubmitAsync(new Add(1), Patient, cancellationToken);

        public async Task StopAsync(CancellationToken cancellationToken)
        {
            if (TotalAtStop == 0) TotalAtStop = await tally.SubmitAsync(new Add(10), Patient, cancellationToken);
        }
    }

    private sealed class LaterCaller([FromKeyedServices("default")] IReplicated<Tally> tally) : Caller(tally);

    [Fact]
    public async Task Groups_and_entities_are_injected_by_class_and_by_name()
    {
        var host = await Start(paxos => paxos.AddStateMachine<Tally>().AddStateMachine<Tally>("bills").AddStateMachine<Counter>("raw")
            .AddEntities<Wallet>("wallets", groups: 2).AddEntities<Echoes>("echoes", groups: 1), InMemory);
        var services = host.Services;
        Assert.Equal(3, await AddAsync(host, 3));
        Assert.Equal(4, await services.GetRequiredKeyedService<IReplicated<Tally>>("bills").SubmitAsync(new Add(4), Patient));
        var raw = await services.GetRequiredKeyedService<Paxos>("raw").Submit(Counter.ToBytes(5)).WaitAsync(InTime);
        Assert.Equal(5, Counter.ToNumber(raw));
        Assert.Equal(6, await services.GetRequiredService<IReplicatedEntities<Wallet>>()["ann"].SubmitAsync(new Add(6), Patient));
        var wallets = services.GetRequiredKeyedService<IReplicatedEntities<Wallet>>("wallets");
        Assert.Equal((2, 13), (wallets.GroupCount, await wallets["ann"].SubmitAsync(new Add(7), Patient)));
        var echo = await services.GetRequiredKeyedService<PaxosEntities>("echoes").Submit("a", Counter.ToBytes(8)).WaitAsync(InTime);
        Assert.Equal(8, Counter.ToNumber(echo));
        Assert.Contains("select one with", Assert.Throws<ConfigurationException>(services.GetRequiredService<PaxosEntities>).Message);
        Assert.Equal("akka://akkapaxos", $"{((ExtendedActorSystem)services.GetRequiredService<ActorSystem>()).Provider.DefaultAddress}");
        Assert.Contains("Information: adding 3", Log);
    }

    [Fact]
    public async Task Hosted_services_before_and_after_the_node_can_call_it_as_they_start_and_stop()
    {
        var builder = NewBuilder(InMemory);
        builder.Services.AddHostedService<Caller>();
        builder.AddPaxos().AddStateMachine<Tally>().Services.AddHostedService<LaterCaller>();
        var host = await Start(builder);
        await host.StopAsync();
        Assert.Equal([22, 12], host.Services.GetServices<IHostedService>().OfType<Caller>().Select(caller => caller.TotalAtStop));
        Assert.True(host.Services.GetRequiredService<ActorSystem>().WhenTerminated.IsCompleted);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task The_node_joins_the_actor_system_of_AddAkka(bool isAkkaFirst, bool hasMembers)
    {
        var port = Ports.Free();
        var builder = NewBuilder([InMemory, .. hasMembers ? Cluster(1, port) : []]);
        if (!isAkkaFirst) builder.AddPaxos().AddStateMachine<Tally>();
        builder.Services.AddAkka("mine", akka => akka.WithRemoting("127.0.0.1", port).WithActorSystemLivenessCheck()
            .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
            .WithActors((system, registry) => registry.Register<Tally>(system.DeadLetters)));
        if (isAkkaFirst) builder.AddPaxos().AddStateMachine<Tally>();
        var host = await Start(builder);
        Assert.Equal(3, await AddAsync(host, 3));
        Assert.Equal(hasMembers ? $"akka.tcp://mine@127.0.0.1:{port}" : "akka://mine", PaxosOf(host).Settings.Address);
        Assert.Contains("LoggerFactoryLogger", Assert.Single(host.Services.GetRequiredService<ActorSystem>().Settings.Loggers));
        Assert.True(host.Services.GetRequiredService<ActorRegistry>().TryGet<Tally>(out _));
        var health = host.Services.GetRequiredService<HealthCheckService>();
        await Eventually.Holds(async () => (await health.CheckHealthAsync()).Status == HealthStatus.Healthy);
        Assert.Equal(["akka.actorsystem", "akkapaxos"], (await health.CheckHealthAsync()).Entries.Keys.Order());
    }

    [Fact]
    public async Task WithPaxos_injects_too()
    {
        var address = Address(Ports.Free());
        var options = new PaxosOptions { NodeId = 1, Members = { [1] = address }, StateMachine = typeof(Tally), InMemory = true };
        Assert.Equal(3, await AddAsync(await Start(akka => akka.WithPaxos(options)), 3));
    }

    [Fact]
    public async Task A_state_machine_that_cannot_be_created_fails_the_start()
    {
        Assert.Contains("Unable to resolve service for type 'System.TimeProvider'", await FailureOf<NeedsClock>());
        Assert.Equal($"cannot create the state machine {typeof(Throwing).FullName}: no license", await FailureOf<Throwing>());
        Assert.Contains("it depends on Paxos or IReplicated", await FailureOf<Circular>());

        async Task<string> FailureOf<T>() where T : Counter =>
            (await Assert.ThrowsAnyAsync<ConfigurationException>(() => Start(paxos => paxos.AddStateMachine<T>(), InMemory))).Message;
    }

    [Fact]
    public void Conflicting_declarations_are_refused()
    {
        var paxos = NewBuilder().AddPaxos().AddStateMachine<Tally>();
        Assert.Equal("the default group already runs Tally; give Counter a group name of its own",
            Assert.Throws<ArgumentException>(() => paxos.AddStateMachine<Counter>()).Message);
        Assert.Contains("AddEntities", Assert.Throws<ArgumentException>(() => paxos.AddStateMachine<Wallet>("a")).Message);
        Assert.Contains("AddStateMachine", Assert.Throws<ArgumentException>(() => paxos.AddEntities<Tally>("a", 2)).Message);
        Assert.Contains("not a group name", Assert.Throws<ArgumentException>(() => paxos.AddStateMachine<Tally>("a.b")).Message);
    }
}
