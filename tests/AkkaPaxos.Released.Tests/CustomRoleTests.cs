using AkkaPaxos.Cli;
using AkkaPaxos.Cli.Tests;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// <see cref="RoleOf9bb421a8"/>, compiled against a release, runs on the current code. JSON names the assembly of each type, so a node of
/// that release can read the role's messages only while the protocol's types stay in the assembly AkkaPaxos.
/// </summary>
[Collection(nameof(PlacedUpgradeTests))] // one such cluster at a time
public sealed class CustomRoleTests : NodeTestBase
{
    private string[] Settings =>
    [
        "akkapaxos.roles=[acceptor, leader, snapshotter, replica, fetcher, admission, greeter]",
        $"akkapaxos.role.greeter=\"{typeof(RoleOf9bb421a8).FullName}, role\"",
        $"greeter.reports={Hocon.HoconText.Quote(Folder)}",
    ];

    [Theory]
    [InlineData("9bb421a8")]
    [FullData("03dd34c0")]
    [FullData("a4c8fc2d")]
    public async Task A_recorded_role_recovers_its_journal_and_writes_the_released_JSON(string release)
    {
        await Releases.Unpack($"{release}-role", Folder);
        // A process loads only one assembly of a name, so all rows run the role of the last release.
        var binaries = Directory.CreateDirectory(Path.Combine(Folder, "binaries")).FullName;
        await Releases.Unpack("a4c8fc2d-role", binaries);
        var recorded = await File.ReadAllLinesAsync(Path.Combine(Folder, "recorded.txt"));
        Assert.All(recorded, line => Assert.Contains("\"$type\":\"AkkaPaxos.Consensus.Ballot, AkkaPaxos\"", line));

        await WhileNodeRuns(async () => Assert.Equal(recorded.Select(AsRecovered), await WaitForReport(node: 1, lines: 2)),
            ["--load", Path.Combine(binaries, "role.dll"), .. Settings.SelectMany(setting => (string[])["--set", setting])]);
    }

    [TheoryWithHistory, Trait("Cost", "full")]
    [InlineData("a4c8fc2d", "direct", "log")]
    [InlineData("a4c8fc2d", "akka", "sql")]
    public async Task A_role_exchanges_its_messages_with_a_released_node_in_both_directions(string release, string links, string journal)
    {
        var role = Path.Combine(await Releases.Build(release, "role"), "role.dll");
        var releasedProgram = await Releases.Build(release, "program");
        string[] settings = [.. Settings, $"akkapaxos.links={links}", $"akkapaxos.journal={journal}"];
        using var cluster = new LocalCluster(2, Folder, settings) { Assemblies = [role] };
        var (upgraded, released) = (cluster.Nodes[0], cluster.Nodes[1]);
        var currentProgram = cluster.ProgramFolder;
        cluster.Start(upgraded);
        cluster.ProgramFolder = releasedProgram;
        cluster.Start(released);

        // Each node has stored the greetings of both, in both forms.
        var stored = await WaitForReport(released.Id, lines: 4);
        Assert.Equal(stored.Order(), (await WaitForReport(upgraded.Id, lines: 4)).Order());

        LocalCluster.Kill(released);
        cluster.ProgramFolder = currentProgram;
        cluster.Start(released);
        Assert.Equal(stored.Concat(stored.Select(AsRecovered)), await WaitForReport(released.Id, lines: 8));
    }

    private static string AsRecovered(string line) => line.Replace("stored ", "recovered ");

    private async Task<string[]> WaitForReport(int node, int lines)
    {
        var file = Path.Combine(Folder, $"greeter-{node}.txt");
        string[] report = [];
        await Eventually.Holds(() => (report = ReadCompleteLines()).Length >= lines,
            () => $"node {node} has reported only [{string.Join(", ", report)}]");
        return report;

        string[] ReadCompleteLines()
        {
            using var reader = new StreamReader(File.Open(file, FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite));
            return reader.ReadToEnd().Split('\n')[..^1];
        }
    }
}
