using System.Diagnostics;

namespace AkkaPaxos.Cli.Tests;

/// <summary>How the nodes of <c>cluster</c> and <c>demo</c> start and end. The PATH is empty, so no shell or tool can be used.</summary>
[Trait("Circle", "outer")]
public sealed class LocalClusterProcessTests : IDisposable
{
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
        var line = Line("cluster", "1");
        var start = new ProcessStartInfo(line[0], line[1..]) { RedirectStandardOutput = true, Environment = { ["PATH"] = "" } };
        using var command = Process.Start(start)!;
        Process node;
        try
        {
            Assert.StartsWith("node 1: ", await command.StandardOutput.ReadLineAsync().WaitAsync(Timeout));
            node = NodeIn(Path.Combine(_folder, "node1"));
        }
        finally
        {
            command.Kill();
        }
        using (node) await node.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Contains("node 1 is shutting down", await File.ReadAllTextAsync(Path.Combine(_folder, "node1", "node.log")));
    }

    [Fact]
    public async Task Nodes_outlive_a_demo_with_keep()
    {
        var (code, output) = await Programs.Run(_folder, Line("demo", "--keep"), ("PATH", ""));
        Assert.True(code == 0, output);
        var nodes = Directory.GetDirectories(_folder, "node*").Select(NodeIn).ToList();
        try
        {
            var endpoints = output.Split('\n')[0].Split(' ')[^1];
            Assert.Equal(0, (await CommandLine.Run("put", "k", "v", "--endpoints", endpoints)).Code);
            Assert.Equal([false, false, false], nodes.Select(node => node.HasExited));
        }
        finally
        {
            foreach (var node in nodes) node.Kill();
            await Task.WhenAll(nodes.Select(node => node.WaitForExitAsync())).WaitAsync(Timeout);
        }
    }
}
