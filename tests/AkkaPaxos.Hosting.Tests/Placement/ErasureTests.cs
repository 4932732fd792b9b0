using Akka.Actor;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Hosting.Tests.Placement;

[Trait("Cost", "slow"), Trait("Area", "placement")]
public sealed class ErasureTests : IAsyncLifetime
{
    private const string Deleted = "ann@example.org", Kept = "bob@example.org";

    // A running node may delete any file during a search. Other errors stay in the output, and so fail the test.
    private const string Search = "LC_ALL=C grep -rlaF \"$@\" 2>&1 | sed '/: No such file or directory$/d'";

    private static readonly CommandOptions Patient = new() { Timeout = PlacedCluster.Timeout };

    private readonly PlacedCluster _cluster = new()
    {
        Settings = ["AkkaPaxos:JournalLog:SegmentBytes=256KiB", "AkkaPaxos:CallTimeout=60s"],
        Declare = paxos => paxos.AddEffect<PhoneCall, Phone>().AddEntities<Customer>(options => options.Groups = 2)
            .AddEntities<CustomerOnDisk>(options => options.Groups = 2),
    };

    public sealed record Register(string Address) : ICommand<string>;

    public sealed record ReadAddress : ICommand<string>;

    public sealed record AskAddressOf(string Customer) : ICommand;

    public sealed record Relay(string Address, int Hops) : ICommand;

    public sealed record Answered : ICommand;

    public sealed record FailLater(string Address) : ICommand;

    public sealed record Fail(string Address) : ICommand;

    public sealed record Ring : ICommand;

    public sealed record PhoneCall(string Customer);

    public sealed record Close : ICommand;

    public sealed record GetState : IQuery<string>;

    public abstract class CustomerBase<TSelf> : ReplicatedEntity where TSelf : CustomerBase<TSelf>
    {
        protected CustomerBase()
        {
            var (address, letters) = (Value<string>("address"), Map<int, string>("letters"));
            Sends<TSelf, ReadAddress>();
            Sends<TSelf, Relay>();
            Emits<PhoneCall>(new() { MaxAttempts = 1 }, onFailure: _ => new Answered());
            Command<Ring>((_, context) =>
            {
                letters[0] = context.EntityId;
                context.Schedule(context.EntityId, TimeSpan.FromDays(1), new Fail(context.EntityId));
                context.Emit(new PhoneCall(context.EntityId));
            });
            Command<Relay>((relay, context) =>
            {
                if (relay.Hops > 0) context.Send<TSelf>($"{relay.Hops}", relay with { Hops = relay.Hops - 1 });
            });
            Command<Register, string>((register, _) =>
            {
                for (var i = 0; i < 600; i++) letters[i] = register.Address; // more than one sweep removes
                return address.Value = register.Address;
            });
            Command<ReadAddress, string>((_, _) => address.Value!);
            Command<AskAddressOf>((ask, context) => context.Send<TSelf>(ask.Customer, new ReadAddress(), onReply: new Answered()));
            Command<Answered>((_, _) => address.Value = "answered");
            Command<FailLater>((later, context) => context.Schedule("fail", TimeSpan.Zero, new Fail(later.Address)));
            Command<Fail>((_, _) => throw new FormatException());
            Command<Close>((_, context) => context.DeleteEntity());
            Query<GetState, string>(_ => address.Value ?? "");
        }
    }

    public sealed class Phone : IEffectHandler<PhoneCall>
    {
        public Task<ICommand?> HandleAsync(PhoneCall effect, EffectContext context, CancellationToken cancellationToken) =>
            throw new IOException($"{effect.Customer} has hung up");
    }

    public sealed class Customer : CustomerBase<Customer>;

    public sealed class CustomerOnDisk : CustomerBase<CustomerOnDisk>, IStoredOnDisk;

    public Task InitializeAsync() => _cluster.StartAll(1, 2, 3);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    private ActorSystem SystemOf(int node) => _cluster.Node(node).System;

    private IReplicated<T> Entity<T>(int node, string id) where T : ReplicatedEntity =>
        _cluster[node].Services.GetRequiredService<IReplicatedEntities<T>>()[id];

    // Its address is in rows, an idempotency key, the last result of a session, and the result of a message.
    private async Task Fill<T>() where T : ReplicatedEntity
    {
        var keyed = Patient with { IdempotencyKey = "key", IdempotencyKeyLifetime = TimeSpan.FromSeconds(1) };
        await Entity<T>(1, "ann").SubmitAsync(new Register(Deleted), keyed);
        await Entity<T>(1, "bob").SubmitAsync(new Register(Kept), Patient);
        await Entity<T>(2, "ann").SubmitAsync(new ReadAddress(), Patient);
        await Entity<T>(1, "shop").SubmitAsync(new AskAddressOf("ann"), Patient);
        while (await Entity<T>(1, "shop").QueryAsync(new GetState()) != "answered") await Task.Delay(50);
        // It is also an id, a timer's name, and in an effect whose outcome is unknown and that effect's exception.
        await Entity<T>(1, Deleted).SubmitAsync(new Ring(), Patient);
        while (await Entity<T>(1, Deleted).QueryAsync(new GetState()) != "answered") await Task.Delay(50);
        await Entity<T>(1, Deleted).SubmitAsync(new Close(), Patient);
    }

