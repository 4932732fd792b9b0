namespace AkkaPaxos.Cluster.Tests;

/// <summary>What deployment tools do to members, with only etcd's programs, its variables and a notify socket.</summary>
[Trait("Cost", "full"), Trait("Area", "etcd")]
public sealed class MemberLifeTests : EtcdClusterTestBase
{
    [FactWithEtcdctl]
    [Trait("Area", "native")]
    public Task Members_are_bootstrapped_added_replaced_wiped_and_restored() => Live([.. Ours, "etcd"], [.. Ours, "etcdutl"]);

    [FactWithEtcdutl]
    public Task The_same_steps_work_with_etcd() =>
        Live([$"{FactWithEtcdutlAttribute.Programs}/etcd"], [$"{FactWithEtcdutlAttribute.Programs}/etcdutl"]);

    [FactWithEtcdctl]
    public async Task A_wiped_member_keeps_its_ID_although_the_order_of_the_names_has_changed()
    {
        Server = [.. Ours, "etcd"];
        using EtcdMember a = New("a"), b = New("b"), c = New("c");
        await Bootstrap(b, c);
        await Add(b, a);
        var before = await HasVoters(a, b, c);
        b.Wipe();
        b.Variables["ETCD_INITIAL_CLUSTER"] = InitialCluster(a, b, c);
        await b.Start(Server);
        Assert.Equal(before, await HasVoters(a, b, c));
    }

    private async Task Live(string[] server, string[] etcdutl)
    {
        Server = server;
        using EtcdMember a = New("a"), b = New("b"), c = New("c"), d = New("d");
        await Bootstrap(b, c);
        await Retry(b, "put", "key", "saved");

        var learner = await Add(b, d, "--learner");
        Assert.True((await Find(b, d)).IsLearner);
        await Retry(b, "member", "promote", learner);
        await HasVoters(b, c, d);

        // The replacement's name sorts first, and the removed member was the latest.
        d.Kill();
        await Retry(b, "member", "remove", learner);
        await Add(b, a);
        Assert.Contains("member not found", (await b.Etcdctl.Try("", "member", "remove", learner)).Error);
        await HasVoters(a, b, c);

        b.Wipe();
        await Retry(c, "member", "remove", (await Find(c, b)).Id);
        var wiped = await Add(c, b);
        await Retry(c, "member", "update", wiped, "--peer-urls", b.PeerUrl);
        c.Kill();
        await c.Start(server); // with the list of the bootstrap
        await HasVoters(a, b, c);

        await Retry(b, "snapshot", "save", $"{Folder}/backup");
        await Retry(b, "put", "key", "lost");
        EtcdMember[] all = [a, b, c];
        foreach (var member in all) member.Wipe();
        foreach (var member in all)
        {
            var (code, output) = await Programs.Run(Folder,
            [
                .. etcdutl, "snapshot", "restore", "backup", "--name", member.Name, "--data-dir", member.Data, "--initial-cluster",
                InitialCluster(all), "--initial-advertise-peer-urls", member.PeerUrl, "--initial-cluster-token", "restored",
            ]);
            Assert.True(code == 0, output);
        }
        await Task.WhenAll(all.Select(member => member.Start(server)));
        await HasVoters(all);
        await Retry(a, "put", "key2", "new");
        foreach (var member in all) Assert.Equal("key\nsaved\nkey2\nnew\n", await Retry(member, "get", "--prefix", "key"));
    }
}
