using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace AkkaPaxos.Cli.Tests;

/// <summary>How the nodes of <c>cluster</c> and <c>demo</c> start and end. The PATH is empty, so no shell or tool can be used.</summary>
[Trait("Cost", "full")]
public sealed class LocalClusterProcessTests : IDisposable
{
    private const string SqlStack = "transport: Akka remoting; journal: Akka.Persistence.Sql on SQLite";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    public void Dispose() => TestLogs.KeepAndDelete(_folder);

    private string[] Line(params string[] arguments) =>
        [.. LocalNodeProcess.CommandOf(AppContext.BaseDirectory), .. arguments, "--directory", _folder, "--timeout", "3m"];

    private static Process NodeIn(string folder) =>
        Process.GetProcessById(int.Parse(File.ReadAllText(Path.Combine(folder, "data", "node.pid"))));

    [Fact]
    public async Task A_node_stops_gracefully_and_its_log_survives_a_restart()
    {
        using var cluster = new LocalCluster(1, _folder);
        var node = cluster.Nodes[0];
        for (var run = 1; run <= 2; run++)
        {
            cluster.Start(node);
            await cluster.WaitForLeader(Timeout);
            cluster.StopAll(Timeout);
            Assert.Equal(0, node.Process!.ExitCode);
            Assert.Equal(run, File.ReadLines(node.LogFile).Count(line => line.Contains("node 1 is shutting down")));
        }
    }

    [Fact]
    public async Task A_node_that_cannot_start_leaves_the_reason_in_its_log()
    {
        var (code, output) = await Programs.Run(_folder, Line("cluster", "1", "--set", "akkapaxos.window=0"), ("PATH", ""));
        Assert.Equal(1, code);
        Assert.Contains("node 1 exited: akkapaxos: setting 'akkapaxos.window=0'", output);
    }

    [Fact]
    public async Task Nodes_shut_down_if_the_cluster_command_is_killed()
    {
        using var command = Programs.Start(_folder, Line("cluster", "1"), ("PATH", ""));
        command.Timeout = Timeout;
        Assert.StartsWith("node 1: ", await command.ReadLineAsync());
        using var node = NodeIn(Path.Combine(_folder, "node1"));
        command.Kill();
        await node.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Contains("node 1 is shutting down", await File.ReadAllTextAsync(Path.Combine(_folder, "node1", "node.log")));
    }

