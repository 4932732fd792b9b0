using System.Collections.Concurrent;
using Akka.Hosting;
using AkkaPaxos.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>Real hosts in this process, whose actor systems speak over TCP.</summary>
public abstract class HostTestBase : IAsyncLifetime, ILoggerProvider
{
    protected static readonly TimeSpan InTime = TimeSpan.FromSeconds(60);
    private readonly List<IHost> _hosts = [];
    private readonly ConcurrentQueue<string> _log = [];
    private int _started;

    /// <summary>What hosts logged that is critical or of AkkaPaxos, with its level.</summary>
    protected IReadOnlyCollection<string> Log => _log;

    /// <summary>Whether the hosts that start from now on bootstrap their member lists without a request.</summary>
    protected bool BootstrapsMemberLists { get; set; } = true;

    /// <summary>Starts a host; it is stopped at the test's end.</summary>
    protected async Task<IHost> Start(HostApplicationBuilder builder)
    {
        if (BootstrapsMemberLists && builder.Configuration["AkkaPaxos:Bootstrap"] is null)
            builder.Configuration.AddCommandLine(["AkkaPaxos:Bootstrap=true"]);
        builder.Logging.ClearProviders().AddProvider(this)
            .AddProvider(new TestLogProvider($"host-{Interlocked.Increment(ref _started)}"));
        var host = builder.Build();
        await host.StartAsync();
        _hosts.Add(host);
        return host;
    }

    protected Task<IHost> Start(Action<AkkaConfigurationBuilder> akka)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddAkka("my-app", akka).AddPaxos().AddHealthChecks();
        return Start(builder);
    }

    protected static Paxos PaxosOf(IHost host) => host.Services.GetRequiredService<Paxos>();

    protected static string Address(int port) => $"akka.tcp://my-app@127.0.0.1:{port}";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(host => host.StopAsync()));
        _hosts.ForEach(host => host.Dispose());
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => new Logger(categoryName, _log);

    void IDisposable.Dispose()
    {
    }

    private sealed class Logger(string category, ConcurrentQueue<string> log) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel level) => level == LogLevel.Critical || category.StartsWith("AkkaPaxos", StringComparison.Ordinal);

        public void Log<TState>(LogLevel level, EventId id, TState state, Exception? exception, Func<TState, Exception?, string> format)
        {
            if (IsEnabled(level)) log.Enqueue($"{level}: {format(state, exception)}");
        }
    }
}
