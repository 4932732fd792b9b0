using System.Collections.Concurrent;
using Akka.Actor;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting.Tests.Placement;

public sealed record Deposit(int Number) : ICommand<int>;

public sealed record GetDeposits : IQuery<int[]>;

/// <summary>Remembers how often each deposit was executed, so that lost and repeated ones both show.</summary>
public class Account : ReplicatedEntity
{
    public Account()
    {
        var deposits = Map<int, int>("deposits");
        Command<Deposit, int>((deposit, _) => deposits[deposit.Number] = deposits.GetValueOrDefault(deposit.Number) + 1);
        Query<GetDeposits, int[]>(_ => [.. deposits.SelectMany(deposit => Enumerable.Repeat(deposit.Key, deposit.Value))]);
    }
}

public sealed class AccountOnDisk : Account, IStoredOnDisk;

/// <summary>Hosts in this process that place accounts. They are numbered from 1, and the first three are the seed nodes.</summary>
internal class PlacedCluster : IAsyncDisposable
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly int[] _ports = Ports.Free(9);
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-placement-").FullName;
    private readonly ConcurrentDictionary<int, IHost> _hosts = [];
    private readonly ConcurrentQueue<string> _log = [];

    public int Groups { get; init; } = 4;

    /// <summary>Whether <see cref="Bootstrap"/> regroups the accounts twice, so that their groups' numbers do not start at 1.</summary>
    public bool IsRegrouped { get; init; }

    /// <summary>Settings of every node, as <c>key=value</c>.</summary>
    public string[] Settings { get; init; } = [];

    /// <summary>Whether the nodes bootstrap a placement without a request. They always bootstrap member lists.</summary>
    public bool MayBootstrap { get; set; } = true;

    public string EnvironmentName { get; init; } = Environments.Production;

    /// <summary>The number of seed nodes in the settings of the nodes that start from now on.</summary>
    public int Seeds { get; set; } = 3;

    /// <summary>Declares what a node runs; by default the accounts with three replicas.</summary>
    public Action<PaxosBuilder>? Declare { get; set; }

    public IReadOnlyCollection<string> Log => _log;

    public IReadOnlyList<int> Running => [.. _hosts.Keys.Order()];

    public IHost this[int node] => _hosts[node];

    public string HostAndPort(int node) => $"127.0.0.1:{_ports[node - 1]}";

    public string DataDirectory(int node) => Path.Combine(_folder, $"node-{node}");

    /// <summary>The settings of a node in a cluster that has a member list.</summary>
    public string[] Members(int node, int count) =>
        [$"AkkaPaxos:NodeId={node}", .. Enumerable.Range(1, count).Select(id => $"AkkaPaxos:Members:{id}={HostAndPort(id)}")];

    public string[] SettingsOf(int node) =>
    [
        "Akka:Remote:DotNetty:Tcp:Hostname=127.0.0.1", $"Akka:Remote:DotNetty:Tcp:Port={_ports[node - 1]}",
        .. Enumerable.Range(0, Seeds).Select(index => $"Akka:Cluster:SeedNodes:{index}=akka.tcp://akkapaxos@{HostAndPort(index + 1)}"),
        "Akka:Cluster:SeedNodeTimeout=1s", "Akka:Cluster:PeriodicTasksInitialDelay=100ms", "Akka:Cluster:GossipInterval=200ms",
        "Akka:Cluster:LeaderActionsInterval=200ms", $"AkkaPaxos:DataDirectory={DataDirectory(node)}",
        MayBootstrap ? "AkkaPaxos:Placement:Bootstrap=true" : "AkkaPaxos:Bootstrap=true", .. Settings,
    ];

    public IHost Build(int node, params string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = EnvironmentName });
        builder.Configuration.AddCommandLine([.. SettingsOf(node), .. settings]);
        builder.Logging.AddProvider(new TestLogProvider($"node-{node}", _log));
        var paxos = builder.AddPaxos();
        if (Declare is null) paxos.AddEntities<Account>(options => (options.Name, options.Groups) = ("accounts", Groups));
        else Declare(paxos);
        return builder.Build();
    }

    public async Task Start(int node, params string[] settings) => await (_hosts[node] = Build(node, settings)).StartAsync();

    public Task StartAll(params int[] nodes) => Task.WhenAll(nodes.Select(node => Task.Run(() => Start(node))));

    /// <summary>The name of a group of accounts, by its index in the layout that <see cref="Bootstrap"/> leaves.</summary>
    public string GroupName(int index) => $"accounts-{(IsRegrouped ? 2 * Groups + 1 : 0) + index + 1}";

    /// <summary>Starts nodes 1 to 3 as a new cluster.</summary>
    public async Task Bootstrap()
    {
        if (IsRegrouped)
        {
            // The old groups are erased one call timeout after the switch.
            await Task.WhenAll(Enumerable.Range(1, 3).Select(node => Task.Run(() => Start(node, "AkkaPaxos:CallTimeout=3s"))));
            await SpreadOver(1, 2, 3);
            await Regroup(Groups + 1);
            await Regroup(Groups);
            await SpreadOver(1, 2, 3);
            await Stop(1, 2, 3);
        }
        await StartAll(1, 2, 3);
        // Restarted nodes serve before all have answered each other's probes, and a recovery would count those as absent.
        if (IsRegrouped) await Holds(() => Running.All(node => Node(node).Placement!.State.Locations.Answers.Count == 3));
    }

    public Task Regroup(int groups) => UntilAccepted(() => Placement(1).RegroupAsync("accounts", groups).WaitAsync(Timeout));

    /// <summary>A regrouping is refused until the placement has upgraded, and while a node catches up or a leader changes.</summary>
    public static async Task UntilAccepted(Func<Task> request)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        while (await Record.ExceptionAsync(request) is { } refusal)
        {
            Assert.True(refusal is PlacementRefusedException && !deadline.IsCancellationRequested, $"{refusal}");
            await Task.Delay(200);
        }
    }

    /// <summary>Stops nodes as if they were lost: they do not wait for the repair of their groups.</summary>
    public async Task Stop(params int[] nodes)
    {
        foreach (var node in nodes.Where(node => HasStarted(this[node])))
            await (Node(node).Placement?.PrepareStopAsync(TimeSpan.Zero) ?? Task.CompletedTask);
        await StopGracefully(nodes);

        static bool HasStarted(IHost host) =>
            host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted.IsCancellationRequested;
    }

    /// <summary>Stops nodes at the same moment, as SIGTERM does.</summary>
    public Task StopGracefully(params int[] nodes) => Task.WhenAll(nodes.Select(async node =>
    {
        _hosts.Remove(node, out var host);
        await host!.StopAsync();
        host.Dispose();
        // The node closes its files in a callback for which termination does not wait, and then unlocks the directory.
        await Holds(() => !FolderLock.IsHeld(Path.Combine(DataDirectory(node), FolderLock.Name)));
    }));

    public PaxosNode Node(int node) => NodeExtension.Of(this[node].Services.GetRequiredService<ActorSystem>()).Node;

    public PaxosPlacement Placement(int node) => PaxosPlacement.Get(Node(node).System);

    public bool IsStopping(int node) =>
        this[node].Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested;

    public Task InOneAkkaCluster() => Holds(() =>
        Running.All(node => Node(node).Placement!.State.Members.All.Count(member => member.IsReachable) == Running.Count));

    /// <summary>Null if the node is ready.</summary>
    public async Task<string?> WhyNotReady(int node) => (await Placement(node).Readiness.ExamineAsync(CancellationToken.None)).NotReady;

    public Task Ready(params int[] nodes) =>
        Eventually.Holds(async () => (await Task.WhenAll(nodes.Select(WhyNotReady))).All(why => why is null), Describe);

    public Task NotReady(int node, string reason) =>
        Eventually.Holds(async () => (await WhyNotReady(node))?.Contains(reason) == true, Describe);

    /// <summary>Runs a command of <c>paxos</c> with the settings of a stopped node.</summary>
    public async Task<(int Code, string Text)> Run(int node, string[] command, params string[] settings)
    {
        using var host = Build(node, settings);
        using var text = new StringWriter();
        return (await PaxosCommands.RunAsync(host.Services, command, text, text, CancellationToken.None), $"{text}");
    }

    public ClusterMap? Map(int node) => Node(node).Placement!.State.Map;

    /// <summary>The groups of accounts that run on a node.</summary>
    public string[] Held(int node) =>
        [.. Node(node).Groups.Where(group => group.Settings.PartOf is not null).Select(g => g.Settings.Group)];

    /// <summary>Waits until nothing moves, and these nodes hold even shares of three replicas of each group.</summary>
    public Task SpreadOver(params int[] nodes) => Holds(() =>
    {
        var ids = nodes.Select(node => Node(node).Settings.NodeId).ToHashSet();
        var shares = nodes.Select(node => Held(node).Length).ToList();
        return shares.Sum() == 3 * Groups && shares.Max() - shares.Min() <= 1 && Map(nodes[0]) is { } map
            && map.Sets.Values.All(set => map.GroupsOf(set).All(group => group is { Stage: GroupStage.Established, IsMoving: false }
                && group.Voters.Count == set.Replicas && group.Voters.IsSubsetOf(ids)))
            && !map.Groups.Values.Any(group => group.Departures.Keys.Any(ids.Contains));
    });

    /// <summary>The running nodes that hold a group.</summary>
    public int[] HoldersOf(string group) => [.. Running.Where(node => Node(node).Groups.Any(held => held.Settings.Group == group))];

    /// <summary>Waits until every group has all its replicas on running nodes, and nothing moves.</summary>
    public Task Settled() => Holds(() => Running.Select(node => Node(node).Settings.NodeId).ToList() is var ids && Running.All(node =>
        Map(node) is { Sets.Count: > 1 } map && ids.TrueForAll(id => map.Nodes.GetValueOrDefault(id)?.IsRegistered == true)
        && map.Groups.Values.All(group => group is { Stage: GroupStage.Established, IsMoving: false }
            && group.Voters.Count == map.Sets[group.Set].Replicas && group.Voters.IsSubsetOf(ids)
            && !group.Departures.Keys.Any(ids.Contains))));

    public Task Drain(int node) => Placement(node).DrainAsync(HostAndPort(node)).WaitAsync(Timeout);

    public Task Holds(Func<bool> condition) => Eventually.Holds(condition, Describe);

    public Task<string> Logged(string text) => Holds(() => _log.Any(line => line.Contains(text)))
        .ContinueWith(held => held.IsFaulted ? throw held.Exception : _log.First(line => line.Contains(text)), TaskScheduler.Default);

    public string Describe() => string.Join('\n', Running.SelectMany(node => (string[])
    [
        $"node {node}: {Node(node).Placement?.State.Problem}; holds {string.Join(' ', Held(node))}",
        .. Node(node).Placement?.State.Map?.ToProto().Groups.Select(group => $"  {group}") ?? [],
    ]).Concat(_log.TakeLast(200)));

    public async ValueTask DisposeAsync()
    {
        await Stop([.. Running]);
        Directory.Delete(_folder, recursive: true);
    }
}
