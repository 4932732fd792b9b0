using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests.Typed;

public sealed class TypedNodeTests : GroupsTestBase
{
    public sealed record Deposit(int Amount) : ICommand<int>;

    public sealed record DepositLater(int Amount, TimeSpan Delay) : ICommand;

    public sealed record Total : IQuery<int>;

    public sealed record Now : IQuery<DateTimeOffset>;

    public sealed class Sum : ReplicatedStateMachine
    {
        public Sum()
        {
            var total = Value<int>("total");
            // The message differs on every node, which must not count as divergence.
            Command<Deposit, int>((add, _) =>
                (total.Value += add.Amount) >= 0 ? total.Value : throw new ArgumentException($"{Guid.NewGuid()}"));
            Command<DepositLater>((add, context) => context.Schedule($"{add.Amount}", add.Delay, new Deposit(add.Amount)));
            Query<Total, int>(_ => total.Value);
            Query<Now, DateTimeOffset>((_, context) => context.Time);
        }
    }

    public class Account : ReplicatedEntity
    {
        public Account()
        {
            var total = Value<int>("total");
            Command<Deposit, int>((add, _) => total.Value += add.Amount);
            Command<DepositLater>((add, context) => context.Schedule("later", add.Delay, new Deposit(add.Amount)));
            Query<Total, int>(_ => total.Value);
        }
    }

    public sealed class AccountOnDisk : Account, IStoredOnDisk;

    public class Forgetful : ReplicatedEntity;

    public sealed class ForgetfulOnDisk : Forgetful, IStoredOnDisk;

    private static string Group(Type machine, string more = "") => $"g {{ state-machine = \"{machine.AssemblyQualifiedName}\"\n{more} }}";

    private static IReplicated<Sum> SumOf(ActorSystem system) => Replicated.Get<Sum>(Paxos.Get(system, "g"));

    private static async Task<List<LoggedCommand>> First<T>(int count, IReplicated<T> replicated) where T : ReplicatedStateMachine
    {
        List<LoggedCommand> commands = [];
        await using var log = replicated.ReadLogAsync(1, Soon).GetAsyncEnumerator();
        while (commands.Count < count && await log.MoveNextAsync()) commands.Add(log.Current);
        return commands;
    }

    public sealed record Note(string Text) : ICommand<int>;

    public sealed class Notebook : ReplicatedEntity
    {
        public Notebook()
        {
            var count = Value<int>("count");
            Command<Note, int>((_, _) => ++count.Value);
        }
    }

    [Fact]
    public async Task Commands_to_an_entity_keep_their_order_from_the_first_call_on_whatever_their_sizes_and_the_leader()
    {
        ActorSystem[] nodes =
            [.. Enumerable.Range(1, 3).Select(n => Start(n, 3, Group(typeof(Notebook), "count = 2, call-timeout = 60s")))];
        var (large, inOrder) = (new string('x', 50_000), Enumerable.Range(1, 200).ToArray());
        var bursts = nodes.Select((node, n) =>
        {
            var notebook = Replicated.GetEntities<Notebook>(node, "g")[$"of node {n}"];
            return Task.WhenAll(inOrder.Select(i => notebook.SubmitAsync(new Note(i % 2 == 0 ? large : ""))).ToList());
        });
        Assert.All(await Task.WhenAll(bursts), counts => Assert.Equal(inOrder, counts));
    }

    [Fact]
    public async Task Three_nodes_survive_exceptions_retries_and_the_loss_of_the_leader()
    {
        ActorSystem[] nodes = [.. Enumerable.Range(1, 3).Select(n => Start(n, 3, Group(typeof(Sum), "call-timeout = 60s")))];
        IReplicated<Sum>[] sums = [.. nodes.Select(SumOf)];
        var once = new CommandOptions { IdempotencyKey = "request" };
        Assert.Equal(new[] { 1, 1, 1 }, await Task.WhenAll(sums.Select(sum => sum.SubmitAsync(new Deposit(1), once))));
        var lenient = once with { RefuseReusedKey = false };
        Assert.Equal((1, 1), (await sums[0].SubmitAsync(new Deposit(2), lenient), await sums[0].SubmitAsync(new Deposit(1), once)));
        await Assert.ThrowsAsync<CommandRefusedException>(() => sums[0].SubmitAsync(new Deposit(2), once));
        await Assert.ThrowsAsync<ArgumentException>(() => sums[1].SubmitAsync(new Deposit(-5)));
        Assert.InRange(await sums[2].QueryAsync(new Now()), DateTimeOffset.UtcNow - InTime, DateTimeOffset.UtcNow);

        await sums[0].SubmitAsync(new DepositLater(10, TimeSpan.FromMilliseconds(500)));
        var leader = (await Paxos.Get(nodes[0], "g").Status()).Leader.Value - 1;
        await nodes[leader].Terminate();
        var survivor = sums[(leader + 1) % 3];
        await Eventually.Holds(async () => await survivor.QueryAsync(new Total()) == 11);
        Assert.Equal(111, await survivor.SubmitAsync(new Deposit(100)));
        Assert.Equal([new Deposit(1), new DepositLater(10, TimeSpan.FromMilliseconds(500)), new Deposit(10), new Deposit(100)],
            (await First(4, survivor)).Select(logged => logged.Command));

        await nodes[(leader + 2) % 3].Terminate();
        var briefly = TimeSpan.FromMilliseconds(50);
        Assert.True((await Assert.ThrowsAsync<DeadlineExceededException>(
            () => survivor.SubmitAsync(new Deposit(1), new CommandOptions { Timeout = briefly }))).IsOutcomeUnknown);
        Assert.False((await Assert.ThrowsAsync<DeadlineExceededException>(
            () => survivor.QueryAsync(new Total(), new QueryOptions { Timeout = briefly }))).IsOutcomeUnknown);
        Assert.Equal(111, await survivor.QueryAsync(new Total(), new QueryOptions { Consistency = ReadConsistency.Local }));
    }

