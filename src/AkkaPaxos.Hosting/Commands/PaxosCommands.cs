using System.Runtime.InteropServices;
using Akka.Configuration;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting;

/// <summary>Adds the operator's commands to your own executable, where your classes and configuration are available.</summary>
public static class PaxosCommands
{
    private const int Failed = 1, Misused = 2, Interrupted = 130;

    private const string Help = """
        Usage: paxos COMMAND [options] [configuration arguments, such as --AkkaPaxos:NodeId=2]

        Commands, to run while this instance is stopped:
          restore FILE        Fills this node's empty data directory from a backup. Run it for every
                              node of the new cluster, with the same file and options. Groups with
                              replicas need only one node, unless that is one of several seed nodes
                              or members. The command names the other nodes that it needs.
          recover --from DIR  Fills this node's empty data directory from the one that survived the
                              permanent loss of a majority. Stop all old nodes, run it as the node that
                              owned DIR, and start the others with empty directories. DIR is only read.
                              Repeat --from to use everything that several surviving disks have.
                              A journal in a database is recovered in place: run it on one node, with
                              its own data directory as DIR. It replaces all old nodes in that database.
          inspect FILE        Verifies a backup, and lists its groups.

        Options of restore and recover:
          --group NAME        Only this group; the others start empty. May be repeated.
          --backup FILE       A backup of the same cluster, for the groups that the source lacks,
                              or of which the disks have only an older state.
          --roll-back NAME    Takes this group from --backup even if the source has it. May be repeated.
          --regroup NAME=N    Spreads the entities of this type over N groups. May be repeated.
          --bump-epoch N      Skips the epochs of N elections (default 1000000).
          --bump-revision N   Raises the revision of a key-value store by N, instead of by the clock.

        To save a backup, run `akkapaxos snapshot save FILE --endpoints URL` against MapPaxos.
        To recover entities with replicas without a full stop, run `akkapaxos placement recover`.
        """;

    /// <summary>
    /// Runs the host until it shuts down, as <c>RunAsync</c> does, unless the first argument is <c>paxos</c>. Then it runs that command
    /// without starting the host: <c>paxos restore FILE</c>, <c>paxos recover --from DIR</c>, <c>paxos inspect FILE</c> or
    /// <c>paxos --help</c>. Either way it disposes of the host.
    /// </summary>
    /// <param name="host">A host with a Paxos node, not yet started.</param>
    /// <param name="args">The program's arguments.</param>
    /// <returns>
    /// The exit code to return from <c>Main</c>. For a command it is 0, 1 if it failed, 2 for a wrong argument or setting, or 130 if it was
    /// interrupted; otherwise it is 2 if a wrong setting or data directory keeps the node from starting, or else
    /// <see cref="Environment.ExitCode"/>.
    /// </returns>
    public static async Task<int> RunWithPaxosCommandsAsync(this IHost host, string[] args)
    {
        if (args is not ["paxos", .. var command]) return await RunHostAsync(host, Console.Error).ConfigureAwait(false);
        using var interrupt = new CancellationTokenSource();
        // The first signal lets the command delete its temporary files, and a second one ends the process.
        void OnSignal(PosixSignalContext signal)
        {
            signal.Cancel = !interrupt.IsCancellationRequested;
            interrupt.Cancel();
        }
        using var onInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
        using var onTerminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
        try
        {
            return await RunAsync(host.Services, command, Console.Out, Console.Error, interrupt.Token).ConfigureAwait(false);
        }
        finally
        {
            await DisposeAsync(host).ConfigureAwait(false);
        }
    }

    /// <summary>Runs the host, and returns the exit code.</summary>
    internal static async Task<int> RunHostAsync(IHost host, TextWriter error)
    {
        var hasRun = false;
        try
        {
            // The host logs a stack trace for whatever fails while it starts, so what can be checked earlier is.
            if (host.Services.GetService<HostedNode>() is not null)
            {
                var (config, factory) = HostedNode.Describe(host.Services);
                if (PaxosSettings.OfGroups(config, factory)[0] is { IsInMemory: false } node)
                    DataFolder.RequireNoUnfinishedRestore(node.DataDirectory);
            }
            hasRun = true;
            await host.RunAsync().ConfigureAwait(false);
            return Environment.ExitCode;
        }
        catch (ConfigurationException e)
        {
            error.WriteLine($"paxos: {e.Message.ReplaceLineEndings(" ")}");
            return Misused;
        }
        finally
        {
            if (!hasRun) await DisposeAsync(host).ConfigureAwait(false);
        }
    }

    private static async Task DisposeAsync(IHost host)
    {
        if (host is IAsyncDisposable disposable) await disposable.DisposeAsync().ConfigureAwait(false);
        else host.Dispose();
    }

    /// <summary>Runs the arguments after <c>paxos</c>, and returns the exit code.</summary>
    internal static async Task<int> RunAsync(IServiceProvider services, string[] args, TextWriter output, TextWriter error,
        CancellationToken cancellationToken)
    {
        if (args is [] or ["help", ..] || args.Any(arg => arg is "--help" or "-h"))
        {
            (args is [] ? error : output).WriteLine(Help);
            return args is [] ? Misused : 0;
        }
        try
        {
            var command = CommandArguments.Parse(args);
            if (command.Name == "inspect")
            {
                var backup = await PaxosBackup.InspectAsync(command.Source, cancellationToken).ConfigureAwait(false);
                foreach (var line in BackupText.Describe(Path.GetFullPath(command.Source), backup)) output.WriteLine(line);
                return 0;
            }
            var result = await FillAsync(services, args, command, cancellationToken).ConfigureAwait(false);
            foreach (var line in BackupText.Describe(result)) output.WriteLine(line);
            var isPlaced = PlacementDefaults.IsWanted(HostedNode.Describe(services).Config);
            if (result is { Members: [_], IsInPlace: false } && !isPlaced)
                output.WriteLine("the new cluster has only this node; for a larger one, empty the directory, and repeat the command with "
                    + "AkkaPaxos:NodeId and AkkaPaxos:Members");
            foreach (var warning in result.Warnings) error.WriteLine($"warning: {warning}");
            return 0;
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            error.WriteLine("paxos: interrupted; run the command again");
            return Interrupted;
        }
        catch (Exception e) when (e is BackupException or ConfigurationException)
        {
            error.WriteLine($"paxos: {e.Message.ReplaceLineEndings(" ")}");
            return e is BackupException { IsUsageError: false } ? Failed : Misused;
        }
    }

    private static Task<RestoreResult> FillAsync(IServiceProvider services, string[] args, CommandArguments command,
        CancellationToken cancellationToken)
    {
        if (command.MissedSetting is { } key)
        {
            Relaunch.WithLastArgument(["paxos", .. args], command.Source);
            throw CommandArguments.Missed(key);
        }
        var (config, factory) = HostedNode.Describe(services);
        var options = command.Options with
        {
            StateMachines = factory,
            Setup = HostSetup.Of(services),
            Service = HostedNode.HostOf(services).DefaultName?.Text,
        };
        return command.Name == "restore" ? PaxosBackup.RestoreAsync(command.Source, config, options, cancellationToken)
            : PaxosBackup.RecoverAsync(command.Source, config, options, cancellationToken);
    }
}
