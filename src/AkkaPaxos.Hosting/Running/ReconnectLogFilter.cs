using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Akka.Hosting.Logging;

namespace AkkaPaxos.Hosting;

/// <summary>
/// Keeps one a minute of each warning about a failed connection. Akka.Remote logs two for every attempt, and a node retries much more often
/// than Akka would.
/// </summary>
internal sealed partial class ReconnectLogFilter : LogFilterBase
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    // Each of several loggers asks about the same event.
    private readonly Dictionary<string, LogEvent> _kept = [];

    public override LogFilterType FilterType => LogFilterType.Content;

    public static void AddTo(AkkaConfigurationBuilder akka)
    {
        var users = akka.Setups.OfType<LogFilterSetup>().LastOrDefault();
        akka.Setups.RemoveWhere(setup => setup is LogFilterSetup);
        akka.AddSetup(new LogFilterSetup([.. users?.Filters ?? [], new ReconnectLogFilter()]));
        var loggers = akka.Configuration.Value.GetStringList("akka.loggers").Select(name =>
            name.StartsWith($"{typeof(LoggerFactoryLogger).FullName},", StringComparison.Ordinal)
                ? typeof(FilteredLoggerFactoryLogger).AssemblyQualifiedName : name);
        akka.AddHocon($"akka.loggers = [{string.Join(", ", loggers.Select(name => name.ToHocon()))}]", HoconAddMode.Prepend);
    }

    public override LogFilterDecision ShouldKeepMessage(LogEvent content, string? expandedMessage = null)
    {
        if (content is not Warning || FailedConnection().Match($"{content.Message}") is not { Success: true, Value: var subject })
            return LogFilterDecision.Keep;
        lock (_kept)
        {
            foreach (var (earlier, kept) in _kept)
                if ((content.Timestamp - kept.Timestamp).Duration() >= Interval) _kept.Remove(earlier);
            return _kept.TryAdd(subject, content) || _kept[subject] == content ? LogFilterDecision.Keep : LogFilterDecision.Drop;
        }
    }

    [GeneratedRegex(@"^(AssociationError \S+ \S+|Tried to associate with unreachable remote address) \S+")]
    private static partial Regex FailedConnection();

    /// <summary>Akka.Hosting's logger, which ignores an actor system's filters, with this one.</summary>
    internal sealed class FilteredLoggerFactoryLogger : LoggerFactoryLogger
    {
        private readonly ReconnectLogFilter _filter = new();

        protected override void Log(LogEvent log, ActorPath path)
        {
            if (_filter.ShouldKeepMessage(log) == LogFilterDecision.Keep) base.Log(log, path);
        }
    }
}
