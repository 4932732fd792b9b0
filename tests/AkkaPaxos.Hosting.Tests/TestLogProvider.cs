using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Testing;

/// <summary>Writes the log of a host in this process to <see cref="TestLogs"/>, and also to a queue if the test reads it.</summary>
internal sealed class TestLogProvider(string node, ConcurrentQueue<string>? lines = null) : ILoggerProvider, ILogger
{
    private readonly string _file = TestLogs.FileOf(node);

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel level) => level >= LogLevel.Information;

    public void Log<TState>(LogLevel level, EventId id, TState state, Exception? exception, Func<TState, Exception?, string> format)
    {
        if (!IsEnabled(level)) return;
        var line = $"{DateTime.UtcNow:HH:mm:ss.fff} [{node}] {level}: {format(state, exception)} {exception}";
        TestLogs.Append(_file, line);
        lines?.Enqueue(line);
    }

    public void Dispose()
    {
    }
}
