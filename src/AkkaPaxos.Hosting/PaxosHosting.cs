using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Hosting;
using AkkaPaxos.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting;

/// <summary>Runs an AkkaPaxos node in a .NET host.</summary>
public static class PaxosHosting
{
    /// <summary>The name of a node's meter, for OpenTelemetry's <c>AddMeter</c>.</summary>
    public const string MeterName = "AkkaPaxos";

    /// <summary>
    /// Runs a Paxos node with the host, configured by the section <c>AkkaPaxos</c>. Without members it is a durable cluster of one. Outside
    /// the Development environment, a new node needs <c>AkkaPaxos:DataDirectory</c>. The node uses the actor system from <c>AddAkka</c> if
    /// there is one, and adds the health check <c>akkapaxos</c>.
    /// </summary>
    /// <remarks>The host's start throws a <see cref="ConfigurationException"/> if a setting is unknown, missing or invalid.</remarks>
    /// <param name="builder">The host's builder.</param>
    /// <returns>A builder to add state machines to. Repeated calls return the same one.</returns>
    public static PaxosBuilder AddPaxos(this IHostApplicationBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Services.AddPaxos(builder.Configuration);
    }

    /// <inheritdoc cref="AddPaxos(IHostApplicationBuilder)"/>
    /// <param name="services">The host's services.</param>
    /// <param name="configuration">The host's configuration, or a section to use in place of <c>AkkaPaxos</c>.</param>
    public static PaxosBuilder AddPaxos(this IServiceCollection services, IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configuration);
        if (services.LastOrDefault(service => service.ServiceType == typeof(PaxosBuilder)) is { ImplementationInstance: PaxosBuilder same })
            return same;
        var builder = new PaxosBuilder(services, configuration);
        HostedNode.Register(services.AddSingleton(builder).AddPaxos());
        return builder;
    }

    /// <summary>
    /// Runs a Paxos node in the host's actor system, which listens on the node's member address unless you configure remoting yourself. The
    /// health check <c>akkapaxos</c> reports whether the node can serve all its groups. When it can no longer participate in any, the host
    /// stops with exit code 1, or 0 if the node was removed. On SIGTERM the node runs until the host has finished its requests.
    /// </summary>
    /// <param name="akka">
    /// The builder from <c>AddAkka</c>. Add your <c>akkapaxos</c> settings first: the defaults take precedence over any appended later.
    /// <c>AKKAPAXOS__*</c> environment variables override them.
    /// </param>
    /// <param name="options">Overrides the configuration; null to take all settings from there.</param>
    /// <exception cref="ConfigurationException">
    /// Thrown when the host starts, if a setting is unknown, missing or invalid. The message names the key.
    /// </exception>
    public static AkkaConfigurationBuilder WithPaxos(this AkkaConfigurationBuilder akka, PaxosOptions? options = null)
    {
        NodeConfiguration.Apply(akka, options);
        akka.AddSetup(new NodeHostSetup(system =>
        {
            HostKeys.Refuse(system.Settings.Config, HostKeys.Policy.AllowOwnSections); // HOCON may have been added since
            return HostedNode.HostOf(DependencyResolver.For(system).Resolver.GetService<IServiceProvider>(), system);
        }));
        // The braces keep the task from the host, whose start would wait for it.
        return PaxosHealthCheck.AddTo(akka).WithActors((system, registry, services) =>
        {
            if (Sandbox.IsInTool) return;
            _ = FailureWatch.StopHostWithNodeAsync(NodeExtension.Of(system).Node, services.GetService<IServiceProvider>());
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
    /// Registers <see cref="Paxos"/>, <see cref="PaxosEntities"/>, <see cref="PaxosPlacement"/>, <see cref="PaxosOutbox"/>,
    /// <see cref="IReplicated{TStateMachine}"/> and <see cref="IReplicatedEntities{TEntity}"/> for dependency injection. Select a group
    /// with <c>[FromKeyedServices("orders")]</c>.
    /// </summary>
    /// <param name="services">The host's services, with <c>AddAkka</c> and <see cref="WithPaxos"/> among them.</param>
    public static IServiceCollection AddPaxos(this IServiceCollection services)
    {
        services.TryAddSingleton(provider => Paxos.Get(HostedNode.Start(provider)));
        services.TryAddKeyedSingleton(KeyedService.AnyKey, (provider, group) => Paxos.Get(HostedNode.Start(provider), $"{group}"));
        services.TryAddSingleton(provider => GroupLookup.OnlyEntities(HostedNode.Start(provider)));
        services.TryAddKeyedSingleton(KeyedService.AnyKey, (provider, name) => PaxosEntities.Get(HostedNode.Start(provider), $"{name}"));
        services.TryAddSingleton(provider => PaxosPlacement.Get(HostedNode.Start(provider)));
        services.TryAddSingleton(provider => PaxosOutbox.Get(HostedNode.Start(provider)));
        services.TryAddSingleton(typeof(IReplicated<>), typeof(InjectedStateMachine<>));
        services.TryAddKeyedSingleton(typeof(IReplicated<>), KeyedService.AnyKey, typeof(KeyedStateMachine<>));
        services.TryAddSingleton(typeof(IReplicatedEntities<>), typeof(InjectedEntities<>));
        services.TryAddKeyedSingleton(typeof(IReplicatedEntities<>), KeyedService.AnyKey, typeof(KeyedEntities<>));
        return services;
    }
}
