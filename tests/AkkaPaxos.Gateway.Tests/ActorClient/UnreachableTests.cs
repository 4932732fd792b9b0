using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Node;

namespace AkkaPaxos.Client.Tests;

/// <summary>A client whose contact points do not reply.</summary>
[Trait("Cost", "full")]
public sealed class UnreachableTests : IAsyncLifetime
{
    private static readonly SessionSettings Impatient = new() { ConnectTimeout = TimeSpan.FromSeconds(1) };

    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromSeconds(120));
    private readonly string _links = $"akkapaxos.links-port = {Ports.Free()}\nakka.log-dead-letters = off";
    private readonly List<ActorSystem> _systems = [];
    private readonly ActorSystem _node;
    private readonly string _address;
    private readonly TcpProxy _blackhole;

    public UnreachableTests()
    {
        (_node, _address) = EndToEndTests.StartNode(_links);
        _systems.Add(_node);
        _blackhole = new TcpProxy(Port) { IsBlackhole = true };
    }

    private int Port => Address.Parse(_address).Port!.Value;

    private string BehindNat => $"akka.remote.dot-netty.tcp.public-port = {_blackhole.Port}";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _blackhole.Dispose();
        await Task.WhenAll(_systems.Select(system => system.Terminate()));
        _deadline.Dispose();
    }

    [Fact]
    public async Task Behind_NAT_the_store_works_over_a_direct_link_and_node_calls_name_the_cause()
    {
        var program = Program(BehindNat);
        var client = new PaxosClient(program, [_address], settings: new() { ConnectTimeout = Timeout.InfiniteTimeSpan });
        await client.PutAsync("release", "1.4", _deadline.Token);
        Assert.Equal("1.4", (await client.GetAsync("release", _deadline.Token))!.Value.ToStringUtf8());

        var impatient = new PaxosClient(program, [_address], settings: Impatient);
        await FailsWith($"cannot connect back to this client at akka.tcp://program@127.0.0.1:{_blackhole.Port}, which this call requires",
            () => impatient.StatusAsync(_deadline.Token));
    }

    [Fact]
    public Task Behind_NAT_without_direct_links_a_call_names_the_cause() =>
        FailsWith("or it cannot connect back to this client", _address, $"{BehindNat}\nakkapaxos.links = akka");

    [Fact]
    public async Task A_wrong_port_is_named()
    {
        await FailsWith("does not accept connections (Connection refused", _address.Replace($":{Port}", $":{Ports.Free()}"));
        await FailsWith("does not complete Akka.Remote's handshake", _address.Replace($":{Port}", $":{_blackhole.Port}"));
    }

    [Fact]
    public async Task Node_calls_to_a_closed_port_name_the_cause_too()
    {
        var client = new PaxosClient(Program(), [_address.Replace($":{Port}", $":{Ports.Free()}")], settings: Impatient);
        await FailsWith("does not accept connections", () => client.StatusAsync(_deadline.Token));
    }

    [Theory]
    [InlineData("akkapaxos@", "other@")]
    [InlineData("127.0.0.1", "localhost")]
    public Task A_wrong_system_or_host_name_is_reported_with_the_right_address(string right, string wrong) =>
        FailsWith($"but reached {_address})", _address.Replace(right, wrong));

    [Fact]
    public Task A_wrong_group_is_named() => FailsWith("has no group \"other\"", _address, group: "other");

    [Fact]
    public async Task After_the_first_reply_calls_wait_for_the_cluster_but_a_lease_is_lost()
    {
        var program = Program();
        await new PaxosClient(program, [_address]).PutAsync("connected", "", _deadline.Token);
        var client = new PaxosClient(program, [_address], settings: Impatient);
        var (renewed, neverRenewed) =
            (await client.LeaseGrantAsync(new() { TTL = 10 }), await client.LeaseGrantAsync(new() { TTL = 25 }));
        await using var renewals = client.LeaseKeepAliveAsync(new() { ID = renewed.ID }, _deadline.Token).GetAsyncEnumerator();
        Assert.True(await renewals.MoveNextAsync());

        await _node.Terminate();
        var put = client.PutAsync("waits", "", _deadline.Token);
        var first = client.LeaseKeepAliveAsync(new() { ID = neverRenewed.ID }, _deadline.Token).FirstAsync();
        Assert.Contains("within 90 % of its TTL of 10 s",
            (await Assert.ThrowsAsync<LeaseLostException>(async () => await renewals.MoveNextAsync())).Message);
        Assert.StartsWith($"lease {neverRenewed.ID:x} may expire",
            (await Assert.ThrowsAsync<LeaseLostException>(async () => await first)).Message);
        Assert.False(put.IsCompleted);
    }

    private ActorSystem Program(string settings = "")
    {
        _systems.Add(ActorSystem.Create("program",
            ConfigurationFactory.ParseString($"akka.loglevel = OFF\n{_links}\n{settings}").WithFallback(PaxosClient.DefaultConfig())));
        return _systems[^1];
    }

    private Task FailsWith(string cause, string contactPoint, string settings = "", string group = "default")
    {
        var client = new PaxosClient(Program(settings), [contactPoint], group, Impatient);
        return FailsWith(cause, () => client.PutAsync("release", "1.4", _deadline.Token));
    }

    // On a busy machine, a step of the diagnosis may time out.
    private static Task FailsWith(string cause, Func<Task> call)
    {
        var message = "";
        return Eventually.Holds(async () =>
        {
            var failure = await Assert.ThrowsAsync<ClusterUnreachableException>(call);
            Assert.False(failure.IsOutcomeUnknown);
            return (message = failure.Message).Contains(cause);
        }, () => message);
    }
}
