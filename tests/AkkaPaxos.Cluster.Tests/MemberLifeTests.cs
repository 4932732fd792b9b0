using System.Text.RegularExpressions;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A fact that needs etcdctl, and the etcd and etcdutl that <c>scripts/unpack etcd</c> provides.</summary>
public sealed class FactWithEtcdutlAttribute : FactAttribute
{
    /// <summary>Skips without them.</summary>
    public FactWithEtcdutlAttribute()
    {
        if (Etcdctl.Program is null || !File.Exists($"{Programs}/etcdutl")) Skip = "it needs etcdctl, and scripts/unpack etcd";
    }

    internal static string Programs { get; } = Repository.PathOf(".build/etcd/usr/bin");
}

/// <summary>What deployment tools do to members, with only etcd's programs, its variables and a notify socket.</summary>
[Trait("Circle", "outer")]
public sealed class MemberLifeTests : RealProcesses
{
    private readonly HashSet<string> _ids = [];
    private string[] _server = [];

    private sealed record Listed(string Id, string Status, string Name, string PeerUrl, string ClientUrl, bool IsLearner);

    private static string[] Ours => LocalNodeProcess.CommandOf(
        Environment.GetEnvironmentVariable("AKKAPAXOS_PROGRAM") is { Length: > 0 } named ? named : AppContext.BaseDirectory);

    [FactWithEtcdctl]
    [Trait("Repeat", "native")]
    public Task Members_are_bootstrapped_added_replaced_wiped_and_restored() => Live([.. Ours, "etcd"], [.. Ours, "etcdutl"]);

    [FactWithEtcdutl]
    public Task The_same_steps_work_with_etcd() =>
        Live([$"{FactWithEtcdutlAttribute.Programs}/etcd"], [$"{FactWithEtcdutlAttribute.Programs}/etcdutl"]);

    [FactWithEtcdctl]
    public async Task A_wiped_member_keeps_its_ID_although_the_order_of_the_names_has_changed()
    {
        _server = [.. Ours, "etcd"];
        using EtcdMember a = New("a"), b = New("b"), c = New("c");
        await Bootstrap(b, c);
        await Add(b, a);
        var before = await HasVoters(a, b, c);
        b.Wipe();
        b.Variables["ETCD_INITIAL_CLUSTER"] = InitialCluster(a, b, c);
        await b.Start(_server);
        Assert.Equal(before, await HasVoters(a, b, c));
    }

    private async Task Live(string[] server, string[] etcdutl)
    {
        _server = server;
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

    private EtcdMember New(string name) => new(name, Folder, OwnAddress().Address);

    private static string InitialCluster(params EtcdMember[] members) => string.Join(',', members.Select(m => $"{m.Name}={m.PeerUrl}"));

    private async Task Bootstrap(params EtcdMember[] members)
    {
        foreach (var member in members) member.Variables["ETCD_INITIAL_CLUSTER"] = InitialCluster(members);
        await Task.WhenAll(members.Select(member => member.Start(_server)));
        _ids.UnionWith((await HasVoters(members)).Select(listed => listed.Id));
    }

    /// <summary>Adds a member, starts it with the printed variables, and returns its ID.</summary>
    private async Task<string> Add(EtcdMember via, EtcdMember member, params string[] options)
    {
        var printed = await Retry(via, ["member", "add", member.Name, "--peer-urls", member.PeerUrl, .. options]);
        foreach (Match line in Regex.Matches(printed, "(ETCD_[A-Z_]+)=\"(.*)\""))
            member.Variables[line.Groups[1].Value] = line.Groups[2].Value;
        var added = await Find(via, member);
        Assert.Equal(("unstarted", "", ""), (added.Status, added.Name, added.ClientUrl));
        Assert.True(_ids.Add(added.Id), $"the ID {added.Id} was used before");
        await member.Start(_server);
        return added.Id;
    }

    private static async Task<List<Listed>> HasVoters(params EtcdMember[] members)
    {
        List<Listed> listed = [];
        var expected = members.Select(m => new Listed("", "started", m.Name, m.PeerUrl, m.ClientUrl, IsLearner: false)).ToHashSet();
        foreach (var member in members)
            await Until(() => $"{member.Name} lists {string.Join('\n', listed)}",
                async () => expected.SetEquals((listed = await List(member)).Select(one => one with { Id = "" })));
        return listed;
    }

    private static async Task<Listed> Find(EtcdMember via, EtcdMember member) =>
        Assert.Single(await List(via), listed => listed.PeerUrl == member.PeerUrl);

    private static async Task<List<Listed>> List(EtcdMember via) =>
        [.. (await Retry(via, "member", "list")).TrimEnd().Split('\n').Select(line => line.Split(", "))
            .Select(cells => new Listed(cells[0], cells[1], cells[2], cells[3], cells[4], bool.Parse(cells[5])))];

    // Both servers refuse changes for some seconds after a member has started or failed.
    private static async Task<string> Retry(EtcdMember via, params string[] arguments)
    {
        (string? Output, string Error) last = default;
        await Until(() => $"etcdctl {string.Join(' ', arguments)}: {last.Error}", async () =>
        {
            last = await via.Etcdctl.Try("", arguments);
            // A removal that timed out may have succeeded.
            if (last.Output is not null || (arguments[1] == "remove" && last.Error.Contains("member not found"))) return true;
            await Task.Delay(500);
            return false;
        });
        return last.Output ?? "";
    }
}
