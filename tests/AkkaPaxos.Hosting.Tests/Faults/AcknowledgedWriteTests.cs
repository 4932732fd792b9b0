using System.Diagnostics;
using System.Text;
using Xunit.Abstractions;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>
/// Three <see cref="LedgerService"/> processes go through storage faults, bugs in user code and deploys under continuous writes. After
/// each fault, every node must have every acknowledged write (U1), and none may have been told to give up its disk (U2).
/// </summary>
[Trait("Cost", "process")]
public sealed class AcknowledgedWriteTests : IAsyncLifetime
{
    private const string EntityGroup = "accounts-1", OtherEntityGroup = "accounts-2";
    private const int DiskMegabytes = 160;

    private readonly ITestOutputHelper _output;
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private readonly SmallDisks _disks = new();
    private readonly LedgerNode[] _nodes;
    private readonly LedgerWorkload _workload;
    private Release _release = new();
    private string _account = ""; // an entity of EntityGroup that is written continuously
    private bool _hasPassed;

    public AcknowledgedWriteTests(ITestOutputHelper output)
    {
        var ports = Ports.Free(3);
        _output = output;
        _nodes = [.. Enumerable.Range(1, 3).Select(id => new LedgerNode(id, ports, _folder))];
        _workload = new LedgerWorkload(_nodes);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (!_hasPassed)
            foreach (var node in _nodes)
                _output.WriteLine($"status of node {node.Id}: {(await node.CallAsync(Verb.Status)).Text}");
        await OnAll(node => node.KillAsync());
        foreach (var node in _nodes) TestLogs.Append(TestLogs.FileOf($"node-{node.Id}"), string.Join('\n', node.Log));
        _disks.Dispose();
        Directory.Delete(_folder, recursive: true);
        await _workload.PauseAsync();
    }

    [Fact]
    public Task Acknowledged_writes_survive_a_flipped_bit_and_a_crash_with_a_changed_setting() =>
        RunAsync(FlipBit, KillAllAndChangeSetting);

    [FactWhereMountingIsPermitted]
    [Trait("Cost", "full")]
    public Task Acknowledged_writes_survive_all_faults()
    {
        foreach (var node in _nodes) _disks.Mount(node.DataDirectory, $"{DiskMegabytes}m");
        return RunAsync(ThrowInQuery, FillFollowerDiskDuringReads, FillLeaderDisk, FlipBit, KillAllAndChangeSetting,
            StopAllWhileIdleAndChangeSetting, DeployAdditionsNodeByNode, LoseDataInRestore, ThrowInApplyAndDeployFix, WipeNode);
    }

    // Under writes the replicas stop at different slots, and those behind must not execute the rest with the new setting.
    [Fact]
    [Trait("Cost", "full")]
    public Task Acknowledged_writes_survive_a_clean_stop_under_load_with_a_changed_setting() =>
        RunAsync(StopInTurnAndChangeSetting, StopAllAndChangeSetting);

    [Fact]
    [Trait("Cost", "full")]
    public Task An_embedded_node_replaces_corrupt_stores_under_load() => RunAsync(CorruptJournal, CorruptSnapshots);

    private Task CorruptJournal() => Corrupt(_nodes[0], "log", "*");

    private Task CorruptSnapshots() => Corrupt(_nodes[1], "", "snapshots.db*");

    private async Task Corrupt(LedgerNode node, string directory, string files)
    {
        await SaveSnapshots();
        await node.KillAsync();
        foreach (var file in Directory.GetFiles(Path.Combine(node.DataDirectory, directory), files))
        {
            await using var stream = File.OpenWrite(file);
            stream.Write(Enumerable.Repeat((byte)0x5a, 512).ToArray());
        }
        node.Start(_release);
        await node.WaitForHealthAsync("Healthy");
        Assert.Single(Directory.GetDirectories(node.DataDirectory, "set-aside-*"));
    }

    private async Task RunAsync(params Func<Task>[] faults)
    {
        var elapsed = Stopwatch.StartNew();
        foreach (var step in faults.Prepend(StartService))
        {
            _output.WriteLine($"{elapsed.Elapsed.TotalSeconds:F0} s, {_workload.Count} acknowledged writes: {step.Method.Name}");
            await step();
            await _workload.WaitForWritesAsync(_nodes, _workload.Targets);
            await _workload.VerifyAsync();
            await AssertDisksAreKept();
            await OnAll(node => node.WaitForHealthAsync(step == LoseDataInRestore ? "Degraded" : "Healthy"));
        }
        _hasPassed = true;
    }

    private async Task StartService()
    {
        StartAll(_release);
        _account = await FindAccount("busy", EntityGroup);
        _workload.Add("orders", "shop/carts", "shop/stock", _account, await FindAccount("busy", OtherEntityGroup));
    }

    private async Task ThrowInQuery()
    {
        foreach (var node in _nodes)
            foreach (var target in _workload.Targets)
                Assert.Matches("^QueryFailedException: .*unknown query", (await node.CallAsync(Verb.Read, target, "nonsense")).Text);
    }

