using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace AkkaPaxos.Hosting.Tests.Builder;

/// <summary>Master services, restarts and growth.</summary>
public sealed class LifeTests : BuilderTestBase, IDisposable
{
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("akkapaxos-hosting-");
    private readonly Runs _runs = new();

    private sealed class Runs : ConcurrentQueue<(int Node, string Event, long Epoch)>
    {
        public int FailuresLeft { get; set; }

        public Task Cleanup { get; set; } = Task.CompletedTask;

        public string Events => string.Join(", ", this.Select(run => $"{run.Node} {run.Event}"));
    }

    private sealed class Job(Runs runs, Paxos paxos) : IMasterService, IDisposable
    {
        public async Task RunAsync(long epoch, CancellationToken cancellationToken)
        {
            Record("started", epoch);
            if (runs.FailuresLeft-- > 0) throw new InvalidOperationException("broken");
            await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Record("cancelled", epoch);
            await runs.Cleanup;
        }

        public void Dispose() => Record("disposed", 0);

        private void Record(string what, long epoch) => runs.Enqueue((paxos.Settings.NodeId.Value, what, epoch));
    }

    private sealed class NoState : ReplicatedStateMachine;

    // A long lease, which a busy machine does not interrupt.
    private Task<IHost> StartWithJob<T>(params string[] settings) where T : ReplicatedStateMachine => Start(
        paxos => paxos.AddStateMachine<T>().AddMasterService<Job>().Services.AddSingleton(_runs),
        [InMemory, "AkkaPaxos:Leader:Timeout=3s", .. settings]);

    private Task<IHost> StartDurable(int id, params string[] settings) =>
        Start(paxos => paxos.AddStateMachine<Tally>(), [$"AkkaPaxos:DataDirectory={Path.Combine(_data.FullName, $"{id}")}", .. settings]);

    [Fact]
    public async Task A_master_service_restarts_after_an_exception_and_is_cancelled_at_shutdown()
    {
        _runs.FailuresLeft = 1;
        var host = await StartWithJob<NoState>();
        await Eventually.Holds(() => _runs.Count >= 3);
        await host.StopAsync();
        Assert.StartsWith("1 started, 1 disposed, 1 started, 1 cancelled, 1 disposed", _runs.Events);
        Assert.True(_runs.First().Epoch > 0);
        Assert.Contains("Error: Job failed, and restarts in 1 s", Log);
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_master_service_follows_the_master_and_waits_for_its_previous_run()
    {
        var (ports, cleanup) = (Ports.Free(2), new TaskCompletionSource());
        _runs.Cleanup = cleanup.Task;
        var hosts = await Task.WhenAll(StartWithJob<Tally>(Cluster(1, ports)), StartWithJob<Tally>(Cluster(2, ports)));
        await Eventually.Holds(() => !_runs.IsEmpty);
        var (first, _, epoch) = _runs.First();
        var paxos = PaxosOf(hosts[first - 1]);
        await paxos.MoveLeader(new NodeId(3 - first)).WaitAsync(InTime);
        await Eventually.Holds(() =>
            _runs.Contains((first, "cancelled", epoch)) && _runs.Any(run => run.Node != first && run.Epoch > epoch));
        await paxos.MoveLeader(new NodeId(first)).WaitAsync(InTime);
        await Eventually.Holds(() => paxos.Master.IsMaster);
        await AddAsync(hosts[0], 1);
        Assert.Equal(["started", "cancelled"], EventsOfFirst());
        cleanup.SetResult();
        await Eventually.Holds(() => EventsOfFirst().Length >= 4);
        Assert.Equal(["started", "cancelled", "disposed", "started"], EventsOfFirst()[..4]);

        string[] EventsOfFirst() => [.. _runs.Where(run => run.Node == first).Select(run => run.Event)];
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_cluster_of_one_keeps_its_data_replays_silently_and_grows()
    {
        var alone = await StartDurable(1);
        PaxosOf(alone).SkipsFinalSnapshot = true; // so that the restart replays
        Assert.Equal(5, await AddAsync(alone, 5));
        await alone.StopAsync();
        var restarted = await StartDurable(1);
        Assert.Equal(11, await AddAsync(restarted, 6));
        Assert.Single(Log, "Information: adding 6");
        await restarted.StopAsync();

        var ports = Ports.Free(2);
        var first = await StartDurable(1, Cluster(1, ports));
        await Eventually.Holds(() => Log.Any(line => line.Contains("was a cluster of one and is now at")));
        Assert.Single(Log, "Information: adding 5");
        Assert.Single(Log, "Information: auditing 5");
        var (paxos, node) = (PaxosOf(first), new NodeId(2));
        await paxos.Reconfigure([new(MemberChangeKind.Add, node, $"akka.tcp://akkapaxos@127.0.0.1:{ports[1]}")]).WaitAsync(InTime);
        var second = await StartDurable(2, Cluster(2, ports));
        Assert.Equal(18, await AddAsync(second, 7));
        await paxos.Reconfigure([new(MemberChangeKind.Promote, node)], force: true).WaitAsync(InTime);
        Assert.Equal(26, await AddAsync(first, 8));
        await Task.WhenAll(first.StopAsync(), second.StopAsync());

        var unconfigured = NewBuilder($"AkkaPaxos:DataDirectory={Path.Combine(_data.FullName, "1")}");
        unconfigured.AddPaxos().AddStateMachine<Tally>();
        // Not through Start, which would set the exit code of the test process.
        using var host = unconfigured.Build();
        var group = PaxosOf(host);
        await ClusterOfOne.ReconcileAsync(group, NullLogger.Instance, CancellationToken.None).WaitAsync(InTime);
        Assert.EndsWith("its data belongs to a cluster of the nodes 1, 2; set them", (await group.Failed.WaitAsync(InTime)).Message);
        await host.Services.GetRequiredService<ActorSystem>().Terminate();
    }

    [Fact]
    public async Task A_master_service_with_a_missing_dependency_fails_the_start()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null); // as in production, the container does not validate itself
        builder.AddPaxos().AddStateMachine<NoState>().AddMasterService<Job>();
        var error = await Assert.ThrowsAsync<ConfigurationException>(() => Start(builder));
        Assert.Equal($"cannot create the master service Job: it needs {typeof(Runs)}; register that service", error.Message);
    }

    [Fact]
    public async Task A_port_in_use_fails_the_start_with_one_line()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var port = ((IPEndPoint)other.LocalEndpoint).Port;
        var error = await Assert.ThrowsAsync<ConfigurationException>(() => StartDurable(1, Cluster(1, port)));
        Assert.StartsWith($"node 1 cannot listen at akka.tcp://akkapaxos@127.0.0.1:{port}: ", error.Message);
        Assert.EndsWith("or check AkkaPaxos:NodeId and AkkaPaxos:Members", error.Message);
    }

    void IDisposable.Dispose() => _data.Delete(recursive: true);
}
