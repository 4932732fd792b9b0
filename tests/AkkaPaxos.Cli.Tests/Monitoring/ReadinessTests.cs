using System.Text.Json.Nodes;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Gateway;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace AkkaPaxos.Cli.Tests.Monitoring;

/// <summary>The host's health check, the admin endpoints and the gateway report the same readiness of one node.</summary>
[Trait("Cost", "slow")]
public sealed class ReadinessTests : WebServiceTestBase
{
    private string _akka = "";

    public enum Situation
    {
        Serving,
        PeersAbsent,
        GroupFailed,
        RemovedFromOneGroup,
        Learner,
        FirstRollout,
    }

    protected override string More => $"groups.store.state-machine = \"{typeof(KvStateMachine).AssemblyQualifiedName}\"";

    protected override string AkkaSettings => _akka;

    [Theory]
    [InlineData(Situation.Serving, HealthStatus.Healthy, "")]
    [InlineData(Situation.PeersAbsent, HealthStatus.Unhealthy, "podManagementPolicy: Parallel")]
    [InlineData(Situation.GroupFailed, HealthStatus.Unhealthy, "orders")]
    [InlineData(Situation.RemovedFromOneGroup, HealthStatus.Healthy, "")]
    [InlineData(Situation.Learner, HealthStatus.Unhealthy, "it is a learner")]
    [InlineData(Situation.FirstRollout, HealthStatus.Degraded, "AkkaPaxos is being deployed")]
    public async Task All_probes_agree(Situation situation, HealthStatus expected, string reason)
    {
        using var oldMember = situation == Situation.FirstRollout ? StartMemberWithoutPaxos() : null;
        var node = await Arrange(situation);
        await using var backend = new PaxosBackend(Paxos.Get(SystemOf(node), "store"));
        var settings = ConfigurationFactory.ParseString("akkapaxos.gateway.port = 0").WithFallback(SystemOf(node).Settings.Config);
        await using var gateway = await HttpGateway.StartAsync(backend, new GatewaySettings(settings));
        using var http = new HttpClient();

        HealthReportEntry health = default;
        await Eventually.Holds(async () =>
        {
            health = (await ServicesOf(node).GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["akkapaxos"];
            return health.Status == expected && (health.Description ?? "").Contains(reason);
        }, () => $"{health.Status}: {health.Description}");

        var notReady = expected == HealthStatus.Unhealthy ? reason : null;
        foreach (var url in (string[])[$"{Url(node)}/paxos/readyz", $"{gateway.Address}/readyz/groups"])
        {
            using var response = await http.GetAsync(url);
            AssertReason(notReady, response.IsSuccessStatusCode ? null : await response.Content.ReadAsStringAsync());
        }
        AssertReason(notReady, (string?)JsonNode.Parse(await http.GetStringAsync($"{Url(node)}/paxos/status"))!["notReady"]);
        // The one intended difference: the gateway also runs etcd's checks, which no deployment excuses.
        Assert.Equal(expected == HealthStatus.Healthy, await gateway.WhyNotReady(default) is null);
        Assert.Equal(situation == Situation.Learner, (await Examine(node)).AwaitsPromotion);
    }

    private static void AssertReason(string? expected, string? actual)
    {
        if (expected is null) Assert.Null(actual);
        else Assert.Contains(expected, actual);
    }

    private ActorSystem StartMemberWithoutPaxos()
    {
        _akka = $"actor.provider = cluster, cluster.seed-nodes = [\"{Address(2)}\"]";
        return ActorSystem.Create("shop", $$"""
            {{TestLogs.Hocon("old-member")}}
            akka { {{_akka}}, remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{new Uri(Address(2)).Port}} } }
            """);
    }

    /// <returns>The node that is in the situation.</returns>
    private async Task<int> Arrange(Situation situation)
    {
        await Start(members: situation is Situation.Serving or Situation.GroupFailed or Situation.Learner ? 1 : 2,
            add: services => services.AddHealthChecks());
        switch (situation)
        {
            case Situation.GroupFailed:
                await Ready(1);
                await Assert.ThrowsAnyAsync<PaxosException>(() => Paxos.Get(SystemOf(1), "orders").Submit(Orders.Poison));
                return 1;
            case Situation.RemovedFromOneGroup:
                await Start(node: 2, members: 2, add: services => services.AddHealthChecks());
                await Ready(1, 2);
                await Paxos.Get(SystemOf(1), "orders").Reconfigure([new(MemberChangeKind.Remove, new NodeId(2))], force: true);
                await Eventually.Holds(() => Paxos.Get(SystemOf(2), "orders").Runtime.IsRemoved);
                return 2;
            case Situation.Learner:
                await Ready(1);
                foreach (var group in Paxos.GetAll(SystemOf(1)))
                    await group.Reconfigure([new(MemberChangeKind.Add, new NodeId(2), Address(2))]);
                await Start(node: 2, members: 2, add: services => services.AddHealthChecks());
                await Eventually.Holds(async () => (await Examine(2)).AwaitsPromotion);
                return 2;
            default: return 1;
        }
    }

    private Task<NodeReadiness> Examine(int node) => NodeReadiness.ExamineAsync(NodeExtension.Of(SystemOf(node)), default);
}
