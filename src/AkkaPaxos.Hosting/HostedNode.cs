using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace AkkaPaxos.Hosting;

/// <summary>The node of a host, whether it was added by <c>AddPaxos</c> on the host's builder or by <c>WithPaxos</c>.</summary>
internal sealed class HostedNode(PaxosBuilder builder, IServiceProvider services)
{
    private readonly Lock _configuring = new();
    private AkkaConfigurationBuilder? _ownAkka;
    private HostSettings? _settings;
    private NodeSettings? _node;
    private bool _hasWaited;
    private volatile ActorSystem? _system;

    /// <summary>Whether the host has no <c>AddAkka</c>, so that the actor system exists only for the node.</summary>
    public bool OwnsActorSystem => _ownAkka is not null;

    /// <summary>Registers the node, and an actor system that a later <c>AddAkka</c> replaces.</summary>
    public static void Register(IServiceCollection services)
    {
        var users = services.LastOrDefault(service => service.ServiceType == typeof(AkkaConfigurationBuilder));
        if (users is null) AddActorSystem(services);
        else services.Remove(users);
        services.AddSingleton<HostedNode>().AddSingleton(provider =>
        {
            var node = provider.GetRequiredService<HostedNode>();
            return node.Configure(users is null ? node.NewAkka() : (AkkaConfigurationBuilder)users.ImplementationFactory!(provider));
        });
        // First, so that it configures the actor system before another hosted service's constructor asks for it.
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService, NodeService>());
        services.AddHealthChecks().Add(new HealthCheckRegistration(PaxosHealthCheck.Name, provider => new PaxosHealthCheck(provider),
            HealthStatus.Unhealthy, PaxosHealthCheck.Tags));
    }

    /// <summary>What a host gives a node that is starting in an actor system.</summary>
    public static NodeHost HostOf(IServiceProvider services, ActorSystem system)
    {
        var isDevelopment = services.GetService<IHostEnvironment>()?.IsDevelopment() == true;
        if (!isDevelopment) Sandbox.RefuseSingleInstance(system.Settings.Config);
        // WithPaxos always has a member list, so its cluster of one is no accident.
        var mayShareState = system.Settings.HasCluster && services.GetService<HostedNode>() is not null;
        var rules = new DataDirectoryRules(system.Settings.Config, isDevelopment, mayShareState);
        return HostOf(services) with { IsDevelopment = isDevelopment, CheckDirectory = rules.Check };
    }

    public static NodeHost HostOf(IServiceProvider services) => new(StateMachineFactory.For(services),
        services.GetService<IHostEnvironment>() is { EnvironmentName.Length: > 0 } host
            ? Placement.ClusterName.DefaultFor(host.ApplicationName, host.EnvironmentName) : null,
        services.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? default);

    private static bool HasNode(AkkaConfigurationBuilder akka) => akka.Setups.OfType<NodeHostSetup>().Any();

    // NodeService starts and stops this system. A later AddAkka must not find its hosted service taken, or its health checks doubled.
    private static void AddActorSystem(IServiceCollection services)
    {
        Type[] omitted =
            [typeof(AkkaConfigurationBuilder), typeof(IHostedService), typeof(IPostConfigureOptions<HealthCheckServiceOptions>)];
        var before = services.Count;
        services.AddAkka(HostSettings.DefaultSystemName, _ => { });
        foreach (var service in services.Skip(before).Where(service => omitted.Contains(service.ServiceType)).ToList())
            services.Remove(service);
    }

    /// <summary>
    /// The complete configuration of a host's node, and the factory of its state machines. The host need not be started: this creates no
    /// actor system, opens no port and does not touch the data directory.
    /// </summary>
    /// <exception cref="ConfigurationException">The host has no node, or a setting is unknown, missing or invalid.</exception>
    public static (Config Config, StateMachineSetup Factory) Describe(IServiceProvider services)
    {
        var akka = services.GetService<AkkaConfigurationBuilder>();
        if (services.GetService<HostedNode>() is { } node) node.Configure(akka!);
        else if (akka is null || !HasNode(akka))
            throw new ConfigurationException("this host has no Paxos node; call AddPaxos on its builder");
        return (akka!.Configuration.Value, StateMachineFactory.For(services));
    }

    /// <summary>Starts a host's node unless it is running, and returns its actor system.</summary>
    /// <exception cref="ConfigurationException">A setting is wrong, or a state machine cannot be created.</exception>
    public static ActorSystem Start(IServiceProvider services)
    {
        StateMachineFactory.ThrowIfCreating();
        return services.GetService<HostedNode>()?.Start() ?? services.GetRequiredService<ActorSystem>();
    }

    /// <summary>See <see cref="PredecessorWait"/>. The host must be configured.</summary>
    public void WaitForPredecessor()
    {
        if (Interlocked.Exchange(ref _hasWaited, true)) return;
        try
        {
            PredecessorWait.Run(_node!, PredecessorWait.Timeout, services.GetRequiredService<ILogger<Paxos>>(),
                services.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? default);
        }
        catch (ConfigurationException e)
        {
            throw _settings!.Explain(e);
        }
    }

    private ActorSystem Start()
    {
        if (_system is { } running) return running;
        var (config, factory) = Describe(services);
        WaitForPredecessor();
        try
        {
            // Mistakes are found before anything is opened.
            var groups = PaxosSettings.OfGroups(config, factory);
            if (OwnsActorSystem) RequireReceiversAndHandlers(CreateStateMachines(groups));
            var node = new NodeSettings(groups).WithSavedLayouts();
            DataDirectoryRules.RequireNoDuplicate(node, config);
            var system = CreateActorSystem(node);
            if (!system.Settings.Setup.Get<NodeHostSetup>().HasValue)
                throw new ConfigurationException("the actor system was created before the node was added to it; call AddAkka before "
                    + "AddPaxos, or resolve ActorSystem after the host has started");
            // Only the user's running actor system shows whether it has a factory of its own.
            if (!OwnsActorSystem && !system.Settings.Setup.Get<StateMachineSetup>().HasValue) CreateStateMachines(groups);
            Paxos.GetAll(system);
            return _system = system;
        }
        catch (ConfigurationException e) when (e is not StateMachineFactory.CreationException)
        {
            throw _settings!.Explain(e);
        }
    }

    /// <returns>An instance for each state machine or set of entities.</returns>
    private static List<IStateMachine> CreateStateMachines(IEnumerable<PaxosSettings> groups) =>
        [.. groups.DistinctBy(group => group.PartOf ?? group.Group).Select(group => group.NewStateMachine())];

    private void RequireReceiversAndHandlers(List<IStateMachine> machines)
    {
        var contracts = machines.OfType<ReplicatedStateMachine>().Select(machine => machine.Contract).ToList();
        var handlers = builder.EffectSetupFor(services);
        foreach (var contract in contracts)
            if ((contract.Outbox.WhyUndeliverable(contracts) ?? handlers.WhyIncomplete(contract)) is { } why)
                throw new ConfigurationException(why);
    }

    private ActorSystem CreateActorSystem(NodeSettings node)
    {
        try
        {
            return services.GetRequiredService<ActorSystem>();
        }
        catch (AggregateException e) when (OwnsActorSystem && SocketErrorIn(e) is { } error)
        {
            throw new ConfigurationException($"node {node.NodeId} cannot listen at {node.Address}: {error.Message}; "
                + (error.SocketErrorCode == SocketError.AddressAlreadyInUse
                    ? "stop the process that uses the port, or check akkapaxos.node-id and akkapaxos.members"
                    : "check akkapaxos.members, or behind NAT set Akka:Remote:DotNetty:Tcp:BindHostname"), error);
        }

        static SocketException? SocketErrorIn(Exception? e) => e is null ? null : e as SocketException ?? SocketErrorIn(e.InnerException);
    }

    private AkkaConfigurationBuilder NewAkka() =>
        _ownAkka = new AkkaConfigurationBuilder(builder.Services, HostSettings.SystemNameIn(ConfigurationEntry.Of(builder.Configuration)));

    private AkkaConfigurationBuilder Configure(AkkaConfigurationBuilder akka)
    {
        lock (_configuring)
        {
            if (_settings is not null) return akka;
            if (HasNode(akka))
                throw new ConfigurationException("WithPaxos and AddPaxos on the host's builder both add a node; remove WithPaxos, and "
                    + "move its options to the configuration section AkkaPaxos");
            (_settings, _node) = NodeConfiguration.Apply(akka, builder, OwnsActorSystem);
            akka.AddSetup(new NodeHostSetup(system => HostOf(services, system)));
            if (builder.EffectHandlers.Any()) akka.AddSetup(builder.EffectSetupFor(services));
            HostLogger.AddTo(akka, services);
            return akka;
        }
    }
}
