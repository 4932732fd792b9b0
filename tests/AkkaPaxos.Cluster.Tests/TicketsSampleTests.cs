using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using AkkaPaxos.Cli;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>The Tickets sample on five processes that know only seed nodes, with Akka's default split brain resolver.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "placement")]
public sealed class TicketsSampleTests(ITestOutputHelper output) : RealProcesses
{
    private const int Size = 5;
    private const string Started = "The reporter has started", Stopped = "The reporter has stopped";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    private readonly List<SampleNode> _created = [];
    private readonly Stopwatch _clock = new();
    private ImmutableList<SampleNode> _nodes = []; // those of them that have not been retired

    [FactWhereNamespacesArePermitted]
    public async Task Rolling_deployment_introduces_it_and_every_node_is_replaced_at_a_new_address_with_an_empty_disk()
    {
        var sample = await SampleNode.BuildAsync("Tickets");
        var before = await SampleNode.BuildAsync("TicketsBefore", "tests");
        using var network = new NetworkNamespaces(Size);
        await RunAsync(before, network.Hosts, hasPaxos: false, async load =>
        {
            foreach (var node in Enumerable.Reverse(_nodes))
            {
                await node.StopAsync("TERM", Timeout);
                node.Release = sample;
                StartWithRunningSeeds(node);
                if (node == _nodes[^1]) await InitializeAsync(node);
                await WaitUntilReadyAsync(node);
            }
            await WaitForSalesAsync(load);
            foreach (var node in _nodes)
            {
                await DrainAsync(node);
                await node.StopAsync("TERM", Timeout);
                node.Wipe();
                node.MoveTo(network.ChangeAddress(node.Local));
                await RejoinAsync(node);
            }
        });
    }

    [FactWhereNamespacesArePermitted]
    public async Task Kills_and_a_partition_sell_no_seat_twice_and_run_no_two_singletons()
    {
        var sample = await SampleNode.BuildAsync("Tickets");
        using var network = new NetworkNamespaces(Size);
        await RunAsync(sample, network.Hosts, hasPaxos: true, async load =>
        {
            await WaitForSalesAsync(load);
            var killed = await FindReporterAsync();
            await KillAsync(killed);
            await FindReporterAsync();
            await RejoinAsync(killed);

            // The resolver stops the minority. Its singleton loses its lease whether or not that happens in time.
            var isolated = await FindReporterAsync();
            Log($"Cut off node {isolated}");
            network.Isolate(isolated.Local, _nodes.Select(node => node.Local));
            await WaitAsync("no other node has started the reporter", async () => await FindReporterAsync() != isolated);
            await WaitAsync($"node {isolated} still runs", () => Task.FromResult(isolated.UnexpectedExitCode is not null));
            network.Heal();
            await RejoinAsync(isolated);
            await WaitForSalesAsync(load);

            var leader = (await StatusAsync(_nodes[0])).Groups.Single(group => group.Name == "default").Leader;
            foreach (var node in _nodes)
                if ((await StatusAsync(node)).Node == leader) killed = node;
            await KillAsync(killed);
            await RejoinAsync(killed);
        });
    }

    [Fact]
    public async Task Scaling_in_and_replacing_all_machines_twice_needs_only_readiness_and_SIGTERM()
    {
        var sample = await SampleNode.BuildAsync("Tickets");
        await RunAsync(sample, Enumerable.Range(0, Size).Select(_ => OwnAddress()), hasPaxos: true, async load =>
        {
            await WaitForSalesAsync(load);
            // Every shard would stop if the leases lost their majority.
            var voters = (await StatusAsync(_nodes[0])).Groups.Single(group => group.Name == Placement.ClusterMap.LeaseGroup).Replicas;
            List<SampleNode> holders = [];
            foreach (var node in _nodes)
                if ((await StatusAsync(node)).Node is var id && voters.Any(voter => voter.Node == id)) holders.Add(node);
            await RetireAsync(holders[0], holders[1]);
            await WaitForSalesAsync(load);

            for (var round = 0; round < 2; round++)
            {
                foreach (var old in _nodes)
                {
                    await RejoinAsync(Create(OwnAddress(), sample));
                    await RetireAsync(old);
                }
                await WaitForSalesAsync(load);
            }
        });
    }

