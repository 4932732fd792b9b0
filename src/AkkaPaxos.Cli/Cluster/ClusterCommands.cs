using System.CommandLine;
using System.Net;
using static AkkaPaxos.Cli.ClusterOutput;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos cluster</c> and <c>akkapaxos demo</c>: run clusters of node processes on this machine.</summary>
internal static class ClusterCommands
{
    // These clusters are for trying things out, so `trace` and `play --live` work without further settings.
    private const string Tracing = "akkapaxos.trace-slots = 100";

    private static readonly int DefaultPort = IPEndPoint.Parse(Endpoints.Default).Port;

    private static readonly Option<TimeSpan?> TimeoutOption = CliOption.Timeout("--timeout",
        "How long to wait for a leader, for the nodes to agree, and for each request of the demo. Default: 60s; 3m with --sql.");

    private static readonly Option<string> DirectoryOption = new("--directory")
    {
        Description = "The directory for the nodes' configuration, data and logs. Files of a previous cluster in it are deleted.",
        DefaultValueFactory = _ => ".run",
    };

    private static readonly Option<bool> SqlOption = new("--sql")
    {
        Description = "Run the nodes on Akka remoting and Akka.Persistence.Sql with SQLite, as hocon/sql.conf does. Default: direct links "
            + "and the built-in journal, which are faster.",
    };

    private static readonly Option<bool> TlsOption = new("--tls")
    {
        Description = "Use TLS between nodes and for clients, with generated certificates."
    };

    private static readonly Option<string[]> SetOption = CliOption.Of<string[]>("--set", "key=value",
        "Override a setting on every node, such as akkapaxos.window=128. May be repeated.");

    private static readonly LoadOption Load = new();

    private static readonly RoleOption Roles = new();

    /// <summary><c>akkapaxos cluster</c>.</summary>
    public static Command Cluster()
    {
        var size = new Argument<int>("nodes") { Description = "The number of nodes.", DefaultValueFactory = _ => 3 };
        size.Validators.Add(r =>
        {
            if (r.Tokens is [var given] && !(int.TryParse(given.Value, out var n) && n is >= 1 and <= 15))
                r.AddError($"nodes: {given.Value} is not a whole number from 1 to 15");
        });
        var config = CliOption.Text("--config", "DIRECTORY",
            "Run the initial members among the files node*.conf of a directory, such as hocon/cluster, on the ports that they name.");
        var command = new Command("cluster", """
            Runs a whole cluster on this machine until Ctrl-C.

            Each node runs as a separate process. Without --config, node 1 serves clients
            on 127.0.0.1:2379 if that is free, so other commands need no --endpoints.
            All other ports are chosen at random.
            """) { size, config, SqlOption, TlsOption, DirectoryOption, SetOption, Load, Roles, TimeoutOption };
        command.SetAction(async (parsed, cancel) =>
        {
            var timeout = TimeoutOf(parsed);
            if (parsed.GetValue(config) is not null && parsed.GetResult(size) is { Tokens.Count: > 0 })
                throw new CliException("--config and a number of nodes cannot be combined: the files list the members", 2);
            using var cluster = Of(parsed, parsed.GetValue(size), parsed.GetValue(config), DefaultPort);
            cluster.StartAll();
            try
            {
                var leader = await WithTimeoutAdvice(cluster.WaitForLeader(timeout, cancel));
                PrintNodes(cluster, leader);
                await PrintStack(cluster, leader, timeout, cancel);
                await PrintCommands(cluster, timeout, cancel);
                if (parsed.GetValue(config) is null && cluster.Nodes[0].HttpPort != DefaultPort)
                    Console.WriteLine($"port {DefaultPort} is taken, so commands reach this cluster only with the endpoints above");
                Console.WriteLine("Press Ctrl-C to stop the cluster.");
                await WatchOver(cluster, cancel);
            }
            catch (OperationCanceledException)
            {
                cluster.StopAll(TimeSpan.FromSeconds(10));
            }
            return 0;
        });
        return command;
    }

