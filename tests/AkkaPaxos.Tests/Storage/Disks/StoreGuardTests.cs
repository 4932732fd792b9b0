using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>The guard on Akka.Persistence.Sql. Deleted rows stand for commits that a standby lacks.</summary>
public sealed class StoreGuardTests : IAsyncLifetime
{
    private static readonly TimeSpan InTime = TimeSpan.FromSeconds(60);

    private readonly JournalSnapshotKit _kit = new();
    private readonly TaskCompletionSource<NodeFailedException> _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<string> _warnings = [];
    private StoreHealth _health = new();

    private OfflineStores Roles => new(_kit.System, default) { Timeout = InTime };

    private string LogPath => Path.Combine(_kit.Folder, "acknowledged");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _kit.DisposeAsync();

    private void Start(long generation = 0)
    {
        GuardedPlugin.Install(_kit.System);
        StoreGuard.Start(_kit.System, new(("faulty", JournalSnapshotStore.PluginId), generation,
            new Dictionary<string, long> { ["owner"] = 0 }, new AcknowledgementFile(LogPath, generation, _warnings.Add), _health,
            why => _stopped.TrySetResult(why)));
    }

    private void Lose(string id, string numbers) =>
        _kit.Sql($"DELETE FROM journal WHERE persistence_id LIKE '{id}' AND sequence_number {numbers}");

    private List<object> Replay(string id)
    {
        List<object> entries = [];
        Roles.Replay(id, (entry, _) => entries.Add(entry));
        return entries;
    }

    private async Task<string> LossAsync()
    {
        await Eventually.Holds(() => _health.Lost.IsCompleted);
        return await _health.Lost;
    }

    [Theory]
    [InlineData("= 1", 1)]
    [InlineData("= 2", 2)]
    [InlineData("> 1", 3)]
    public async Task No_role_recovers_from_a_journal_that_lacks_an_entry_of_an_earlier_start(string lost, int reported)
    {
        _kit.Stores.Append("role", "a", "b", "c");
        await File.WriteAllTextAsync(LogPath, "0\nJournal 1 3 role\nJournal 1 9 role");
        Lose("role", lost);
        Start();

        Assert.Throws<IOException>(() => Replay("role"));
        Assert.StartsWith($"entry {reported} of role was acknowledged, but is missing at ", await LossAsync());
        Assert.Contains("gone back in time", Assert.Throws<IOException>(() => Roles.Append("other", "a")).Message);
    }

