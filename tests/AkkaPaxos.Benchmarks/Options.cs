using System.CommandLine;

namespace AkkaPaxos.Benchmarks;

/// <summary>What a comparison is to do.</summary>
internal sealed record Options(
    int Rounds, int[] Clients, string[] Ops, double Seconds, double WarmUp, double ColdSeconds, double IdleSeconds,
    double GapSeconds, int ValueSize, int Keys,
    int Nodes, string[] Only, string[] Set, bool Embedded, bool Grpc, bool ByH2Load, string? Against, bool Json,
    string? Plot, string? Grow, string Directory, bool IsSmoke, int? Join)
{
    private static readonly string[] Operations = ["put", "get"], BesideWatchers = ["put-watched", "put-idle"];
    private static readonly string[] OfGrpc = [.. BesideWatchers, "put-told", "get-follower"];

    /// <summary>Whether only the warm figures are asked for.</summary>
    public bool WarmOnly => Embedded || Grpc || Against is not null || Plot is not null || Grow is not null;

    /// <summary>The options of scripts/bench, on a command that hands them over.</summary>
    public static void AddTo(Command command, Func<Options, CancellationToken, Task<int>> run)
    {
        var rounds = Number("--rounds", "Number of rounds. All systems keep running, and take turns in each.", 5, 1, 1000);
        var clients = List("--clients", "Numbers of concurrent closed-loop clients, comma-separated.", "1,64,256");
        clients.Validators.Add(r => Each(r, clients, s => int.TryParse(s, out var n) && n is >= 1 and <= 100_000,
            "a comma-separated list of integers from 1 to 100000"));
        var grpc = new Option<bool>("--grpc")
        {
            Description = "Compares with etcd via its API, using the same client, so that only the servers differ. "
                + "Defaults to --clients 1,256 and --op put,get,put-watched,put-idle.",
        };
        var h2load = new Option<bool>("--h2load")
        {
            Description = "Like --grpc, but with nghttp2's h2load as the client, which needs an eighth of the CPU time and leaves more "
                + "for the nodes. All clients use one key.",
        };
        h2load.Validators.Add(r =>
        {
            if (r.GetValue(h2load) && H2Load.Missing is { } missing) r.AddError($"--h2load: {missing}");
        });
        var ops = List("--op",
            "Operations, comma-separated: put, get (linearizable). With --grpc also put-watched (1,000 watchers on one of the keys), "
                + "put-idle (10,000 watchers on other keys) and put-told (until the writer's own watch delivers the event). With --grpc "
                + "or --h2load also get-follower (reads at a follower).", "put,get");
        ops.Validators.Add(r => Each(r, ops,
            op => Operations.Contains(op) || (r.GetValue(grpc) && OfGrpc.Contains(op)) || (r.GetValue(h2load) && op == "get-follower"),
            "put, get or put,get"));
        var seconds = Number("--seconds", "Duration of each measurement.", 5, 1, 3600);
        var warmUp = Number("--warm-up",
            "Seconds of warm-up load before each measurement. With --grpc, --h2load, --against, --embedded, --plot and --grow, all "
                + "rounds use the same clusters, and those after the first warm up for at most a second.", 3, 0, 3600);
        var valueSize = Number("--value-size", "Value size in bytes.", 256, 0, 1 << 20);
        var keys = Number("--keys", "Number of distinct keys.", 10_000, 1, 10_000_000);
        var nodes = Number("--nodes", "Number of nodes in each cluster.", 3, 1, 15);
        var only = List("--only", "Systems to run, comma-separated. Defaults to all installed systems.", null);
        var set = new Option<string[]>("--set") { Description = "key=value: a HOCON setting for every AkkaPaxos node. Repeatable." };
        var embedded = new Option<bool>("--embedded")
        {
            Description = "Compares AkkaPaxos with DotNext's Raft, using in-process clients. Defaults to --clients 256.",
        };
        var against = new Option<string?>("--against")
        {
            Description = "Compares with another commit of this repository, or with a directory that holds a built program; each is "
                + "measured by its own akkapaxos bench.",
            HelpName = "REV",
        };
        var json = new Option<bool>("--json") { Description = "Prints all results of every round as JSON." };
        var plot = new Option<string?>("--plot")
        {
            Description = "Draws throughput against latency as an SVG. Defaults to --clients 1,2,4,...,1024 and --op put.",
            HelpName = "FILE.svg",
        };
        plot.Validators.Add(r =>
        {
            // Before the rounds, not after them.
            if (r.Tokens is [var given] && !System.IO.Directory.Exists(Path.GetDirectoryName(Path.GetFullPath(given.Value))))
                r.AddError($"--plot: the directory of {given.Value} does not exist");
        });
        var grow = new Option<string?>("--grow")
        {
            Description = "Measures puts as one parameter grows: 3 to 7 nodes, values of 16 bytes to 1 MB, 1,000 to 1,000,000 keys, 1 to "
                + "1,024 clients; draws an SVG of each.",
            HelpName = "DIRECTORY",
        };
        var join = new Option<int?>("--join")
        {
            Description = "Adds a fourth node to a cluster with this many MiB of state, under load. Measures write latency, and how "
                + "much memory it takes to fetch, save and restore the state.",
            HelpName = "MIB",
        };
        join.Validators.Add(r =>
        {
            if (r.Tokens is [var given] && !(int.TryParse(given.Value, out var n) && n is >= 1 and <= 100_000))
                r.AddError($"--join: {given.Value} is not an integer from 1 to 100000");
        });
        var smoke = new Option<bool>("--smoke")
        {
            Description = "Runs one short round of every installed or embedded system as a smoke test. The results are not meaningful.",
        };
        var directory = new Option<string>("--directory")
        {
            Description = "Directory for the data and logs of all systems; emptied before each run.",
            DefaultValueFactory = _ => ".run/bench",
        };
        var micro = new Option<string?>("--micro")
        {
            Description = "Runs microbenchmarks of the data path, with allocations: all, or those whose name contains FILTER.",
            HelpName = "FILTER",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option[] all = [rounds, clients, ops, seconds, warmUp, valueSize, keys, nodes, only, set, embedded,
            grpc, h2load, against, json, plot, grow, join, smoke, micro, directory];
        foreach (var option in all) command.Add(option);
        command.Validators.Add(result =>
        {
            string[] besides = [.. ((Option[])[embedded, grpc, h2load, against]).Where(o => result.GetResult(o) is { Implicit: false })
                .Select(o => o.Name)];
            if (besides.Length > 1) result.AddError($"{string.Join(" and ", besides)} cannot be combined");
            if (result.GetResult(nodes)?.Tokens is [{ Value: "1" }] && result.GetResult(ops)?.Tokens is [var named]
                && named.Value.Contains("get-follower", StringComparison.Ordinal))
                result.AddError("--op get-follower requires a follower: use --nodes 2 or more");
            if (result.GetValue(grow) is null) return;
            foreach (var option in (Option[])[clients, ops, valueSize, keys, nodes, embedded, grpc, h2load, against, json, plot, smoke])
                if (result.GetResult(option) is { Implicit: false }) result.AddError($"--grow and {option.Name} cannot be combined");
        });
        command.SetAction((parsed, cancel) =>
        {
            if (parsed.GetResult(micro) is not null)
                return Task.FromResult(Micro.Run(parsed.GetValue(micro) ?? "", Path.GetFullPath(parsed.GetRequiredValue(directory))));
            bool Given(Option option) => parsed.GetResult(option) is { Implicit: false };
            string[] Parts(Option<string?> option) =>
                parsed.GetValue(option)?.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) ?? [];
            var counts = Parts(clients).Select(int.Parse).ToArray();
            if (!Given(clients) && parsed.GetValue(embedded)) counts = [256];
            if (!Given(clients) && (parsed.GetValue(grpc) || parsed.GetValue(h2load))) counts = [1, 256];
            if (!Given(clients) && parsed.GetValue(plot) is not null) counts = [.. Enumerable.Range(0, 11).Select(i => 1 << i)];
            var operations = Given(ops) ? Parts(ops) : (parsed.GetValue(plot) ?? parsed.GetValue(grow)) is not null
                ? ["put"] : parsed.GetValue(grpc) ? [.. Operations, .. BesideWatchers] : Operations;
            var options = new Options(
                parsed.GetValue(rounds), counts, operations, parsed.GetValue(seconds), parsed.GetValue(warmUp),
                10, 10, 12, parsed.GetValue(valueSize), parsed.GetValue(keys), parsed.GetValue(nodes), Parts(only),
                parsed.GetValue(set) ?? [],
                parsed.GetValue(embedded), parsed.GetValue(grpc) || parsed.GetValue(h2load), parsed.GetValue(h2load),
                parsed.GetValue(against), parsed.GetValue(json), parsed.GetValue(plot), parsed.GetValue(grow),
                Path.GetFullPath(parsed.GetRequiredValue(directory)), parsed.GetValue(smoke), parsed.GetValue(join));
            return run(parsed.GetValue(smoke) ? options.Smoke() : options, cancel);
        });
    }

    private Options Smoke() => this with
    {
        Rounds = 1,
        Clients = [64],
        Seconds = 1,
        WarmUp = 0.5,
        ColdSeconds = 1,
        IdleSeconds = 1,
        GapSeconds = 4,
        Keys = 1000,
    };

    /// <summary>An option that is a whole number within bounds.</summary>
    internal static Option<int> Number(string name, string description, int value, int min, int max)
    {
        var option = new Option<int>(name) { Description = description, HelpName = "N", DefaultValueFactory = _ => value };
        option.Validators.Add(r =>
        {
            if (r.Tokens is [var given] && !(int.TryParse(given.Value, out var n) && n >= min && n <= max))
                r.AddError($"{name}: {given.Value} is not an integer from {min} to {max}");
        });
        return option;
    }

    internal static Option<string?> List(string name, string description, string? value) =>
        new(name) { Description = description, HelpName = "A,B,...", DefaultValueFactory = _ => value };

    internal static void Each(System.CommandLine.Parsing.OptionResult result, Option option, Func<string, bool> isGood, string what)
    {
        foreach (var given in result.Tokens.Where(token => !token.Value.Split(',', StringSplitOptions.TrimEntries).All(isGood)))
            result.AddError($"{option.Name}: {given.Value} is not {what}");
    }
}
