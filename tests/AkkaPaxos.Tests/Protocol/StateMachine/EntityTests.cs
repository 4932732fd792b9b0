using System.Text;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>Many small states, in one state machine and spread over groups.</summary>
public sealed class EntityTests : IDisposable
{
    /// <summary>An account: an operation adds an amount, and one that would lead below zero is refused.</summary>
    public sealed class Account : IEntity
    {
        private long _balance;

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
        {
            var amount = long.Parse(Text(operation));
            if (_balance + amount < 0) return Bytes("too little");
            _balance += amount;
            return Query(default);
        }

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => Bytes($"{_balance}");

        public ReadOnlyMemory<byte> Save() => _balance == 0 ? default : Bytes($"{_balance}");

        public void Restore(ReadOnlyMemory<byte> state) => _balance = long.Parse(Text(state));
    }

    public sealed class Accounts : EntityStateMachine<Account>;

    public sealed class AccountsOnDisk : DurableEntityStateMachine<Account>;

    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private readonly int _port = Ports.Free();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private ActorSystem Start(Type accounts, int count)
    {
        var machine = $"\"{accounts.FullName}, {accounts.Assembly.GetName().Name}\"";
        return ActorSystem.Create("my-app", ConfigurationFactory.ParseString($$"""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{_port}} }
            {{TestLogs.Hocon("node")}}
            akkapaxos {
              node-id = 1
              members = [{ id = 1, address = "akka.tcp://my-app@127.0.0.1:{{_port}}" }]
              data-directory = {{HoconText.Quote(Path.Combine(_folder, "data"))}}
              groups.accounts { state-machine = {{machine}}, count = {{count}}, snapshot.slots = 2 }
            }
            """).WithFallback(PaxosSettings.DefaultConfig()));
    }

