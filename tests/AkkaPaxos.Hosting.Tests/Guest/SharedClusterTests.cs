using AkkaPaxos.Hosting.Tests.Builder;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>Two services in one Akka cluster, whose seed node belongs to the first.</summary>
[Trait("Area", "akka"), Trait("Cost", "full")]
public sealed class SharedClusterTests : AkkaClusterTestBase
{
    [Fact]
    public async Task Each_service_with_its_own_role_and_name_is_bootstrapped_on_its_own_request_and_has_its_own_state()
    {
        IHost[] hosts = [await StartService(1, "orders", "orders"), await StartService(2, "billing", "billing")];
        await WaitForMembers(hosts[1], 2);
        await PaxosPlacement.Get(SystemOf(hosts[0])).InitializeAsync();
        Assert.Equal(1, await AddAsync(hosts[0], 1));
        await WaitForHealth(hosts[1], health => health.Description?.Contains(BootstrapGuard.NotRequested) == true);

        await PaxosPlacement.Get(SystemOf(hosts[1])).InitializeAsync();

        Assert.Equal(10, await AddAsync(hosts[1], 10));
        var second = await StartService(3, "billing", "billing");
        Assert.Equal(20, await AddAsync(second, 10));
        Assert.All([.. hosts, second], host => Assert.Empty(NodeExtension.Of(SystemOf(host)).Node.Placement!.State.Alerts));
        foreach (var host in hosts) await WaitForHealth(host, HealthStatus.Healthy);
    }

    [Fact]
    public async Task A_node_with_the_role_of_a_service_and_another_name_starts_no_second_cluster()
    {
        var first = await StartService(1, "orders", "orders", "AkkaPaxos:Placement:Bootstrap=true");
        await AddAsync(first, 1);

        var mistyped = await StartService(2, "orders", "oders", "AkkaPaxos:Placement:Bootstrap=true");

        await WaitForHealth(mistyped, health => health.Description?.Contains("because that is named orders") == true);
    }

    private Task<IHost> StartService(int member, string role, string name, params string[] settings) =>
        StartMember(member, seed: 1, paxos => paxos.AddStateMachine<Tally>(options => options.Replicas = 1),
            ["AkkaPaxos:Placement:Replicas=1", $"AkkaPaxos:Placement:Role={role}", $"AkkaPaxos:Placement:ClusterName={name}", .. settings],
            $"akka.cluster.roles = [{role}]");
}