    // Another process reads them, because closing a file in this one would release SQLite's locks on it.
    private string[] FilesWith(string text, params int[] nodes) =>
        Programs.RunUtility(["sh", "-c", Search, "sh", text, .. nodes.Select(_cluster.DataDirectory)])
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);

    [FactOnLinux]
    [Trait("Cost", "full")]
    public async Task Data_that_a_regrouping_has_copied_is_erased_too()
    {
        await _cluster.Holds(() => _cluster.Running.All(node => _cluster.Held(node).Length == 4));
        await Task.WhenAll(Fill<Customer>(), Fill<CustomerOnDisk>());
        string[] names = [nameof(Customer), nameof(CustomerOnDisk)];
        await Task.WhenAll(names.Select(async (name, index) =>
        {
            await Eventually.Holds(async () =>
                await Record.ExceptionAsync(() => _cluster.Placement(1).PlanRegroupingAsync(name, 3)) is null);
            await _cluster.Placement(1).RegroupAsync(name, index == 0 ? 3 : 1).WaitAsync(2 * PlacedCluster.Timeout);
        }));
        await _cluster.Holds(() => _cluster.Map(1)!.Groups.Values.All(group => group.Departures.IsEmpty));
        await Entity<Customer>(1, "ann").SubmitAsync(new Close(), Patient);
        await Entity<CustomerOnDisk>(3, "ann").SubmitAsync(new Close(), Patient);

        Assert.Empty((await PaxosErasure.EraseDeletedAsync(SystemOf(1))).Problems);

        Assert.Empty(FilesWith(Deleted, 1, 2, 3));
        Assert.All(_cluster.Running, node => Assert.NotEmpty(FilesWith(Kept, node)));
        Assert.Equal(Kept, await Entity<CustomerOnDisk>(2, "bob").SubmitAsync(new ReadAddress(), Patient));
    }

    [FactOnLinux]
    public async Task Deleted_data_leaves_every_file_and_later_backups_and_other_data_stays()
    {
        await _cluster.Holds(() => _cluster.Running.All(node => _cluster.Held(node).Length == 4));
        await Task.WhenAll(Fill<Customer>(), Fill<CustomerOnDisk>());
        foreach (var group in NodeExtension.Of(SystemOf(3)).Groups) _ = group.Log; // a clean stop archives the log for its readers
        await _cluster.Stop(3);
        var interrupted = Directory.CreateDirectory(Path.Combine(_cluster.DataDirectory(3), "state-recovering-CustomerOnDisk-1"));
        await File.WriteAllTextAsync(Path.Combine(interrupted.FullName, "state.db"), Deleted);
        await _cluster.Start(3);
        await Entity<Customer>(1, "ann").SubmitAsync(new Close(), Patient);
        await Entity<CustomerOnDisk>(3, "ann").SubmitAsync(new Close(), Patient);
        await _cluster.Holds(() => _cluster.Held(3).Length == 4 && KnownNode.AllOf(_cluster.Node(1)).All(node => node.IsReachable));
        Assert.All(_cluster.Running, node => Assert.NotEmpty(FilesWith(Deleted, node)));

        await Entity<Customer>(1, "ann").SubmitAsync(new Relay(Deleted, Hops: 200), Patient); // it outlasts the start of the erasure
        using var done = new CancellationTokenSource();
        var load = Task.Run(async () =>
        {
            for (; !done.IsCancellationRequested; await Task.Delay(20))
                Assert.Equal(Kept, await Entity<CustomerOnDisk>(1, "bob").SubmitAsync(new ReadAddress(), Patient));
        });
        var result = await PaxosErasure.EraseDeletedAsync(SystemOf(1));
        await done.CancelAsync();
        await load;

        Assert.Empty(result.Problems);
        Assert.Empty(result.Notes);
        Assert.Equal(3, result.ErasedNodes.Count);
        Assert.Empty(FilesWith(Deleted, 1, 2, 3));
        var backup = Path.Combine(_cluster.DataDirectory(1), "later.backup");
        await PaxosBackup.SaveToFileAsync(SystemOf(1), backup);
        Assert.Contains(backup, FilesWith(Kept, 1));
        foreach (var group in NodeExtension.Of(SystemOf(2)).Groups) _ = group.Log;
        await _cluster.Stop(2);
        Assert.Empty(FilesWith(Deleted, 1, 2, 3));
        await _cluster.Start(2);
        Assert.Equal(Kept, await Entity<Customer>(2, "bob").SubmitAsync(new ReadAddress(), Patient));
        Assert.Equal(Kept, await Entity<CustomerOnDisk>(2, "bob").SubmitAsync(new ReadAddress(), Patient));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Erasures_that_start_together_all_succeed()
    {
        await _cluster.Holds(() => _cluster.Running.All(node =>
            _cluster.Held(node).Length == 4 && _cluster.Node(node).Placement!.State.IsCurrent));
        await Task.WhenAll(Fill<Customer>(), Fill<CustomerOnDisk>());

        var results = await Task.WhenAll(_cluster.Running.Select(node => PaxosErasure.EraseDeletedAsync(SystemOf(node))));

        Assert.All(results, result => Assert.Equal((3, ""), (result.ErasedNodes.Count, string.Join('\n', result.Problems))));
    }

    [Fact]
    public async Task What_it_cannot_reach_is_named_and_kept()
    {
        await _cluster.Holds(() => _cluster.Running.All(node => _cluster.Held(node).Length == 4));
        var keyed = Patient with { IdempotencyKey = "key" };
        await Entity<Customer>(1, "bob").SubmitAsync(new Register(Kept), keyed);
        await Entity<Customer>(1, "shop").SubmitAsync(new FailLater(Deleted), Patient);
        var outbox = PaxosOutbox.Get(SystemOf(1));
        while (await outbox.ListParkedAsync().CountAsync() == 0) await Task.Delay(50);
        var aside = Directory.CreateDirectory(Path.Combine(_cluster.DataDirectory(2), "set-aside-20300101T000000Z")).FullName;
        await File.WriteAllTextAsync(Path.Combine(aside, "snapshots.db"), Deleted);
        await _cluster.Stop(3);
        await _cluster.Holds(() => KnownNode.AllOf(_cluster.Node(1)).Count(node => node.IsReachable) == 2
            && _cluster.Node(1).Placement!.State.IsCurrent);

        var result = await PaxosErasure.EraseDeletedAsync(SystemOf(1));

        Assert.False(result.IsComplete);
        Assert.Equal([_cluster.HostAndPort(1)], result.ErasedNodes);
        Assert.Equal(3, result.Problems.Count);
        Assert.Contains(result.Problems, line => line.StartsWith($"{_cluster.HostAndPort(2)}: {aside} has an earlier copy"));
        Assert.Contains(result.Problems, line => line.StartsWith($"{_cluster.HostAndPort(3)}: it is down"));
        Assert.Contains(result.Problems, line => line.StartsWith("group ") && line.Contains(": parked work"));
        Assert.Contains("idempotency keys stay with their entity ids and results until they expire, the last", Assert.Single(result.Notes));
        Assert.Equal(1, await outbox.ListParkedAsync().CountAsync());
        Assert.True(File.Exists(Path.Combine(aside, "snapshots.db")));
        Assert.Equal(Kept, await Entity<Customer>(2, "bob").SubmitAsync(new Register("another"), keyed with { RefuseReusedKey = false }));
    }

    [Fact]
    public async Task A_drained_node_that_is_down_is_a_problem_only_until_it_has_deleted_its_replicas()
    {
        await _cluster.Start(4);
        await _cluster.Holds(() => _cluster.Held(4).Length >= 2 && _cluster.Map(1)!.Groups.Values.All(group => group.Learners.IsEmpty));
        var (id, name) = (_cluster.Node(4).Settings.NodeId, _cluster.HostAndPort(4));
        await StopNode4();
        await _cluster.Placement(1).DrainAsync(name);

        var withData = await PaxosErasure.EraseDeletedAsync(SystemOf(1), [name]);
        Assert.StartsWith($"{name}: --destroyed has no effect", Assert.Single(withData.Problems));

        await _cluster.Start(4);
        await _cluster.Holds(() => !_cluster.Map(1)!.Groups.Values.Any(group => group.Involves(id)));
        await StopNode4();

        var result = await PaxosErasure.EraseDeletedAsync(SystemOf(1));
        Assert.Empty(result.Problems);
        Assert.Equal(3, result.ErasedNodes.Count);
        Assert.StartsWith($"{name}: it is drained and down", Assert.Single(result.Notes));

        async Task StopNode4()
        {
            await _cluster.Stop(4);
            await _cluster.Holds(() => KnownNode.AllOf(_cluster.Node(1)).Count(node => node.IsReachable) == 3
                && _cluster.Node(1).Placement!.State.IsCurrent);
        }
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_lost_node_is_named_after_its_repair_until_its_disk_is_confirmed_destroyed()
    {
        await using var cluster = new PlacedCluster { Settings = ["AkkaPaxos:Placement:RepairAfter=2s"] };
        await cluster.StartAll(1, 2, 3, 4);
        await cluster.SpreadOver(1, 2, 3, 4);
        await cluster.Stop(4);
        await cluster.SpreadOver(1, 2, 3);
        await cluster.Holds(() => cluster.Running.All(node => cluster.Map(node)!.Nodes.Count == 3));
        var system = cluster.Node(1).System;

        var problem = Assert.Single((await PaxosErasure.EraseDeletedAsync(system, ["127.0.0.1:1"])).Problems);
        Assert.EndsWith($"destroy that disk and pass --destroyed {cluster.HostAndPort(4)}", problem);
        Assert.Empty((await PaxosErasure.EraseDeletedAsync(system, [cluster.HostAndPort(4)])).Problems);
        Assert.Empty((await PaxosErasure.EraseDeletedAsync(system)).Problems);
    }
}
