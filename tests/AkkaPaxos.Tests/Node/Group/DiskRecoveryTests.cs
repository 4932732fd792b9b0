using System.Text;
using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.Journal;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>An embedded node with two groups replaces a lost disk within its host's actor system.</summary>
[Trait("Cost", "slow")]
public sealed class DiskRecoveryTests : GroupsTestBase
{
    private const string Groups = $"orders {{ {Machine} }}\nbills {{ {Machine} }}";

    private readonly ActorSystem[] _systems = new ActorSystem[4];

    private IReadOnlyList<Paxos> StartNode(int node, string groups = Groups) =>
        Paxos.GetAll(_systems[node] = Start(node, 3, groups, $"{InFolderOf(node)}, journal-log.segment-bytes = 64 KiB"));

    private async Task StartAllAndWrite(string groupsOfThird = Groups)
    {
        IReadOnlyList<Paxos>[] nodes = [StartNode(1), StartNode(2), StartNode(3, groupsOfThird)];
        await Task.WhenAll(nodes[0].Select(group => Add(group, "a")));
        foreach (var group in nodes[2]) Assert.Equal("a", await Read(group));
    }

    private static string Orders<T>() => $"orders.state-machine = \"{typeof(T).FullName}, AkkaPaxos.Tests\"";

    private static async Task<string> Read(Paxos group) => Encoding.UTF8.GetString((await group.Query(default, cancellation: Soon)).Span);

    private string[] SetAside => Directory.GetDirectories(FolderOf(3), "set-aside-*");

    private async Task StopAndCorruptThird()
    {
        await _systems[3].Terminate();
        foreach (var segment in Directory.GetFiles(Path.Combine(FolderOf(3), "log")))
        {
            await using var file = File.OpenWrite(segment);
            file.Write(Enumerable.Repeat((byte)0x5a, 256).ToArray());
        }
    }

    // With node 1 down, a write needs the vote of node 3.
    private async Task AssertThirdVotes(IReadOnlyList<Paxos> third, params string[] before)
    {
        foreach (var group in third) await group.Until(s => s.NotReady is null && s.Peers.All(p => p.Votes) && s.Peers[2].Disk == s.Disk);
        await _systems[1].Terminate();
        await Task.WhenAll(third.Select(group => Add(group, "z")));
        Assert.Equal(before.Select(lines => $"{lines},z"), await Task.WhenAll(third.Select(Read)));
        Assert.DoesNotContain(third, group => group.DiskLost.IsCompleted || group.Failed.IsCompleted);
    }

    [Fact]
    public async Task A_corrupt_journal_is_kept_until_the_others_serve_and_then_replaced()
    {
        await StartAllAndWrite();
        await StopAndCorruptThird();
        await _systems[2].Terminate();
        var third = StartNode(3);
        await third[0].Until(s => s.Peers[0].IsReachable && s.Problem?.Contains("keep its data until a majority") == true);
        await Paxos.Get(_systems[1], third[0].Settings.Group).Until(s => s.Peers[2].IsReachable);
        await _systems[3].RunChecks();
        Assert.Empty(SetAside);

        var pending = Add(third[0], "b");
        StartNode(2);
        Assert.Equal("2", await pending);
        Assert.Contains("its journal cannot be read", File.ReadAllText(Path.Combine(Assert.Single(SetAside), "why.txt")));
        Assert.Equal(DurabilityLevel.Full, third[0].Durability.Level);
        await AssertThirdVotes(third, "a,b", "a");
    }

    [Fact]
    public async Task A_running_node_that_diverges_in_one_group_is_rebuilt_in_all_and_loses_no_write()
    {
        await StartAllAndWrite($"bills {{ {Machine} }}\n{Orders<Glitching.ListMachine>()}");
        var third = Paxos.GetAll(_systems[3]);
        await Add(Paxos.Get(_systems[1], "orders"), "glitch");

        // Calls to the healthy group wait while the disk is replaced, and are executed once.
        List<string> bills = ["a"];
        for (var after = 0; after < 5; after += SetAside.Length)
        {
            bills.Add($"{bills.Count}");
            Assert.Equal($"{bills.Count}", await Add(Paxos.Get(_systems[3], "bills"), bills[^1]));
            Assert.True(bills.Count < 3000, "the disk is not replaced");
            await Task.Delay(20);
        }
        Assert.Contains("invariant R3 violated", File.ReadAllText(Path.Combine(Assert.Single(SetAside), "why.txt")));
        await AssertThirdVotes(third, string.Join(',', bills), "a,glitch");
    }

