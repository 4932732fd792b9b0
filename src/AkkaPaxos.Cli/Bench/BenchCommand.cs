using System.CommandLine;
using System.Text.Json;
using AkkaPaxos.TestKit.Workloads;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos bench</c>: measures a cluster with clients that send an operation as soon as the last one is answered.</summary>
internal static class BenchCommand
{
    /// <summary>The results of a run.</summary>
    internal sealed record Figures(
        string Op,
        int Clients,
        double Seconds,
        int ValueSize,
        long Operations,
        double OperationsPerSecond,
        double P50Ms,
        double P99Ms,
        double P999Ms,
        double MaxMs,
        long Errors,
        string? FirstError,
        bool Durable,
        string Durability,
        string Workload,
        KindFigures? Reads,
        KindFigures? Writes);

    /// <summary>The results of the reads or the writes in a mixed workload.</summary>
    internal sealed record KindFigures(long Operations, double P50Ms, double P99Ms);

    public static Command Create(Terminal terminal)
    {
        var endpointOptions = new EndpointOptions();
        var contacts = CliOption.Text("--contact-points", "akka.tcp://akkapaxos@host:port,...",
            "Comma-separated Akka addresses; operations are sent to the first. Default: the addresses of the nodes in --endpoints.");
        var targetLeader = new Option<bool>("--target-leader")
        {
            Description = "Send operations to the leader instead of the first of --endpoints."
        };
        var group = new Option<string>("--group")
        {
            Description = "The group name (the nodes' akkapaxos.group setting).",
            DefaultValueFactory = _ => "default"
        };
        var clients = new Option<int[]?>("--clients")
        {
            Description = "The number of concurrent clients. Several numbers, separated by commas, are measured in turn. Default: 64.",
            HelpName = "A,B,...",
            Arity = ArgumentArity.ExactlyOne,
            CustomParser = given => Parsers.Counts(given, max: 100_000),
        };
        var seconds = Number("--seconds", "How many seconds to measure.", "S", 10, 1, 86_400);
        var warmUp = Number("--warm-up", "How many seconds to run before measuring.", "S", 2, 0, 3_600);
        var valueSize = Number("--value-size", "The size of each value in bytes.", "B", 256, 0, 512 << 20);
        var workloadOptions = new WorkloadOptions();
        var linksOption = new Option<string>("--links")
        {
            Description = "The nodes' akkapaxos.links setting. Used only with --contact-points.",
            DefaultValueFactory = _ => "direct"
        };
        linksOption.AcceptOnlyFromAmong("akka", "direct");
        var op = new Option<string>("--op")
        {
            Description = "The operation to measure. get is linearizable. Use --reads for a mix.",
            DefaultValueFactory = _ => "put"
        };
        op.AcceptOnlyFromAmong("put", "get");
        var json = new Option<bool>("--json") { Description = "Print the results as JSON." };
        var output = ResultFolder.Option(
            $"Also plots {LoadPlot.FileName}, and {TimelinePlot.FileName} with the outages and elections of --endpoints.");
        var interval = CliOption.Duration("--interval", Timeline.IntervalHelp);
        var profile = new Option<bool>("--profile")
        {
            Description = "Also print a breakdown of write latency and resource usage. --endpoints must list all nodes, and they must run "
                + "with akkapaxos.trace-slots=4096. Tracing adds some overhead.",
        };
        var command = new Command("bench", """
            Measures operations per second and latencies.

            Writes the keys bench-00000000, bench-00000001 and so on through
            AkkaPaxos.Client, and leaves them in the store. With --locality, each node
            is a region, and the clients are spread over the nodes.
            """)
        {
            contacts, linksOption, targetLeader, group, clients, seconds, warmUp, valueSize, op, json, output, interval, profile,
        };
        foreach (var option in workloadOptions.All) command.Add(option);
        endpointOptions.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetValue(contacts) is not null && (result.GetValue(targetLeader) || endpointOptions.AreGiven(result)))
                result.AddError(
                    "--contact-points cannot be combined with --endpoints or --target-leader, which discover the contact points");
            if (result.GetValue(workloadOptions.Reads) is not null
                && (result.GetResult(op) is { Implicit: false } || result.GetValue(profile)))
                result.AddError("--reads cannot be combined with --op or --profile, which measure one kind of operation");
            if (result.GetValue(workloadOptions.Locality) is not null && result.GetValue(targetLeader))
                result.AddError("--locality cannot be combined with --target-leader: it spreads the clients over all nodes");
            if (result.GetValue(profile)
                && (result.GetValue(json) || result.GetValue(op) is "get" || result.GetValue(contacts) is not null))
                result.AddError("--profile cannot be combined with --op get, --contact-points or --json: it profiles puts, "
                    + "queries --endpoints and prints tables");
            if (result.GetValue(profile) && result.GetValue(clients) is { Length: > 1 })
                result.AddError("--profile takes one number of --clients");
            if (result.GetResult(interval) is not null && result.GetResult(output) is null)
                result.AddError("--interval needs --out, to which the timeline is written");
        });
        command.SetAction(async (parsed, cancel) =>
        {
            var workload = workloadOptions.Read(parsed) ?? new Workload();
            var length = TimeSpan.FromSeconds(parsed.GetValue(seconds));
            var plan = new BenchPlan(parsed.GetValue(op) is "get" ? workload with { Reads = 1 } : workload,
                parsed.GetValue(clients) is { Length: > 0 } counts ? counts : [64], length, parsed.GetValue(warmUp),
                parsed.GetValue(valueSize), Timeline.IntervalFor(length, parsed.GetValue(interval)),
                endpointOptions.Timeout(parsed) ?? TimeSpan.FromSeconds(30));
            var folder = parsed.GetValue(output) is { } path ? new ResultFolder(path) : null;
            using var endpoints = parsed.GetValue(contacts) is null ? endpointOptions.Open(parsed) : null;
            var target = parsed.GetValue(contacts) is { } given
                ? new BenchTarget(given.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries),
                    parsed.GetRequiredValue(group), parsed.GetRequiredValue(linksOption), BenchDurability.Unknown)
                : await BenchTarget.DiscoverAsync(endpoints!, parsed.GetRequiredValue(group), parsed.GetValue(targetLeader), cancel);
            var run = new BenchRun(plan, target) { RecordsTimelines = folder is not null, IsProfiled = parsed.GetValue(profile) };
            await run.RunAsync(figures =>
                terminal.Text.WriteLine(parsed.GetValue(json) ? JsonSerializer.Serialize(figures, CliJson.Default.Figures) : Text(figures)),
                cancel);
            foreach (var table in run.Profile) terminal.Write(table.Text);
            folder?.Save(BenchResults.Of(run), BenchResults.Plots(run), parsed, parsed.GetValue(json) ? TextWriter.Null : terminal.Text);
            if (run.Figures.Find(figures => figures.Operations == 0) is { } failed)
                throw new CliException($"no operation succeeded: {failed.FirstError ?? "no answer"}");
            return 0;
        });
        return command;
    }

    private static Option<int> Number(string name, string description, string unit, int value, int min, int max) =>
        Parsers.InRange(CliOption.Of<int>(name, unit, description, defaultValue: value), min, max);

    private static string Text(string kind, KindFigures? f) =>
        f is null ? "" : FormattableString.Invariant($"\n{f.Operations} {kind}: p50 {f.P50Ms} ms, p99 {f.P99Ms} ms");

    private static string Text(Figures f) =>
        FormattableString.Invariant($"""
        {f.OperationsPerSecond:0} {f.Op}s/s: {f.Operations} in {f.Seconds:0.0} s, {f.Clients} clients, values of {f.ValueSize} bytes
        p50 {f.P50Ms} ms, p99 {f.P99Ms} ms, p99.9 {f.P999Ms} ms, max {f.MaxMs} ms{Text("reads", f.Reads)}{Text("writes", f.Writes)}
        errors {f.Errors}{(f.FirstError is null ? "" : $", first error: {f.FirstError}")}
        {f.Durability}
        """);
}

