using System.CommandLine;
using System.Diagnostics;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Gateway;
using AkkaPaxos.Journal;
using AkkaPaxos.Kv.Upkeep;
using AkkaPaxos.Node;
using AkkaPaxos.Tls;
using Microsoft.AspNetCore.Connections;

namespace AkkaPaxos.Cli;

/// <summary>
/// <c>akkapaxos node</c>: hosts one node and its client port until SIGINT or SIGTERM. If the node asks for a new actor system, the process
/// starts one.
/// </summary>
internal static class NodeCommand
{
    /// <summary>The exit code if a setting, port or directory keeps a node from starting.</summary>
    internal const int CannotStart = 2;

    private const string LogFormat = "akkapaxos.log.format";

    private static readonly TimeSpan ReadyCheck = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReadyCheckLater = TimeSpan.FromSeconds(1);
    // A sequential client sends its next request within this time, and then learns that it must use another node.
    private static readonly TimeSpan ClientsLeaveWithin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ClientsLeaveAtMost = TimeSpan.FromSeconds(5);

    public static Command Create(Terminal terminal)
    {
        var file = CliOption.Text("--config", "FILE",
            "The node's HOCON configuration file; docs/reference/configuration.md lists every key. Default: a single-node cluster.");
        var set = CliOption.Of<string[]>("--set", "key=value", "Override a setting, such as akkapaxos.window=128. May be repeated.");
        var (load, roles) = (new LoadOption(), new RoleOption());
        var command = new Command("node", """
            Runs one node of a cluster until Ctrl-C or SIGTERM.

            Clients use the etcd API at the address in akkapaxos.gateway. Every key can also be
            set by an environment variable: AKKAPAXOS__LEADER__READ_LEASE sets
            akkapaxos.leader.read-lease.
            """) { file, set, load, roles };
        command.SetAction((parsed, cancel) =>
        {
            var (path, settings) = (parsed.GetValue(file), parsed.GetValue(set) ?? []);
            return Run(settings, () =>
            {
                load.Load(parsed);
                return NodeConfig.Load(path, [.. settings, .. roles.Settings(parsed, () => NodeConfig.Load(path, settings))]);
            }, etcd: null, terminal, cancel);
        });
        return command;
    }

    /// <summary>Runs a node. <paramref name="etcd"/> is null unless its settings come from etcd's options.</summary>
    internal static async Task<int> Run(string[] set, Func<HoconFile> read, EtcdSettings? etcd, Terminal terminal, CancellationToken cancel)
    {
        // This first guess decides the format in which a malformed file is reported.
        var isJson = set.Contains($"{LogFormat}=json") || IsJson(Environment.GetEnvironmentVariable("AKKAPAXOS__LOG__FORMAT")
            ?? Environment.GetEnvironmentVariable("AKKAPAXOS_DEFAULT__LOG__FORMAT"));
        try
        {
            var user = read();
            isJson = IsJson(user.Config.GetString(LogFormat));
            var log = new NodeLogSetup(etcd is { LogsToOutput: false } ? terminal.Error : terminal.Text, isJson);
            return await RunNode(user, etcd, terminal.Variables, log, cancel);
        }
        catch (Exception e) when (isJson && e is not OperationCanceledException)
        {
            if (e is JitBuild.JitRequiredException) JitBuild.Execute();
            var failure = Program.Expected(e);
            new NodeLogSetup(terminal.Error, isJson).Write(DateTime.UtcNow, LogLevel.ErrorLevel, (failure ?? e).Message,
                failure is null ? e : null);
            return failure?.ExitCode ?? 1;
        }
    }

    private static bool IsJson(string? format) => string.Equals(format, "json", StringComparison.OrdinalIgnoreCase);