    [Theory]
    [InlineData("role~7", "entry 1 of role")]
    [InlineData("replica~7%", "snapshot 2 of replica")]
    [InlineData("replica-chunks%", "snapshot 1048576 of replica-chunks-1")]
    public async Task A_loss_is_found_although_no_call_fails(string id, string evidence)
    {
        Start(generation: 7);
        Roles.Append("role", "a");
        var snapshot = _kit.Stores.In(7).WriteSnapshot("replica", 5, [new byte[10]], 1000);
        Lose("replica~7%", "> 0");
        if (id.Contains("chunks")) Lose(id, "> 0"); // before the record is saved
        Roles.Save("replica", 2, snapshot);
        Lose(id, "> 0");

        Assert.StartsWith(evidence, await LossAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_or_deletion_whose_outcome_is_unknown_is_no_loss(bool takesEffect)
    {
        Start();
        Roles.Append("role", "a", "b");
        _kit.FailureTakesEffect = takesEffect;
        _kit.ChangesUntilFailure = 0;
        Assert.Contains("connection was lost", Assert.Throws<IOException>(() => Roles.Append("role", "c")).Message);
        _kit.ChangesUntilFailure = 0;
        await PersistencePlugins.Of(_kit.System).Guard
            .Ask<DeleteMessagesFailure>(caller => new DeleteMessagesTo("role", 1, caller), InTime, default);

        Assert.Equal(takesEffect ? ["b", "c"] : ["a", "b"], Replay("role"));
        var saved = new AcknowledgementFile(LogPath, 0, _warnings.Add).Ranges[new(StoreKind.Journal, "role")];
        Assert.Equal(new SequenceRange(2, takesEffect ? 3 : 2), saved);
        Assert.Null(_health.Problem);
    }

    [Fact]
    public async Task Nothing_is_deleted_or_replaced_in_a_database_that_lacks_the_latest_snapshot()
    {
        Start();
        Roles.Append("role", "a", "b");
        var snapshot = Roles.WriteSnapshot("replica", 5, [new byte[10]], 1000);
        Lose("replica%", "> 0");

        await PersistencePlugins.Of(_kit.System).Guard
            .Ask<DeleteMessagesFailure>(caller => new DeleteMessagesTo("role", 2, caller), InTime, default);
        Assert.Throws<IOException>(() => Roles.Save("replica", 4, snapshot));
        Assert.Equal(2, _kit.Sql("SELECT count(*) FROM journal WHERE persistence_id = 'role' AND NOT deleted"));
        Assert.Equal(SavedSnapshot.None, _kit.Stores.FindSnapshot("replica"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task After_a_failed_call_a_relaxed_node_writes_only_if_that_leaves_no_gap(bool isLost)
    {
        _health = new() { ToleratesLoss = true };
        Start();
        Roles.Append("role", "a");
        Roles.Append("role", "b");
        _kit.ChangesUntilFailure = 0;
        Assert.Throws<IOException>(() => Roles.Append("other", "a"));
        if (isLost) Lose("role", "= 2");

        // A running role writes without reading first.
        var entry = new AtomicWrite(new Persistent("c", 3, "role", writerGuid: ""));
        var reply = await PersistencePlugins.Of(_kit.System).Guard
            .Ask<object>(caller => new WriteMessages([entry], caller, 0), InTime, default);
        Assert.Equal(isLost, reply is WriteMessagesFailed);
        Assert.Equal(isLost ? 1 : 3, _kit.Sql("SELECT count(*) FROM journal WHERE persistence_id = 'role'"));
    }

    [Fact]
    public async Task A_standby_that_catches_up_before_it_takes_writes_has_lost_nothing()
    {
        Start();
        Roles.Append("role", "a", "b");
        _kit.Sql("CREATE TRIGGER standby BEFORE INSERT ON journal BEGIN SELECT RAISE(ABORT, 'read-only'); END");
        _kit.Sql("UPDATE journal SET persistence_id = 'received' WHERE sequence_number = 2");
        Assert.Throws<IOException>(() => Replay("role"));
        Assert.Contains("may be a standby", Assert.Throws<IOException>(() => Replay("other")).Message);

        _kit.Sql("UPDATE journal SET persistence_id = 'role'");
        _kit.Sql("DROP TRIGGER standby");

        await Eventually.Holds(() => Record.Exception(() => Roles.Append("role", "c")) is null);
        Assert.Equal(["a", "b", "c"], Replay("role"));
        Assert.Null(_health.Problem);
    }

    [Fact]
    public async Task Entries_that_a_later_process_has_deleted_are_no_loss()
    {
        Start();
        Roles.Append("role", "a", "b");
        _kit.Stores.Append("owner", "successor");
        Lose("role", "= 1");
        PersistencePlugins.Of(_kit.System).Guard.Tell(new ReplayMessages(1, 2, 2, "role", _kit.System.Provider.Guardian));

        Assert.Equal(JournalClaim.Superseded, (await _stopped.Task.WaitAsync(InTime)).Message);
        Assert.Null(_health.Problem);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Disk_records_may_be_gone_only_if_a_run_with_another_directory_has_replaced_them(bool hasRun)
    {
        const string Disk = "paxos-default-1-disk";
        var start = new DiskStart(new(1), 1, 1);
        _kit.Stores.Append(Disk, new DiskStarted(start, false), new StartWelcomed(), new DiskStarted(start.Next(true, 2), false),
            hasRun ? new StartWelcomed() : new DiskMarked(2));
        await File.WriteAllTextAsync(LogPath, $"0\nJournal 1 2 {Disk}\n");
        Lose(Disk, "<= 2");
        Start();

        if (hasRun)
        {
            Assert.Equal(2, Replay(Disk).Count);
            Assert.Equal(new(3, 4), new AcknowledgementFile(LogPath, 0, _warnings.Add).Ranges[new(StoreKind.Journal, Disk)]);
        }
        else
        {
            Assert.Throws<IOException>(() => Replay(Disk));
            Assert.StartsWith($"entry 1 of {Disk} was acknowledged", await LossAsync());
        }
    }

    [Fact]
    public async Task A_file_that_cannot_be_written_is_removed_and_the_running_node_stays_protected()
    {
        await File.WriteAllTextAsync(LogPath, "0\n");
        Directory.CreateDirectory($"{LogPath}.new");
        Start();
        Roles.Append("role", "a");
        Roles.Append("role", "b");

        Assert.Contains("the next start cannot detect", Assert.Single(_warnings));
        Assert.False(File.Exists(LogPath));
        Lose("role", "= 2");
        Assert.Throws<IOException>(() => Replay("role"));
    }

    [Fact]
    public void The_file_stays_small_and_belongs_to_its_generation()
    {
        var key = new StoreKey(StoreKind.Snapshots, $"an id {new string('x', 300_000)}");
        using (var file = new AcknowledgementFile(LogPath, 5, _warnings.Add))
            for (var last = 1; last <= 12; last++) file.Save(new Dictionary<StoreKey, SequenceRange> { [key] = new(1, last) });

        Assert.InRange(new FileInfo(LogPath).Length, 1, 2 << 20);
        Assert.Equal(new SequenceRange(1, 12), new AcknowledgementFile(LogPath, 5, _warnings.Add).Ranges[key]);
        Assert.Empty(new AcknowledgementFile(LogPath, 6, _warnings.Add).Ranges);
        Assert.Equal(5, new AcknowledgementFile(LogPath, 4, _warnings.Add).Generation);
    }
}