    private async Task FillFollowerDiskDuringReads()
    {
        var reports = await _nodes[0].StatusAsync(groups => groups.All(g => g.Leader > 0));
        var follower = _nodes.First(node => !reports.Any(g => g.Leader == node.Id && g.Group is (EntityGroup or OtherEntityGroup)));
        // Otherwise a write would meet the full disk before any read does.
        await _workload.PauseAsync();
        // More uncommitted pages than SQLite caches, so that even a read has to write some of them. Each row fills one page.
        await SaveSnapshots();
        foreach (var batch in Enumerable.Range(0, 1600).Chunk(100))
            await Task.WhenAll(batch.Select(i => _workload.WriteAsync(follower, $"accounts/page-{i}", new string('x', 3_000))));
        var logged = follower.Log.Count;
        var filler = FillDisk(follower);
        var reads = _workload.VerifyIfAnsweredAsync(follower);
        // The background scrub may have written those pages already, and then the reads succeed.
        await Eventually.Holds(() => reads.IsCompleted || HasLoggedFullDisk(follower, logged, "accounts"));
        _output.WriteLine($"a read met the full disk: {HasLoggedFullDisk(follower, logged, "accounts")}");
        _workload.Resume();
        await GrowStateUntilDiskIsFull(follower, logged);
        await _workload.WaitForWritesAsync(_nodes.Except([follower]), _workload.Targets);
        File.Delete(filler);
        await reads;
    }

    private async Task FillLeaderDisk()
    {
        var leader = _nodes[LeaderOfEntities(await _nodes[0].StatusAsync(groups => LeaderOfEntities(groups) > 0)) - 1];
        var others = _nodes.Except([leader]).ToArray();
        var logged = leader.Log.Count;
        var filler = FillDisk(leader);
        await GrowStateUntilDiskIsFull(leader, logged);
        await others[0].StatusAsync(groups => others.Any(node => node.Id == LeaderOfEntities(groups)));
        await _workload.WaitForWritesAsync(others, _workload.Targets, count: 10);
        File.Delete(filler);
    }

    private async Task FlipBit()
    {
        var node = _nodes[0];
        var entry = await _workload.WriteAsync(node, await FindAccount("idle", EntityGroup), "balance=100");
        // No peer saves another snapshot while the node is down, so it cannot replace its files without having read them.
        await SaveSnapshots();
        await node.StopAsync();
        var flipped = 0;
        foreach (var file in Directory.GetFiles(node.DataDirectory, "state.db", SearchOption.AllDirectories))
        {
            var (bytes, wanted) = (await File.ReadAllBytesAsync(file), Encoding.UTF8.GetBytes(entry));
            // Free pages may hold stale copies of the row.
            for (; bytes.AsSpan().IndexOf(wanted) is >= 0 and var at; flipped++) bytes[at + wanted.Length - 3] ^= 8; // balance=900
            await File.WriteAllBytesAsync(file, bytes);
        }
        Assert.NotEqual(0, flipped);
        var logged = node.Log.Count;
        node.Start(_release);
        await _workload.VerifyAsync();
        await Eventually.Holds(() => node.Log.Skip(logged).Any(line => line.Contains($"rebuilding the state of group {EntityGroup}")));
        Assert.Single(Directory.GetDirectories(node.DataDirectory, "*.damaged"));
    }

    private async Task KillAllAndChangeSetting()
    {
        // A replay is verified against digests, which reach the journal along with later writes.
        await SaveSnapshots();
        await _workload.WaitForWritesAsync(_nodes, _workload.Targets, count: 10);
        await OnAll(node => node.KillAsync());
        StartAll(_release with { Prefix = "new-" });
        await OnAll(async node =>
        {
            foreach (var group in await node.StatusAsync(groups => groups.All(g => g.Failure is not null)))
                Assert.Matches("this release or configuration executes .* differently .* previous release", group.Failure);
            await node.WaitForHealthAsync("Unhealthy");
            foreach (var target in _workload.Targets)
                Assert.StartsWith("NodeFailedException", (await node.CallAsync(Verb.Read, target)).Text);
        });
        await AssertDisksAreKept();
        await OnAll(node => node.StopAsync());
        StartAll(_release);
    }

    private async Task StopAllWhileIdleAndChangeSetting()
    {
        await _workload.PauseAsync();
        await _workload.VerifyAsync(); // every node has now executed every write
        await StopAllAndChangeSetting();
        _workload.Resume();
    }

    private async Task StopAllAndChangeSetting()
    {
        await OnAll(node => node.StopAsync());
        StartAll(_release = _release with { Prefix = $"next-{_release.Prefix}" });
        await OnAll(node => node.StatusAsync(groups => groups.All(g => g.Leader > 0 || g.Failure is not null)));
        await OnAll(_workload.VerifyIfAnsweredAsync);
        await OnAll(async node => Assert.StartsWith(_release.Prefix, await _workload.WriteAsync(node, "orders")));
    }