    private static LocalCluster Of(ParseResult parsed, int size, string? config = null, int? preferredPort = null)
    {
        // A mistake in these options is reported before the previous cluster's files are deleted.
        var (settings, assemblies) = (Settings(parsed), Load.Load(parsed));
        var (directory, withTls) = (parsed.GetValue(DirectoryOption)!, parsed.GetValue(TlsOption));
        Roles.Classes(parsed);
        var files = config is null ? null : NodeFile.ReadInitialMembers(config, settings, withTls);
        string[] all = [.. settings, .. Roles.Settings(parsed, () => NodeConfig.Load(files?[0].Path, settings))];
        LocalCluster cluster = files is null
            ? new([.. Enumerable.Repeat(LocalHost.Loopback, size)], directory, withTls, all, preferredPort) { Assemblies = assemblies }
            : new(files, directory, withTls, all) { Assemblies = assemblies };
        // At the top of the file, so that the user's files, variables and options override it.
        foreach (var node in cluster.Nodes) File.WriteAllText(node.ConfigFile, $"{Tracing}\n{File.ReadAllText(node.ConfigFile)}");
        return cluster;
    }

    // Akka.Persistence.Sql takes much longer to start on a busy machine.
    private static TimeSpan TimeoutOf(ParseResult parsed) =>
        parsed.GetValue(TimeoutOption) ?? TimeSpan.FromMinutes(parsed.GetValue(SqlOption) ? 3 : 1);

    private static string[] Settings(ParseResult parsed)
    {
        var isSql = parsed.GetValue(SqlOption);
        if (isSql) JitBuild.Require(SqlOption.Name);
        return [.. isSql ? LocalCluster.Sql : [], .. parsed.GetValue(SetOption) ?? []];
    }

    /// <summary>Tells of each node that ends, and fails when none is left.</summary>
    private static async Task WatchOver(LocalCluster cluster, CancellationToken cancel)
    {
        var running = cluster.Nodes.ToList();
        while (running.Count > 0)
        {
            foreach (var ended in running.FindAll(n => !n.IsRunning))
            {
                Console.Error.WriteLine($"akkapaxos: node {ended.Id} exited: {ended.LastLogLine()} (exit code {ended.Process!.ExitCode})");
                Console.Error.WriteLine($"to restart it: {PastableCommand(cluster.ArgumentsOf(ended))}");
                running.Remove(ended);
            }
            await Task.Delay(200, cancel);
        }
        throw new InvalidOperationException("all nodes have exited");
    }

    /// <summary><c>akkapaxos demo</c>: shows in one go what the project is for, and fails where it does not hold.</summary>
    public static Command Demo()
    {
        var keep = new Option<bool>("--keep") { Description = "Leave the cluster running at the end, and print its endpoints." };
        var command = new Command("demo", $"""
            Kills a leader under load, and checks that no write is lost.

            The command starts three nodes, writes {FailoverDemo.Keys:N0} keys, kills the leader
            during the writes, and reads every acknowledged key back from each node.
            Then it draws the election of the new leader, and one slot.
            """) { keep, SqlOption, TlsOption, DirectoryOption, SetOption, Load, Roles, TimeoutOption };
        command.SetAction(async (parsed, cancel) =>
        {
            var timeout = TimeoutOf(parsed);
            using var cluster = Of(parsed, 3);
            await FailoverDemo.RunAsync(cluster, timeout, cancel);
            if (parsed.GetValue(keep))
            {
                cluster.Abandon();
                PrintNodes(cluster, await WithTimeoutAdvice(cluster.WaitForLeader(timeout, cancel)));
                await PrintCommands(cluster, timeout, cancel);
                var ids = cluster.Nodes.Select(n => n.Process!.Id);
                Console.WriteLine(OperatingSystem.IsWindows()
                    ? $"stop them with: Stop-Process -Id {string.Join(',', ids)}" : $"stop them with: kill {string.Join(' ', ids)}");
            }
            else
            {
                cluster.StopAll(TimeSpan.FromSeconds(10));
                Console.WriteLine("stopped all nodes: all checks passed");
            }
            return 0;
        });
        return command;
    }
}
