using System.Security.Cryptography;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using Microsoft.Data.Sqlite;
using static AkkaPaxos.Tests.Typed.TypedNodeTests;

namespace AkkaPaxos.Tests.Backup;

public sealed class RestoreTests : RestoreTestBase
{
    private static readonly string Lists = Group<ListMachine>("a") + Group<ListMachine>("b");
    private static readonly string EveryKind = Group<ListMachine>("a") + Group<Sum>("sum") + Group<AccountOnDisk>("accounts", "count = 2");
    private static readonly CommandOptions Once = new() { IdempotencyKey = "request" };

    private static IReplicated<Sum> SumOf(ActorSystem node) => Replicated.Get<Sum>(Paxos.Get(node, "sum"));

    private static IReplicatedEntities<Account> AccountsOf(ActorSystem node) => Replicated.GetEntities<Account>(node, "accounts");

    private static async Task<long> EpochOf(ActorSystem node) =>
        (await Paxos.Get(node, "a").QueryWithEpoch("all"u8.ToArray(), cancellation: Soon)).Epoch;

    private static async Task Fill(ActorSystem node)
    {
        await Add(node, "a", "apple");
        await AccountsOf(node)["0"].SubmitAsync(new Deposit(1));
        await Task.WhenAll(Paxos.GetAll(node).Select(group => group.SaveSnapshotAsync(Soon)));
        await Add(node, "a", "avocado");
        await SumOf(node).SubmitAsync(new Deposit(5), Once);
        await Task.WhenAll(Enumerable.Range(1, 8).Select(n => AccountsOf(node)[$"{n}"].SubmitAsync(new Deposit(n))));
        await SumOf(node).SubmitAsync(new DepositLater(100, TimeSpan.FromSeconds(2)));
    }

    private static async Task AssertFilled(ActorSystem node)
    {
        Assert.Equal("apple,avocado", await Words(node, "a"));
        await Eventually.Holds(async () => await SumOf(node).QueryAsync(new Total()) == 105);
        Assert.Equal(5, await SumOf(node).SubmitAsync(new Deposit(5), Once));
        Assert.Equal(105, await SumOf(node).QueryAsync(new Total()));
        for (var n = 0; n <= 8; n++) Assert.Equal(Math.Max(1, n) + 1, await AccountsOf(node)[$"{n}"].SubmitAsync(new Deposit(1)));
        Assert.InRange(Ballot.OfEpoch(await EpochOf(node)).Round, 1_000_001, 1_250_000);
    }

    private static Task AllVote(params ActorSystem[] nodes) => Task.WhenAll(nodes.SelectMany(Paxos.GetAll).Select(group =>
        group.Until(status => status.Problem is null && status.Peers.All(peer => peer.Votes)
            && status.SlotOut >= group.Settings.Membership.History.LatestFrom // a promotion takes effect a window later
            && status.Peers.Single(peer => peer.NodeId == status.NodeId).Disk == status.Disk)));

    private async Task SaveLists()
    {
        var node = Start(Cluster("old", 1, Lists)[0]);
        await Add(node, "a", "apple");
        await Add(node, "b", "banana");
        await PaxosBackup.SaveToFileAsync(node, BackupPath, cancellationToken: Soon);
        await using (var file = File.Create($"{BackupPath}.b"))
            foreach (var chunk in (await Paxos.Get(node, "b").Snapshot(Soon)).Chunks) file.Write(chunk.Span);
        await Add(node, "a", "apricot"); // its journal entry records what the earlier slots produced
        await Kill(node);
    }

    private string[] Fingerprint(string name) =>
    [
        .. Directory.GetFiles(Data(name), "*", SearchOption.AllDirectories).Order().Select(path =>
            $"{path} {File.GetLastWriteTimeUtc(path).Ticks} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)))}"),
    ];

