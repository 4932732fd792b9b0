namespace AkkaPaxos.Cluster.Tests;

/// <summary>Takes the steps of public runbooks against etcd and against AkkaPaxos. Both must end with the same keys and members.</summary>
[Trait("Cost", "full"), Trait("Area", "runbooks")]
public sealed class RunbookTests : EtcdClusterTestBase
{
    private string[] _etcdutl = [];

    // https://wbhegedus.me/recovering-from-an-etcd-failure/
    [FactWithEtcdutl]
    public Task After_a_lost_quorum_one_member_is_forced_into_a_new_cluster() => OnBothServers(async (a, b, c) =>
    {
        var survivor = await Find(c, c);
        a.Kill(); // so that c must store the next write
        await Retry(c, "put", "key1", "saved");
        b.Kill();
        c.Kill();
        for (var start = 0; start < 2; start++)
        {
            await c.Start([.. Server, "--force-new-cluster"]);
            Assert.Equal([survivor], await HasVoters(c));
            c.Kill();
        }
        await c.Start(Server);
        foreach (var member in (EtcdMember[])[a, b])
        {
            Directory.Delete($"{member.Data}/member", recursive: true);
            await Add(c, member);
        }
    });

    // https://etcd.io/docs/v3.4/op-guide/data_corruption, "Replace member"
    [FactWithEtcdutl]
    public Task A_damaged_member_is_replaced() => OnBothServers(async (a, b, c) =>
    {
        b.Kill();
        Directory.Move($"{b.Data}/member", $"{b.Data}/member.damaged");
        await Retry(a, "member", "remove", (await Find(a, b)).Id);
        await Add(a, b);
        await HasVoters(a, b, c);

        // Operators drop the options of the first start once a member has data.
        b.Kill();
        foreach (var name in b.Variables.Keys.Where(name => name.Contains("_INITIAL_")).ToList()) b.Variables.Remove(name);
        b.Variables["ETCD_LISTEN_PEER_URLS"] = $"http://0.0.0.0:{new Uri(b.PeerUrl).Port}";
        await b.Start(Server);
    });

    // https://etcd.io/docs/v3.4/op-guide/recovery, "Restoring a cluster"
    [FactWithEtcdutl]
    public Task A_snapshot_is_restored_on_every_member() => OnBothServers(async (a, b, c) =>
    {
        var backup = $"{a.Data}.backup";
        await Retry(a, "snapshot", "save", backup);
        await Retry(a, "put", "key1", "damaged");
        foreach (var member in (EtcdMember[])[a, b, c]) member.Kill();
        await Task.WhenAll(Restore(a), Restore(b));
        await Retry(a, "put", "key2", "without c");
        await Restore(c);

        async Task Restore(EtcdMember member)
        {
            var (code, output) = await Programs.Run(Folder,
            [
                .. _etcdutl, "snapshot", "restore", backup, "--name", member.Name, "--data-dir", $"{member.Data}.new", "--initial-cluster",
                InitialCluster(a, b, c), "--initial-advertise-peer-urls", member.PeerUrl, "--initial-cluster-token", "restored",
            ]);
            Assert.True(code == 0, output);
            Directory.Delete($"{member.Data}/member", recursive: true);
            Directory.Move($"{member.Data}.new/member", $"{member.Data}/member");
            await member.Start(Server);
        }
    });

    private async Task OnBothServers(Func<EtcdMember, EtcdMember, EtcdMember, Task> runbook)
    {
        foreach (var isEtcd in (bool[])[true, false])
        {
            Server = Command("etcd");
            _etcdutl = Command("etcdutl");
            var (folder, host) = (Directory.CreateDirectory($"{Folder}/{(isEtcd ? "etcd" : "ours")}").FullName, OwnAddress().Address);
            using EtcdMember a = new("a", folder, host), b = new("b", folder, host), c = new("c", folder, host);
            await Bootstrap(a, b, c);
            await Retry(a, "put", "key1", "saved");

            await runbook(a, b, c);

            await HasVoters(a, b, c);
            await Retry(b, "put", "key2", "new");
            foreach (var member in (EtcdMember[])[a, b, c])
                Assert.Equal("key1\nsaved\nkey2\nnew\n", await Retry(member, "get", "--prefix", ""));

            string[] Command(string name) => isEtcd ? [$"{FactWithEtcdutlAttribute.Programs}/{name}"] : [.. Ours, name];
        }
    }
}
