using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>Nodes in one process whose state machine keeps files of its own: <see cref="SqliteMachine"/>.</summary>
public abstract class DurableStateMachineTestBase : IDisposable
{
    /// <summary>With this setting a stop is like a crash: the node saves no final snapshot.</summary>
    protected const string Unclean = "akka.coordinated-shutdown.run-by-actor-system-terminate = off";

    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private readonly int[] _ports = Ports.Free(3);

    /// <inheritdoc/>
    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>A node's data-directory.</summary>
    protected string FolderOf(int node) => Path.Combine(_folder, $"{node}");

    /// <summary>The folder in it that the state machine has its files in.</summary>
    protected string StateOf(int node) => Assert.Single(Directory.GetDirectories(FolderOf(node), "state-*"));

    /// <summary>The actor system of a node.</summary>
    /// <param name="node">The node.</param>
    /// <param name="of">The number of nodes in its cluster.</param>
    /// <param name="more">More settings.</param>
    protected ActorSystem System(int node, int of, string more)
    {
        var members = Enumerable.Range(1, of)
            .Select(n => $$"""{ id = {{n}}, address = "akka.tcp://my-app@127.0.0.1:{{_ports[n - 1]}}" }""");
        return ActorSystem.Create("my-app", ConfigurationFactory.ParseString($$"""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{_ports[node - 1]}}, maximum-frame-size = 4 MiB }
            {{TestLogs.Hocon($"node-{node}")}}
            akkapaxos {
              node-id = {{node}}
              members = [{{string.Join(", ", members)}}]
              state-machine = "{{typeof(SqliteMachine).FullName}}, {{typeof(SqliteMachine).Assembly.GetName().Name}}"
              data-directory = {{HoconText.Quote(FolderOf(node))}}
            }
            {{more}}
            """).WithFallback(PaxosSettings.DefaultConfig()));
    }

    /// <summary>The number of operations that a node has executed since it was started.</summary>
    protected static async Task<long> Executed(Paxos paxos, CancellationToken cancel) =>
        BitConverter.ToInt64((await paxos.Query(default, cancellation: cancel)).Span);
}

/// <summary>One node alone.</summary>
public sealed class DurableStateMachineTests : DurableStateMachineTestBase
{
    private readonly CancellationTokenSource _patience = new(TimeSpan.FromMinutes(1));

    private CancellationToken Soon => _patience.Token;

    private ActorSystem Alone(string more = "akkapaxos.snapshot.slots = 10") => System(1, 1, more);

    /// <summary>Writes keys 0 to 44; returns the slots of the writes, and the slot before which the files hold all.</summary>
    private async Task<(List<long> Slots, long Saved)> Write(Paxos paxos)
    {
        var slots = new List<long>();
        for (var key = 0; key < 45; key++) slots.Add((await paxos.SubmitWithSlot(SqliteMachine.Put(key, [7]), Soon)).Slot);
        return (slots, (await paxos.Until(s => s.SnapshotSlot > 1 && s.SlotOut - s.SnapshotSlot < 10)).SnapshotSlot);
    }

    [Fact]
    public async Task A_node_that_starts_executes_only_what_came_after_the_last_checkpoint()
    {
        List<long> slots;
        long saved;
        using (var system = Alone($"akkapaxos.snapshot.slots = 10, {Unclean}"))
        {
            (slots, saved) = await Write(Paxos.Get(system));
            await system.Terminate();
        }
        using var again = Alone();
        var paxos = Paxos.Get(again);
        Assert.Equal(slots.Count(slot => slot >= saved), await Executed(paxos, Soon));
        Assert.InRange(saved, slots[30], slots[^1] + 1);
        for (var key = 0; key < 45; key++)
            Assert.Equal(new byte[] { 7 }, (await paxos.Query(SqliteMachine.Put(key, []), cancellation: Soon)).ToArray());
        await again.Terminate();
    }

    [Theory]
    [InlineData(false, "the state machine's files in .*/state-[0-9a-f]{16} are missing or an older copy: they should hold every slot "
        + "before [0-9]+, but hold only those before 1")]
    [InlineData(true, ".*/state-[0-9a-f]{16}/state.db is damaged: .*")]
    public async Task Where_the_files_are_not_what_was_written_the_node_says_in_one_line_what_is_wrong_and_what_to_do(
        bool areThere, string problem)
    {
        using (var system = Alone())
        {
            await Write(Paxos.Get(system));
            await system.Terminate();
        }
        if (areThere) File.WriteAllText(Path.Combine(StateOf(1), "state.db"), new string('x', 10_000));
        else Directory.Delete(StateOf(1), recursive: true);
        using var again = Alone("akkapaxos.recover = manual");
        var status = await Paxos.Get(again).Until(s => s.Problem?.StartsWith("replica: ", StringComparison.Ordinal) == true);
        Assert.Matches($"^replica: {problem}; there is no other node to rebuild them from, so restore the data directory$",
            status.Problem);
        await again.Terminate();
    }