    private async Task RunAsync(string release, IEnumerable<LocalHost> hosts, bool hasPaxos, Func<TicketsLoad, Task> operate)
    {
        foreach (var host in hosts) Create(host, release);
        try
        {
            _clock.Start();
            foreach (var node in _nodes) node.StartInOwnSystem("tickets", _nodes.Take(3));
            if (hasPaxos) await InitializeAsync(_nodes[0]);
            foreach (var node in _nodes) await WaitUntilReadyAsync(node);
            await FindReporterAsync();
            var load = new TicketsLoad(() => _nodes);
            await using (load)
            {
                await operate(load);
                await WaitForSalesAsync(load);
            }
            await FindReporterAsync();
            AssertReportersTookTurns();
            await AssertEachSeatHasOneOwnerAsync(load);
        }
        finally
        {
            _created.ForEach(node => node.Dispose());
        }
    }

    private SampleNode Create(LocalHost host, string release)
    {
        var number = _created.Count + 1;
        _created.Add(new(number, host, Path.Combine(Folder, $"node{number}"), release));
        _nodes = _nodes.Add(_created[^1]);
        return _created[^1];
    }

    // Its seed nodes are running members, as a discovery would return.
    private void StartWithRunningSeeds(SampleNode node)
    {
        Log($"Start node {node}");
        node.StartInOwnSystem("tickets", _nodes.Except([node]).TakeLast(3));
    }

    private Task RejoinAsync(SampleNode node)
    {
        StartWithRunningSeeds(node);
        return WaitUntilReadyAsync(node);
    }

    private Task InitializeAsync(SampleNode node) => WaitAsync($"init fails at node {node}",
        async () => (await node.SendAsync(HttpMethod.Post, "/paxos/placement/init", Timeout)).IsSuccess);

    /// <summary>Sends SIGTERM to nodes at the same moment, and deletes their disks.</summary>
    private async Task RetireAsync(params SampleNode[] nodes)
    {
        Log($"Stop node {string.Join(" and ", nodes.AsEnumerable())}");
        await Task.WhenAll(nodes.Select(async node =>
        {
            await node.StopAsync("TERM", Timeout);
            node.Wipe();
            Log($"Node {node} has exited");
        }));
        _nodes = _nodes.RemoveRange(nodes);
    }

    private async Task WaitUntilReadyAsync(SampleNode node)
    {
        await WaitAsync($"node {node} is not ready", async () =>
            node.UnexpectedExitCode is not null || (await node.SendAsync(HttpMethod.Get, "/readyz")).IsSuccess);
        Assert.True(node.UnexpectedExitCode is null, $"Node {node} has exited:\n{File.ReadAllText(node.Local.LogFile)}");
        Log($"Node {node} is ready");
    }

    private async Task KillAsync(SampleNode node)
    {
        Log($"Kill node {node}");
        await node.StopAsync("KILL", Timeout);
        await File.AppendAllTextAsync(node.Local.LogFile, $"\n{DateTime.Now:HH:mm:ss.fff} killed: {Stopped}\n");
    }

    private async Task DrainAsync(SampleNode node)
    {
        var id = (await StatusAsync(node)).Node;
        await WaitAsync($"node {node} cannot be drained",
            async () => (await node.SendAsync(HttpMethod.Post, $"/paxos/placement/drain?node={id}")).IsSuccess);
        await WaitAsync($"node {node} is not drained",
            async () => (await StatusAsync(node)).Nodes.Any(one => one.Id == id && one.State == PlacedNodeState.Drained));
        Log($"Node {node} is drained");
    }

