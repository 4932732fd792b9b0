using System.Globalization;
using System.Text.RegularExpressions;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// What is normal in a cluster whose peers and clients come and go leaves a line a minute for each member in the log, and no more.
/// </summary>
[Trait("Cost", "process"), Trait("Area", "network")]
public sealed partial class QuietLogTests : RealProcesses
{
    [Fact]
    [Trait("Cost", "full")]
    [Trait("Area", "remoting")]
    public async Task Peers_and_clients_that_are_killed_and_garbage_on_the_port_leave_a_line_a_minute_for_each_member()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        var killed = cluster.Nodes.First(n => n != leader);
        LocalNode[] others = [.. cluster.Nodes.Where(n => n != killed)];
        await AllInOneCluster(cluster);
        Dictionary<LocalNode, int> coldLines;
        await using (var load = new Load(cluster, writers: 4))
        {
            await load.WaitForMore(100, Patience);
            coldLines = others.ToDictionary(node => node, node => File.ReadAllLines(node.LogFile).Length);
            LocalCluster.Kill(killed);
            await Until("nobody says that a node does not answer", () => Task.FromResult(others.All(n => SaysOf(n, killed).Count == 1)));
            await load.WaitForMore(500, Patience);
            // More than once within the minute: one line all the same.
            for (var i = 0; i < (Suite.IsFull ? 3 : 1); i++)
            {
                cluster.Start(killed);
                await Until($"node {killed.Id} does not come back", async () => await Reaches(leader, killed));
                LocalCluster.Kill(killed);
                await Until($"node {killed.Id} is not missed", async () => !await Reaches(leader, killed));
            }
            using (var client = Client(cluster, leader))
            {
                await load.WaitForMore(100, Patience);
                client.Kill();
            }
            await RemotingGarbage.SendAll(leader, Patience);
            cluster.Start(killed);
            await load.WaitForMore(100, Patience);
            await load.Stop();
        }
        await cluster.WaitForAgreement(Patience);
        await AllInOneCluster(cluster);

        foreach (var node in others)
        {
            // The first write to a SQL journal waits for the JIT. On a busy machine that takes long enough to move the leadership.
            var lines = (await File.ReadAllLinesAsync(node.LogFile))
                .Where((line, i) => i >= coldLines[node] || !(line.Contains("transferring leadership") || line.Contains(" with ballot ")))
                .ToArray();
            Assert.All(lines, line => Assert.Matches(LogLine(), line));
            Assert.All(lines, line => Assert.DoesNotContain("Exception", line));
            var loud = lines.Where(line => line.Contains(" WARN ", StringComparison.Ordinal)
                || line.Contains(" ERROR ", StringComparison.Ordinal)).ToList();
            Assert.True(loud.Count == 0, string.Join('\n', loud));
            foreach (var peer in cluster.Nodes)
                Assert.All(SaysOf(node, peer).Zip(SaysOf(node, peer).Skip(1)),
                    pair => Assert.True(pair.Item2 - pair.Item1 > TimeSpan.FromSeconds(59)));
            // That line and later changes of leader. A slow start has more lines before it, because it reports what it waits for.
            var sinceReady = lines.SkipWhile(line => !line.EndsWith($"node {node.Id} is ready", StringComparison.Ordinal));
            Assert.InRange(sinceReady.Count(line => !IsAboutPeer(line)), 1, 8);
        }
    }

    [Fact]
    public async Task A_log_begins_with_what_the_node_is()
    {
        using var cluster = Cluster(1);
        cluster.StartAll();
        var node = await cluster.WaitForLeader(Patience);
        await Until("it does not say that it is ready",
            () => Task.FromResult(Lines().Count > 0 && Lines()[^1].EndsWith("node 1 is ready", StringComparison.Ordinal)));
        // On a busy machine a node takes so long that it says what it waits for.
        var said = Lines().Where(line => !Waits().IsMatch(line)).ToList();
        Assert.InRange(said.Count, 5, 8);
        Assert.All(said, line => Assert.Matches(LogLine(), line));
        string[] inOrder = [$"AkkaPaxos {await VersionOf(cluster)}, node 1 of group default", Path.Combine(node.Folder, "data"),
            node.Address, "node 1 leads with ballot 1.1", "is ready"];
        var at = 0;
        foreach (var text in inOrder)
        {
            var found = said.FindIndex(at, line => line.Contains(text, StringComparison.Ordinal));
            Assert.True(found >= at, $"\"{text}\" is missing in, or out of order: {string.Join('\n', said)}");
            at = found;
        }
        // as soon as it can serve, or after a while
        Assert.Single(said, line => line.Contains($"listening at http://{node.Endpoint} for clients", StringComparison.Ordinal));

        List<string> Lines() => File.Exists(node.LogFile) ? [.. File.ReadLines(node.LogFile)] : [];
    }

    private async Task<string> VersionOf(LocalCluster cluster) =>
        (await Programs.Run(Folder, [.. LocalNodeProcess.CommandOf(cluster.ProgramFolder), "--version"])).Output.Trim();

    private ChildProcess Client(LocalCluster cluster, LocalNode node) => Programs.Start(Folder,
    [
        .. LocalNodeProcess.CommandOf(cluster.ProgramFolder),
        "bench", "--contact-points", node.Address, "--clients", "2", "--seconds", "600",
    ]);

    private static bool IsAboutPeer(string line) => AnswersOrNot().IsMatch(line);

    /// <summary>When a node said that another does not answer, or does again.</summary>
    private static List<DateTime> SaysOf(LocalNode node, LocalNode peer) =>
        [.. File.ReadLines(node.LogFile)
            .Where(line => AnswersOrNot().Match(line) is { Success: true } match && match.Groups[1].Value == $"{peer.Id}")
            .Select(line => DateTime.Parse(line[..23], CultureInfo.InvariantCulture))];

    [GeneratedRegex("node 1( is not ready)?: |disk of node 1: ")]
    private static partial Regex Waits();

    [GeneratedRegex(@"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3}Z (INFO |WARN |ERROR|DEBUG) \S")]
    private static partial Regex LogLine();

    [GeneratedRegex(@"INFO  node (\d+) at \S+ is (reachable|unreachable)")]
    private static partial Regex AnswersOrNot();
}