    [Fact]
    public async Task A_host_that_moves_the_folder_away_begins_anew_in_the_same_process()
    {
        for (var life = 1; life <= 2; life++)
        {
            using var system = Alone();
            Assert.True((await Paxos.Get(system).Submit(SqliteMachine.Put(1, [7]), Soon)).IsEmpty);
            await system.Terminate();
            Directory.Move(FolderOf(1), $"{FolderOf(1)}-aside-{life}");
        }
    }

    [Fact]
    public void A_disk_that_is_set_aside_takes_the_files_with_it()
    {
        using var folder = DataFolder.Take(FolderOf(1), null);
        Directory.CreateDirectory(Path.Combine(FolderOf(1), $"{DataFolder.StateName}{new DiskId(7)}"));
        var aside = folder.SetAside("a test");
        Assert.Equal(["state-0000000000000007", "why.txt"], Directory.GetFileSystemEntries(aside).Select(Path.GetFileName).Order());
        Assert.Empty(Directory.GetDirectories(FolderOf(1), "state-*"));
    }

    [Fact]
    public async Task A_node_that_keeps_nothing_leaves_no_files()
    {
        using var system = Alone("akkapaxos.durability = memory");
        var paxos = Paxos.Get(system);
        await paxos.Submit(SqliteMachine.Put(1, [7]), Soon);
        var files = Path.Combine(Path.GetTempPath(), $"akkapaxos-{(await paxos.Status(Soon)).Disk}");
        Assert.True(Directory.Exists(files));
        await system.Terminate();
        Assert.False(Directory.Exists(files) || Directory.Exists(FolderOf(1)));
    }
}

/// <summary>
/// Three nodes with a state that is large beside what they hold in memory. Nothing else allocates while that is measured.
/// </summary>
[Collection(nameof(LargeStateTests))]
[CollectionDefinition(nameof(LargeStateTests), DisableParallelization = true)]
[Trait("Cost", "full")]
public sealed class LargeStateTests : DurableStateMachineTestBase
{
    private const int Values = 4000;
    private const int ValueBytes = 64 << 10;
    private const int Unsaved = 64; // values: node 2 makes a checkpoint after so many

    private readonly CancellationTokenSource _patience = new(TimeSpan.FromMinutes(3));

    // The others keep the decisions for longer, so that node 2 finds there what it has to execute again.
    private ActorSystem System(int node) =>
        System(node, 3, $"akkapaxos.snapshot.bytes = {(node == 2 ? 1 : 2) * Unsaved * ValueBytes}, {Unclean}");

    [Fact]
    public async Task A_restart_replays_only_the_rest_and_a_new_disk_gets_the_state_as_a_stream()
    {
        var before = GC.GetTotalMemory(forceFullCollection: true);
        ActorSystem[] systems = [.. Enumerable.Range(1, 3).Select(System)];
        Paxos[] nodes = [.. systems.Select(Paxos.Get)];
        var slots = new List<long>();
        for (var key = 0; key < Values; key += 8)
        {
            var writes = Enumerable.Range(key, 8).Select(k => nodes[0].SubmitWithSlot(SqliteMachine.Put(k, Value(k)), _patience.Token));
            slots.AddRange((await Task.WhenAll(writes)).Select(w => w.Slot));
        }

        var saved = (await nodes[1].Until(s => slots.Count(slot => slot >= s.SnapshotSlot) < Unsaved)).SnapshotSlot;
        AssertBounded(before);
        await systems[1].Terminate();
        systems[1] = System(2);
        nodes[1] = Paxos.Get(systems[1]);
        Assert.Equal(slots.Count(slot => slot >= saved), await Executed(nodes[1], _patience.Token));

        await systems[2].Terminate();
        Directory.Delete(FolderOf(3), recursive: true);
        systems[2] = System(3);
        nodes[2] = Paxos.Get(systems[2]);
        while (await nodes[2].Status() is var status
            && (status.SlotOut <= slots[^1] || status.Checksum != (await nodes[0].Status()).Checksum))
        {
            AssertBounded(before);
            await Task.Delay(1000, _patience.Token);
        }
        Assert.Equal(0, await Executed(nodes[2], _patience.Token));
        Assert.Equal(Value(5), (await nodes[2].Query(SqliteMachine.Put(5, []), serializable: true, _patience.Token)).ToArray());
        await Task.WhenAll(systems.Select(s => s.Terminate()));
    }

    private static byte[] Value(int key)
    {
        var value = new byte[ValueBytes];
        new Random(key).NextBytes(value);
        return value;
    }

    // All three nodes together hold less than the state that each has on disk.
    private static void AssertBounded(long before)
    {
        GC.Collect(); // once: GetTotalMemory would collect until the figure stands still, which it never does beside busy nodes
        Assert.InRange(GC.GetTotalMemory(forceFullCollection: false) - before, long.MinValue, (long)Values * ValueBytes);
    }
}
