using System.Diagnostics;
using AkkaPaxos.Cli;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// Every node is told to stop and is started again, one after the other and as soon as the one before is ready, under load: no client gets
/// an error. So a cluster is upgraded, too.
/// </summary>
[Collection(Alone.Name)]
public sealed class RollingRestartTests(ITestOutputHelper output) : RealProcesses
{
    private static readonly int Rounds = Circles.AreAll ? 2 : 1;

    [Fact]
    [Trait("Circle", "outer")]
    public Task No_client_gets_an_error_while_every_node_is_restarted_again_and_again() => RestartAll(null);

    [Theory]
    [Trait("Circle", "outer")]
    [InlineData("a534204")]
    public async Task No_client_gets_an_error_while_nodes_of_a_release_are_upgraded_one_after_the_other(string release) =>
        await RestartAll(await ProgramOf(release));

    // The build takes minutes, and its result stays as it is.
    private async Task<string> ProgramOf(string release)
    {
        var program = Path.Combine(Repository.Folder, ".build", $"released-{release}");
        if (Directory.Exists(program)) return program;
        var source = Path.Combine(Folder, release);
        await Run("git", "-C", Repository.Folder, "worktree", "add", "--quiet", "--detach", source, release);
        try
        {
            await Run("cp", "-rT", (await Run(Path.Combine(source, "scripts", "build"), "--program")).Trim(), $"{program}-unfinished");
            Directory.Move($"{program}-unfinished", program);
            return program;
        }
        finally
        {
            await Run("git", "-C", Repository.Folder, "worktree", "remove", "--force", source);
        }
    }

    private static async Task<string> Run(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true
        })!;
        var errors = process.StandardError.ReadToEndAsync();
        var said = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, $"{program} {string.Join(' ', arguments)}: {await errors}");
        return said;
    }

    private async Task RestartAll(string? before)
    {
        using var cluster = Cluster(3);
        var program = cluster.ProgramFolder;
        cluster.ProgramFolder = before ?? program;
        cluster.StartAll();
        foreach (var node in cluster.Nodes) await IsHealthy(node); // which a release says as well
        cluster.ProgramFolder = program;
        await using var load = new UninterruptedLoad(cluster, writersByNode: 4);
        await load.WaitForMore(200, Patience);
        for (var round = 1; round <= Rounds; round++)
        {
            foreach (var node in cluster.Nodes)
            {
                var (leader, at) = (await cluster.WaitForLeader(Patience), load.Now);
                Signal(node, "TERM"); // an earlier release stops only on a signal
                LocalCluster.Stop(node, Patience);
                Assert.Equal(0, node.Process!.ExitCode);
                var stopped = load.LongestGap(at);
                cluster.Start(node);
                await IsReady(node);
                output.WriteLine($"{(node == leader ? "leader" : "follower")} {node.Id}: longest gap {stopped.TotalMilliseconds:0} ms "
                    + "until it had stopped, "
                    + $"{load.LongestGap(at).TotalMilliseconds:0} ms until it was back; {load.Errors.Count} errors so far");
            }
        }

        await load.WaitForMore(200, Patience);
        await load.Stop();
        output.WriteLine($"{load.Acknowledged.Count} writes");
        await cluster.WaitForAgreement(Patience);
        foreach (var node in cluster.Nodes) Assert.Empty(await Kv.Missing(node.Http, load.Acknowledged));
        Assert.True(load.Errors.IsEmpty, string.Join(Environment.NewLine, load.Errors));
    }
}
