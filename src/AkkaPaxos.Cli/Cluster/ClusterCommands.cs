using System.CommandLine;
using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos cluster</c> and <c>akkapaxos demo</c>: run clusters of node processes on this machine.</summary>
internal static class ClusterCommands
{
    private const int Keys = 1000;

    private static readonly Option<TimeSpan?> TimeoutOption = CliOption.Duration("--timeout",
        "How long to wait for a leader, and for the nodes to agree. Default: 60s.");

    private static readonly Option<string> DirectoryOption = new("--directory")
    {
        Description = "The directory for the nodes' configuration, data and logs. Files of a previous cluster in it are deleted.",
        DefaultValueFactory = _ => ".run",
    };

    // New nodes have these settings anyway; the option is there for scripts that give it.
    private static readonly Option<bool> FastOption = new("--fast")
    {
        Description = $"Run the nodes with the settings of hocon/fast.conf: {string.Join(", ", LocalCluster.Fast)}.",
        Hidden = true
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
        var command = new Command("cluster", """
            Runs a whole cluster on this machine until Ctrl-C.

            Each node runs as a separate process on free ports.
            """) { size, FastOption, TlsOption, DirectoryOption, SetOption, Load, Roles, TimeoutOption };
        command.SetAction(async (parsed, cancel) =>
        {
            var patience = parsed.GetValue(TimeoutOption) ?? TimeSpan.FromSeconds(60);
            using var cluster = Of(parsed, parsed.GetValue(size), Settings(parsed));
            cluster.StartAll();
            try
            {
                var leader = await OrSay(cluster.WaitForLeader(patience, cancel));
                PrintEndpoints(cluster, leader);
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

    private static async Task<T> OrSay<T>(Task<T> waiting)
    {
        try
        {
            return await waiting;
        }
        catch (TimeoutException e)
        {
            throw new CliException($"{e.Message}; use --timeout to wait longer");
        }
    }

    private static LocalCluster Of(ParseResult parsed, int size, string[] settings)
    {
        // A mistake in these options is reported before the previous cluster's files are deleted.
        var assemblies = Load.Load(parsed);
        string[] all = [.. settings, .. Roles.Settings(parsed, () => NodeConfig.Load(null, settings))];
        Roles.Classes(parsed);
        return new([.. Enumerable.Repeat(LocalHost.Loopback, size)], parsed.GetValue(DirectoryOption)!, parsed.GetValue(TlsOption), all)
        {
            Assemblies = assemblies,
        };
    }

    private static string[] Settings(ParseResult parsed) =>
        [.. parsed.GetValue(FastOption) ? LocalCluster.Fast : [], .. parsed.GetValue(SetOption) ?? []];

    /// <summary>Tells of each node that ends, and fails when none is left.</summary>
    private static async Task WatchOver(LocalCluster cluster, CancellationToken cancel)
    {
        var running = cluster.Nodes.ToList();
        while (running.Count > 0)
        {
            foreach (var ended in running.FindAll(n => !n.IsRunning))
            {
                Console.Error.WriteLine($"akkapaxos: node {ended.Id} exited: {ended.LastLogLine()} (exit code {ended.Process!.ExitCode})");
                Console.Error.WriteLine($"to restart it: akkapaxos {string.Join(' ', cluster.ArgumentsOf(ended).Select(Quoted))}");
                running.Remove(ended);
            }
            await Task.Delay(200, cancel);
        }
        throw new InvalidOperationException("all nodes have exited");

        // For a POSIX shell, or for PowerShell on Windows.
        static string Quoted(string word) => word.All(c => char.IsAsciiLetterOrDigit(c) || "-_./=".Contains(c)) ? word
            : $"'{word.Replace("'", OperatingSystem.IsWindows() ? "''" : @"'\''")}'";
    }

    /// <summary><c>akkapaxos demo</c>: shows in one go what the project is for, and fails where it does not hold.</summary>
    public static Command Demo()
    {
        var keep = new Option<bool>("--keep") { Description = "Leave the cluster running at the end, and print its endpoints." };
        var command = new Command("demo", $"""
            Kills a leader under load, and checks that no write is lost.

            The command starts three nodes, writes {Keys:N0} keys, kills the leader
            during the writes, and reads every acknowledged key back from each node.
            """) { keep, FastOption, TlsOption, DirectoryOption, SetOption, Load, Roles, TimeoutOption };
        command.SetAction(async (parsed, cancel) =>
        {
            var patience = parsed.GetValue(TimeoutOption) ?? TimeSpan.FromSeconds(60);
            using var cluster = Of(parsed, 3, ["akkapaxos.trace-slots=256", .. Settings(parsed)]);
            await RunDemo(cluster, patience, cancel);
            if (parsed.GetValue(keep))
            {
                cluster.Abandon();
                PrintEndpoints(cluster, await OrSay(cluster.WaitForLeader(patience, cancel)));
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

    private static async Task RunDemo(LocalCluster cluster, TimeSpan patience, CancellationToken cancel)
    {
        var clock = Stopwatch.StartNew();
        cluster.StartAll();
        Console.WriteLine($"started three nodes: {cluster.Endpoints}");
        var leader = await OrSay(cluster.WaitForLeader(patience, cancel));
        Console.WriteLine($"node {leader.Id} is the leader, {clock.Elapsed.TotalSeconds:0.0} s after startup");

        var writer = cluster.Nodes.First(n => n != leader);
        Console.WriteLine($"writing {Keys:N0} keys through node {writer.Id}");
        clock.Restart();
        var acknowledged = new List<TimeSpan>(Keys);
        var failed = 0;
        var writing = Task.Run(async () =>
        {
            for (var i = 0; i < Keys; i++)
            {
                while (!await Put(writer, Key(i), Written(i), cancel)) failed++;
                lock (acknowledged) acknowledged.Add(clock.Elapsed);
            }
        }, cancel);
        while (Acknowledged() < Keys / 2 && !writing.IsCompleted) await Task.Delay(1, cancel);
        var killedAt = clock.Elapsed;
        LocalCluster.Kill(leader);
        Console.WriteLine($"killed node {leader.Id} (SIGKILL) after {Acknowledged()} acknowledged writes, while writes continue");
        var second = await OrSay(cluster.WaitForLeader(patience, cancel));
        await writing;
        var stall = Enumerable.Range(1, Keys - 1).Where(i => acknowledged[i] >= killedAt).Max(i => acknowledged[i] - acknowledged[i - 1]);
        Console.WriteLine($"node {second.Id} is the leader; writes stalled for {stall.TotalMilliseconds:0} ms, {failed} retried");
        Console.WriteLine($"all {Keys:N0} writes acknowledged after {clock.Elapsed.TotalSeconds:0.0} s");

        cluster.Start(leader);
        Console.WriteLine($"restarted node {leader.Id}");
        var agreed = await OrSay(cluster.WaitForAgreement(patience, cancel));
        Console.WriteLine($"all three nodes: slotOut {agreed.SlotOut}, checksum {agreed.Checksum}");

        foreach (var node in cluster.Nodes)
        {
            var wrong = new List<string>();
            await Parallel.ForEachAsync(Enumerable.Range(0, Keys), new ParallelOptions
            {
                MaxDegreeOfParallelism = 32,
                CancellationToken = cancel
            }, async (i, c) =>
            {
                if (await Get(node, Key(i), c) is var read && read != Written(i)) lock (wrong) wrong.Add($"{Key(i)}: \"{read}\"");
            });
            if (wrong.Count > 0)
                throw new InvalidOperationException(
                    $"node {node.Id} lost or changed {wrong.Count} acknowledged writes, including {wrong[0]}");
            Console.WriteLine($"read {Keys:N0} acknowledged keys back through node {node.Id}: all values match");
        }

        if (!await Put(writer, "drawn", "this slot", cancel))
            throw new InvalidOperationException($"node {writer.Id} failed to complete a further write");
        var slot = (await OrSay(cluster.WaitForAgreement(patience, cancel))).SlotOut - 1;
        Console.WriteLine($"message trace of slot {slot}, a put through node {writer.Id}:");
        Console.WriteLine();
        Console.WriteLine(await TraceCommand.Draw(cluster.Endpoints, cluster.ClientCertificates, slot, slot, cancel));

        int Acknowledged() { lock (acknowledged) return acknowledged.Count; }
    }

    private static void PrintEndpoints(LocalCluster cluster, LocalNode leader)
    {
        foreach (var node in cluster.Nodes)
            Console.WriteLine($"node {node.Id}: {node.Endpoint}  {node.Address}  log {node.LogFile}{(node == leader ? "  (leader)" : "")}");
        PrintVariables(("AKKAPAXOS_ENDPOINTS", cluster.Endpoints));
        if (cluster.ClientCertificates is { AreGiven: true } files)
            PrintVariables(("AKKAPAXOS_CACERT", files.Authority), ("AKKAPAXOS_CERT", files.Certificate), ("AKKAPAXOS_KEY", files.Key));
    }

    // A line to paste into PowerShell on Windows, and into a POSIX shell elsewhere.
    private static void PrintVariables(params (string Name, string? Value)[] variables) => Console.WriteLine(OperatingSystem.IsWindows()
        ? string.Join("; ", variables.Select(v => $"$env:{v.Name} = \"{v.Value}\""))
        : $"export {string.Join(' ', variables.Select(v => $"{v.Name}={v.Value}"))}");

    private static string Key(int i) => $"key-{i:0000}";

    private static string Written(int i) => $"value {i}";

    private static StringContent Body(params (string Name, string Text)[] fields)
    {
        var json = new JsonObject();
        foreach (var (name, text) in fields) json[name] = Convert.ToBase64String(Encoding.UTF8.GetBytes(text));
        return new StringContent(json.ToJsonString(), Encoding.UTF8, "application/json");
    }

    private static async Task<bool> Put(LocalNode node, string key, string value, CancellationToken cancel)
    {
        try
        {
            using var response = await node.Http.PostAsync("/v3/kv/put", Body(("key", key), ("value", value)), cancel);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private static async Task<string?> Get(LocalNode node, string key, CancellationToken cancel)
    {
        using var response = await node.Http.PostAsync("/v3/kv/range", Body(("key", key)), cancel);
        response.EnsureSuccessStatusCode();
        using var json = JsonDocument.Parse(await response.Content.ReadAsStreamAsync(cancel));
        return json.RootElement.TryGetProperty("kvs", out var kvs)
            ? Encoding.UTF8.GetString(kvs[0].GetProperty("value").GetBytesFromBase64()) : null;
    }
}
