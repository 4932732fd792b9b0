using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Net.Http.Json;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Cli;
using AkkaPaxos.Client;
using AkkaPaxos.Gateway;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Spectre.Console;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// scripts/soak: very many writes of the same few keys, and whether a node's disk, memory and restart are at the end what they were after a
/// tenth of them.
/// </summary>
internal sealed class Soak
{
    /// <summary>What is to be done.</summary>
    /// <param name="Commands">Puts in all.</param>
    /// <param name="Keys">Different keys.</param>
    /// <param name="Clients">Callers at once.</param>
    /// <param name="ValueSize">Bytes of a value.</param>
    /// <param name="Limit">How many times what it was after a tenth each may be at the end.</param>
    /// <param name="Directory">Where the nodes' folders are.</param>
    internal sealed record Plan(int Commands, int Keys, int Clients, int ValueSize, double Limit, string Directory);

    /// <summary>
    /// What a cluster takes: of each the node in the middle, as one process may be measured just before or after it tidies up.
    /// </summary>
    /// <param name="Commands">Puts so far.</param>
    /// <param name="PerSecond">Since the last time.</param>
    /// <param name="Disk">Bytes of journal and snapshots.</param>
    /// <param name="Memory">Bytes of the process that are in memory.</param>
    /// <param name="Restart">From the start of the process until its <c>/health</c> answers 200.</param>
    /// <param name="RestartWork">The processor's time for that.</param>
    internal sealed record Taken(int Commands, double PerSecond, double Disk, double Memory, double Restart, double RestartWork)
    {
        /// <summary>
        /// What is more than so many times what it was, each in some words. A restart that takes longer and no more work has waited for
        /// other programs.
        /// </summary>
        public IEnumerable<string> GrownSince(Taken before, double limit) =>
            from part in ((string Name, double Times)[])
            [
                ("disk", Disk / before.Disk), ("memory", Memory / before.Memory),
                ("restart", Math.Min(Restart / before.Restart, RestartWork / before.RestartWork)),
            ]
            where part.Times > limit
            select $"a node's {part.Name}: {part.Times.ToString("0.0", CultureInfo.InvariantCulture)} times its value after "
                + $"{Text(before.Commands)} puts";
    }

    private const double MiB = 1 << 20;
    // An eighth of what they are by default: after a tenth the journal has been shortened often already, and what keys were compacted, so
    // both hold as much as they ever will.
    private static readonly string[] Shortened = ["akkapaxos.snapshot.bytes=8 MiB", "akkapaxos.kv.max-history=8 MiB"];
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private readonly Plan _plan;
    private readonly LocalCluster _cluster;
    private readonly ByteString[] _keys;

    private Soak(Plan plan, string kind, IReadOnlyList<string> settings)
    {
        _plan = plan;
        _cluster = new LocalCluster(3, Path.Combine(plan.Directory, kind), [.. settings]);
        _keys = [.. Enumerable.Range(0, plan.Keys).Select(i => ByteString.CopyFromUtf8($"soak-{i:00000000}"))];
    }

    /// <summary>Adds the command.</summary>
    public static void AddTo(Command root)
    {
        var commands = Options.Number("--commands", "Total number of puts.", 2_000_000, 10, int.MaxValue);
        var keys = Options.Number("--keys", "Number of distinct keys.", 1000, 1, 10_000_000);
        var clients = Options.Number("--clients", "Number of concurrent closed-loop clients.", 256, 1, 100_000);
        var valueSize = Options.Number("--value-size", "Value size in bytes.", 256, 0, 1 << 20);
        var only = new Option<string?>("--only")
        {
            Description =
                "fast: only default settings; sql: only the settings of hocon/sql.conf. By default, runs both in turn."
        };
        only.AcceptOnlyFromAmong("sql", "fast");
        var set = new Option<string[]>("--set") { Description = "key=value: a HOCON setting for every node. Repeatable." };
        var directory = new Option<string>("--directory")
        {
            Description = "Directory for the nodes' data and logs; emptied first.",
            DefaultValueFactory = _ => ".run/soak"
        };
        var soak = new Command("soak",
            "Writes the same keys repeatedly, and exits with 1 if a node's disk usage, memory or restart time ends at more than "
                + "1.5 times its value after the first tenth of the run.")
        {
            commands, keys, clients, valueSize, only, set, directory,
        };
        soak.SetAction(async (parsed, cancel) =>
        {
            var plan = new Plan(
                parsed.GetValue(commands), parsed.GetValue(keys), parsed.GetValue(clients), parsed.GetValue(valueSize),
                1.5, Path.GetFullPath(parsed.GetRequiredValue(directory)));
            var table = new Table().Border(TableBorder.Ascii)
                .AddColumns("nodes", "puts", "puts/s", "disk MiB", "memory MiB", "restart s", "restart CPU s");
            List<string> grown = [];
            foreach (var (kind, settings) in ((string, IReadOnlyList<string>)[])[("sql", LocalCluster.Sql), ("fast", [])])
            {
                if (parsed.GetValue(only) is { } one && one != kind) continue;
                var (tenth, end) = await Run(plan, kind, [.. Shortened, .. settings, .. parsed.GetValue(set) ?? []], cancel);
                foreach (var taken in (Taken[])[tenth, end])
                    table.AddRow(kind, Text(taken.Commands), Text(taken.PerSecond), Tenths(taken.Disk / MiB),
                        Tenths(taken.Memory / MiB), Tenths(taken.Restart), Tenths(taken.RestartWork));
                grown.AddRange(end.GrownSince(tenth, plan.Limit).Select(what => $"{kind}: {what}"));
            }
            Report.Console(Console.Out).Write(table);
            foreach (var what in grown) Console.Error.WriteLine($"scripts/soak: {what}");
            return grown.Count == 0 ? 0 : 1;
        });
        root.Add(soak);
    }