    private async Task<PlacementStatus> StatusAsync(SampleNode node)
    {
        var response = (IsSuccess: false, Body: "");
        await WaitAsync($"node {node} reports no status",
            async () => (response = await node.SendAsync(HttpMethod.Get, "/paxos/placement")).IsSuccess);
        return JsonSerializer.Deserialize<PlacementStatus>(response.Body, JsonSerializerOptions.Web)!;
    }

    private Task WaitForSalesAsync(TicketsLoad load)
    {
        var wanted = load.Sales.Count + 10;
        return WaitAsync("no seats are sold", () => Task.FromResult(load.Sales.Count >= wanted));
    }

    private async Task<SampleNode> FindReporterAsync()
    {
        SampleNode? running = null;
        await WaitAsync("no reporter runs",
            () => Task.FromResult((running = _nodes.Find(node => ReporterEvents(node).LastOrDefault().IsStart)) is not null));
        return running!;
    }

    // The log has only the time of day, so that is counted from a moment before the test.
    private IEnumerable<(TimeSpan At, SampleNode Node, bool IsStart)> ReporterEvents(SampleNode node)
    {
        var origin = TimeOnly.FromDateTime(DateTime.Now - _clock.Elapsed).AddMinutes(-1);
        return from line in Regex.Matches(File.ReadAllText(node.Local.LogFile), $@"^(\S+) .*({Started}|{Stopped})", RegexOptions.Multiline)
               select (TimeOnly.Parse(line.Groups[1].Value, CultureInfo.InvariantCulture) - origin, node, line.Groups[2].Value == Started);
    }

    private void AssertReportersTookTurns()
    {
        var events = _created.SelectMany(ReporterEvents).OrderBy(change => (change.At, change.IsStart)).ToList();
        SampleNode? running = null;
        foreach (var (at, node, isStart) in events)
        {
            Assert.False(isStart && running is not null, $"Node {node} started its reporter at {at}, while that of node {running} ran.");
            if (isStart) running = node;
            else if (running == node) running = null;
        }
        Log($"The reporter ran on nodes {string.Join(", ", events.Where(change => change.IsStart).Select(change => change.Node))}");
        Assert.True(events.Count(change => change.IsStart) >= 3, "The reporter has hardly moved.");
    }

    // A stranger asks first: if a sale were lost, its customer would get the seat again, and hide that.
    private async Task AssertEachSeatHasOneOwnerAsync(TicketsLoad load)
    {
        Assert.DoesNotContain(load.Sales.CountBy(sale => sale.Seat), seat => seat.Value > 1);
        await Parallel.ForEachAsync(load.Sales, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (sale, _) =>
        {
            Assert.False(await BuyAsync(sale.Seat, "stranger"), $"The sale of seat {sale.Seat} is lost.");
            Assert.True(await BuyAsync(sale.Seat, sale.Customer), $"Seat {sale.Seat} has another owner than {sale.Customer}.");
        });
        Log($"{load.Sales.Count} seats were sold once each");
    }

    private async Task<bool> BuyAsync(int seat, string customer)
    {
        bool? isSold = null;
        await WaitAsync($"seat {seat} gets no answer",
            async () => (isSold = await TicketsLoad.TryBuyAsync(_nodes[seat % _nodes.Count], seat, customer)) is not null);
        return isSold!.Value;
    }

    private async Task WaitAsync(string otherwise, Func<Task<bool>> condition)
    {
        for (var waited = Stopwatch.StartNew(); !await condition(); await Task.Delay(300))
            if (waited.Elapsed > Timeout)
                Assert.Fail(string.Join('\n', _nodes.SelectMany(node => File.ReadLines(node.Local.LogFile).TakeLast(10)
                    .Prepend($"Node {node}:")).Prepend($"After {Timeout.TotalSeconds} s, {otherwise}.")));
    }

    private void Log(string text) => output.WriteLine($"{_clock.Elapsed.TotalSeconds,4:0} s  {text}");
}