    [Theory, Trait("Cost", "full")]
    [InlineData(typeof(Account), typeof(Forgetful))]
    [InlineData(typeof(AccountOnDisk), typeof(ForgetfulOnDisk))]
    public async Task A_single_node_refuses_a_release_that_would_lose_data_and_keeps_it(Type first, Type second)
    {
        ActorSystem Run(Type entity) => Start(1, 1, Group(entity, "count = 1, call-timeout = 60s"), InFolder);
        var node = Run(first);
        await Replicated.GetEntities<Account>(node, "g")["ann"].SubmitAsync(new Deposit(5));
        await Paxos.GetAll(node)[0].SaveSnapshotAsync(Soon);
        await node.Terminate();

        node = Run(second);
        Assert.Contains("the state has collection \"total\"", (await Paxos.GetAll(node)[0].Failed.WaitAsync(Soon)).Message);
        await node.Terminate();

        Assert.Equal(5, await Replicated.GetEntities<Account>(Run(first), "g")["ann"].QueryAsync(new Total()));
    }

    [Theory]
    [InlineData(typeof(Account), true)]
    [InlineData(typeof(AccountOnDisk), false)]
    public async Task Entities_and_their_timers_survive_a_restart(Type entity, bool savesSnapshot)
    {
        var groups = Group(entity, "count = 2, call-timeout = 60s");
        var node = Start(1, 1, groups, InFolder);
        var accounts = Replicated.GetEntities<Account>(node, "g");
        await Task.WhenAll(Enumerable.Range(1, 8).Select(n => accounts[$"{n}"].SubmitAsync(new Deposit(n))));
        var logged = (await First(1, accounts["5"]))[0];
        Assert.Equal(("5", new Deposit(5), true), (logged.EntityId, logged.Command, logged.EndsSlot));
        await accounts["3"].SubmitAsync(new DepositLater(100, TimeSpan.FromMilliseconds(700)));
        if (savesSnapshot) await Task.WhenAll(Paxos.GetAll(node).Select(group => group.SaveSnapshotAsync(Soon)));
        await node.Terminate();
        await Assert.ThrowsAnyAsync<PaxosException>(() => accounts["1"].SubmitAsync(new Deposit(1)));

        node = Start(1, 1, groups, InFolder);
        accounts = Replicated.GetEntities<Account>(node, "g");
        var group = await PaxosEntities.Get(node, "g").GroupOf("3", Soon);
        await Eventually.Holds(async () =>
            await accounts["3"].QueryAsync(new Total(), new() { Consistency = ReadConsistency.Local }) == 103);
        Assert.Equal(4, await accounts["4"].QueryAsync(new Total()));
        Assert.Contains("is an entity", Assert.ThrowsAny<ConfigurationException>(() => Replicated.Get<Account>(group)).Message);
    }

    [Fact]
    public async Task Epoch_of_the_master_fences_the_entities_of_every_group()
    {
        var node = Start(1, 1, Group(typeof(Account), "count = 2, call-timeout = 60s, leader { timeout = 1s, read-lease = 800ms }"));
        var (accounts, master, epoch) = (Replicated.GetEntities<Account>(node, "g"), Paxos.Get(node, "g-1").Master, 0L);
        await Eventually.Holds(() => (epoch = master.Epoch) > 0);
        foreach (var account in Enumerable.Range(1, 8).Select(id => accounts[$"{id}"]))
        {
            await Assert.ThrowsAsync<EpochOverException>(() => account.SubmitAsync(new Deposit(1), new() { Epoch = epoch + 1 }));
            Assert.Equal(1, await account.SubmitAsync(new Deposit(1), new() { Epoch = epoch }));
        }
        await using var log = Paxos.Get(node, "g-2").Log.ReadAsync(1, Soon).GetAsyncEnumerator();
        Assert.True(await log.MoveNextAsync());
        Assert.Equal(epoch, AkkaPaxos.Typed.Proto.Call.Parser.ParseFrom(log.Current.Operation.Span).MasterEpoch);
    }

    public sealed class Blocking : ReplicatedEntity
    {
        public static readonly ManualResetEventSlim Gate = new();

        public Blocking() => Command<Deposit, int>((_, _) => Gate.Wait(TimeSpan.FromMinutes(1)) ? 1 : 0);
    }

    [Fact]
    public async Task Status_names_a_handler_that_blocks_its_replica()
    {
        var node = Start(1, 1, Group(typeof(Blocking), "count = 1, call-timeout = 60s"));
        var call = Replicated.GetEntities<Blocking>(node, "g")["ann"].SubmitAsync(new Deposit(1));
        var (group, problem) = (Paxos.GetAll(node)[0], "");
        await Eventually.Holds(async () => (problem = $"{(await group.Status()).Problem}").Contains("Deposit"));
        Blocking.Gate.Set();
        Assert.Matches("^command Deposit in slot \\d+ has been running for more than 5 s on entity \"ann\"", problem);
        Assert.Equal(1, await call);
        await Eventually.Holds(async () => (await group.Status()).Problem is null);
    }
}
