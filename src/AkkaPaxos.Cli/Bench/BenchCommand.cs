using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Client;
using AkkaPaxos.Links;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Workloads;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos bench</c>: measures a cluster with clients that send an operation as soon as the last one is answered.</summary>
internal static class BenchCommand
{
    private const string Loopback = "127.0.0.1";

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

    private sealed record Plan(Workload Workload, int Clients, double Seconds, double WarmUp, int ValueSize);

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
        var clients = Number("--clients", "The number of concurrent clients.", "N", 64, 1, 100_000);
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
            contacts, linksOption, targetLeader, group, clients, seconds, warmUp, valueSize, op, json, profile,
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
        });
        command.SetAction(async (parsed, cancel) =>
        {
            var workload = workloadOptions.Read(parsed) ?? new Workload();
            var (nodes, durability, links) = parsed.GetValue(contacts) is { } given
                ? (given.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries),
                    BenchDurability.Unknown, parsed.GetRequiredValue(linksOption))
                : await Discover(endpointOptions, parsed, parsed.GetValue(targetLeader), cancel);
            var plan = new Plan(parsed.GetValue(op) is "get" ? workload with { Reads = 1 } : workload,
                parsed.GetValue(clients), parsed.GetValue(seconds), parsed.GetValue(warmUp), parsed.GetValue(valueSize));
            var timeout = endpointOptions.Timeout(parsed) ?? TimeSpan.FromSeconds(30);
            using var endpoints = parsed.GetValue(profile) ? endpointOptions.Open(parsed) : null;
            var (measured, before, after) = await Run(nodes, parsed.GetRequiredValue(group), links, plan, endpoints, timeout, cancel);
            var figures = measured with { Durable = durability.IsDurable, Durability = durability.Text };
            terminal.Text.WriteLine(parsed.GetValue(json) ? JsonSerializer.Serialize(figures, CliJson.Default.Figures) : Text(figures));
            if (endpoints is not null)
                foreach (var table in await BenchProfile.Tables(endpoints, before!, after!, figures.Operations, cancel))
                    terminal.Write(table);
            if (figures.Operations == 0) throw new CliException($"no operation succeeded: {figures.FirstError ?? "no answer"}");
            return 0;
        });
        return command;
    }

    private static Option<int> Number(string name, string description, string unit, int value, int min, int max) =>
        Parsers.InRange(CliOption.Of<int>(name, unit, description, defaultValue: value), min, max);

    private static async Task<(string[] Nodes, BenchDurability Durability, string Links)> Discover(
        EndpointOptions options, ParseResult parsed, bool leaderFirst, CancellationToken cancel)
    {
        using var endpoints = options.Open(parsed);
        var answers = await endpoints.Status(cancel);
        var nodes = answers.Select(a => a.Answer).OfType<Gateway.NodeReport>().ToList();
        if (nodes.Count == 0)
            throw new CliException($"no endpoint can be reached: {string.Join("; ", answers.Select(a => $"{a.Endpoint}: {a.Failure}"))}");
        // All members are contact points; those at the endpoints come first.
        var addresses = nodes.Select(n => n.Address).Concat(nodes[0].Peers.Select(p => p.Address)).Distinct().ToList();
        if (leaderFirst && nodes[0].Peers.FirstOrDefault(p => p.Node == nodes[0].Leader) is { } leader)
            addresses = [leader.Address, .. addresses.Where(a => a != leader.Address)];
        return ([.. addresses], BenchDurability.Of(nodes), nodes[0].Links ?? "akka");
    }

    private static async Task<(Figures Figures, BenchProfile.Used? Before, BenchProfile.Used? After)> Run(
        string[] contactPoints, string group, string links, Plan plan, Endpoints? profiled,
        TimeSpan timeout, CancellationToken cancel)
    {
        // Errors are counted in the results. Akka would log each failed connection with a stack trace.
        var config = ConfigurationFactory.ParseString($"""
            akka.loglevel = OFF
            akka.stdout-loglevel = OFF
            akka.remote.dot-netty.tcp.hostname = "{OwnHost(contactPoints[0])}"
            akkapaxos.links = {links}
            """).WithFallback(PaxosClient.DefaultConfig());
        using var system = ActorSystem.Create("bench", config);
        try
        {
            BenchClients clients;
            try
            {
                clients = new BenchClients(
                    nodes => new PaxosClient(system, nodes, group), contactPoints, plan.Workload, plan.Clients, plan.ValueSize);
            }
            catch (FormatException e)
            {
                throw new CliException($"--contact-points: {e.Message}", 2);
            }
            return await Measure(clients, plan, profiled, timeout, cancel);
        }
        finally
        {
            await system.Terminate();
        }
    }

    // Nodes connect to a client to answer it, so the client listens at the address that this machine has towards them.
    private static string OwnHost(string node)
    {
        if (!Address.TryParse(node, out var at) || at.Host is null) return Loopback; // PaxosClient says what is wrong
        using var socket = new Socket(SocketType.Dgram, ProtocolType.Udp);
        try
        {
            socket.Connect(at.Host, at.Port ?? 0); // which sends nothing
            var own = ListeningSocket.ClientAt(socket.LocalEndPoint).Address;
            return own.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{own}]" : $"{own}";
        }
        catch (SocketException)
        {
            return Loopback;
        }
    }

    private static async Task<(Figures Figures, BenchProfile.Used? Before, BenchProfile.Used? After)> Measure(
        BenchClients clients, Plan plan, Endpoints? profiled, TimeSpan timeout, CancellationToken cancel)
    {
        using var first = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        first.CancelAfter(timeout);
        try
        {
            await clients.PrepareAsync(first.Token);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new CliException($"the first writes were not acknowledged within {timeout.TotalSeconds:0.###} s (--command-timeout)");
        }
        catch (Exception e) when (e is OutcomeUnknownException or SessionsForgottenException or RequestTooLargeException)
        {
            throw new CliException(e.Message);
        }

        if (plan.WarmUp > 0) await clients.RunAsync(plan.WarmUp, cancel);
        var before = profiled is null ? null : await BenchProfile.Now(profiled, cancel);
        var (latencies, errors, firstError, took) = await clients.RunAsync(plan.Seconds, cancel);
        var after = profiled is null ? null : await BenchProfile.Now(profiled, cancel);
        var figures = new Figures(
            plan.Workload.Reads switch { 0 => "put", 1 => "get", _ => "operation" },
            plan.Clients, Math.Round(took.TotalSeconds, 3), plan.ValueSize, latencies.Count,
            Math.Round(latencies.Count / took.TotalSeconds, 1),
            Ms(latencies.Quantile(0.5)), Ms(latencies.Quantile(0.99)), Ms(latencies.Quantile(0.999)),
            Ms(latencies.Max), errors, firstError, false, "", $"{plan.Workload}", Of(clients.ByKind?.Reads), Of(clients.ByKind?.Writes));
        return (figures, before, after);
    }

    private static KindFigures? Of(Latencies? latencies) =>
        latencies is null ? null : new(latencies.Count, Ms(latencies.Quantile(0.5)), Ms(latencies.Quantile(0.99)));

    private static string Text(string kind, KindFigures? f) =>
        f is null ? "" : FormattableString.Invariant($"\n{f.Operations} {kind}: p50 {f.P50Ms} ms, p99 {f.P99Ms} ms");

    private static double Ms(TimeSpan time) => Math.Round(time.TotalMilliseconds, 3);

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
public sealed record BenchDurability(bool IsDurable, string Text)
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