    [Fact]
    public async Task A_backup_and_a_killed_disk_both_bring_back_every_kind_of_state_machine()
    {
        var old = Start(Cluster("old", 1, EveryKind)[0]);
        await Fill(old);
        await PaxosBackup.SaveToFileAsync(old, BackupPath, cancellationToken: Soon);
        // The backup has checkpointed the entities' files, so only the journal has these.
        await Task.WhenAll(Enumerable.Range(11, 8).Select(n => AccountsOf(old)[$"{n}"].SubmitAsync(new Deposit(n))));
        await Kill(old);

        var (restored, recovered) = (Cluster("restored", 1, EveryKind)[0], Cluster("recovered", 1, EveryKind)[0]);
        var result = await PaxosBackup.RestoreAsync(BackupPath, restored, cancellationToken: Soon);
        Assert.Equal(["a", "accounts-1", "accounts-2", "sum"], result.Groups.Select(group => group.Name));
        Assert.Empty(result.Warnings);
        var before = Fingerprint("old-1");
        result = await PaxosBackup.RecoverAsync(Data("old-1"), recovered, cancellationToken: Soon);
        Assert.Empty(result.Warnings);
        Assert.All(result.Groups, group => Assert.True(group.ReplayedSlots > 0, $"{group}"));
        Assert.Equal(before, Fingerprint("old-1"));
        await AssertFilled(Start(restored));
        var node = Start(recovered);
        await AssertFilled(node);
        Assert.Equal(18, await AccountsOf(node)["18"].QueryAsync(new Total()));
    }

    [Fact, Trait("Cost", "full")]
    public async Task A_backup_starts_a_larger_cluster_in_which_a_minority_may_start_empty()
    {
        var old = Start(Cluster("old", 1, EveryKind)[0]);
        await Fill(old);
        await PaxosBackup.SaveToFileAsync(old, BackupPath, cancellationToken: Soon);
        await Kill(old);
        var configs = Cluster("new", 3, EveryKind);
        await PaxosBackup.RestoreAsync(BackupPath, configs[0], cancellationToken: Soon);
        // A node that was restored without the classes must agree with one that had them.
        await PaxosBackup.RestoreAsync(BackupPath, configs[1],
            new() { StateMachines = new StateMachineSetup(_ => new MissingStateMachine()) }, Soon);
        ActorSystem[] nodes = [.. configs.Select(Start)];
        await AllVote(nodes);
        await Kill(nodes[0]);
        await AssertFilled(nodes[2]);
    }

