using Akka.Actor;
using AkkaPaxos.Hosting.Tests.Builder;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>The rolling deployment that adds AkkaPaxos to a running Akka cluster.</summary>
[Trait("Cost", "slow")]
public sealed class FirstRolloutTests : AkkaClusterTestBase
{
    private const string Deploying = "AkkaPaxos is being deployed", Incomplete = "the first deployment of AkkaPaxos is not complete";

    private Task<IHost> StartNode(int id, int seed, int count, bool isPlaced) => isPlaced
        ? StartMember(id, seed, paxos => paxos.AddStateMachine<Tally>(options => options.Replicas = count))
        : StartMember(id, seed, paxos => paxos.AddStateMachine<Tally>(), Cluster(id, MemberPorts[..count]));

    private static async Task<bool> InitializeAsync(IHost host) =>
        await new ClusterInitialization(NodeExtension.Of(SystemOf(host))).RequestAsync(default)
            != ClusterInitialization.Outcome.AlreadyInitialized;

    private static Task<string?> WaitForHealth(IHost host, HealthStatus status, string text) =>
        WaitForHealth(host, health => health.Status == status && health.Description?.Contains(text) == true);

    [Fact]
    public Task A_node_with_a_member_list_lets_the_deployment_finish() => DeployAsync(count: 2, isPlaced: false);

    [Fact, Trait("Cost", "full")]
    public Task Members_that_await_the_request_to_bootstrap_let_the_deployment_finish() => DeployAsync(count: 3, isPlaced: false);

    [Fact, Trait("Cost", "full")]
    public Task A_placed_node_lets_the_deployment_finish_and_remembers_an_early_init() => DeployAsync(count: 3, isPlaced: true);

    private async Task DeployAsync(int count, bool isPlaced)
    {
        BootstrapsMemberLists = false;
        var old = await StartMember(1, seed: 1, declare: null);
        var warnings = SerializationProblems.Of(SystemOf(old));
        List<IHost> nodes = [];
        for (var id = 2; id <= count; id++)
        {
            nodes.Add(await StartNode(id, seed: 1, count, isPlaced));
            Assert.Contains($"do not run it yet: {AddressOf(1)}", await WaitForHealth(nodes[^1], HealthStatus.Degraded));
            if (id == (isPlaced ? 2 : count)) Assert.True(await InitializeAsync(nodes[0]));
        }

        await old.StopAsync();
        Assert.Empty(warnings);
        await Eventually.Holds(async () =>
        {
            var health = await HealthOf(nodes[0]);
            Assert.Equal(HealthStatus.Degraded, health.Status);
            return health.Description!.Contains(Incomplete);
        });

        nodes.Add(await StartNode(1, seed: 2, count, isPlaced));
        foreach (var node in nodes) await WaitForHealth(node, HealthStatus.Healthy);
    }

    [Theory, InlineData(false), InlineData(true), Trait("Cost", "full")]
    public async Task A_second_deployment_after_a_rollback_finishes_with_the_data_of_the_first(bool isPlaced)
    {
        var members = new IHost[3];
        for (var id = 1; id <= 3; id++) members[id - 1] = await StartNode(id, seed: 1, count: 3, isPlaced);
        if (isPlaced) await InitializeAsync(members[0]);
        foreach (var member in members) await WaitForHealth(member, HealthStatus.Healthy);
        Assert.Equal(1, await AddAsync(members[0], 1));
        for (var id = 1; id <= 3; id++) await ReplaceAsync(id, seed => StartMember(id, seed, declare: null));

        await ReplaceAsync(3, seed => StartNode(3, seed, count: 3, isPlaced));
        await WaitForHealth(members[2], HealthStatus.Degraded, Deploying);
        foreach (var id in (int[])[2, 1])
        {
            await ReplaceAsync(id, seed => StartNode(id, seed, count: 3, isPlaced));
            await WaitForHealth(members[id - 1], health => health.Status != HealthStatus.Unhealthy);
        }

        foreach (var member in members) await WaitForHealth(member, HealthStatus.Healthy);
        Assert.Equal(2, await AddAsync(members[0], 1));

        async Task ReplaceAsync(int id, Func<int, Task<IHost>> start)
        {
            var seed = (id % 3) + 1;
            await members[id - 1].StopAsync();
            await WaitForMembers(members[seed - 1], 2);
            await WaitForMembers(members[id - 1] = await start(seed), 3);
        }
    }

