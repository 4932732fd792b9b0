using System.CommandLine;
using System.CommandLine.Help;
using System.Runtime;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Benchmarks;

/// <summary>The entry point of <c>scripts/bench seats</c> and <c>transfers</c>, and of the node processes that they start.</summary>
internal static class Program
{
    public static string OneLine(string message) => message.ReplaceLineEndings(" ").Trim();

    public static void Report(string message) => Console.Error.WriteLine($"scripts/bench: {OneLine(message)}");

    private static async Task<int> Main(string[] args)
    {
        if (args is [NodeProcess.Argument]) return NodeProcess.Serve();

        using var signals = new Signals(TimeSpan.FromSeconds(20));
        var seats = new Command("seats",
            "Measures the seat service on the typed API, on the byte API and on Orleans with PostgreSQL, and a large snapshot's pause.")
        {
            new HelpOption(),
        };
        var transfers = new Command(Transfers.Name,
            "Measures completed transfers between random wallets, by messages and by Orleans transactions with PostgreSQL.")
        {
            new HelpOption(),
        };
        var command = args is [Transfers.Name, ..] ? transfers : seats;
        Options.AddTo(command, RunAsync);
        var parsed = new Command("scripts/bench") { command }.Parse(args);
        if (parsed.Errors is [var error, ..])
        {
            Report($"{error.Message.TrimEnd('.')}; see scripts/bench {command.Name} --help");
            return 2;
        }
        try
        {
            return await parsed.InvokeAsync(
                new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null }, signals.Token);
        }
        catch (Exception) when (signals.Token.IsCancellationRequested) // Ctrl-C also ends the nodes, which may be noticed first
        {
            return signals.ExitCode;
        }
        catch (Exception e) when (e is IOException or TimeoutException or InvalidOperationException or UnauthorizedAccessException)
        {
            Report(e.Message);
            return 1;
        }
    }

    private static async Task<int> RunAsync(Options options, CancellationToken cancellationToken)
    {
        var directory = Directory.CreateDirectory(Path.Combine(options.Directory, $"akkapaxos-seats-{Guid.NewGuid().ToString()[..8]}"));
        try
        {
            Console.WriteLine($"{Environment.ProcessorCount} cores, {(GCSettings.IsServerGC ? "server" : "workstation")} GC, "
                + $"data on {new DriveInfo(directory.FullName).DriveFormat} in {options.Directory}");
            var errors = await Throughput.RunAsync(options, directory.FullName, cancellationToken);
            if (options.Only.Contains(SnapshotPause.Name)) await SnapshotPause.RunAsync(options, directory.FullName, cancellationToken);
            return errors == 0 ? 0 : 1;
        }
        finally
        {
            Started.KillAll();
            directory.Delete(recursive: true);
        }
    }
}