    private static async Task<int> RunNode(HoconFile user, EtcdSettings? etcd, IReadOnlyDictionary<string, string> variables,
        NodeLogSetup log, CancellationToken cancel)
    {
        Config config;
        PaxosSettings store;
        NodeSettings node;
        GatewaySettings gatewaySettings;
        try
        {
            // Every setting is checked before anything starts: the data directory must not record a group that cannot run.
            config = NodeConfig.Of(user);
            store = new PaxosSettings(config);
            NodeConfig.RequireNoDataLeftBehind(user, store, variables);
            node = new NodeSettings(PaxosSettings.OfGroups(config)).WithSavedLayouts();
            gatewaySettings = new GatewaySettings(config)
            {
                MoreClientAddresses = [.. etcd?.MoreClientUrls.Select(url => (url.BindHost, url.Port)) ?? []],
                MoreMetricsAddresses = [.. etcd?.MoreMetricsUrls.Select(url => (url.BindHost, url.Port)) ?? []],
            };
            _ = new UpkeepSettings(config);
            NodeTls.Read(config.WithFallback(PaxosSettings.DefaultConfig()));
        }
        catch (ConfigurationException e)
        {
            throw new CliException(user.Describe(e), CannotStart);
        }
        JitBuild.RequireForStores(config);
        EtcdLeftovers.CheckDirectory(store.DataDirectory, Warn);
        if (etcd is null) EtcdLeftovers.CheckVariables(variables, user, store.DataDirectory, Warn);
        using var storage = Stores.Create(config, node, Warn);
        var isLog = Durability.PluginOf(config, "journal") == LogJournal.PluginId;
        if (storage.IsAllInDataDirectory && isLog && node.Links.IsDirect) CompleteSocketReadsInline();
        if (node.Links.IsDirect) NodeDefaults.ShrinkRemotingBuffers();
        if (etcd?.ForceNewCluster is { } flag) await ForcedCluster.RunAsync(etcd, flag, Warn, cancel);
        // This opens sockets, so it follows their settings. It precedes the lock, which needs the node's ID.
        if (etcd is { Members.NeedsLookup: true })
            return await LookUp(etcd.Members) ? await RunNode(NodeConfig.Load(null, etcd.Settings), etcd, variables, log, cancel) : 0;
        foreach (var ignored in user.Warnings.Concat(etcd?.Warnings ?? [])) Warn(ignored);
        using var spans = SpanExport.Begin(store);
        storage.Lock();
        storage.Stopping = cancel;
        for (var isRestart = false; ; isRestart = true)
        {
            if (Directory.Exists(store.DataDirectory)) RequireJournal(new JournalFiles(store.DataDirectory), isLog);
            ActorSystemSetup setup;
            Config bound;
            try
            {
                bound = await new NetworkWait(ReportWait, NetworkWait.DefaultTimeout).RunAsync(config, node, gatewaySettings.Host, cancel);
                setup = await Stores.Open(storage, config, store.IsDurabilityRelaxed, ReportWait, cancel);
            }
            catch (OperationCanceledException) when (cancel.IsCancellationRequested)
            {
                return 0;
            }
            using var system = Start(bound, setup, isRestart);
            if (await RunOnce(system, bound, store, gatewaySettings, user, etcd, log, cancel) == Next.Exit) return 0;
        }

        async Task<bool> LookUp(EtcdMembers members)
        {
            try
            {
                var bound = await new NetworkWait(ReportWait, NetworkWait.DefaultTimeout)
                    .RunAsync(config, node, gatewaySettings.Host, cancel);
                members.Adopt(await new MemberLookup(members.Members, store.Address, store.MayBootstrap)
                    .RunAsync(bound, store.Group, ReportWait, cancel));
                return true;
            }
            catch (OperationCanceledException) when (cancel.IsCancellationRequested)
            {
                return false;
            }
        }

        ActorSystem Start(Config bound, ActorSystemSetup setup, bool isRestart)
        {
            try
            {
                BindOrExit(() => HttpGateway.RequireFree(gatewaySettings));
                return StartSystem(bound, store, setup, log);
            }
            catch (CliException e) when (isRestart)
            {
                // The settings are valid, but the previous actor system may still hold a port: a supervisor should start a new process.
                throw new CliException(e.Message);
            }
        }

        void Warn(string line) => log.Write(DateTime.UtcNow, LogLevel.WarningLevel, line);

        void ReportWait(string reason)
        {
            var line = etcd is { Members.NeedsLookup: true } ? $"this member {reason}" : $"node {node.NodeId} {reason}";
            Warn(line);
            ServiceManager.ReportStatus(line);
        }
    }

    /// <summary>
    /// Lets the thread that sees data arrive on a socket handle it, which saves each message a thread switch. .NET reads this setting only
    /// from the environment, before the first connection. It must not be used with a database client, which may block such a thread while
    /// it waits for data that only that thread would see.
    /// </summary>
    private static void CompleteSocketReadsInline()
    {
        const string Variable = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";
        if (Environment.GetEnvironmentVariable(Variable) is null) Environment.SetEnvironmentVariable(Variable, "1");
    }

    private enum Next
    {
        Exit,
        Restart,
    }