    /// <summary>Starts a cluster, writes, and measures after a tenth and at the end.</summary>
    /// <param name="plan">How much.</param>
    /// <param name="kind">Names its folder, and what is said meanwhile.</param>
    /// <param name="settings">HOCON settings of every node.</param>
    /// <param name="cancel">Ends it.</param>
    /// <exception cref="TimeoutException">The nodes do not serve.</exception>
    internal static async Task<(Taken Tenth, Taken End)> Run(Plan plan, string kind, IReadOnlyList<string> settings,
        CancellationToken cancel)
    {
        var soak = new Soak(plan, kind, settings);
        using var cluster = soak._cluster;
        cluster.StartAll();
        await cluster.WaitForLeader(Patience, cancel);
        var links = settings.Contains("akkapaxos.links=akka") ? "akka" : "direct";
        using var system = ActorSystem.Create("soak",
            ConfigurationFactory.ParseString($"akka {{ loglevel = OFF, stdout-loglevel = OFF }}\nakkapaxos.links = {links}")
            .WithFallback(PaxosClient.DefaultConfig()));
        var client = new PaxosClient(system, cluster.Nodes.Select(n => n.Address));
        var tenth = await soak.WriteAndMeasure(client, 0, plan.Commands / 10, cancel);
        Console.Error.WriteLine($"{kind}: {Text(tenth.Commands)} of {Text(plan.Commands)} puts, {Text(tenth.PerSecond)} per second");
        var end = await soak.WriteAndMeasure(client, tenth.Commands, plan.Commands, cancel);
        await system.Terminate();
        cluster.StopAll(Patience);
        return (tenth, end);
    }

    private async Task<Taken> WriteAndMeasure(PaxosClient client, int from, int to, CancellationToken cancel)
    {
        var clock = Stopwatch.StartNew();
        await Write(client, from, to, cancel);
        var perSecond = (to - from) / clock.Elapsed.TotalSeconds;
        await _cluster.WaitForAgreement(Patience, cancel);
        var (disk, memory) = (Middle(_cluster.Nodes.Select(Disk)), Middle(_cluster.Nodes.Select(Memory)));
        List<(double Seconds, double Work)> restarts = [];
        foreach (var node in _cluster.Nodes) restarts.Add(await Restart(node, cancel));
        return new Taken(to, perSecond, disk, memory, Middle(restarts.Select(r => r.Seconds)), Middle(restarts.Select(r => r.Work)));
    }

    private async Task Write(PaxosClient client, int from, int to, CancellationToken cancel)
    {
        var value = new byte[_plan.ValueSize];
        new Random(1).NextBytes(value);
        var content = UnsafeByteOperations.UnsafeWrap(value);
        var next = from;
        await Task.WhenAll(Enumerable.Range(0, _plan.Clients).Select(_ => Task.Run(async () =>
        {
            for (int i; (i = Interlocked.Increment(ref next) - 1) < to;)
                await client.PutAsync(new PutRequest { Key = _keys[i % _keys.Length], Value = content }, cancel);
        }, cancel)));
    }

    private async Task<(double Seconds, double Work)> Restart(LocalNode node, CancellationToken cancel)
    {
        LocalCluster.Stop(node, Patience);
        var clock = Stopwatch.StartNew();
        _cluster.Start(node);
        while (!await IsHealthy(node, cancel))
        {
            if (clock.Elapsed > Patience)
                throw new TimeoutException(
                    $"node {node.Id} is not serving {Patience.TotalSeconds:0} s after startup: {node.LastLogLine()}");
            await Task.Delay(20, cancel);
        }
        var seconds = clock.Elapsed.TotalSeconds;
        return (seconds, (await node.Http.GetFromJsonAsync<ResourceReport>("/resources", cancel))!.CpuSeconds);
    }

    private static async Task<bool> IsHealthy(LocalNode node, CancellationToken cancel)
    {
        try
        {
            using var response = await node.Http.GetAsync("/health", cancel);
            return response.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !cancel.IsCancellationRequested)
        {
            return false; // it is starting
        }
    }

    private static double Memory(LocalNode node)
    {
        node.Process!.Refresh();
        return node.Process.WorkingSet64;
    }

    private static double Disk(LocalNode node) =>
        new DirectoryInfo(Path.Combine(node.Folder, "data")).EnumerateFiles("*", SearchOption.AllDirectories).Sum(f => f.Length);

    private static double Middle(IEnumerable<double> of) => of.Order().ElementAt(1); // of three

    private static string Tenths(double number) => number.ToString("#,0.0", CultureInfo.InvariantCulture);

    private static string Text(double number) => number.ToString("#,0", CultureInfo.InvariantCulture);
}