/// <summary>Tells whether measured writes were durable, in a line that stands beside the results.</summary>
/// <param name="IsDurable">Whether every member of the cluster has verified that its stores are synced at each write.</param>
/// <param name="Text">The line.</param>
internal sealed record BenchDurability(bool IsDurable, string Text)
{
    private const string NotDurable = "NOT KNOWN TO BE DURABLE";

    /// <summary>The line where no node was asked.</summary>
    public static BenchDurability Unknown { get; } = new(false, $"{NotDurable}: the nodes were not queried; list them all in --endpoints");

    /// <summary>Makes the line from what the nodes say, and from the members that were not asked.</summary>
    /// <param name="nodes">The nodes' answers to <c>GET /status</c>.</param>
    public static BenchDurability Of(IReadOnlyCollection<Gateway.NodeReport> nodes)
    {
        var weak = nodes.Where(n => n.Durability?.Level != "full").OrderBy(n => n.Node)
            .Select(n => n.Durability is { } d ? $"node {n.Node} is {d.Level}, {d.Detail}" : $"node {n.Node} reports no level").ToList();
        if (weak.Count > 0) return new(false,
            $"{(nodes.Any(n => n.Durability?.Level is "relaxed" or "in memory") ? "NOT DURABLE" : NotDurable)}: {string.Join("; ", weak)}");
        var missing = nodes.SelectMany(n => n.Peers).Select(p => p.Node).Except(nodes.Select(n => n.Node)).Distinct().Order().ToList();
        return missing.Count > 0
            ? new(false, $"{NotDurable}: node {string.Join(", ", missing)} was not queried; list all nodes in --endpoints")
            : new(nodes.Count > 0, nodes.Count > 0 ? "durable: every node has verified that it syncs each write" : Unknown.Text);
    }
}
