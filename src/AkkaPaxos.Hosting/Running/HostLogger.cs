using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;
using Akka.Hosting;
using Akka.Hosting.Logging;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace AkkaPaxos.Hosting;

/// <summary>
/// Writes Akka's log to the host's <see cref="ILogger"/>, with the logging class as category. Akka's routine messages get the level Debug.
/// Akka.Hosting's logger has neither, and repeats the time, level and thread in each message.
/// </summary>
internal sealed partial class HostLogger : UntypedActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    private readonly ILoggerFactory _loggers = Context.System.Settings.Setup.Get<LoggerFactorySetup>().Value.LoggerFactory;
    private readonly LogFilterEvaluator _usersFilter = Context.System.Settings.LogFilter;
    private readonly string _defaultGroup = Context.System.Settings.Config.GetString("akkapaxos.group");
    private readonly QuietLogFilter _routine = new();

    /// <summary>Makes this the actor system's logger, unless the user has chosen loggers. Those get a filter.</summary>
    public static void AddTo(AkkaConfigurationBuilder akka, IServiceProvider services)
    {
        if (akka.Configuration.Value.HasPath("akka.loggers"))
        {
            ReconnectLogFilter.AddTo(akka);
            return;
        }
        var isDebug = services.GetRequiredService<ILogger<Paxos>>().IsEnabled(LogLevel.Debug);
        akka.AddHocon($$"""
            akka {
              loggers = [{{typeof(HostLogger).AssemblyQualifiedName.ToHocon()}}]
              loglevel = {{(isDebug ? "DEBUG" : "INFO")}}
              stdout-loglevel = OFF
              stdout-logger-class = {{typeof(NoConsole).AssemblyQualifiedName.ToHocon()}}
              # Starting the logger is not worth failing for on a busy machine.
              logger-startup-timeout = 60s
            }
            """, HoconAddMode.Append);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case InitializeLogger: Sender.Tell(new LoggerInitialized(), Self); break;
            case LogEvent entry: Log(entry); break;
            default: Unhandled(message); break;
        }
    }

    private void Log(LogEvent entry)
    {
        var level = _routine.ShouldKeepMessage(entry) == LogFilterDecision.Drop ? LogLevel.Debug : entry.LogLevel() switch
        {
            Akka.Event.LogLevel.DebugLevel => LogLevel.Debug,
            Akka.Event.LogLevel.InfoLevel => LogLevel.Information,
            Akka.Event.LogLevel.WarningLevel => LogLevel.Warning,
            _ => LogLevel.Error,
        };
        try
        {
            var log = _loggers.CreateLogger(entry.LogClass);
            if (!log.IsEnabled(level) || !_usersFilter.ShouldTryKeepMessage(entry, out _)) return;
            if (Group().Match(entry.LogSource) is { Success: true } group && group.Value != _defaultGroup)
                log.Log(level, entry.Cause, "group {Group}: {Message}", group.Value, $"{entry.Message}");
            else log.Log(level, entry.Cause, "{Message}", $"{entry.Message}");
        }
        catch (Exception e) when (e is FormatException or ObjectDisposedException or AggregateException)
        {
            // A malformed entry, a disposed host or a failing provider. Failing here would only log another entry.
        }
    }

    /// <summary>Akka writes to the console once it has stopped its loggers, regardless of <c>stdout-loglevel</c>.</summary>
    private sealed class NoConsole : MinimalLogger
    {
        protected override void Log(object message)
        {
        }
    }

    [GeneratedRegex("(?<=/user/paxos/)[^$/#\\]][^/#\\]]*")]
    private static partial Regex Group();
}