    [Theory, Trait("Cost", "full")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Empty_or_recovered_nodes_join_the_survivor_and_an_old_disk_does_not_count(bool recoversAll)
    {
        var ports = Ports.Free(3);
        var (oldConfigs, configs) = (Cluster("old", 3, EveryKind, ports), Cluster("new", 3, EveryKind, ports));
        ActorSystem[] old = [.. oldConfigs.Select(Start)];
        await AllVote(old);
        await Kill(old[0]); // so that node 3 must accept every write
        await Fill(old[2]);
        await Task.WhenAll(old[1..].Select(Kill));

        foreach (var config in recoversAll ? configs : configs[2..])
            Assert.Equal([new NodeId(3)], (await PaxosBackup.RecoverAsync(Data("old-3"), config, cancellationToken: Soon)).RequiredNodes);
        ActorSystem[] nodes = [.. configs.Select(Start)];
        await AllVote(nodes);
        await Add(nodes[0], "a", "new");
        Assert.Equal("apple,avocado,new", await Words(nodes[1], "a"));

        await Kill(nodes[1]);
        nodes[1] = Start(oldConfigs[1]);
        await Eventually.Holds(() => Task.FromResult(Directory.GetDirectories(Data("old-2"), "set-aside-*").Length == 1));
        await AllVote(nodes);
        await Kill(nodes[2]);
        Assert.Equal("apple,avocado,new", await Words(nodes[1], "a"));
        Assert.Equal(9, await AccountsOf(nodes[1])["8"].SubmitAsync(new Deposit(1)));
        Assert.InRange(Ballot.OfEpoch(await EpochOf(nodes[1])).Round, 1_000_001, 1_250_000);
    }

    [Fact, Trait("Cost", "full")]
    public async Task A_later_restore_of_one_file_has_higher_epochs_although_its_nodes_were_restored_at_different_times()
    {
        await SaveLists();
        var (saved, highest) = (DateTimeOffset.UtcNow, 0L);
        foreach (var days in (int[])[30, 31])
        {
            var configs = Cluster($"day{days}", 2, Lists);
            foreach (var (hours, config) in configs.Index())
                await PaxosBackup.RestoreAsync(BackupPath, config, new() { Now = saved.AddDays(days).AddHours(hours) }, Soon);
            ActorSystem[] nodes = [.. configs.Select(Start)];
            await Add(nodes[0], "a", "new");
            var epoch = await EpochOf(nodes[1]);
            Assert.InRange(Ballot.OfEpoch(epoch).Round, Ballot.OfEpoch(highest).Round + 100, 1_250_000);
            highest = epoch;
            await Task.WhenAll(nodes.Select(Kill));
        }
    }

    [Theory, InlineData(0), InlineData(1_800_000_000_000_000)]
    public void A_later_restore_gets_a_higher_revision_and_Lua_can_write_it_unless_the_source_was_beyond_that(long revision)
    {
        var saved = new DateTimeOffset(2050, 1, 1, 0, 0, 0, TimeSpan.Zero);
        foreach (var lastWrite in (DateTimeOffset?[])[saved, null, DateTimeOffset.UnixEpoch.AddDays(1)])
        {
            var first = ClockRevision.OfStore.Above(revision, lastWrite, saved.AddDays(1));
            var second = ClockRevision.OfStore.Above(revision, lastWrite, saved.AddDays(1).AddHours(1));
            Assert.InRange(second, first + (40_000L * 3600), revision + (ClockRevision.MaxExactInLua / 2));
        }
    }

    [Fact, Trait("Cost", "full")]
    public async Task Nodes_agree_on_one_clock_revision_and_a_node_that_is_restored_late_does_not_change_it()
    {
        var old = Start(Cluster("old", 1, Group<Revised>("a"))[0]);
        await PaxosBackup.SaveToFileAsync(old, BackupPath, cancellationToken: Soon);
        await Kill(old);
        var (configs, now) = (Cluster("new", 3, Group<Revised>("a")), DateTimeOffset.UtcNow);
        foreach (var (index, config) in configs.Index())
            await PaxosBackup.RestoreAsync(BackupPath, config, new() { Now = now.AddDays(index) });
        ActorSystem[] nodes = [.. configs[..2].Select(Start)];
        var chosen = long.Parse(await Words(nodes[0], "a"));
        var clock = ClockRevision.OfStore;
        Assert.InRange(chosen, clock.Above(0, null, now.AddDays(1)), clock.Above(0, null, now.AddDays(1.9)));
        await Kill(nodes[1]);
        Assert.Equal($"{chosen}", await Words(Start(configs[2]), "a"));
    }

    [Fact, Trait("Cost", "full")]
    public async Task Nodes_that_were_restored_differently_form_no_majority()
    {
        await SaveLists();
        var configs = Cluster("new", 2, Lists);
        await PaxosBackup.RestoreAsync(BackupPath, configs[0], cancellationToken: Soon);
        await PaxosBackup.RestoreAsync(BackupPath, configs[1], new() { EpochIncrement = 5 }, Soon);
        Start(configs[1]);
        await Paxos.Get(Start(configs[0]), "a").Until(status => status.Problem?.Contains("belongs to another cluster") == true);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Groups_that_do_not_match_are_reported_or_refused()
    {
        await SaveLists();
        var config = Cluster("new", 1, Group<ListMachine>("b") + Group<ListMachine>("c"))[0];
        Assert.EndsWith("has groups a, b, but not c",
            await Refusal(PaxosBackup.RestoreAsync(BackupPath, config, new() { Groups = ["b", "c"] })));
        Assert.EndsWith("has groups a, b, but not x: configure the groups under their old names",
            await Refusal(PaxosBackup.RestoreAsync(BackupPath, Cluster("new", 1, Group<ListMachine>("x"))[0])));
        Assert.Contains($"group a of {BackupPath} cannot be restored: ",
            await Refusal(PaxosBackup.RestoreAsync(BackupPath, Cluster("new", 1, Group<Sum>("a"))[0])));
        Assert.Contains("gives other results than the old node had",
            await Refusal(PaxosBackup.RecoverAsync(Data("old-1"), Cluster("new", 1, Group<Counting>("a"))[0])));
        Assert.False(Directory.Exists(Data("new-1")));

        Assert.Equal(
            [
                $"left out because not configured or not selected: group a; keep {BackupPath} for that data",
                "not restored, and so starting empty once all members are up: group c",
            ],
            (await PaxosBackup.RestoreAsync(BackupPath, config)).Warnings);
        var before = Fingerprint("new-1");
        Assert.Contains("is not empty", await Refusal(PaxosBackup.RestoreAsync(BackupPath, config)));
        Assert.Contains("is the source", await Refusal(PaxosBackup.RecoverAsync(Data("new-1"), config)));
        Assert.Equal(before, Fingerprint("new-1"));

        // The bytes of Paxos.Snapshot name their group.
        config = Cluster("raw", 1, Lists)[0];
        Assert.Equal("b", Assert.Single((await PaxosBackup.RestoreAsync($"{BackupPath}.b", config)).Groups).Name);
        var node = Start(config);
        Assert.Equal(("", "banana"), (await Words(node, "a"), await Words(node, "b")));
    }

    [Fact, Trait("Cost", "full")]
    public async Task Damaged_state_files_are_rebuilt_only_if_the_journal_has_every_slot()
    {
        var accounts = Group<AccountOnDisk>("accounts", "count = 2");
        var old = Start(Cluster("old", 1, accounts)[0]);
        await AccountsOf(old)["1"].SubmitAsync(new Deposit(7));
        await Kill(old);
        Assert.EndsWith("whose entities would be lost: set akkapaxos.groups.accounts.count to 2, or use --regroup",
            await Refusal(PaxosBackup.RecoverAsync(Data("old-1"), Cluster("new", 1, Group<AccountOnDisk>("accounts", "count = 1"))[0])));
        DamageStateFiles("old-1");
        var config = Cluster("new", 1, accounts)[0];
        await PaxosBackup.RecoverAsync(Data("old-1"), config);
        var node = Start(config);
        Assert.Equal(7, await AccountsOf(node)["1"].QueryAsync(new Total()));
        await Kill(node);

        DamageStateFiles("new-1"); // its journal begins after the recovered slots
        Assert.Contains($"are missing from its snapshot, state files and journal ({Data("new-1")}/state-",
            await Refusal(PaxosBackup.RecoverAsync(Data("new-1"), Cluster("third", 1, accounts)[0])));

        void DamageStateFiles(string name)
        {
            foreach (var file in Directory.GetFiles(Data(name), "state.db*", SearchOption.AllDirectories))
                File.WriteAllBytes(file, [.. Enumerable.Repeat((byte)7, 8192)]);
        }
    }

    /// <summary>As in release 9942fe50, or until a crash shortly after a fetch.</summary>
    public sealed class SkipsFetchedDecisions(MultiPaxos.RoleContext context) : MultiPaxos.Acceptor(context)
    {
        protected override void OnCommand(object message)
        {
            if (message is not MultiPaxos.CheckJournal) base.OnCommand(message);
        }
    }

    // Node 3 fetches "apple", and node 2 misses the words after it. Returns the configuration for a recovery of node 3.
    private async Task<Config> LoseClusterAfterRestarts(string settings, Func<ActorSystem, Task> afterWrites)
    {
        var ports = Ports.Free(3);
        var configs = Cluster("old", 3, Group<WithoutSnapshots>("a") + settings, ports);
        ActorSystem[] old = [.. configs.Select(Start)];
        await AllVote(old);
        await Kill(old[2]);
        await Add(old[0], "a", "apple");
        old[2] = Start(configs[2]); // it fetches that slot, which its acceptor has missed
        Assert.Equal("apple", await Words(old[2], "a"));
        await Kill(old[1]);
        foreach (var word in (string[])["apricot", "avocado", "acorn"]) await Add(old[2], "a", word);
        await afterWrites(old[2]);
        await Task.WhenAll(Kill(old[0]), Kill(old[2]));
        return Cluster("new", 3, Group<ListMachine>("a"), ports)[2];
    }

    [Fact, Trait("Cost", "full")]
    public async Task A_disk_has_the_slots_that_its_node_has_fetched()
    {
        var target = await LoseClusterAfterRestarts("", node => Eventually.Holds(async () =>
            await Paxos.Get(node, "a").Runtime["acceptor"].Ask<MultiPaxos.Recalled>(new MultiPaxos.Recall(1), Soon) is var journal
            && journal.Entries.Count + 1 == (await Paxos.Get(node, "a").Status(Soon)).SlotOut));

        await PaxosBackup.RecoverAsync(Data("old-3"), target);
        Assert.Equal("apple,apricot,avocado,acorn", await Words(Start(target), "a"));
    }

    [Fact, Trait("Cost", "full")]
    public async Task A_disk_with_a_gap_is_refused_unless_another_disk_fills_it_or_the_loss_is_accepted()
    {
        var target = await LoseClusterAfterRestarts($"role.acceptor = \"{typeof(SkipsFetchedDecisions).AssemblyQualifiedName}\"",
            _ => Task.CompletedTask);

        Assert.Matches("cannot be recovered: the node had executed up to slot [0-9]+, but slot [0-9]+ is missing",
            await Refusal(PaxosBackup.RecoverAsync(Data("old-3"), target)));
        var accepting = ConfigurationFactory.ParseString("akkapaxos.verify-replay = off").WithFallback(target);
        Assert.EndsWith("all writes from that slot on are lost", (await PaxosBackup.RecoverAsync(Data("old-3"), accepting)).Warnings[0]);

        var second = Cluster("both", 3, Group<ListMachine>("a"))[1]; // the lowest surviving node is the first voter
        await PaxosBackup.RecoverAsync(Data("old-3"), second, new() { OtherDirectories = [Data("old-2")] });
        Assert.Equal("apple,apricot,avocado,acorn", await Words(Start(second), "a"));
    }

    [Fact, Trait("Cost", "full")]
    public async Task Other_members_than_the_source_had_and_a_removed_node_are_reported()
    {
        var list = Group<ListMachine>("a");
        ActorSystem[] old = [.. Cluster("old", 2, list).Select(Start)];
        await AllVote(old);
        await Add(old[0], "a", "apple");
        await PaxosBackup.SaveToFileAsync(old[0], BackupPath, cancellationToken: Soon);
        await Paxos.Get(old[0], "a").Reconfigure([new(MemberChangeKind.Remove, new NodeId(2))], force: false, Soon);
        await Paxos.Get(old[1], "a").Failed.WaitAsync(Soon);
        await Task.WhenAll(old.Select(Kill));

        Assert.StartsWith("node 1 will be a cluster of one, which never joins other nodes, but the old cluster's members were 1, 2; ",
            Assert.Single((await PaxosBackup.RestoreAsync(BackupPath, Cluster("alone", 1, list)[0])).Warnings));
        Assert.Empty((await PaxosBackup.RestoreAsync(BackupPath, Cluster("same", 2, list)[0])).Warnings);
        // A removed node may have executed slots that it was no longer asked to accept.
        var stale = Cluster("stale", 2, $"{list}verify-replay = off")[1];
        Assert.Collection((await PaxosBackup.RecoverAsync(Data("old-2"), stale)).Warnings.TakeLast(2),
            warning => Assert.Contains("is the disk of node 2, which had been removed", warning),
            warning => Assert.StartsWith("the new cluster's members are 1, 2, as configured, but the old cluster's were 1; ", warning));
    }

    [Fact, Trait("Cost", "full")]
    public async Task After_a_disk_failure_nodes_refuse_the_directory_until_a_restore_succeeds()
    {
        await SaveLists();
        var config = Cluster("new", 1, Lists)[0];
        var created = 0;
        // The third instance is for the second group, so the first one is on disk by then.
        var failing = new StateMachineSetup(_ =>
        {
            if (++created == 3)
                using (var database = new SqliteConnection($"Data Source={Data("new-1")}/snapshots.db;Pooling=false"))
                {
                    database.Open();
                    StoreFiles.Ask(database,
                        "CREATE TRIGGER fail BEFORE INSERT ON snapshot BEGIN SELECT RAISE(ABORT, 'disk is full'); END");
                }
            return new ListMachine();
        });
        Assert.Matches("new-1 cannot be restored: the snapshot store failed: .*disk is full.*; fix that, and run the command again$",
            await Refusal(PaxosBackup.RestoreAsync(BackupPath, config, new() { StateMachines = failing })));
        var refused = Assert.ThrowsAny<ConfigurationException>(() => DataFolder.Take(Data("new-1"), null));
        Assert.Contains("holds an unfinished restore", refused.Message);
        Assert.Contains("holds an unfinished restore", await Refusal(PaxosBackup.RecoverAsync(Data("new-1"), Cluster("x", 1, Lists)[0])));

        await PaxosBackup.RestoreAsync(BackupPath, config);
        var node = Start(config);
        Assert.Equal(("apple", "banana"), (await Words(node, "a"), await Words(node, "b")));
    }

    [Fact, Trait("Cost", "full")]
    public async Task Recovery_leaves_out_an_operation_only_if_the_journal_records_its_skip()
    {
        var oldConfig = Cluster("old", 1, Group<WithoutSnapshots>("a"))[0];
        var (old, config) = (Start(oldConfig), Cluster("new", 1, Group<ListMachine>("a"))[0]);
        await Add(old, "a", "apple");
        _ = Add(old, "a", "throw");
        var slot = (await Paxos.Get(old, "a").Until(status => status.FailedSlot is not null)).FailedSlot!.Value;
        await Kill(old);
        Assert.Contains($"the state machine failed in slot {slot}: ", await Refusal(PaxosBackup.RecoverAsync(Data("old-1"), config)));

        old = Start(oldConfig);
        await Paxos.Get(old, "a").Until(status => status.FailedSlot is not null);
        await Paxos.Get(old, "a").SkipOperationAsync(slot, Soon);
        await Add(old, "a", "avocado");
        await Kill(old);
        Assert.True((await PaxosBackup.RecoverAsync(Data("old-1"), config)).Groups[0].ReplayedSlots > slot);
        Assert.Equal("apple,avocado", await Words(Start(config), "a"));
    }

    /// <summary>A <see cref="ListMachine"/> whose whole history stays in the journal.</summary>
    public sealed class WithoutSnapshots : IStateMachine
    {
        private readonly ListMachine _list = new();

        public ulong Checksum => _list.Checksum;

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => _list.Apply(operation);

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => _list.Query(query);

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => throw new NotSupportedException();

        public void Restore(ReadOnlyMemory<byte> part) => throw new NotSupportedException();
    }

    /// <summary>Accepts any operation, and so cannot tell that a log is another state machine's.</summary>
    public sealed class Revised : IStateMachine, IHasRevision
    {
        public long Revision { get; private set; }

        public ulong Checksum => (ulong)Revision;

        public void GoOnAbove(long by) => Revision += by;

        public byte[] EncodeRaiseTo(long revision) => BitConverter.GetBytes(revision);

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation)
        {
            Restore(operation);
            return default;
        }

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => System.Text.Encoding.UTF8.GetBytes($"{Revision}");

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() =>
            new ReadOnlyMemory<byte>[] { BitConverter.GetBytes(Revision) }.AsEnumerable;

        public void Restore(ReadOnlyMemory<byte> part) => Revision = BitConverter.ToInt64(part.Span);
    }

    public sealed class Counting : IStateMachine
    {
        public ulong Checksum { get; private set; }

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => BitConverter.GetBytes(++Checksum);

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => default;

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() =>
            new ReadOnlyMemory<byte>[] { BitConverter.GetBytes(Checksum) }.AsEnumerable;

        public void Restore(ReadOnlyMemory<byte> part) => Checksum = BitConverter.ToUInt64(part.Span);
    }
}
