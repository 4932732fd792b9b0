using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>Members of an application's own Akka cluster, numbered from 1.</summary>
public abstract class AkkaClusterTestBase : GuestTestBase
{
    private const string FastCluster = """
        akka.cluster { gossip-interval = 100ms, leader-actions-interval = 100ms, periodic-tasks-initial-delay = 100ms }
        akka.cluster.failure-detector.acceptable-heartbeat-pause = 30s
        akka.remote.retry-gate-closed-for = 100ms

        """;

    protected int[] MemberPorts { get; } = Ports.Free(4);

    protected string Protocol { get; set; } = "akka.tcp";

    /// <summary>Configures the actor system of each member that starts from now on.</summary>
    protected Action<AkkaConfigurationBuilder> Configure { get; set; } = _ => { };

    protected string AddressOf(int member) => $"{Protocol}://shop@127.0.0.1:{MemberPorts[member - 1]}";

    /// <param name="member">Its number.</param>
    /// <param name="seed">The number of its seed node; null if it has none.</param>
    /// <param name="declare">Adds the state machines; null for a member without AkkaPaxos.</param>
    /// <param name="settings">The host's settings.</param>
    /// <param name="hocon">Akka's settings.</param>
    protected Task<IHost> StartMember(int member, int? seed, Action<PaxosBuilder>? declare, string[]? settings = null, string hocon = "")
    {
        var builder = NewBuilder([In($"{member}"), .. settings ?? []]);
        builder.Services.AddAkka("shop", akka => Configure(akka.AddHocon(FastCluster + hocon, HoconAddMode.Prepend)
            .WithRemoting("127.0.0.1", MemberPorts[member - 1])
            .WithClustering(new() { SeedNodes = seed is { } number ? [AddressOf(number)] : [] })));
        declare?.Invoke(builder.AddPaxos());
        return Start(builder);
    }

    protected static ActorSystem SystemOf(IHost host) => host.Services.GetRequiredService<ActorSystem>();

    protected static Task WaitForMembers(IHost host, int count) =>
        Eventually.Holds(() => Akka.Cluster.Cluster.Get(SystemOf(host)).State.Members.Count == count);

    protected static async Task<HealthReportEntry> HealthOf(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(check => check.Name == PaxosHealthCheck.Name))
        .Entries[PaxosHealthCheck.Name];

    protected static Task<string?> WaitForHealth(IHost host, HealthStatus status) => WaitForHealth(host, health => health.Status == status);

    protected static async Task<string?> WaitForHealth(IHost host, Func<HealthReportEntry, bool> condition)
    {
        HealthReportEntry latest = default;
        await Eventually.Holds(async () => condition(latest = await HealthOf(host)), () => $"{latest.Status} {latest.Description}");
        return latest.Description;
    }
}