    /// <summary>Runs the node in one actor system.</summary>
    private static async Task<Next> RunOnce(ActorSystem system, Config config, PaxosSettings settings, GatewaySettings gatewaySettings,
        HoconFile user, EtcdSettings? etcd, NodeLogSetup output, CancellationToken cancel)
    {
        var log = Logging.GetLogger(system, typeof(NodeCommand));
        string? shutdownFrom = null;
        try
        {
            log.Info(Banner(settings));
            if (NodeConfig.IsAlone(user))
                log.Info("no --config was given: this is a single-node cluster, with its data in {0}", settings.DataDirectory);
            if (KeepsSqlite(config, user.Config))
                log.Info("keeping the existing SQLite journal; writes are faster after `akkapaxos journal convert --to log`");
            var paxos = GetPaxos(system, user);
            paxos.Settings.Membership.Configured = etcd?.Members.Attributes;
            // The library logs a warning about any weaker durability.
            if (paxos.Durability.Level == DurabilityLevel.Full) log.Info("durability is {0}", paxos.Durability);
            await using var backend = new PaxosBackend(paxos);
            HttpGateway gateway = null!;
            BindOrExit(() => gateway = HttpGateway.Bind(backend, gatewaySettings, (e, path) => log.Error(e, "HTTP {0} failed", path), log));
            await using (gateway)
            {
                gateway.ServeIn(system, settings.Group);
                log.Info("listening at {0} for peers", settings.Address);
                if (gateway.MetricsAddress is { } metrics) log.Info("listening at {0} for probes and metrics", metrics);
                using var heap = new IdleHeap(() => paxos.Groups.All(g => g.Runtime.Work.IsIdle));
                using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancel);
                var serving = Serve(paxos, gateway, etcd, log, ended.Token);
                // If only the replica has stopped, the acceptor keeps voting.
                var (restartNeeded, groupEnded) = (paxos.Node.RestartNeeded.Task, paxos.Runtime.Ended);
                List<Task> ends = [serving, restartNeeded, groupEnded, system.WhenTerminated, WhenCancelled(cancel)];
                var first = await Task.WhenAny(ends);
                if (first == serving)
                {
                    await first; // it may have failed
                    ends.Remove(first);
                    first = await Task.WhenAny(ends);
                }
                await ended.CancelAsync();
                await serving;
                if (first == groupEnded || first == restartNeeded)
                {
                    var failed = await (Task<NodeFailedException>)first;
                    if (failed.IsRemoved) return Next.Exit;
                    if (!failed.StartAgain) throw new CliException(failed.Message, CannotStart);
                    // The Akka cluster may be unreachable, so leaving it could only time out.
                    shutdownFrom = CoordinatedShutdown.PhaseActorSystemTerminate;
                    // Not the exit code of an invalid configuration, which supervisors do not restart.
                    if (failed.NeedsNewProcess) throw new CliException(failed.Message);
                    log.Info("node {0} is restarting within this process", settings.NodeId);
                    return Next.Restart;
                }
                if (first == system.WhenTerminated && !cancel.IsCancellationRequested)
                {
                    // The placement removes members that stay unreachable. They can join again only as a new actor system.
                    if (CoordinatedShutdown.Get(system).ShutdownReason is not CoordinatedShutdown.ClusterDowningReason)
                        throw new CliException("the actor system terminated unexpectedly; see the log");
                    output.Write(DateTime.UtcNow, LogLevel.WarningLevel,
                        $"node {settings.NodeId} was removed from the Akka cluster, and is restarting within this process");
                    return Next.Restart;
                }
                ServiceManager.ReportStopping();
                log.Info("node {0} is shutting down", settings.NodeId);
                await gateway.Drain(ClientsLeaveWithin, ClientsLeaveAtMost);
            }
            return Next.Exit;
        }
        catch (Exception e) when (cancel.IsCancellationRequested && Innermost(e) is OperationCanceledException)
        {
            return Next.Exit; // it was waiting for its database
        }
        finally
        {
            await CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ClrExitReason.Instance, shutdownFrom);
        }
    }

    private static void BindOrExit(Action bind)
    {
        try
        {
            bind();
        }
        catch (IOException e)
        {
            throw new CliException(e.Message, ExitCodeFor(e.InnerException as SocketException));
        }
    }

    // An address or name that has gone since NetworkWait saw it may come back, so a supervisor should retry.
    private static int ExitCodeFor(SocketException? e) =>
        e?.SocketErrorCode is null or SocketError.AddressAlreadyInUse or SocketError.AccessDenied ? CannotStart : 1;

    private static string Banner(PaxosSettings settings)
    {
        var others = settings.Membership.Members.Where(m => m.Id != settings.NodeId).Select(m => $"{m.Id} at {m.Address}").ToList();
        return $"AkkaPaxos {BuildInfo.VersionAndCommit}, node {settings.NodeId} of group {settings.Group}, "
            + $"{(others.Count == 0 ? "alone" : $"with {string.Join(", ", others)}")}";
    }

    private static bool KeepsSqlite(Config config, Config user) =>
        Durability.PluginOf(config, "journal") == "akka.persistence.journal.sql" && !user.HasPath("akka.persistence.journal.sql")
            && user.GetString("akkapaxos.journal") is null or "auto";

    private static void RequireJournal(JournalFiles files, bool isLog)
    {
        try
        {
            files.Finish();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException($"cannot finish converting the journal in {files.Folder}: {e.Message}", CannotStart);
        }
        files.RequireNoOther(isLog);
    }

    /// <summary>
    /// Opens the client port as soon as the node can serve, and logs that it is ready once <c>/readyz</c> passes. If either takes long, it
    /// logs the reason. A learner has started once it has caught up, because the script that promotes it may be waiting for that.
    /// </summary>
    private static async Task Serve(Paxos paxos, HttpGateway gateway, EtcdSettings? etcd, ILoggingAdapter log, CancellationToken ended)
    {
        var hasStarted = false;
        try
        {
            var (listening, waited) = (Listen(), Stopwatch.StartNew());
            await Task.WhenAny(listening, Task.Delay(Soon, ended));
            string? said = null;
            while (await gateway.WhyNotReady(ended) is { } why && !listening.IsFaulted)
            {
                if (!hasStarted && listening.IsCompletedSuccessfully
                    && (await NodeReadiness.ExamineAsync(NodeExtension.Of(paxos.Node.System), ended)).AwaitsPromotion)
                    ReportStarted("caught up, and waiting to be promoted");
                if (waited.Elapsed >= Soon && why != said)
                {
                    log.Info("node {0} is not ready: {1}", paxos.Settings.NodeId, said = why);
                    ServiceManager.ReportStatus($"not ready: {why}");
                }
                await Task.Delay(waited.Elapsed < Soon ? ReadyCheck : ReadyCheckLater, ended);
            }
            await listening;
            log.Info("node {0} is ready", paxos.Settings.NodeId);
            ReportStarted("ready");
        }
        catch (Exception e) when (ended.IsCancellationRequested || e is SchedulerException)
        {
            // The node or its actor system is stopping, so checks may fail in any way. The caller knows why, and acts on that.
        }
        catch (IOException e)
        {
            throw new CliException(e.Message, CannotStart);
        }

        void ReportStarted(string status)
        {
            if (etcd is not null && !hasStarted) log.Info("ready to serve client requests"); // test harnesses wait for this line of etcd's
            hasStarted = true;
            ServiceManager.ReportReady(status);
        }

        async Task Listen()
        {
            await gateway.ListenOnceServing(ended);
            foreach (var url in etcd?.MoreClientUrls ?? []) log.Info("listening at {0} for clients", url);
            var isClosed = new Uri(gateway.Address).IsLoopback && !new Uri(paxos.Settings.Address).IsLoopback;
            log.Info("listening at {0} for clients{1}", gateway.Address, isClosed
                ? " on this machine only (akkapaxos.gateway.host)" : "");
        }
    }

    private static ActorSystem StartSystem(Config config, PaxosSettings settings, ActorSystemSetup stores, NodeLogSetup output)
    {
        var setup = stores.And(BootstrapSetup.Create().WithConfig(config.WithFallback(PaxosSettings.DefaultConfig())))
            .And(output);
        if (Logging.LogLevelFor(config.GetString("akka.loglevel")) > LogLevel.DebugLevel)
            setup = setup.And(new LogFilterSetup([new QuietLogFilter()]));
        try
        {
            return ActorSystem.Create(Address.Parse(settings.Address).System, setup);
        }
        catch (Exception e) when (Cause(e) is { } cause)
        {
            var what = cause is SocketException { SocketErrorCode: not SocketError.AddressAlreadyInUse }
                ? cause.Message : "the port is in use";
            var keys = "akkapaxos.members, or akka.remote.dot-netty.tcp.hostname and port";
            throw new CliException($"cannot listen on {settings.Address} ({keys}): {what}", ExitCodeFor(cause as SocketException));
        }
        catch (Exception e) when (Innermost(e) is ConfigurationException wrong)
        {
            throw new CliException(wrong.Message, CannotStart);
        }
    }

    private static Paxos GetPaxos(ActorSystem system, HoconFile user)
    {
        try
        {
            return Paxos.Get(system);
        }
        catch (Exception e) when (Innermost(e) is ConfigurationException wrong)
        {
            throw new CliException(user.Describe(wrong), CannotStart);
        }
    }

    /// <summary>The exception from binding the node's address; null if startup failed for another reason.</summary>
    private static Exception? Cause(Exception? e) => e switch
    {
        null => null,
        AddressInUseException or SocketException => e,
        AggregateException many => many.InnerExceptions.Select(Cause).FirstOrDefault(c => c is not null),
        _ => Cause(e.InnerException),
    };

    private static Exception Innermost(Exception e) =>
        e is ConfigurationException || e.InnerException is null ? e : Innermost(e.InnerException);

    private static Task WhenCancelled(CancellationToken cancel)
    {
        var cancelled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        cancel.Register(() => cancelled.TrySetResult());
        return cancelled.Task;
    }
}
