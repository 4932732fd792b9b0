using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// For ten minutes, a random operator restarts, partitions, readdresses, wipes and drains five instances of the Bank sample under load.
/// After each step the cluster must become healthy without help, with every acknowledged deposit exactly once. No process may exit by
/// itself.
/// </summary>
/// <remarks>
/// AKKAPAXOS_OPERATOR_SEED replays the steps of a run, but not its timing or node ids. AKKAPAXOS_OPERATOR_SECONDS changes its length.
/// <see cref="TestLogs"/> keeps the steps and the nodes' logs. AKKAPAXOS_BANK names another Bank.dll, such as a precompiled one.
/// </remarks>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "operator")]
public sealed class RandomOperatorTests(ITestOutputHelper output) : RealProcesses
{
    private const int Size = 5;

    private static readonly int Seed = Variable("AKKAPAXOS_OPERATOR_SEED") ?? Random.Shared.Next();
    private static readonly TimeSpan Length = TimeSpan.FromSeconds(Variable("AKKAPAXOS_OPERATOR_SECONDS") ?? 600);
    private static readonly TimeSpan RepairAfter = TimeSpan.FromSeconds(20);

    // A failed move is cancelled after two minutes, and its receiver gets no groups for two more.
    private static readonly TimeSpan RecoveryTimeout = TimeSpan.FromMinutes(5);

    // No draw may depend on timing or on the cluster's state, or a seed would not replay.
    private readonly Random _random = new(Seed);
    private readonly List<SampleNode> _nodes = [];
    private readonly Dictionary<string, string> _accountByGroup = [];

    [FactWhereNamespacesArePermitted]
    public async Task Cluster_recovers_from_every_step_with_each_acknowledged_write_once()
    {
        Log($"AKKAPAXOS_OPERATOR_SEED={Seed}");
        var program = Environment.GetEnvironmentVariable("AKKAPAXOS_BANK") is { Length: > 0 } named ? named
            : await SampleNode.BuildAsync("Bank");
        using var network = new NetworkNamespaces(Size);
        _nodes.AddRange(network.Hosts.Select((host, i) => new SampleNode(i + 1, host, Path.Combine(Folder, $"node{i + 1}"), program)));
        try
        {
            await StartAsync(Choose(Size));
            await WaitUntilHealthyAsync();
            var groups = Parse(await RetryAsync(_nodes[0], HttpMethod.Get, "/paxos/placement")).Groups.Count - 1; // less paxos-placement
            for (var i = 0; _accountByGroup.Count < groups; i++)
                _accountByGroup.TryAdd(await RetryAsync(_nodes[0], HttpMethod.Get, $"/accounts/account-{i}/group"), $"account-{i}");
            await OperateAsync(network);
        }
        finally
        {
            _nodes.ForEach(node => node.Dispose());
        }
    }

    private async Task OperateAsync(NetworkNamespaces network)
    {
        await using var load = new BankLoad(_nodes, _accountByGroup.Values);
        await WaitUntilAllGroupsServeAsync(load);
        Func<Task>[] steps = [RestartAsync, () => PartitionAsync(network, load), () => ReaddressAsync(network), WipeAsync, DrainAsync];
        var clock = Stopwatch.StartNew();
        for (var i = 0; i < steps.Length || clock.Elapsed < Length; i++)
        {
            if (i % steps.Length == 0) _random.Shuffle(steps);
            await steps[i % steps.Length]();
            await WaitUntilAllGroupsServeAsync(load);
            await WaitUntilHealthyAsync();
            await WaitAsync(() => load.AuditAsync(_nodes[i % Size]));
            Log($"  healthy; {load.Acknowledged} of {load.LastNumber} deposits were acknowledged");
        }
        await load.StopAsync();
        foreach (var node in _nodes) await WaitAsync(() => load.AuditAsync(node));
    }

