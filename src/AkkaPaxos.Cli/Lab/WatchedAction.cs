using System.CommandLine;
using System.CommandLine.Invocation;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Cli;

/// <summary>Runs the action of a command, and ends it with an error if a simulated role loops or blocks.</summary>
internal sealed class WatchedAction(CommandLineAction action, TimeSpan maxTurn) : AsynchronousCommandLineAction
{
    private static readonly TaskFactory OwnThread = new(
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskContinuationOptions.None, TaskScheduler.Default);

    /// <summary>Wraps the actions of a command and of its subcommands.</summary>
    public static Command Wrap(Command command)
    {
        if (command.Action is { } action) command.Action = new WatchedAction(action, TurnWatchdog.DefaultMaxTurn);
        foreach (var subcommand in command.Subcommands) Wrap(subcommand);
        return command;
    }

    public override Task<int> InvokeAsync(ParseResult parseResult, CancellationToken cancellationToken = default)
    {
        var watchdog = new TurnWatchdog(maxTurn);
        var work = watchdog.Start(OwnThread, () => action is AsynchronousCommandLineAction asynchronous
            ? asynchronous.InvokeAsync(parseResult, cancellationToken)
            : Task.FromResult(((SynchronousCommandLineAction)action).Invoke(parseResult))).Unwrap();
        // A canceled command still prints what it has found, so the wait is not canceled.
        return OwnThread.StartNew(
            () => watchdog.Wait(work, () => "run the command in a debugger to see where", CancellationToken.None), CancellationToken.None);
    }
}
