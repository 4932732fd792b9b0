using Akka.Actor;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Hosting;
using AkkaPaxos.Links;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting;

/// <summary>Runs AkkaPaxos in a .NET host: the methods to use with Akka.Hosting's <c>AddAkka</c>.</summary>
public static class PaxosHosting
{
    /// <summary>The name of a node's meter, for OpenTelemetry's <c>AddMeter</c>.</summary>
    public const string MeterName = "AkkaPaxos";

    /// <summary>
    /// Runs a Paxos node in the host's actor system, which listens on the node's member address unless you configure remoting yourself. The
    /// health check <c>akkapaxos</c> reports whether the node can serve all its groups. When it can no longer participate in any, the host
    /// stops with exit code 1, or 0 if the node was removed. On SIGTERM the node runs until the host has finished its requests.
    /// </summary>
    /// <param name="akka">
    /// The builder from <c>AddAkka</c>. Add your <c>akkapaxos</c> settings first: the defaults take precedence over any appended later.
    /// </param>
    /// <param name="options">Overrides the configuration; null to take all settings from there.</param>
    /// <exception cref="ConfigurationException">
    /// Thrown when the host starts, if a setting is missing or invalid. The message names the key.
    /// </exception>
    public static AkkaConfigurationBuilder WithPaxos(this AkkaConfigurationBuilder akka, PaxosOptions? options = null)
    {
        if (options is not null) akka.AddHocon(options.ToHocon(), HoconAddMode.Prepend);
        akka.AddHocon(PaxosSettings.DefaultConfig(), HoconAddMode.Append);
        // Akka's own hook would stop the actor system at SIGTERM, while the host still has requests in flight. The host stops it later.
        akka.AddHocon("akka.coordinated-shutdown.run-by-clr-shutdown-hook = off", HoconAddMode.Append);
        var settings = new NodeSettings(PaxosSettings.OfGroups(akka.Configuration.Value));
        if (Address.Parse(settings.Shared.Address) is { Host: { } host, Port: { } port })
        {
            akka.AddHocon(Remoting(host, port), HoconAddMode.Append);
            var hosts = settings.Hosts;
            var isIPv6Only = RemotingAddress.IsIPv6Only(hosts) ?? RemotingAddress.IsMachineIPv6Only();
            akka.AddHocon(RemotingAddress.Overrides(akka.Configuration.Value, host, isIPv6Only), HoconAddMode.Prepend);
        }
        return akka
            .WithHealthCheck(new AkkaHealthCheckRegistration("akkapaxos", new PaxosHealthCheck(), HealthStatus.Unhealthy,
                ["akka", "akkapaxos", "ready"]))
            // The braces keep the task from the host, whose start would wait for it.
            .WithActors((system, registry, services) =>
            {
                _ = StopWithNode(Paxos.GetAll(system), services);
            });
    }

    /// <summary>
    /// Adds the settings of a <see cref="PaxosLeaseOption"/> to the actor system. Akka.Hosting's options that take one only refer to it.
    /// </summary>
    /// <param name="akka">
    /// The builder from <c>AddAkka</c>. As for <see cref="WithPaxos"/>, add your <c>akkapaxos</c> settings first.
    /// </param>
    /// <param name="lease">The option that you also set as <c>LeaseImplementation</c>.</param>
    public static AkkaConfigurationBuilder WithPaxosLease(this AkkaConfigurationBuilder akka, PaxosLeaseOption lease)
    {
        lease.Apply(akka);
        return akka;
    }

    /// <summary>
    /// Registers <see cref="Paxos"/> for dependency injection: the default group, or a named one with <c>[FromKeyedServices("orders")]</c>.
    /// </summary>
    /// <param name="services">The host's services, with <c>AddAkka</c> and <see cref="WithPaxos"/> among them.</param>
    public static IServiceCollection AddPaxos(this IServiceCollection services) => services
        .AddSingleton(provider => Paxos.Get(provider.GetRequiredService<ActorSystem>()))
        .AddKeyedSingleton(KeyedService.AnyKey, (provider, group) => Paxos.Get(provider.GetRequiredService<ActorSystem>(), $"{group}"));

    // By default Akka avoids an unreachable peer for 5 s, and its frames are too small for a node's largest message.
    private static string Remoting(string host, int port) => $$"""
        akka {
          actor.provider = remote
          remote {
            retry-gate-closed-for = 100ms
            dot-netty.tcp {
              hostname = {{host.ToHocon()}}
              port = {{port}}
              maximum-frame-size = 4 MiB
              send-buffer-size = 8 MiB
              receive-buffer-size = 8 MiB
            }
          }
        }
        """;

    // One group's failure must not take the others down, unless only a new actor system can cure it.
    private static async Task StopWithNode(IReadOnlyList<Paxos> groups, IDependencyResolver services)
    {
        var (host, log) = (services.GetService<IHostApplicationLifetime>(), services.GetService<ILogger<Paxos>>());
        var (running, hasFailed) = (groups.ToDictionary(paxos => paxos.Failed), false);
        await foreach (var failed in Task.WhenEach(running.Keys.ToList()).ConfigureAwait(false))
        {
            if (host.ApplicationStopping.IsCancellationRequested) return;
            var (settings, why) = (running[failed].Settings, await failed.ConfigureAwait(false));
            // A restart would not cure a stopped replica, and the node's acceptor still votes.
            if (why.ReplicaFailure is null) running.Remove(failed);
            hasFailed |= !why.IsRemoved;
            if (running.Count > 0 && !why.StartAgain)
            {
                log.Log(why.IsRemoved ? LogLevel.Information : LogLevel.Error,
                    "node {Node} can no longer participate in group {Group}: {Reason}", settings.NodeId, settings.Group, why.Message);
                continue;
            }
            log.Log(hasFailed ? LogLevel.Critical : LogLevel.Information,
                "the host is stopping, because node {Node} can no longer participate{Where}: {Reason}", settings.NodeId,
                groups.Count == 1 ? "" : $" in group {settings.Group}", why.Message);
            if (hasFailed) Environment.ExitCode = 1; // so that a service manager starts it again
            host.StopApplication();
            return;
        }
    }
}
