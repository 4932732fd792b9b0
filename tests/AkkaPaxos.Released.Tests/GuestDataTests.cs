namespace AkkaPaxos.Released.Tests;

/// <summary>
/// Released programs on the application's journal keep working, with their data (<c>record-guest</c>) and in a new environment. A new
/// container has a new working directory, and so a new data directory. Only the database lasts.
/// </summary>
[Trait("Cost", "full")]
public sealed class GuestDataTests : IDisposable
{
    private const string SqlSnapshots = "--Snapshots=sql", InData = "--AkkaPaxos:DataDirectory=data", OnHost = "--AkkaPaxos:Storage=Host";
    private const string StorageWarning = "(?i)until akkapaxos[.:]storage is set";
    private const string DirectoryLost = "has stored its data in a data directory";

    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private readonly List<GuestContainer> _containers = [];
    private int _orders;

    public void Dispose()
    {
        foreach (var container in _containers) container.Dispose();
        TestLogs.KeepAndDelete(_folder);
    }

    [Theory]
    [InlineData("9942fe50-guest-directory", "Auto")]
    [InlineData("0efa1ac4-guest-host", "Host")]
    public async Task Each_deployment_may_have_another_data_directory_but_not_another_service(string recording, string storage)
    {
        await Unpack(recording);
        string[] settings = storage == "Host" ? [SqlSnapshots, OnHost] : [SqlSnapshots];
        await Deploy("first", [.. settings, $"{InData}-1"]);
        await Start("other", [.. settings, $"{InData}-1", "--applicationName=billing"]).AssertRefused("belongs to");
        await Deploy("second", [.. settings, $"{InData}-2"]);
    }

    // These releases record their entry assembly, which differs from that of these containers. So only the directory identifies the owner.
    [Theory]
    [InlineData("9bb421a8")]
    [InlineData("03dd34c0")]
    [InlineData("a4c8fc2d")]
    public async Task A_recorded_claim_passes_to_a_deployment_with_the_same_data_directory(string release)
    {
        await Unpack($"{release}-guest-host");
        await Start("other", SqlSnapshots, OnHost, $"{InData}-1").AssertRefused("belongs to");
        await Deploy("first", SqlSnapshots, OnHost, InData);
        await Deploy("second", SqlSnapshots, OnHost, $"{InData}-2");
    }

    [Theory]
    [InlineData(null)]
    [InlineData("9bb421a8-guest-journal")]
    [InlineData("03dd34c0-guest-journal")]
    [InlineData("a4c8fc2d-guest-journal")]
    public async Task A_new_node_with_only_a_journal_survives_a_new_container(string? recording)
    {
        if (recording is not null) await Unpack(recording);
        await Deploy("first");
        await Deploy("second");
        Assert.False(Directory.Exists(Path.Combine(_folder, "first", "snapshots")));
    }

    [Fact]
    public async Task An_existing_node_with_only_a_journal_needs_its_snapshot_files_only_once()
    {
        await Unpack("9942fe50-guest-journal");
        await Deploy("released");
        await Deploy("next");
        // The files are outdated now, and the application's new snapshot store is empty.
        await Deploy("released", SqlSnapshots);
    }

    [Theory]
    [InlineData("*-chunks-*")]
    [InlineData("*")]
    public async Task Snapshot_files_that_a_power_failure_has_emptied_are_read_from_their_copy(string emptied)
    {
        await Unpack("0efa1ac4-guest-mirror");
        var files = Directory.GetFiles(Path.Combine(_folder, "released", "snapshots"), emptied);
        Assert.NotEmpty(files);
        foreach (var file in files) await File.WriteAllBytesAsync(file, []);
        await Deploy("released", InData, OnHost);
        await Deploy("next", InData, OnHost);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("0efa1ac4-guest-directory")]
    [InlineData("9bb421a8-guest-directory")]
    [InlineData("03dd34c0-guest-directory")]
    [InlineData("a4c8fc2d-guest-directory")]
    public async Task A_single_node_that_has_chosen_its_directory_warns_and_refuses_to_start_without_it(string? recording)
    {
        if (recording is not null) await Unpack(recording);
        Assert.Matches(StorageWarning, await Deploy("released", SqlSnapshots, InData));
        await Start("next", SqlSnapshots, InData).AssertRefused(DirectoryLost);
        Assert.Matches(StorageWarning, await Deploy("released", SqlSnapshots, InData));
    }

    [Fact]
    public async Task A_member_without_its_directory_rejoins_its_peers_and_never_bootstraps()
    {
        string[] members = [.. Ports.Free(3).Select((port, index) => $"--AkkaPaxos:Members:{index + 1}=127.0.0.1:{port}")];
        GuestContainer[] nodes = [Member("first", 1), Member("first", 2), Member("first", 3)];
        await nodes[0].AddOrder(1);
        foreach (var node in nodes) await AssertServes(node);

        await nodes[2].Stop();
        nodes[2] = Member("second", 3);
        await AssertServes(nodes[2]);

        await Task.WhenAll(nodes.Select(node => node.Stop()));
        nodes = [Member("third", 1), Member("third", 2), Member("third", 3)];
        foreach (var node in nodes) await Eventually.Holds(async () => await node.IsReady() is not null, () => node.Log);
        await Task.Delay(TimeSpan.FromSeconds(10)); // several times as long as a bootstrap takes
        foreach (var node in nodes) Assert.False(await node.IsReady(), node.Log);

        GuestContainer Member(string deployment, int id) => Start($"{deployment}-{id}",
            [SqlSnapshots, InData, $"--AkkaPaxos:NodeId={id}", $"--Database=../application-{id}.db", .. members]);

        static async Task AssertServes(GuestContainer node)
        {
            Assert.Equal(1, Assert.Single(await node.GetOrders()));
            await Eventually.Holds(async () => await node.IsReady() == true, () => node.Log);
        }
    }

    private Task Unpack(string recording)
    {
        _orders = 3;
        return Releases.Unpack(recording, _folder);
    }

    private GuestContainer Start(string directory, params string[] settings)
    {
        _containers.Add(new GuestContainer(Path.Combine(_folder, directory), settings));
        return _containers[^1];
    }

    /// <summary>Starts a container, checks that it has every order, adds one, stops it, and returns its log.</summary>
    private async Task<string> Deploy(string directory, params string[] settings)
    {
        var container = Start(directory, settings);
        Assert.Equal(Enumerable.Range(1, _orders), await container.GetOrders());
        await container.AddOrder(++_orders);
        await container.SaveSnapshot();
        await container.Stop();
        return container.Log;
    }
}