    private async Task RestartAsync()
    {
        var nodes = Choose(_random.Next(1, Size + 1));
        var downtime = _random.Next(3) == 0 ? UpTo(2 * RepairAfter) : TimeSpan.Zero;
        Log($"Restart {Names(nodes)} after {downtime.TotalSeconds:0} s");
        await StopAsync(nodes);
        await Task.Delay(downtime);
        await StartAsync(nodes);
    }

    private async Task PartitionAsync(NetworkNamespaces network, BankLoad load)
    {
        var (minority, duration) = (Choose(_random.Next(1, 3)), UpTo(3 * RepairAfter));
        Log($"Cut off {Names(minority)} for at least {duration.TotalSeconds:0} s");
        foreach (var node in minority) network.Isolate(node.Local, _nodes.Except(minority).Select(other => other.Local));
        // Each group has a majority on one of the two sides, and the load reaches both.
        await Task.WhenAll(Task.Delay(duration), WaitUntilAllGroupsServeAsync(load));
        Log("  heal");
        network.Heal();
    }

    private async Task ReaddressAsync(NetworkNamespaces network)
    {
        var nodes = Choose(_random.Next(1, Size + 1));
        Log($"Change the addresses of {Names(nodes)}");
        await StopAsync(nodes);
        foreach (var node in nodes) node.MoveTo(network.ChangeAddress(node.Local));
        await StartAsync(nodes);
    }

    // Two nodes would be the majority of some group. A wiped node returns with a new id, and the groups of the old id are repaired.
    private async Task WipeAsync()
    {
        var nodes = Choose(_random.Next(1, Size + 1));
        var wiped = nodes[_random.Next(nodes.Length)];
        Log($"Restart {Names(nodes)}, and wipe {wiped}");
        await StopAsync(nodes);
        wiped.Wipe();
        await StartAsync(nodes);
    }

    private async Task DrainAsync()
    {
        var (drained, via, isInterrupted) = (Choose(1)[0], Choose(1)[0], _random.Next(2) == 0);
        Log($"Drain {drained} through {via}{(isInterrupted ? ", with a restart meanwhile" : "")}");
        var id = Parse(await RetryAsync(drained, HttpMethod.Get, "/paxos/placement")).Node;
        await RetryAsync(via, HttpMethod.Post, $"/paxos/placement/drain?node={id}");
        if (isInterrupted)
        {
            // The drained node keeps running, because its drain would be forgotten if it were gone for RepairAfter.
            SampleNode[] others = [.. Choose(_random.Next(2, Size + 1)).Where(node => node != drained)];
            await Task.Delay(UpTo(TimeSpan.FromSeconds(5)));
            await StopAsync(others);
            await StartAsync(others);
        }
        await WaitAsync(() => CheckStatusAsync(via, status =>
            status.Nodes.Any(node => node.Id == id && node.State == PlacedNodeState.Drained) ? null : $"node {drained} is not drained"));
        Log("  undo the drain");
        await RetryAsync(via, HttpMethod.Post, $"/paxos/placement/undrain?node={id}");
    }

    private Task StopAsync(SampleNode[] nodes)
    {
        var signal = _random.Next(2) == 0 ? "KILL" : "TERM";
        Log($"  send SIG{signal} to {Names(nodes)}");
        return Task.WhenAll(nodes.Select(node => node.StopAsync(signal, Patience)));
    }

    private async Task StartAsync(SampleNode[] nodes)
    {
        foreach (var node in nodes)
        {
            await Task.Delay(UpTo(TimeSpan.FromSeconds(3)));
            Log($"  start {node} at {node.Local.Host.Address}");
            node.Start(seeds: _nodes.Take(3), RepairAfter);
        }
    }

    private Task WaitUntilAllGroupsServeAsync(BankLoad load)
    {
        var number = load.LastNumber;
        return WaitAsync(() => Task.FromResult(_accountByGroup.Where(pair => !load.HasServedSince(pair.Value, number))
            .Select(pair => $"group {pair.Key} acknowledges no deposit").FirstOrDefault()));
    }