    [Fact, Trait("Cost", "full")]
    public async Task A_deployment_with_leases_waits_for_the_request_to_bootstrap()
    {
        await StartMember(1, seed: 1, declare: null);
        var node = await StartMember(2, seed: 1, paxos => paxos.AddLeases());
        await Eventually.Holds(() => StateOf(node).Members.All.Any(member => member.LacksNode));
        await Task.Delay(BootstrapGuard.ListenTime + TimeSpan.FromSeconds(2));
        Assert.Equal(HealthStatus.Unhealthy, (await HealthOf(node)).Status);

        Assert.True(await InitializeAsync(node));
        await WaitForHealth(node, HealthStatus.Degraded, Deploying);
    }

    [Fact]
    public async Task A_node_whose_peers_are_merely_absent_is_not_ready_and_advises_a_parallel_start()
    {
        var node = await StartNode(1, seed: 1, count: 3, isPlaced: false);
        await WaitForMembers(node, 1);
        await Eventually.Holds(async () => (await HealthOf(node)).Description!.Contains("not bootstrapped yet"));
        var health = await HealthOf(node);
        Assert.Equal(HealthStatus.Unhealthy, health.Status);
        Assert.Contains("podManagementPolicy: Parallel", health.Description);
    }

    [Theory, InlineData(false), InlineData(true), Trait("Cost", "full")]
    public async Task A_seed_without_AkkaPaxos_does_not_excuse_a_node_that_has_lost_its_disk(bool isPlaced)
    {
        var nodes = new IHost[3];
        await StartLighthouse();
        for (var id = 1; id <= 3; id++) nodes[id - 1] = await StartAtLighthouse(id, isPlaced);
        if (isPlaced) await InitializeAsync(nodes[0]);
        foreach (var node in nodes) await WaitForHealth(node, HealthStatus.Healthy);

        await nodes[2].StopAsync();
        Directory.Delete(Path.Combine(Folder, "3"), recursive: true);
        var wiped = await StartAtLighthouse(3, isPlaced);
        await Eventually.Holds(async () =>
        {
            var health = await HealthOf(wiped);
            Assert.DoesNotMatch($"{Deploying}|{Incomplete}", health.Description ?? "");
            return health.Status == HealthStatus.Healthy;
        });
    }

    // To the nodes, that looks the same as the loss of all their disks.
    [Theory, InlineData(false), InlineData(true), Trait("Cost", "full")]
    public async Task A_seed_with_other_roles_does_not_excuse_nodes_without_a_cluster(bool isPlaced)
    {
        await StartLighthouse();
        var node = await StartAtLighthouse(1, isPlaced);
        await WaitForMembers(node, 2);

        for (var until = DateTime.UtcNow + 2 * BootstrapGuard.ListenTime; DateTime.UtcNow < until; await Task.Delay(200))
            Assert.Equal(HealthStatus.Unhealthy, (await HealthOf(node)).Status);
    }

    [Fact]
    public async Task An_unreachable_system_is_not_taken_for_one_without_the_actor()
    {
        var system = (ExtendedActorSystem)SystemOf(await StartMember(1, seed: null, declare: null));
        var address = Akka.Actor.Address.Parse(AddressOf(2));
        Assert.Null(await RemoteActors.ExistsAsync(system, address, "/user/paxos"));
        await StartMember(2, seed: null, declare: null);
        await Eventually.Holds(async () => await RemoteActors.ExistsAsync(system, address, "/user/paxos") == false);
    }

    private static AgentState StateOf(IHost host) => NodeExtension.Of(SystemOf(host)).Node.Placement!.State;

    private Task<IHost> StartLighthouse() => StartMember(4, seed: 4, declare: null, hocon: "akka.cluster.roles = [seed]");

    private Task<IHost> StartAtLighthouse(int id, bool isPlaced) => StartMember(id, seed: 4,
        isPlaced ? paxos => paxos.AddEntities<Wallet>(options => options.Groups = 1) : paxos => paxos.AddStateMachine<Tally>(),
        isPlaced ? ["AkkaPaxos:Placement:Role=shop"] : Cluster(id, MemberPorts[..3]), "akka.cluster.roles = [shop]");
}
