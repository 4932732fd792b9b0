using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Cli;
using AkkaPaxos.Client;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>Programs that use a cluster by way of Akka, while the node that leads is killed.</summary>
[Trait("Cost", "process"), Trait("Area", "etcd")]
public sealed class AkkaClientTests : RealProcesses
{
    [Trait("Cost", "full")]
    [Fact]
    [Trait("Area", "remoting"), Trait("Area", "native")]
    public async Task Locks_leases_elections_and_questions_to_nodes_go_on_through_the_death_of_a_leader()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        foreach (var node in cluster.Nodes) await IsHealthy(node);
        using var program = ActorSystem.Create("program",
            ConfigurationFactory.ParseString("akka.loglevel = OFF").WithFallback(PaxosClient.DefaultConfig()));
        var leader = await cluster.WaitForLeader(Patience);
        using var patience = new CancellationTokenSource(2 * Patience);
        var cancel = patience.Token;
        // Both ask the one first that is to be killed.
        string[] points = [leader.Address, .. cluster.Nodes.Where(n => n != leader).Select(n => n.Address)];
        var (one, other) = (new PaxosClient(program, points), new PaxosClient(program, points));

        // On a busy machine, leadership may move at any time.
        await Until("the client reports another leader than the nodes", async () =>
            (await one.StatusAsync(cancel)).Leader == (ulong)(await cluster.WaitForLeader(Patience)).Id);
        Assert.Equal(cluster.Nodes.Select(n => n.Address), (await one.MemberListAsync(new(), cancel)).Members.Select(m => m.PeerURLs[0]));
        var lease = (await one.LeaseGrantAsync(new() { TTL = 5 }, cancel)).ID;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var renewals = 0;
        var renewing = Task.Run(async () =>
        {
            await foreach (var renewal in one.LeaseKeepAliveAsync(new() { ID = lease }, ended.Token)) renewals += renewal.TTL > 0 ? 1 : 0;
        }, cancel);
        var held = await one.LockAsync(new() { Name = Bytes("lock"), Lease = lease }, cancel);
        var next = other.LockAsync(new()
        {
            Name = Bytes("lock"),
            Lease = (await other.LeaseGrantAsync(new() { TTL = 1000 }, cancel)).ID
        }, cancel);
        var lead = (await one.CampaignAsync(new() { Name = Bytes("election"), Value = Bytes("one"), Lease = lease }, cancel)).Leader;
        await using var observed = other.ObserveAsync(new() { Name = Bytes("election") }, cancel).GetAsyncEnumerator();
        Assert.True(await observed.MoveNextAsync());

        LocalCluster.Kill(leader);
        await one.ProclaimAsync(new() { Leader = lead, Value = Bytes("still one") }, cancel);
        Assert.True(await observed.MoveNextAsync());
        Assert.Equal("still one", observed.Current.Kv.Value.ToStringUtf8());
        var status = await other.StatusAsync(cancel);
        Assert.NotEqual((ulong)leader.Id, status.Header.MemberId);
        // Longer than the lease would last by itself: it is still renewed.
        var since = Volatile.Read(ref renewals);
        await Until("the lease is not renewed", () => Task.FromResult(Volatile.Read(ref renewals) >= since + 4));
        Assert.InRange((await other.LeaseTimeToLiveAsync(new() { ID = lease, Keys = true }, cancel)).Keys.Count, 2, 2);
        Assert.False(next.IsCompleted);
        await ended.CancelAsync();
        Assert.NotEqual(held.Key, (await next).Key); // nobody renews the lease any more
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => renewing);
        await program.Terminate();
    }

    [Trait("Cost", "full")]
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Who_a_client_is_says_what_it_may_do(bool withTls)
    {
        using var cluster = new LocalCluster([LocalHost.Loopback], Folder, withTls, [.. Pair, "akkapaxos.gateway.token-ttl=1s"]);
        cluster.StartAll();
        await IsHealthy(cluster.Nodes[0]);
        // With the certificate that lets it in it is no user yet.
        var tls = !withTls ? "" : $$"""
            akkapaxos.tls {
              certificate = "{{cluster.Certificates}}/node1.crt", key = "{{cluster.Certificates}}/node1.key"
              authority = "{{cluster.Certificates}}/ca.crt"
            }
            akka.remote.dot-netty.tcp { transport-class = "AkkaPaxos.Links.TlsTransport, AkkaPaxos", hostname = "127.0.0.1" }
            """;
        using var program = ActorSystem.Create("program",
            ConfigurationFactory.ParseString($"akka.loglevel = OFF\n{tls}").WithFallback(PaxosClient.DefaultConfig()));
        using var patience = new CancellationTokenSource(2 * Patience);
        var cancel = patience.Token;
        var (root, ann) = (new PaxosClient(program, [cluster.Nodes[0].Address]), new PaxosClient(program, [cluster.Nodes[0].Address]));
        async Task Refused(string why, Func<Task> call) => Assert.Equal(why, (await Assert.ThrowsAsync<KvException>(call)).Message);
        Task Allow(string key) =>
            root.RoleGrantPermissionAsync(new()
            {
                Name = "app",
                Perm = new() { Key = Bytes(key), PermType = Permission.Types.Type.Readwrite }
            }, cancel);

        foreach (var name in (string[])["root", "ann"]) await root.UserAddAsync(new() { Name = name, Password = name }, cancel);
        await root.UserGrantRoleAsync(new() { User = "root", Role = "root" }, cancel);
        await root.RoleAddAsync(new() { Name = "app" }, cancel);
        await Allow("a");
        await root.UserGrantRoleAsync(new() { User = "ann", Role = "app" }, cancel);
        await root.AuthEnableAsync(cancel);
        await Refused("etcdserver: user name is empty", () => ann.PutAsync("a", "1", cancel));
        await Refused("etcdserver: authentication failed, invalid user ID or password",
            () => ann.AuthenticateAsync(new() { Name = "ann", Password = "root" }, cancel));
        await ann.AuthenticateAsync(new() { Name = "ann", Password = "ann" }, cancel);
        await root.AuthenticateAsync(new() { Name = "root", Password = "root" }, cancel);
        await ann.PutAsync("a", "1", cancel);
        await Refused("etcdserver: permission denied", () => ann.PutAsync("b", "1", cancel));
        await Refused("etcdserver: permission denied",
            async () => await ann.WatchAsync(new() { Key = Bytes("b") }, cancel).GetAsyncEnumerator(cancel).MoveNextAsync());
        await Allow("b"); // ann need not say anew who she is
        await ann.PutAsync("b", "1", cancel);
        await root.UserRevokeRoleAsync(new() { Name = "ann", Role = "app" }, cancel);
        await Refused("etcdserver: permission denied", () => ann.PutAsync("a", "2", cancel));
        Assert.Equal(["ann", "root"], (await root.UserListAsync(cancel)).Users);
        await Task.Delay(TimeSpan.FromSeconds(2), cancel); // the node has forgotten who they are
        var hash = (await root.HashKVAsync(new(), cancel)).Hash;
        await root.AuthDisableAsync(cancel);
        Assert.Equal(hash, (await ann.HashKVAsync(new(), cancel)).Hash);
        Assert.False((await ann.AuthStatusAsync(cancel)).Enabled);
        await program.Terminate();
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);
}
