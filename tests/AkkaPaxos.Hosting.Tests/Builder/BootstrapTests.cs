using Akka.Actor;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Outcome = AkkaPaxos.Node.ClusterInitialization.Outcome;

namespace AkkaPaxos.Hosting.Tests.Builder;

/// <summary>Outside Development, a host bootstraps groups with a member list only on request.</summary>
[Trait("Cost", "slow")]
public sealed class BootstrapTests : BuilderTestBase, IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private readonly int[] _ports = Ports.Free(3);

    public BootstrapTests() => BootstrapsMemberLists = false;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private Task<IHost> StartAlone(string directory, string environment = "Production", params string[] settings)
    {
        var builder = NewBuilder([$"AkkaPaxos:DataDirectory={_folder}/{directory}", .. settings]);
        builder.Environment.EnvironmentName = environment;
        builder.AddPaxos().AddStateMachine<Tally>();
        return Start(builder);
    }

    private Task<IHost> StartMember(int id, string volume) => StartAlone($"{volume}-{id}", settings: Cluster(id, _ports));

    private Task<IHost[]> StartMembers(string volume) => Task.WhenAll(Enumerable.Range(1, 3).Select(id => StartMember(id, volume)));

    private static NodeExtension NodeOf(IHost host) => NodeExtension.Of(host.Services.GetRequiredService<ActorSystem>());

    private static Task<Outcome> InitAsync(IHost host) => new ClusterInitialization(NodeOf(host)).RequestAsync(default);

    private static Task WaitFor(IHost host, Func<NodeStatus, bool> condition) =>
        Eventually.Holds(async () => condition(await PaxosOf(host).Status()));

    private static Task WaitsForRequest(IHost host) => WaitFor(host, status =>
        status.Problem?.Contains(BootstrapRequest.Advice) == true && status.Peers.All(peer => peer.IsReachable));

    private static async Task StopAsync(params IHost[] hosts)
    {
        var locks = hosts.Select(host => Path.Combine(NodeOf(host).Node.Settings.DataDirectory, FolderLock.Name)).ToList();
        await Task.WhenAll(hosts.Select(host => host.StopAsync()));
        await Eventually.Holds(() => !locks.Exists(FolderLock.IsHeld));
    }

    [Theory]
    [InlineData("Development", "AkkaPaxos:Durability=Full")]
    [InlineData("Production", MayBootstrap)]
    [InlineData("Production", "AkkaPaxos:Bootstrap=true")]
    [InlineData("Production", InMemory)]
    public async Task The_environment_or_a_setting_replaces_the_command(string environment, string setting) =>
        Assert.Equal(1, await AddAsync(await StartAlone("data", environment, setting), 1));

    [Fact]
    public async Task A_new_directory_waits_at_every_start_and_an_existing_one_serves_and_gets_the_groups_that_a_release_adds()
    {
        var host = await StartAlone("data");
        await WaitsForRequest(host);
        await StopAsync(host);
        await WaitsForRequest(host = await StartAlone("data"));
        Assert.Equal(Outcome.Initialized, await InitAsync(host));
        Assert.Equal(1, await AddAsync(host, 1));
        await StopAsync(host);

        host = await Start(paxos => paxos.AddStateMachine<Tally>().AddEntities<Wallet>("wallets", 1),
            $"AkkaPaxos:DataDirectory={_folder}/data");
        Assert.Equal(2, await AddAsync(host, 1));
        Assert.Equal(1, await host.Services.GetRequiredService<IReplicatedEntities<Wallet>>()["ann"].SubmitAsync(new Add(1), Patient));
    }

    [Fact]
    public async Task One_request_bootstraps_all_members_and_then_one_empty_disk_rejoins_but_three_wait()
    {
        var hosts = await StartMembers("first");
        await Task.WhenAll(hosts.Select(WaitsForRequest));
        Assert.Equal(Outcome.Initialized, await InitAsync(hosts[1]));
        Assert.Equal(1, await AddAsync(hosts[0], 1));
        await Task.WhenAll(hosts.Select(host => WaitFor(host, status => status.NotReady is null)));

        await StopAsync(hosts[2]);
        hosts[2] = await StartMember(3, "second");
        await WaitFor(hosts[2], status => status.NotReady is null);
        Assert.Equal(Outcome.AlreadyInitialized, await InitAsync(hosts[2]));
        Assert.Equal(2, await AddAsync(hosts[2], 1));

        await StopAsync(hosts);
        await Task.WhenAll((await StartMembers("third")).Select(WaitsForRequest));
    }
}