    [FactAsRoot]
    public async Task The_first_cluster_serves_the_default_endpoint_and_a_second_one_another()
    {
        const string Script = """
            ip link set lo up
            for name in first second; do
              "$@" cluster 1 --directory $name --timeout 3m > $name.out &
              until grep -qs Ctrl-C $name.out; do kill -0 $!; sleep 0.2; done
            done
            "$@" put a 1 --command-timeout 1m
            eval "$(grep ^export second.out)"
            "$@" get a --count-only --command-timeout 1m
            """;
        Assert.Equal((0, "OK\n0\n"), await Programs.Run(_folder, ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
            "sh", "-ec", Script, "sh", .. LocalNodeProcess.CommandOf(AppContext.BaseDirectory)]));
        Assert.DoesNotContain("is taken", await File.ReadAllTextAsync(Path.Combine(_folder, "first.out")));
        Assert.Contains("port 2379 is taken", await File.ReadAllTextAsync(Path.Combine(_folder, "second.out")));
    }

    [Fact]
    public async Task A_directory_of_files_runs_on_remoting_and_sql_and_the_printed_commands_draw_both_phases()
    {
        var ports = Ports.Free(6);
        var files = Directory.CreateDirectory(Path.Combine(_folder, "files")).FullName;
        int[] ids = [2, 5, 7];
        var members = string.Join(", ", ids.Select((id, i) => $"{{ id = {id}, address = \"akka.tcp://mine@127.0.0.1:{ports[i]}\" }}"));
        foreach (var (i, id) in ids.Index())
            await File.WriteAllTextAsync(Path.Combine(files, $"node{id}.conf"),
                $"akkapaxos {{ node-id = {id}, members = [{members}], gateway.port = {ports[3 + i]} }}");
        Directory.CreateDirectory(Path.Combine(_folder, "node2", "data", "log")); // left by a cluster with the other journal

        var line = Line("cluster", "--config", files, "--sql");
        using var command = Programs.Start(_folder, line);
        command.Timeout = Timeout;
        var output = "";
        while (!output.Contains("Press Ctrl-C")) output += $"{await command.ReadLineAsync()}\n";
        Assert.StartsWith($"node 2: 127.0.0.1:{ports[3]}  akka.tcp://mine@127.0.0.1:{ports[0]}", output);
        Assert.Contains(SqlStack, output);
        await AssertPrintedTracesWork(output);

        // Without --endpoints, the command asks the peers of the local node too.
        string[] trace = [.. LocalNodeProcess.CommandOf(AppContext.BaseDirectory), "trace", "--election", "--command-timeout", "1m"];
        var all = string.Join(',', ports[3..].Select(port => $"127.0.0.1:{port}"));
        await Eventually.Holds(async () => await Programs.Run(_folder, trace, ("AKKAPAXOS__GATEWAY__PORT", $"{ports[3]}"))
            == await Programs.Run(_folder, [.. trace, "--endpoints", all]));
        await AssertLivePlaygroundHasAllAcceptors(ports[3], ids);
        var (code, refusal) = await Programs.Run(_folder, line);
        Assert.Equal(1, code);
        Assert.Contains("a cluster is still running", refusal);
    }

    private static async Task AssertLivePlaygroundHasAllAcceptors(int localPort, int[] ids)
    {
        string[] line = [.. LocalNodeProcess.CommandOf(AppContext.BaseDirectory), "play", "--live", "--port", "0"];
        using var play = Programs.Start(".", line, ("AKKAPAXOS__GATEWAY__PORT", $"{localPort}"));
        play.Timeout = Timeout;
        var address = (await play.ReadLineAsync()).Split(' ')[0];
        using var http = new HttpClient { BaseAddress = new(address) };
        await Eventually.Holds(async () => $"{JsonNode.Parse(await http.GetStringAsync("course"))!["start"]}" is var run
            && ids.All(id => Regex.IsMatch(run, $@"\ba{id} .*-> .*Accepted")));
    }

    private async Task AssertPrintedTracesWork(string output)
    {
        var commands = output.Split('\n').Where(line => line.StartsWith("  ") && line.Contains(" trace --")).Select(CommandLine.Words);
        var drawn = await Task.WhenAll(commands.Select(async words =>
        {
            var (code, printed) = await Programs.Run(_folder, [.. words, "--command-timeout", "1m", "--dial-timeout", "1m"]);
            Assert.True(code == 0, printed);
            return printed;
        }));
        Assert.Collection(drawn,
            election => Assert.Matches(@"won with ballot[\s\S]*Scout[\s\S]*Prepare\([\s\S]*Promise\([\s\S]*Adopted\(", election),
            slot => Assert.Matches(@"Commander[\s\S]*Accept\(", slot));
    }

    [Theory]
    [InlineData("transport: direct links; journal: AkkaPaxos's append-only plugin")]
    [InlineData(SqlStack, "--sql", "--tls")]
    public async Task A_demo_draws_its_election_and_with_keep_its_nodes_outlive_it(string stack, params string[] options)
    {
        var (code, output) = await Programs.Run(_folder, Line(["demo", "--keep", .. options]), ("PATH", ""));
        Assert.True(code == 0, output);
        var nodes = Directory.GetDirectories(_folder, "node*").Select(NodeIn).ToList();
        try
        {
            Assert.Contains(stack, output);
            Assert.Matches(@"killed node (\d)[\s\S]*node (?!\1)\d won with ballot[\s\S]*Scout[\s\S]*Commander", output);
            var printed = CommandLine.Words(output.Split('\n').First(line => line.Contains(" trace --endpoints ")));
            string[] put = ["put", "k", "v", "--command-timeout", "1m", .. printed.SkipWhile(word => word != "--endpoints")];
            Assert.Equal(0, (await CommandLine.Run(put)).Code);
            await AssertPrintedTracesWork(output);
            Assert.Equal([false, false, false], nodes.Select(node => node.HasExited));
        }
        finally
        {
            foreach (var node in nodes) node.Kill();
            await Task.WhenAll(nodes.Select(node => node.WaitForExitAsync())).WaitAsync(Timeout);
        }
    }
}
