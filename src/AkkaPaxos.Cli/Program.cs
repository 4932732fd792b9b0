using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Akka.Configuration;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli;

/// <summary>The <c>akkapaxos</c> program.</summary>
internal static class Program
{
    /// <summary>The parser's settings. An argument that begins with @ is not the name of a file with more arguments.</summary>
    internal static readonly ParserConfiguration Parsing = new() { ResponseFileTokenReplacer = null };

    // These commands have something to end in order after a signal: nodes that leave, a lease that is given back.
    private static readonly string[] LeavingCommands = ["node", "etcd", "cluster", "demo", "experiment", "elect"];

    // The arguments of these commands are keys and values, which may be any bytes.
    private static readonly string[] ByteCommands = ["put", "get", "del", "watch"];

    private static async Task<int> Main(string[] arguments)
    {
        arguments = EtcdCommand.PrependIfProgramName(arguments);
        PipeHandover.Receive();
        // Signals are heard before anything else is done, as a node may be told to stop while it starts.
        using var signals = new Signals(Patience(arguments));
        LocalNodeProcess.AttachToParent(signals.Terminate);
        var code = await Run(arguments, StandardStreams.Open(), signals.Token);
        return code == Signals.Ended ? signals.ExitCode : code;
    }

    // How long a command may go on after a signal: a lock is held for as long as the command that runs under it takes to end.
    private static TimeSpan Patience(string[] arguments) =>
        arguments.Contains("lock") ? Timeout.InfiniteTimeSpan : TimeSpan.FromSeconds(arguments.Any(LeavingCommands.Contains) ? 20 : 1);

    /// <summary>Runs a command line.</summary>
    /// <returns>
    /// 0: the command did what was asked for. 1: it did not, and the reason is on stderr. 2: the command line was wrong, or a configuration
    /// or file cannot be used. 3: check-history or explore came to no result in time. 130: a signal ended the command.
    /// docs/operations/troubleshooting.md describes them.
    /// </returns>
    public static async Task<int> Run(string[] arguments, Terminal terminal, CancellationToken cancel = default)
    {
        try
        {
            return await RunCommand(RawText.OfProcess(arguments), terminal, cancel);
        }
        catch (OperationCanceledException)
        {
            return Signals.Ended;
        }
        catch (Exception e) when (Expected(e) is { } failure)
        {
            if (e is JitBuild.JitRequiredException) JitBuild.Execute();
            terminal.Error.WriteLine($"akkapaxos: {OneLine(failure.Message)}");
            return failure.ExitCode;
        }
    }

    /// <summary>The message and exit code for an exception; null if it indicates a bug.</summary>
    internal static CliException? Expected(Exception e) => e switch
    {
        CliException failure => failure,
        ConfigurationException or HoconFileException or JitBuild.JitRequiredException => new(e.Message, NodeCommand.CannotStart),
        IOException or HttpRequestException or SocketException or TimeoutException or UnauthorizedAccessException
            or InvalidOperationException or KvException or PaxosException or Akka.Actor.AskTimeoutException => new(e.Message),
        AggregateException { InnerExceptions: [var first, ..] all } when all.All(inner => Expected(inner) is not null) => Expected(first),
        ArgumentException { ParamName: "path" } => new("a path is empty or invalid: check the command's files and directories", 2),
        OutOfMemoryException => new("out of memory: run the command with as much memory as a node needs for this data"),
        _ when e.GetBaseException() is DllNotFoundException missing => new(
            "a native library cannot be loaded; if you copied the tool's executable, use a symbolic link instead; "
            + "if the single-file program unpacked the library on a noexec mount, set "
            + $"DOTNET_BUNDLE_EXTRACT_BASE_DIR to a directory that allows execution: {missing.Message}", NodeCommand.CannotStart),
        _ => null,
    };

