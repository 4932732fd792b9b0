using System.Collections.Concurrent;
using System.Text;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>A fault of a state machine's files is never swallowed (U2), and costs no acknowledged write.</summary>
[Trait("Cost", "slow")]
public sealed class StorageFaultTests : FaultTestBase
{
    private Task<ReadOnlyMemory<byte>> Put(Paxos paxos, long key) => paxos.Submit(SqliteMachine.Put(key, Bytes($"value {key}")), Soon);

    private async Task<string> Get(Paxos paxos, long key) => Text(await paxos.Query(SqliteMachine.Put(key, []), cancellation: Soon));

    [Theory]
    [InlineData("Query")]
    [FullData("LongQuery")]
    [FullData("HeldQuery")]
    [FullData("Snapshot")]
    [InlineData("Checkpoint")]
    [InlineData("Sync")]
    public async Task After_a_storage_error_on_any_path_the_replica_recovers_from_its_checkpoint(string method)
    {
        var paxos = await Start<FaultyFiles>();
        await Put(paxos, 1);
        await paxos.SaveSnapshotAsync(Soon);
        await Put(paxos, 2);
        FaultyFiles.Once[StateOf(1)] = method;
        var failure = await Record.ExceptionAsync(async () => _ = method switch
        {
            "Query" or "LongQuery" => await Get(paxos, 1),
            "HeldQuery" => await paxos.HeldQuery(SqliteMachine.Put(1, []), Soon),
            "Snapshot" => (await paxos.Snapshot(Soon)).Chunks.Count(),
            _ => (object)await paxos.SaveSnapshotAsync(Soon),
        });
        Assert.Equal(method != "Checkpoint", failure is not null); // that one is retried after the restart
        await paxos.Until(s => s.Roles.Any(r => r is { Name: "replica", IsRunning: true, Problem: "the disk is full" }));
        Assert.Equal(("value 1", "value 2"), (await Get(paxos, 1), await Get(paxos, 2)));
    }

    [Fact]
    public async Task A_leader_whose_replica_cannot_execute_hands_over()
    {
        var nodes = await StartThree<FaultyFiles>();
        await Put(nodes[1], 0);
        await nodes[0].Until(s => s.Problem is null);
        await nodes[0].MoveLeader(new NodeId(1), Soon);
        FaultyFiles.Full[StateOf(1)] = true;
        for (var key = 1; key <= 2 * nodes[0].Settings.Protocol.Window; key++) await Put(nodes[1], key);
        Assert.NotEqual(new NodeId(1), (await nodes[1].Status(Soon)).Leader);
        FaultyFiles.Full[StateOf(1)] = false;
        Assert.Equal("value 100", await Get(nodes[0], 100));
    }

    [Fact]
    public async Task Damaged_or_missing_files_are_rebuilt_once_one_peer_is_serving()
    {
        const string Settings = "akkapaxos.snapshot { slots = 5, keep-slots = 1 }";
        var nodes = await StartThree<SqliteMachine>(Settings);
        for (var key = 0; key < 20; key++) await Put(nodes[0], key);
        foreach (var node in nodes) await Get(node, 19);
        var (disk, files) = ((await nodes[0].Status(Soon)).Disk, StateOf(1));
        foreach (var node in (int[])[1, 2, 3]) await Stop(node);
        var path = Path.Combine(files, "state.db");
        var content = File.ReadAllBytes(path);
        content[content.AsSpan().LastIndexOf("value 17"u8)] ^= 1;
        File.WriteAllBytes(path, content);
        Directory.Delete(StateOf(2), recursive: true);

        Paxos[] broken = [await Start<SqliteMachine>(Settings, 1, 3), await Start<SqliteMachine>(Settings, 2, 3)];
        await Assert.ThrowsAsync<QueryFailedException>(() => broken[0].Query(SqliteMachine.Put(17, []), serializable: true, Soon));
        foreach (var node in broken) await node.Until(s => s.Problem?.EndsWith("once another node is serving") == true);
        Assert.False(Directory.Exists($"{files}.damaged"));

        await Start<SqliteMachine>(Settings, 3, 3);
        foreach (var node in broken)
        {
            await node.Until(s => s.Problem is null);
            Assert.Equal("value 17", await Get(node, 17));
            Assert.False(node.DiskLost.IsCompleted || node.Failed.IsCompleted);
        }
        Assert.Equal(disk, (await broken[0].Status(Soon)).Disk);
        Assert.True(Directory.Exists($"{files}.damaged"));
    }

    [Fact]
    public async Task A_node_whose_replica_has_stopped_stops_voting_before_its_log_grows_without_bound()
    {
        const string Settings = "akkapaxos.snapshot.bytes = 64 KiB";
        Paxos[] nodes = [await Start<Lenient>(Settings, 1, 3), await Start<Lenient>(Settings, 2, 3), await Start<Tally>(Settings, 3, 3)];
        await Submit(nodes[0], "no number");
        await nodes[2].Failed.WaitAsync(Soon);
        for (var i = 0; i < 20; i++) await Submit(nodes[0], new string('x', 16 << 10));
        await nodes[2].Until(s => s.Dropped.Any(d => d is { Why: MultiPaxos.DroppedVote.ReplicaStopped, Count: > 0 }));
    }

    public sealed class Lenient : Tally
    {
        public override ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => default;
    }
}

/// <summary>A <see cref="SqliteMachine"/> whose disk a test can fill. Like a database, it then forgets its uncommitted writes.</summary>
public sealed class FaultyFiles : IDurableStateMachine
{
    /// <summary>The method that fails next, by folder.</summary>
    public static readonly ConcurrentDictionary<string, string> Once = [];

    /// <summary>Whether Apply fails, by folder.</summary>
    public static readonly ConcurrentDictionary<string, bool> Full = [];

    private readonly SqliteMachine _machine = new();
    private string _folder = "";
    private volatile bool _isRolledBack;

    public ulong Checksum => _machine.Checksum;

    public ReadOnlyMemory<byte>? Open(string folder) => _machine.Open(_folder = folder);

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) =>
        Full.GetValueOrDefault(_folder) ? throw new IOException("the disk is full") : _machine.Apply(Parse(operation));

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) =>
        Access("Query", () => _isRolledBack ? default : _machine.Query(Parse(query)));

    public Func<CancellationToken, ReadOnlyMemory<byte>>? LongQuery(ReadOnlyMemory<byte> query) =>
        Once.GetValueOrDefault(_folder) == "LongQuery" ? _ => Access("LongQuery", () => query) : null;

    public Func<bool, ReadOnlyMemory<byte>?>? HeldQuery(ReadOnlyMemory<byte> query) => _ => Access("HeldQuery", () => query);

    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var encode = _machine.Snapshot();
        return () => Access("Snapshot", encode);
    }

    public Action Checkpoint(ReadOnlyMemory<byte> replica)
    {
        var sync = Access("Checkpoint", () => _machine.Checkpoint(replica));
        return () => Access("Sync", () => sync)();
    }

    public void Clear() => _machine.Clear();

    public void Restore(ReadOnlyMemory<byte> part) => _machine.Restore(part);

    public void Dispose() => _machine.Dispose();

    private static ReadOnlyMemory<byte> Parse(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span) switch
    {
        "data" => throw new InvalidDataException("not gzip"),
        "end" => throw new EndOfStreamException(),
        _ => bytes,
    };

    private T Access<T>(string method, Func<T> access)
    {
        if (!Once.TryRemove(KeyValuePair.Create(_folder, method))) return access();
        _isRolledBack = true;
        throw new IOException("the disk is full");
    }
}
