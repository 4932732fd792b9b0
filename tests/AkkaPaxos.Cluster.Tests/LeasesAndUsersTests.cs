using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>Leases and users with etcd's own command line against three nodes, one of which is killed while it leads.</summary>
[Trait("Cost", "process"), Trait("Area", "etcd")]
public sealed class LeasesAndUsersTests : RealProcesses
{
    private const int Ttl = 10; // seconds

    [Trait("Cost", "full")]
    [FactWithEtcdctl]
    public async Task A_lease_lives_as_long_as_it_is_renewed_whoever_leads_and_ends_then()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        foreach (var node in cluster.Nodes) await IsHealthy(node);
        var etcdctl = new Etcdctl(cluster.Endpoints);

        async Task<string> Grant(int ttl) => (await etcdctl.Run("lease", "grant", $"{ttl}")).Split(' ')[1];
        var (renewed, left, lasting) = (await Grant(Ttl), await Grant(Ttl), await Grant(1000));
        foreach (var (key, lease) in new[] { ("renewed", renewed), ("left", left), ("lasting", lasting) })
            await etcdctl.Run("put", key, "1", "--lease", lease);
        using (var renewing = etcdctl.Start("lease", "keep-alive", renewed))
        {
            Assert.Equal($"lease {renewed} keepalived with TTL({Ttl})", await renewing.ReadLineAsync());
            LocalCluster.Kill(leader);
            await Until("the lease that nobody renews does not end", async () => (await etcdctl.Try("", "get", "left")).Output == "");
            // a TTL and more
            for (var i = 0; i < 4; i++)
                Assert.Equal($"lease {renewed} keepalived with TTL({Ttl})", await renewing.ReadLineAsync());
            Assert.Equal("renewed\n1\n", await etcdctl.Run("get", "renewed"));
        }
        cluster.Start(leader);
        await IsHealthy(leader);
        await Until("the lease does not end that nobody renews any more",
            async () => (await etcdctl.Try("", "get", "renewed")).Output == "");
        foreach (var node in cluster.Nodes)
            Assert.Matches($"lease {lasting} granted with TTL\\(1000s\\), remaining\\([89]..s\\), attached keys\\(\\[lasting\\]\\)",
                await new Etcdctl(node.Endpoint).Run("lease", "timetolive", lasting, "--keys"));
        Assert.Equal($"lease {lasting} revoked\n", await etcdctl.Run("lease", "revoke", lasting));
        Assert.Equal("", await etcdctl.Run("get", "", "--prefix"));
        Assert.Equal("found 0 leases\n", await etcdctl.Run("lease", "list"));
        await cluster.WaitForAgreement(Patience);
    }

    [Trait("Cost", "full")]
    [FactWithEtcdctl]
    [Trait("Area", "native")]
    public async Task Who_may_do_what_is_the_same_on_all_nodes_and_after_the_death_of_a_leader()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        foreach (var node in cluster.Nodes) await IsHealthy(node);
        var etcdctl = new Etcdctl(cluster.Endpoints);
        foreach (var command in (string[])
            [
                "user add root:r", "user grant-role root root", "role add app", "role grant-permission app readwrite --prefix app/",
                "user add ann:a", "user grant-role ann app", "auth enable",
            ])
            await etcdctl.Run(command.Split(' '));

        for (var killed = false; ; killed = true)
        {
            foreach (var node in cluster.Nodes.Where(n => !killed || n != leader))
            {
                // The dial timeout, 2 s by default, includes the login. Its password hash competes for the CPU with other tests' load.
                var one = new Etcdctl(node.Endpoint, "--dial-timeout=20s");
                Assert.Equal("OK\n", await one.Run("--user", "ann:a", "put", "app/a", "1"));
                Assert.Contains("permission denied", (await one.Try("", "--user", "ann:a", "get", "app", "--prefix")).Error);
                Assert.Contains("user name is empty", (await one.Try("", "get", "app/a")).Error);
                Assert.Contains("invalid user ID or password", (await one.Try("", "--user", "ann:b", "get", "app/a")).Error);
                Assert.Equal("app/a\n1\n", await one.Run("--user", "root:r", "get", "", "--prefix"));
            }
            if (killed) break;
            LocalCluster.Kill(leader);
            await Until("nothing is written after the death of the leader",
                async () => (await etcdctl.Try("", "--user", "ann:a", "put", "app/a", "1")).Output == "OK\n");
        }
        Assert.Equal("Role app is revoked from user ann\n", await etcdctl.Run("--user", "root:r", "user", "revoke-role", "ann", "app"));
        Assert.Contains("permission denied", (await etcdctl.Try("", "--user", "ann:a", "put", "app/a", "2")).Error);
        Assert.Equal("Authentication Disabled\n", await etcdctl.Run("--user", "root:r", "auth", "disable"));
        Assert.Equal("app/a\n1\n", await etcdctl.Run("get", "app/a"));
    }
}