    // Node 1 acknowledges writes for as long as node 2 votes, and it is the last to come back.
    private async Task StopInTurnAndChangeSetting()
    {
        for (var i = 2; i >= 0; i--) await _nodes[i].StopAsync();
        _release = _release with { Prefix = $"next-{_release.Prefix}" };
        foreach (var node in _nodes[1..]) node.Start(_release);
        await _workload.WaitForWritesAsync(_nodes[1..], _workload.Targets);
        await Task.WhenAll(_nodes[1..].Select(_workload.VerifyIfAnsweredAsync));
        _nodes[0].Start(_release);
    }

    private async Task DeployAdditionsNodeByNode()
    {
        _release = _release with { HasAdditions = true };
        foreach (var node in _nodes)
        {
            await node.StopAsync();
            node.Start(_release);
            // The node cannot be healthy before its peers have the new group too.
            await _workload.WaitForWritesAsync(_nodes, _workload.Targets);
            await node.StatusAsync(groups => groups.All(g => g.Group == "access" || g.Problem is null));
        }
        _workload.Add("access", "shop/bills");
    }

    private async Task LoseDataInRestore()
    {
        await _workload.WriteAsync(_nodes[0], "orders", Ledger.Forgotten);
        await OnAll(async node =>
        {
            await node.RetryAsync(Verb.Read, "orders");
            Assert.StartsWith("SnapshotFailedException", (await node.CallAsync(Verb.SaveSnapshot)).Text);
            Assert.Contains($"{typeof(Ledger)}.Restore", await node.WaitForHealthAsync("Degraded"));
        });
    }

    private async Task ThrowInApplyAndDeployFix()
    {
        Assert.False((await _nodes[0].CallAsync(Verb.Write, _account, Account.Poison)).IsSuccess);
        await OnAll(async node =>
        {
            var reports = await node.StatusAsync(groups => groups.Any(g => g.Failure is not null));
            var stopped = Assert.Single(reports, g => g.Failure is not null);
            Assert.Equal(EntityGroup, stopped.Group);
            Assert.Matches("failed in slot .*malformed operation", stopped.Failure);
            Assert.StartsWith("NodeFailedException", (await node.CallAsync(Verb.Read, _account)).Text);
            Assert.DoesNotContain("data directory", await node.WaitForHealthAsync("Unhealthy"));
        });
        await _workload.WaitForWritesAsync(_nodes, _workload.Targets.Except([_account]), count: 30);
        await AssertDisksAreKept();
        await OnAll(node => node.StopAsync());
        StartAll(_release = _release with { IsFixed = true });
    }

    private async Task WipeNode()
    {
        var node = _nodes[2];
        await SaveSnapshots();
        await node.KillAsync();
        foreach (var folder in Directory.GetDirectories(node.DataDirectory)) Directory.Delete(folder, recursive: true);
        foreach (var file in Directory.GetFiles(node.DataDirectory)) File.Delete(file);
        node.Start(_release);
    }

    private async Task AssertDisksAreKept()
    {
        foreach (var node in _nodes)
        {
            Assert.DoesNotContain(await node.StatusAsync(_ => true), g => g.IsDiskLost || g.Problem?.Contains("data directory") == true);
            Assert.DoesNotContain(node.Log, line => line.Contains("move its data directory"));
        }
    }

    private void StartAll(Release release)
    {
        foreach (var node in _nodes) node.Start(release);
    }

    private Task OnAll(Func<LedgerNode, Task> action) => Task.WhenAll(_nodes.Select(action));

    private Task SaveSnapshots() => OnAll(node => node.RetryAsync(Verb.SaveSnapshot));

    private async Task<string> FindAccount(string name, string group)
    {
        for (var i = 0; ; i++)
            if (await _nodes[0].RetryAsync(Verb.GroupOf, $"accounts/{name}-{i}") == group) return $"accounts/{name}-{i}";
    }

    private static int LeaderOfEntities(GroupReport[] groups) => groups.Single(g => g.Group == EntityGroup).Leader;

    // The state files have to outgrow SQLite's cache and the space that they already have.
    private async Task GrowStateUntilDiskIsFull(LedgerNode full, int logged)
    {
        var other = _nodes[full.Id % 3];
        for (var i = 0; !HasLoggedFullDisk(full, logged, EntityGroup); i++)
        {
            Assert.True(i < 100, $"the replica of node {full.Id} does not report the full disk");
            await _workload.WriteAsync(other, await FindAccount($"growing-{i}", EntityGroup), new string('x', 200_000));
        }
    }

    private static bool HasLoggedFullDisk(LedgerNode node, int skip, string group) =>
        node.Log.Skip(skip).Any(line => line.Contains(group) && line.Contains("replica") && line.Contains("disk is full"));

    /// <summary>Takes all free space of a node's small disk, and returns the file that holds it.</summary>
    private static string FillDisk(LedgerNode node)
    {
        var path = Path.Combine(node.DataDirectory, "filler");
        using var file = new FileStream(path, FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 0);
        var block = new byte[1 << 20];
        Assert.Throws<IOException>(() =>
        {
            for (var i = 0; i <= DiskMegabytes; i++) file.Write(block);
        });
        return path;
    }
}