    [Theory]
    [InlineData(typeof(Accounts))]
    [InlineData(typeof(AccountsOnDisk))]
    public async Task Entities_are_spread_and_stay_where_they_are_whatever_count_the_node_has_later(Type machine)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        string[] names = ["alice", "bob", "carol", "dave", "eve", "frank", "grace", "heidi"];
        for (var life = 1; life <= 2; life++)
        {
            using var system = Start(machine, count: life == 1 ? 3 : 5);
            var accounts = PaxosEntities.Get(system, "accounts");
            var groups = await Task.WhenAll(names.Select(n => accounts.GroupOf(n, patience.Token).AsTask()));
            Assert.Equal(["accounts-1", "accounts-2", "accounts-3"], groups.Select(g => g.Settings.Group).Distinct().Order());
            foreach (var name in names) Assert.Equal($"{10 * life}", Text(await accounts.Submit(name, Bytes("10"), patience.Token)));
            Assert.Equal("too little", Text(await accounts.Submit("bob", Bytes("-100"), patience.Token)));
            Assert.Equal($"{10 * life}", Text(await accounts.Query("bob", default, cancellation: patience.Token)));
            Assert.Equal("0", Text(await accounts.Query("mallory", default, cancellation: patience.Token)));
            await groups[0].Until(s => s.SnapshotSlot > 1);
            await system.Terminate();
        }
        using var other = Start(machine, count: 2);
        Assert.Equal("the entities of accounts are spread over 3 groups, but this node has 2: set akkapaxos.groups.accounts.count to 3",
            (await Assert.ThrowsAsync<EntitiesSpreadOtherwiseException>(
                () => PaxosEntities.Get(other, "accounts").Submit("alice", Bytes("1"), patience.Token))).Message);
        Assert.Equal("akkapaxos.groups.orders.count is not set: specify the number of groups for the entities",
            Assert.ThrowsAny<ConfigurationException>(() => PaxosEntities.Get(other, "orders")).Message);
        const string Missing = "spread over 3 groups, but this node has 2";
        Assert.Contains(Missing, (await Assert.ThrowsAsync<BackupException>(() => PaxosBackup.SaveAsync(other, Stream.Null))).Message);
        await Paxos.Get(other, "accounts-1").Until(status => status.NotReady?.Contains(Missing) == true);
        await other.Terminate();
    }

    [Fact]
    public async Task The_first_calls_share_one_question_for_the_number_of_groups_even_if_the_first_caller_gives_up()
    {
        using var system = Start(typeof(Accounts), count: 3);
        using var cancel = new CancellationTokenSource();
        var accounts = PaxosEntities.Get(system, "accounts");
        _ = accounts.GroupOf("impatient", cancel.Token).AsTask();
        var calls = Enumerable.Range(0, 200).Select(i => accounts.GroupOf($"a{i}").AsTask()).ToList();
        await cancel.CancelAsync();
        await Task.WhenAll(calls).WaitAsync(TimeSpan.FromMinutes(1));

        var first = Paxos.Get(system, "accounts-1");
        await first.Submit(default);
        var before = 0;
        await foreach (var logged in first.Log.ReadAsync(1))
        {
            if (logged.Operation.IsEmpty) break;
            before++;
        }
        Assert.InRange(before, 1, 2);
        await system.Terminate();
    }

    [Fact]
    public void A_state_machine_of_many_entities_saves_and_restores_them_and_keeps_few_awake()
    {
        var accounts = new Accounts();
        var empty = accounts.Checksum;
        for (var i = 0; i < 25_000; i++) Apply(accounts, $"a{i}", "7");
        for (var i = 0; i < 25_000; i += 2) Assert.Equal("12", Apply(accounts, $"a{i}", "5"));
        Assert.Equal("0", Apply(accounts, "a1", "-7"));
        Assert.Equal(24_999, accounts.Count);

        var snapshot = accounts.Snapshot();
        Assert.Equal("13", Apply(accounts, "a0", "1"));
        var parts = snapshot().Select(p => p.ToArray()).ToList();
        Assert.All(parts, p => Assert.InRange(p.Length, 1, 85_000));
        Apply(accounts, "a0", "-1");

        var other = new Accounts();
        foreach (var part in parts)
        {
            other.Restore(part);
            Array.Clear(part); // as the next part takes its place
        }
        Assert.Equal((accounts.Count, accounts.Checksum), (other.Count, other.Checksum));
        Assert.Equal("8", Apply(other, "a3", "1"));
        Assert.NotEqual(accounts.Checksum, other.Checksum);

        for (var i = 0; i < 25_000; i++) Apply(accounts, $"a{i}", $"-{Text(Read(accounts, $"a{i}"))}");
        Assert.Equal((0, empty + 4), (accounts.Count, accounts.Checksum)); // but for the number of groups
        Assert.True(accounts.Apply(Bytes("no call")).IsEmpty);
    }

    [Fact]
    public void Entities_on_disk_are_as_of_the_last_checkpoint_and_have_the_snapshots_of_those_in_memory()
    {
        var inMemory = new Accounts();
        using (var accounts = new AccountsOnDisk())
        {
            Assert.Null(accounts.Open(_folder));
            foreach (var (id, amount) in new[] { ("alice", "7"), ("bob", "5"), ("alice", "1"), ("bob", "-5") }) Apply(accounts, id, amount);
            accounts.Checkpoint(Bytes("the replica's"))();
            var snapshot = accounts.Snapshot();
            Apply(accounts, "alice", "100");
            foreach (var part in snapshot()) inMemory.Restore(part);
        }
        using var again = new AccountsOnDisk();
        Assert.Equal("the replica's", Text(again.Open(_folder)!.Value));
        Assert.Equal((1, inMemory.Checksum, "8"), (again.Count, again.Checksum, Text(Read(again, "alice"))));
        again.Clear();
        Assert.Equal((0, 0UL, "0"), (again.Count, again.Checksum, Text(Read(again, "alice"))));
    }

    private static ReadOnlyMemory<byte> Read(IStateMachine accounts, string id) => Answer(accounts.Query(Call(id, "")));

    private static string Apply(IStateMachine accounts, string id, string amount) => Text(Answer(accounts.Apply(Call(id, amount))));

    private static ReadOnlyMemory<byte> Call(string id, string content) => Google.Protobuf.MessageExtensions.ToByteArray(
        new StateMachine.Proto.EntityCall { Id = id, Content = Google.Protobuf.ByteString.CopyFromUtf8(content), Groups = 4 });

    private static ReadOnlyMemory<byte> Answer(ReadOnlyMemory<byte> result) =>
        StateMachine.Proto.EntityAnswer.Parser.ParseFrom(result.Span).Answer.Memory;
}