    private Task WaitUntilHealthyAsync() => WaitAsync(async () =>
    {
        foreach (var node in _nodes)
        {
            if (await CheckStatusAsync(node, WhyUnhealthy) is { } problem) return problem;
            if (await node.SendAsync(HttpMethod.Get, "/paxos/readyz") is (false, var body)) return $"node {node} is not ready: {body}";
        }
        return null;
    });

    private static string? WhyUnhealthy(PlacementStatus status)
    {
        if (status.Groups.FirstOrDefault(group => group.State != PlacedGroupState.Healthy || group.IsMoving) is { } unsettled)
            return $"group {unsettled.Name} is {unsettled.State}{(unsettled.IsMoving ? " and moving" : "")}";
        var hosts = status.Nodes.Count(node => node is { State: PlacedNodeState.Active, IsReachable: true, Groups: > 0 });
        return hosts == Size ? null : $"{hosts} active nodes are reachable and hold groups";
    }

    private static async Task<string?> CheckStatusAsync(SampleNode node, Func<PlacementStatus, string?> findProblem)
    {
        var (isSuccess, body) = await node.SendAsync(HttpMethod.Get, "/paxos/placement");
        if (!isSuccess) return $"node {node} reports no placement: {body}";
        var status = Parse(body);
        return findProblem(status) is { } problem ? string.Join("; ", [$"at node {node}, {problem}", .. status.Problems]) : null;
    }

    private async Task<string> RetryAsync(SampleNode node, HttpMethod method, string path)
    {
        var response = (IsSuccess: false, Body: "");
        await WaitAsync(async () =>
            (response = await node.SendAsync(method, path)).IsSuccess ? null : $"{path} fails at node {node}: {response.Body}");
        return response.Body;
    }

    /// <summary>Polls until there is no problem. Fails at once if a process has exited by itself.</summary>
    private async Task WaitAsync(Func<Task<string?>> findProblem)
    {
        var (waited, sinceLog) = (Stopwatch.StartNew(), Stopwatch.StartNew());
        while (true)
        {
            var problem = await findProblem();
            if (_nodes.Find(node => node.UnexpectedExitCode is not null) is { } exited)
                await FailAsync($"a process exited by itself with code {exited.UnexpectedExitCode}: {LogTail(exited.Local)}");
            if (problem is null) return;
            if (waited.Elapsed > RecoveryTimeout) await FailAsync($"after {RecoveryTimeout.TotalMinutes} minutes, {problem}");
            if (sinceLog.Elapsed > RepairAfter)
            {
                Log($"  waiting: {problem}");
                sinceLog.Restart();
            }
            await Task.Delay(TimeSpan.FromSeconds(1));
        }
    }

    private async Task FailAsync(string problem)
    {
        foreach (var node in _nodes)
            TestLogs.Append(TestLogs.FileOf($"placement{node}"), (await node.SendAsync(HttpMethod.Get, "/paxos/placement")).Body);
        Assert.Fail($"With AKKAPAXOS_OPERATOR_SEED={Seed}, {problem}");
    }

    private SampleNode[] Choose(int count)
    {
        var nodes = _nodes.ToArray();
        _random.Shuffle(nodes);
        return nodes[..count];
    }

    private TimeSpan UpTo(TimeSpan max) => max * _random.NextDouble();

    private void Log(string text)
    {
        var line = $"{DateTime.Now:HH:mm:ss.fff} {text}";
        output.WriteLine(line);
        TestLogs.Append(TestLogs.FileOf("operator"), line);
    }

    private static string Names(IEnumerable<SampleNode> nodes) => string.Join(", ", nodes);

    private static PlacementStatus Parse(string json) => JsonSerializer.Deserialize<PlacementStatus>(json, JsonSerializerOptions.Web)!;

    private static int? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? int.Parse(value, CultureInfo.InvariantCulture) : null;
}
