using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Cli;
using AkkaPaxos.Client;
using AkkaPaxos.Kv.Services;
using dotnet_etcd;
using Google.Protobuf;
using Grpc.Core;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A fact that needs npm's <c>etcd3</c> in .build/npm, where .ci/run installs it.</summary>
public sealed class FactWithEtcd3Attribute : FactAttribute
{
    /// <summary>Skips where it is not there.</summary>
    public FactWithEtcd3Attribute()
    {
        if (!Directory.Exists(Path.Combine(Modules, "etcd3"))) Skip = "there is no etcd3: npm install --prefix .build/npm etcd3@1.1.2";
    }

    /// <summary>Where npm's packages are.</summary>
    public static string Modules { get; } = Repository.PathOf(".build/npm/node_modules");
}

/// <summary>
/// A fact that needs Go and etcd's client for it: Debian's package <c>golang-etcd-server-dev</c>, which .ci/run installs.
/// </summary>
public sealed class FactWithClientv3Attribute : FactAttribute
{
    private const string Sources = "/usr/share/gocode";

    /// <summary>Skips where they are not there.</summary>
    public FactWithClientv3Attribute()
    {
        if (!Directory.Exists(Path.Combine(Sources, "src/go.etcd.io/etcd/clientv3")) || !File.Exists("/usr/bin/go"))
            Skip = "there is no clientv3: Debian's package golang-etcd-server-dev has it, and golang-go";
    }

    /// <summary>Builds the program that uses it, which takes a minute the first time; Go remembers the parts.</summary>
    /// <returns>Where it is.</returns>
    public static async Task<string> Build()
    {
        var program = Repository.PathOf(".build/go/clientv3");
        var (code, output) = await Programs.Run(".",
            ["/usr/bin/go", "build", "-o", program, Repository.PathOf("tests/AkkaPaxos.Cluster.Tests/Clients/clientv3.go")],
            ("GO111MODULE", "off"), ("GOPATH", Sources));
        Assert.True(code == 0, output);
        return program;
    }
}

/// <summary>Clients that others have written for etcd, each at work with three nodes while the one that leads is killed.</summary>
[Trait("Cost", "process"), Trait("Area", "etcd")]
public sealed class ForeignClientTests : RealProcesses
{
    [Trait("Cost", "full")]
    [FactWithEtcd3]
    public Task Npms_etcd3() => Runs((cluster, killLeader) =>
        RunProgram("node", [Repository.PathOf("tests/AkkaPaxos.Cluster.Tests/Clients/etcd3.js"), .. cluster.Nodes.Select(n => n.Endpoint)],
            ("NODE_PATH", FactWithEtcd3Attribute.Modules), killLeader));

    [Trait("Cost", "full")]
    [FactWithClientv3]
    public async Task Gos_clientv3_and_its_locks_and_elections_with_ours()
    {
        var program = await FactWithClientv3Attribute.Build();
        await Runs(async (cluster, killLeader) =>
        {
            using var system = ActorSystem.Create("program",
                ConfigurationFactory.ParseString("akka.loglevel = OFF").WithFallback(PaxosClient.DefaultConfig()));
            var client = new PaxosClient(system, cluster.Nodes.Select(n => n.Address));
            using var patience = new CancellationTokenSource(3 * Patience);
            var lease = (await client.LeaseGrantAsync(new() { TTL = 1000 }, patience.Token)).ID;
            var (own, isOver) = (0, false);
            var counting = Task.Run(async () =>
            {
                for (; !Volatile.Read(ref isOver); own++)
                {
                    var held = await client.LockAsync(new() { Name = Bytes("mutex"), Lease = lease }, patience.Token);
                    await client.PutAsync("count", $"{await Count() + 1}", patience.Token);
                    await client.UnlockAsync(new() { Key = held.Key }, patience.Token);
                }
            });
            Task<CampaignResponse>? campaign = null;
            await RunProgram(program, [.. cluster.Nodes.Select(n => n.Endpoint)], ("GODEBUG", ""), async () =>
            {
                campaign = client.CampaignAsync(new() { Name = Bytes("election"), Value = Bytes("net"), Lease = lease }, patience.Token);
                await killLeader();
                Assert.False(campaign.IsCompleted);
            });
            Volatile.Write(ref isOver, true);
            await counting;
            Assert.True(own > 0);
            Assert.Equal(20 + own, await Count());
            await campaign!;
            Assert.Equal("net", (await client.LeaderAsync(new() { Name = Bytes("election") }, patience.Token)).Kv.Value.ToStringUtf8());
            await system.Terminate();

            async Task<int> Count() =>
                await client.GetAsync("count", patience.Token) is { } count ? int.Parse(count.Value.ToStringUtf8()) : 0;
        });
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    [Fact]
    [Trait("Cost", "full")]
    public Task Dotnet_etcd() => Runs(async (cluster, killLeader) =>
    {
        using var client = new EtcdClient(string.Join(',', cluster.Nodes.Select(n => $"http://{n.Endpoint}")),
            configureChannelOptions: options => options.Credentials = ChannelCredentials.Insecure);
        ConcurrentDictionary<string, string> seen = [];
        await client.WatchRangeAsync("w", (Etcdserverpb.WatchResponse response) =>
        {
            foreach (var change in response.Events) seen[change.Kv.Key.ToStringUtf8()] = change.Kv.Value.ToStringUtf8();
        });
        var leases = new[] { (await client.LeaseGrantAsync(new() { TTL = 1000 })).ID,
            (await client.LeaseGrantAsync(new() { TTL = 1000 })).ID };
        var mine = await client.LockAsync("lock", leases[0]);
        for (var i = 0; i < 20; i++)
        {
            if (i == 10) await killLeader();
            await Again(() => client.PutAsync($"w{i}", $"{i}"));
        }
        Assert.Equal("19", await Again(() => client.GetValAsync("w19")));
        await Until(() => $"the watch has seen {seen.Count} of 20 keys", () => Task.FromResult(seen.Count == 20));
        Assert.All(seen, kv => Assert.Equal(kv.Key[1..], kv.Value));
        var next = Again(() => client.LockAsync("lock", leases[1])); // the same lease waits in the same place
        Assert.False(next.IsCompleted);
        await Again(() => client.UnlockAsync(mine.Key.ToStringUtf8()));
        Assert.NotEqual(mine.Key, (await next.WaitAsync(Patience)).Key);
    });

    // A write whose answer was lost may have happened: these can be done twice.
    private static async Task<T> Again<T>(Func<Task<T>> call)
    {
        for (var end = DateTime.UtcNow + Patience; ; await Task.Delay(100))
        {
            try
            {
                return await call();
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Unavailable && DateTime.UtcNow < end)
            {
                // The node is gone, or knows of no leader yet.
            }
        }
    }

    private async Task Runs(Func<LocalCluster, Func<Task>, Task> client)
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        foreach (var node in cluster.Nodes) await IsHealthy(node);
        await client(cluster, () =>
        {
            LocalCluster.Kill(leader);
            return Task.CompletedTask;
        });
    }

    // A client that is a program says "half" then, goes on when it is told to, and ends with "done".
    private static async Task RunProgram(string program, IEnumerable<string> arguments, (string Name, string Value) variable,
        Func<Task> killLeader)
    {
        using var client = Programs.Start(".", [program, .. arguments], variable);
        client.Timeout = 2 * Patience;
        Assert.Equal("half", await client.ReadLineAsync());
        await killLeader();
        await client.Input.WriteLineAsync();
        Assert.Equal("done", await client.ReadLineAsync());
    }
}
