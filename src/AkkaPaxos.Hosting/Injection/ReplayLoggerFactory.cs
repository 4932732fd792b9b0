using AkkaPaxos.StateMachine;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting;

/// <summary>Creates loggers that are silent while a restarted node replays commands that it has logged about before.</summary>
internal sealed class ReplayLoggerFactory(ILoggerFactory hosts) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) => new ReplayLogger(hosts.CreateLogger(categoryName));

    public void AddProvider(ILoggerProvider provider) => hosts.AddProvider(provider);

    public void Dispose()
    {
        // The host owns the factory.
    }

    private sealed class ReplayLogger(ILogger logger) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => logger.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => !Replay.IsActive && logger.IsEnabled(logLevel);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (!Replay.IsActive) logger.Log(logLevel, eventId, state, exception, formatter);
        }
    }
}
