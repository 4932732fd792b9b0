using System.CommandLine;
using System.CommandLine.Help;
using System.Net.Sockets;
using AkkaPaxos.Benchmarks;
using AkkaPaxos.Benchmarks.Service;
using AkkaPaxos.Benchmarks.Tenfold;
using AkkaPaxos.Cli;
using Grpc.Core;

// scripts/bench: AkkaPaxos and its peers side by side, on the same work; with the command soak: scripts/soak.
var called = args is ["soak", ..] ? "scripts/soak" : "scripts/bench";
using var signals = new Signals(TimeSpan.FromSeconds(20));
var root = new Command(
    "scripts/bench",
    "Compares AkkaPaxos with etcd and ZooKeeper if they are installed (Debian: etcd-server, zookeeper), with DotNext's Raft, or with "
        + "an earlier commit.")
{
    new HelpOption(),
};
Options.AddTo(root, Run);
Hosts.AddTo(root);
SoakCommand.AddTo(root);
ServiceCommand.AddTo(root);
TenfoldCommand.AddTo(root);
GroupBenches.AddTo(root);
EntityComparison.AddTo(root);
Restart.AddTo(root);
ScorecardOptions.AddTo(root, (options, cancel) => Scorecard.Run(options, Console.Out, Console.Error, cancel));
try
{
    var parsed = root.Parse(args, AkkaPaxos.Cli.Program.Parsing);
    if (AkkaPaxos.Cli.UsageErrors.Of(parsed, args) is { Count: > 0 } errors)
    {
        foreach (var error in errors) Console.Error.WriteLine($"{called}: {error}");
        Console.Error.WriteLine($"{called}: see {called} --help");
        return 2;
    }
    return await parsed.InvokeAsync(new InvocationConfiguration
    {
        EnableDefaultExceptionHandler = false,
        ProcessTerminationTimeout = null
    }, signals.Token);
}
catch (OperationCanceledException) when (signals.Token.IsCancellationRequested)
{
    return signals.ExitCode;
}
catch (Exception e) when (e is CliException
    or IOException or TimeoutException or InvalidOperationException or HttpRequestException or UnauthorizedAccessException
    or SocketException or RpcException or ZooKeeperException)
{
    Console.Error.WriteLine($"{called}: {AkkaPaxos.Cli.Program.OneLine(e.Message)}");
    return e is CliException wrong ? wrong.ExitCode : 1;
}
finally
{
    Started.KillAll();
}

static async Task<int> Run(Options options, CancellationToken cancel)
{
    if (options.Grow is { } folder)
    {
        Directory.CreateDirectory(folder);
        await Growth.Run(options, o => Present(Contenders.Of(o, null).Entries), folder, Console.Out, cancel);
        return 0;
    }
    if (options.Join is { } megabytes)
    {
        using var join = new Join(options, megabytes);
        await join.Run(Console.Out, cancel);
        return 0;
    }
    var other = options.Against is { } revision ? await Build.OfRevision(revision, cancel) : null;
    await Compare(options, Contenders.Of(options, other), cancel);
    if (options.IsSmoke)
        await Compare(options with { Embedded = true }, Contenders.Of(options with { Embedded = true, Only = [] }, null), cancel);
    return 0;
}

static async Task Compare(Options options, (IReadOnlyList<Entry> Entries, string Beside) contenders, CancellationToken cancel)
{
    foreach (var missing in contenders.Entries.Select(e => e.Missing).OfType<string>())
        Console.Error.WriteLine($"scripts/bench: {missing}: skipping it");
    var comparison = new Comparison(options, Console.Error.WriteLine, cancel);
    var results = await comparison.Run(Present(contenders.Entries));
    if (options.Json) Console.WriteLine(Report.Json(results, contenders.Beside, options));
    else Report.Print(results, contenders.Beside, options.Directory, comparison.Alternation.Summary, Console.Out);
    if (options.Plot is { } file) Plot.Save(results, options.Ops[0], file);
}

static IReadOnlyList<Entry> Present(IReadOnlyList<Entry> entries)
{
    List<Entry> present = [.. entries.Where(e => e.Missing is null)];
    return present.Count > 0 ? present : throw new CliException("none of the systems in --only is installed", 2);
}
