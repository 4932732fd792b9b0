using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using AkkaPaxos.Hosting.Tests.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting.Tests.Guest;

public sealed class ReconnectLogFilterTests : BuilderTestBase
{
    [Fact]
    public async Task An_application_with_its_own_loggers_gets_each_failed_connection_once_and_keeps_its_filters()
    {
        var builder = NewBuilder(InMemory);
        builder.Services.AddAkka("shop", akka => akka.ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
            .AddSetup(new LogFilterBuilder().ExcludeMessageContaining("secret").Build()));
        builder.AddPaxos().AddStateMachine<Tally>();
        ConcurrentQueue<string> log = [];
        builder.Logging.AddProvider(new TestLogProvider("host", log));
        using var host = builder.Build();
        await host.StartAsync();
        var system = host.Services.GetRequiredService<ActorSystem>();
        var (filter, first) = (system.Settings.LogFilter, Failure(2));

        LogEvent[] events = [first, first, Failure(2), Failure(3), Of("disk is slow"), Of("disk is slow"), Of("secret")];

        Assert.Equal([true, true, false, true, true, true, false], events.Select(one => filter.ShouldTryKeepMessage(one, out _)));

        Array.ForEach(events[1..], system.EventStream.Publish);
        await Eventually.Holds(() => log.Count(line => line.Contains("disk is slow")) == 2);
        Assert.Equal(2, log.Count(line => line.Contains("AssociationError")));
        await host.StopAsync();

        static Warning Of(string text) => new("remoting", typeof(ActorSystem), text);

        static Warning Failure(int port) => Of($"AssociationError [akka.tcp://shop@a:1] -> [akka.tcp://shop@a:{port}]: Error [refused]");
    }
}