    internal static Task<int> RunCommand(string[] given, Terminal terminal, CancellationToken cancel)
    {
        if (given is [EtcdCommand.Name, .. var flags]) return EtcdCommand.Run(flags, terminal, cancel);
        var root = Root(terminal);
        var arguments = CommandFirst(root, given);
        if (arguments is [var name, ..] && JitBuild.Commands.Contains(name)) JitBuild.Require($"the command {name}");
        if (JitBuild.AsksAboutItsCommands(arguments)) JitBuild.Execute();
        var parsed = Parse(root, arguments);
        if (UsageErrors.Of(parsed, arguments) is { Count: > 0 } errors)
        {
            var command = "";
            for (var of = parsed.CommandResult; of is not null && of != parsed.RootCommandResult; of = of.Parent as CommandResult)
                command = $"{of.Command.Name} {command}";
            foreach (var error in errors) terminal.Error.WriteLine($"akkapaxos: {error}");
            terminal.Error.WriteLine($"akkapaxos: see akkapaxos {command}--help");
            return Task.FromResult(2);
        }
        if (!ByteCommands.Contains(parsed.CommandResult.Command.Name) && arguments.FirstOrDefault(a => !IsText(a)) is { } bytes)
            throw new CliException($"the argument \"{bytes}\" is not valid UTF-8: only keys and values may contain arbitrary bytes", 2);
        parsed = WithImpliedOptions(parsed, arguments, terminal);
        terminal.WritesReports = JsonOutput.WantsReports(parsed);
        // Main hears the signals, and exceptions are caught by Run.
        var invocation = new InvocationConfiguration
        {
            Output = terminal.Text,
            Error = terminal.Error,
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = null,
        };
        return parsed.InvokeAsync(invocation, cancel);
    }

    // Only etcdctl's commands read -wjson as -w json. For the others such a word is an argument, such as an entity's id.
    private static ParseResult Parse(Command root, string[] arguments)
    {
        var parsed = root.Parse(arguments, Parsing);
        return JsonOutput.HasWriteOutSynonym(parsed.CommandResult.Command)
            ? root.Parse(arguments, new() { ResponseFileTokenReplacer = null, EnablePosixBundling = false }) : parsed;
    }

    private static ParseResult WithImpliedOptions(ParseResult parsed, string[] arguments, Terminal terminal)
    {
        var at = Array.IndexOf(arguments, "--") is >= 0 and var endOfOptions ? endOfOptions : arguments.Length;
        if (JsonOutput.Translate(parsed) is { } format) Add(format, "");
        foreach (var (variable, argument) in EtcdctlVariables.Arguments(parsed, terminal)) Add(argument, $"{variable}: ");
        return parsed;

        void Add(string argument, string source)
        {
            arguments = [.. arguments[..at], argument, .. arguments[at..]];
            parsed = Parse(parsed.RootCommandResult.Command, arguments);
            if (UsageErrors.Of(parsed, arguments) is [var error, ..]) throw new CliException($"{source}{error}", 2);
        }
    }

    /// <summary>Moves the command to the front of the arguments, as etcdctl takes options before it, too.</summary>
    private static string[] CommandFirst(Command root, string[] arguments)
    {
        if (arguments is [EtcdutlCommand.Name, .. var rest] && root.Subcommands.FirstOrDefault(c => c.Name == arguments[0]) is { } tool)
            return [tool.Name, .. CommandFirst(tool, rest)];
        var options = root.Subcommands.SelectMany(c => c.Subcommands.Prepend(c)).SelectMany(c => c.Options)
            .SelectMany(o => o.Aliases.Prepend(o.Name), (option, name) => (option, name)).ToLookup(o => o.name, o => o.option);
        var at = 0;
        while (at < arguments.Length && options.Contains(arguments[at].Split('=')[0]))
            at += options[arguments[at]].Any(o => o.Arity.MinimumNumberOfValues > 0) ? 2 : 1;
        var (behind, command) = (at, root);
        while (behind < arguments.Length && command.Subcommands.FirstOrDefault(c => c.Name == arguments[behind]) is { } inner)
            (behind, command) = (behind + 1, inner);
        if (command.Subcommands.Count > 0) behind++; // a mistyped command moves too, so that it is the one reported
        return [.. arguments.Take(behind).Skip(at), .. arguments.Take(at), .. arguments.Skip(behind)];
    }

