using Akka.Actor;
using AkkaPaxos.Client;
using AkkaPaxos.Client.Grpc;
using Google.Protobuf;

namespace AkkaPaxos.Gateway.Tests.GrpcClient;

/// <summary>The gRPC client's locks in a real cluster, where leases expire, and with other clients.</summary>
[Collection(nameof(ObservedCluster))]
[Trait("Cost", "full")]
public sealed class GrpcClientClusterTests(ObservedCluster cluster) : IDisposable
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    private readonly PaxosGrpcClient _client = new(new PaxosGrpcClientOptions
    {
        Endpoints = [.. cluster.Clients.Values.Select(http => $"{http.BaseAddress}")],
        RequestTimeout = Long,
        LockTimeToLive = Long,
    });

    private Uri Endpoint => cluster.Clients.Values.First().BaseAddress!;

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task A_holder_that_is_cut_off_loses_the_lock_before_another_client_gets_it()
    {
        using var proxy = new TcpProxy(Endpoint.Port);
        using var holder = new PaxosGrpcClient(
            new PaxosGrpcClientOptions { Endpoints = [$"127.0.0.1:{proxy.Port}"], LockTimeToLive = TimeSpan.FromSeconds(5) });
        var held = await holder.AcquireLockAsync("cut-off");
        var lost = held.LostToken;
        proxy.IsBlackhole = true;
        await using var next = await _client.AcquireLockAsync("cut-off", Long);
        Assert.True(lost.IsCancellationRequested);
        Assert.StartsWith("no renewal was acknowledged in time", held.LostReason);
        Assert.True(next.FencingToken > held.FencingToken);
    }

    [Fact]
    public async Task Locks_exclude_those_of_PaxosClient()
    {
        using var system = ActorSystem.Create("program", PaxosClient.DefaultConfig());
        var akka = new PaxosClient(system, [(await ObservedCluster.Status(cluster.Clients.Values.First())).Address]);
        var held = await _client.AcquireLockAsync("akka");
        var waiting = akka.LockAsync(new() { Name = ByteString.CopyFromUtf8("akka") });
        await UntilQueued("akka");
        Assert.False(waiting.IsCompleted);
        await held.DisposeAsync();
        var key = (await waiting.WaitAsync(Long)).Key;
        Assert.Null(await _client.TryAcquireLockAsync("akka"));
        await akka.UnlockAsync(new() { Key = key });
        await using var again = await _client.AcquireLockAsync("akka", Long);
        await system.Terminate();
    }

    [FactWithEtcdctl]
    [Trait("Cost", "process")]
    public async Task Locks_exclude_those_of_etcdctl()
    {
        var held = await _client.AcquireLockAsync("ctl");
        var folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
        var (entered, leave) = (Path.Combine(folder, "entered"), Path.Combine(folder, "leave"));
        var etcdctl = Programs.Run(folder,
        [
            "etcdctl", "--endpoints", Endpoint.Authority, "--dial-timeout", "60s", "lock", "ctl", "--", "timeout", "120", "sh", "-c",
            "touch entered; until [ -e leave ]; do sleep 0.1; done",
        ], ("ETCDCTL_API", "3"));
        await UntilQueued("ctl");
        Assert.False(File.Exists(entered));
        await held.DisposeAsync();
        await Eventually.Holds(() => File.Exists(entered));
        Assert.Null(await _client.TryAcquireLockAsync("ctl"));
        File.Create(leave).Dispose();
        await using var again = await _client.AcquireLockAsync("ctl", Long);
        Assert.Equal(0, (await etcdctl).Code);
        Directory.Delete(folder, recursive: true);
    }

    private Task UntilQueued(string name) => Eventually.Holds(async () => (await _client.GetPrefixAsync($"{name}/")).Entries.Count == 2);

    private sealed class FactWithEtcdctlAttribute : FactAttribute
    {
        public FactWithEtcdctlAttribute()
        {
            if (!File.Exists("/usr/bin/etcdctl")) Skip = "etcdctl is not installed: Debian's package etcd-client has it";
        }
    }
}