    [Fact]
    public async Task A_journal_with_events_of_the_host_is_left_to_the_host()
    {
        await StartAllAndWrite();
        await _systems[3].ActorOf(Props.Create(typeof(HostActor))).Ask("event", InTime);
        await StopAndCorruptThird();
        var third = StartNode(3);
        Assert.Contains("its journal cannot be read", await third[0].DiskLost.WaitAsync(InTime));
        await third[0].Until(s => s.Problem?.Contains("which no other node has, so save those first") == true);
        Assert.Empty(SetAside);
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_group_that_has_removed_the_node_does_not_block_its_recovery()
    {
        await StartAllAndWrite($"bills {{ {Machine} }}\n{Orders<Forgetful.ListMachine>()}");
        // The first writes need only nodes 1 and 3, but a removal is refused until the remaining voters have reported their progress.
        foreach (var node in _systems[1..])
            await Paxos.Get(node, "bills").Until(s => s.NotReady is null && s.Peers.All(p => p.SlotOut > 1));
        await Paxos.Get(_systems[1], "bills").Reconfigure([new(MemberChangeKind.Remove, new NodeId(3))], cancellation: Soon);
        Assert.True((await Paxos.Get(_systems[3], "bills").Failed.WaitAsync(InTime)).IsRemoved);
        await Add(Paxos.Get(_systems[1], "orders"), "glitch");
        await Eventually.Holds(() => SetAside.Length > 0);
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task The_group_that_blocks_recovery_is_named()
    {
        await StartAllAndWrite();
        await StopAndCorruptThird();
        await _systems[2].Terminate();
        StartNode(2, $"orders {{ {Machine} }}");
        await StartNode(3)[1].Until(s => s.Problem?.Contains("is also serving group bills") == true);
        Assert.Empty(SetAside);
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_group_with_manual_recovery_keeps_the_disk_for_all()
    {
        await StartAllAndWrite($"bills {{ {Machine}, recover = manual }}\n{Orders<Forgetful.ListMachine>()}");
        await Add(Paxos.Get(_systems[1], "orders"), "glitch");
        await Paxos.Get(_systems[3], "orders").DiskLost.WaitAsync(InTime);
        Assert.Empty(SetAside);
        Assert.Equal("2", await Add(Paxos.Get(_systems[3], "bills"), "b"));
    }

    [Fact]
    public void After_three_lost_disks_the_node_keeps_the_fourth()
    {
        using var folder = DataFolder.Take(FolderOf(3), null);
        for (var lost = 0; lost < 3; lost++)
        {
            Assert.Null(folder.WhyNotSetAside());
            Directory.CreateDirectory(Path.Combine(FolderOf(3), $"set-aside-{lost}"));
        }
        Assert.Contains("already has 3 set-aside directories", folder.WhyNotSetAside());
    }

    private sealed class HostActor : UntypedPersistentActor
    {
        public HostActor() => JournalPluginId = LogJournal.PluginId;

        public override string PersistenceId => "cart-1";

        protected override void OnRecover(object message)
        {
        }

        protected override void OnCommand(object message) => Persist(message, Sender.Tell);
    }

    // The members of a group compare class names, so the faulty machines are named like the correct one.
    public abstract class SkippingMachine(Func<bool> skips) : IStateMachine
    {
        private readonly Tests.ListMachine _lines = new();

        public ulong Checksum => _lines.Checksum;

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) =>
            operation.Span.SequenceEqual("glitch"u8) && skips() ? default : _lines.Apply(operation);

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => _lines.Query(query);

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => _lines.Snapshot();

        public void Restore(ReadOnlyMemory<byte> part) => _lines.Restore(part);
    }

    public static class Glitching
    {
        private static int _glitches;

        public sealed class ListMachine() : SkippingMachine(() => Interlocked.Increment(ref _glitches) == 1);
    }

    public static class Forgetful
    {
        public sealed class ListMachine() : SkippingMachine(() => true);
    }
}