    /// <summary>The program's command, with all others below it.</summary>
    internal static Command Root(Terminal terminal)
    {
        (string Title, Command[] Commands)[] groups =
        [
            ("Cluster",
            [
                NodeCommand.Create(terminal), ClusterCommands.Cluster(), StatusCommand.Create(terminal),
                MemberCommand.Create(terminal), MemberCommand.MoveLeader(terminal), SkipCommand.Create(terminal),
                FinalizeCommand.Create(terminal), ResetTimeCommand.Create(terminal), EraseDeletedCommand.Create(terminal),
                CertificatesCommand.Create(terminal),
            ]),
            ("Backup and recovery", [SnapshotCommand.Create(terminal), JournalCommand.Create(terminal), RecoverCommand.Create(terminal)]),
            ("Tests and experiments", LabCommands(terminal)),
            ("Entities of your own service",
            [
                new EntityCommands(terminal).Create(), TopCommand.Create(terminal), OutboxCommands.Create(terminal),
                PlacementCommands.Init(terminal), PlacementCommands.Create(terminal), DrainCommand.Create(terminal),
            ]),
            ("Key-value store, compatible with etcd",
            [
                KvCommands.Put(terminal), KvCommands.Get(terminal), KvCommands.Del(terminal), KvCommands.Txn(terminal),
                QueueCommands.Watch(terminal), StoreCommands.Lease(terminal), QueueCommands.Lock(terminal), QueueCommands.Elect(terminal),
                StoreCommands.Compaction(terminal), EndpointCommands.Create(terminal), StoreCommands.Alarm(terminal),
                AccessCommands.Auth(terminal), AccessCommands.User(terminal), AccessCommands.Role(terminal),
                ImportCommand.Create(terminal), EtcdCommand.Entry(), EtcdutlCommand.Create(terminal),
            ]),
            ("This program", [Help.Create(terminal), VersionCommand.Create(terminal)]),
        ];
        // A RootCommand would be called what the dll is called. The default names of the help include /h, which may be a key.
        var root = new Command("akkapaxos", "AkkaPaxos is a replicated state machine for .NET: Paxos as Akka.NET actors.")
        {
            new HelpOption("--help", "-h", "-?") { Action = new Help(groups) },
            new VersionOption { Action = new VersionCommand(terminal) },
        };
        foreach (var command in groups.SelectMany(group => group.Commands)) root.Add(command);
        root.Add(CompletionCommand.Create(terminal));
        root.Add(CompletionCommand.Answer(terminal, root));
        JsonOutput.AddSynonyms(root);
        UsageErrors.GuardValidators(root);
        return root;
    }

    private static Command[] LabCommands(Terminal terminal)
    {
        var (demo, bench, trace) = (ClusterCommands.Demo(), BenchCommand.Create(terminal), TraceCommand.Create(terminal));
        if (!RuntimeFeature.IsDynamicCodeSupported) return [demo, bench, trace, .. JitBuild.Commands.Select(JitBuild.Placeholder)];
        return
        [
            demo, PlayCommand.Create(terminal), bench, trace, WatchedAction.Wrap(ScenarioCommands.Create(terminal)),
            WatchedAction.Wrap(ExploreCommand.Create(terminal)), WatchedAction.Wrap(SimulateCommand.Create(terminal)),
            WatchedAction.Wrap(GradeCommand.Create(terminal)), WatchedAction.Wrap(SweepCommand.Create(terminal)),
            CheckHistoryCommand.Create(terminal), WatchedAction.Wrap(ExperimentCommand.Create(terminal)),
        ];
    }

    private static bool IsText(string argument)
    {
        for (var i = 0; i < argument.Length; i++)
            if (char.IsSurrogate(argument[i]) && !(i + 1 < argument.Length && char.IsSurrogatePair(argument[i], argument[++i])))
                return false;
        return true;
    }

    internal static string OneLine(string message) => Node.PlainText.Escape(message.ReplaceLineEndings(" ").Trim());
}
