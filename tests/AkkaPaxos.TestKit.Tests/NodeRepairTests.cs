using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>What the production supervisors do about damage, poisoned commands and clean stops, in virtual time.</summary>
public sealed class NodeRepairTests : IDisposable
{
    private const string Group = SimulatedGroup.First;
    private SimulatedCluster _cluster = null!;

    private ClusterWorld World => (ClusterWorld)_cluster.World;

    public void Dispose() => _cluster.End();

    private void Start(JournalModel journal = JournalModel.Log, int groups = 1)
    {
        _cluster = SimulatedCluster.Start(1, 3, new SimulationSettings
        {
            HasFiles = true,
            Journal = journal,
            Groups = groups,
            Reorder = true,
            Clients = 1,
            Think = TimeSpan.FromMilliseconds(200),
            Protocol = MultiPaxosNode.Settings("snapshot.slots = 10"),
        }, keepsSystems: true);
        Await(() => _cluster.Written > 30 * groups);
    }

    private void Await(Func<bool> condition) =>
        Assert.True(_cluster.RunUntil(condition, TimeSpan.FromSeconds(40)), string.Join('\n', _cluster.Violations));

    private void Inject(Action fault)
    {
        using var _ = World.Driver.Enter();
        fault();
        World.Driver.RunReady();
    }

    private long Count(string fault) => _cluster.Faults.GetValueOrDefault(fault);

    private SimulatedProcess Process(string node) => World.Nodes[node].Process!;

    private string? Problem(string node) => new GroupProblems(Process(node)[Group], Process(node).States[Group]).Problem();

    private void AssertRecovers()
    {
        var written = _cluster.Written;
        Await(() => _cluster.Written > written + 5);
        _cluster.Quiet();
        Assert.Empty(_cluster.Violations);
        Assert.Contains("liveness", _cluster.Checks);
    }

    private void LoseSnapshots(string node)
    {
        _cluster.Crash(node);
        var disk = World.Nodes[node].Disk;
        foreach (var id in disk.IdsWithData.ToList()) disk.Snapshots(id).Clear();
        _cluster.Restart(node);
    }

    [Fact]
    public void Damaged_files_are_kept_until_a_peer_serves_and_then_rebuilt()
    {
        Start();
        Inject(() => Assert.True(World.DamageFiles("n2", Group)));
        Await(() => Problem("n2")?.Contains("once another node is serving") == true);
        _cluster.Partition("n2");
        _cluster.RunFor(TimeSpan.FromSeconds(10));
        Assert.Equal(0, Count("rebuild"));

        _cluster.Heal();
        AssertRecovers();
        Assert.Equal((1, 0), (Count("rebuild"), Count("set-aside")));
    }

    [Fact]
    public void Files_that_are_damaged_on_every_node_are_kept()
    {
        Start();
        Inject(() => Assert.All(["n1", "n2", "n3"], node => Assert.True(World.DamageFiles(node, Group))));
        _cluster.RunFor(TimeSpan.FromSeconds(20));
        Assert.Contains("files are damaged", Problem("n1"));
        Assert.Equal((0, 0), (Count("rebuild"), Count("set-aside")));
    }

    [Theory]
    [InlineData(JournalModel.Log, 1, 2)]
    [InlineData(JournalModel.Log, 2, 2)]
    [InlineData(JournalModel.Sql, 1, 3)] // this journal needs a new actor system
    [Trait("Cost", "slow")]
    public void A_lost_disk_is_replaced_once_a_majority_serves_without_it(JournalModel journal, int groups, int starts)
    {
        Start(journal, groups);
        _cluster.Crash("n3");
        LoseSnapshots("n2");
        _cluster.RunFor(TimeSpan.FromSeconds(10));
        Assert.Equal(0, Count("set-aside"));

        _cluster.Restart("n3");
        AssertRecovers();
        Assert.Equal((1, starts), (Count("set-aside"), World.Nodes["n2"].Starts));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_command_that_throws_everywhere_is_skipped(bool isOneDown)
    {
        Start();
        if (isOneDown) _cluster.Crash("n3");
        Inject(() => World.Poison(Group));
        Await(() => Count("skip") > 0);
        AssertRecovers();
        Assert.All(World.Processes, node => Assert.Single(node.States[Group].Skips.Own.Recorded));
    }

    [Fact]
    public void A_clean_stop_transfers_leadership_and_saves_everything_that_was_executed()
    {
        Start();
        var (leader, isStopped, began) = (_cluster.Leader!, false, _cluster.Now);
        var executed = Status(leader).SlotOut;
        Inject(() => World.Stop(Process(leader), () => isStopped = true));
        Await(() => isStopped && _cluster.Leader is not null);
        Assert.True(_cluster.Now - began < World.Settings.Protocol!.LeaderTimeout);

        Assert.True(World.Nodes[leader].Disk.FilesOf(Group) is { IsUnsynced: false, Latest: not null });
        _cluster.Restart(leader);
        Await(() => _cluster.Ask(leader, "replica", GetReplicaStatus.Instance).Count > 0);
        Assert.True(Status(leader).SnapshotSlot >= executed);
        AssertRecovers();

        ReplicaStatus Status(string node) => (ReplicaStatus)_cluster.Ask(node, "replica", GetReplicaStatus.Instance).Single();
    }
}
