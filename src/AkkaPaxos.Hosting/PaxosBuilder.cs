using System.Runtime.CompilerServices;
using AkkaPaxos.Kv;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace AkkaPaxos.Hosting;

/// <summary>A group as the code declares it. The default group has no name, and only entities have a count, or 0.</summary>
internal sealed record DeclaredGroup(string? Name, Type StateMachine, int? Count = null, int? Replicas = null);

/// <summary>Declares what a host's node runs. Every instance of a service must declare the same.</summary>
/// <remarks>Data is stored under a group's name, so never change it. Classes are created by dependency injection.</remarks>
public sealed class PaxosBuilder
{
    private const int MaxEntityGroups = 1024;
    private readonly List<DeclaredGroup> _groups = [];
    private readonly List<(string? Group, Type Service)> _masterServices = [];
    private readonly Dictionary<Type, (Type Handler, Func<EffectSetup, IServiceProvider, EffectSetup> AddTo)> _effects = [];

    internal PaxosBuilder(IServiceCollection services, IConfiguration configuration) =>
        (Services, Configuration) = (services, configuration);

    /// <summary>The host's services.</summary>
    public IServiceCollection Services { get; }

    internal IConfiguration Configuration { get; }

    internal IReadOnlyList<DeclaredGroup> Groups => _groups;

    internal IReadOnlyList<(string? Group, Type Service)> MasterServices => _masterServices;

    /// <summary>Null without <see cref="AddLeases(int)"/>.</summary>
    internal LeaseScope? Leases { get; private set; }

    internal IEnumerable<Type> EffectHandlers => _effects.Values.Select(effect => effect.Handler);

    internal EffectSetup EffectSetupFor(IServiceProvider services) =>
        _effects.Values.Aggregate(new EffectSetup(), (setup, effect) => effect.AddTo(setup, services));

    /// <summary>
    /// Replicates a state machine on every member. Call it through <see cref="IReplicated{TStateMachine}"/>, or through
    /// <see cref="Node.Paxos"/> if it implements only <see cref="IStateMachine"/>.
    /// </summary>
    /// <typeparam name="TStateMachine">The class. The node creates several instances of it.</typeparam>
    /// <param name="group">A name of letters, digits, <c>-</c> and <c>_</c>; null for the default group.</param>
    /// <exception cref="ArgumentException">The name is invalid or taken, or the class is an entity.</exception>
    public PaxosBuilder AddStateMachine<TStateMachine>(string? group = null) where TStateMachine : class, IStateMachine =>
        AddStateMachine(typeof(TStateMachine), group, replicas: null);

    /// <summary>
    /// Places a state machine on a few nodes of an Akka cluster of any size, with no member list. It moves when those nodes leave or fail.
    /// Any node can call it through <see cref="IReplicated{TStateMachine}"/>.
    /// </summary>
    /// <inheritdoc cref="AddStateMachine{TStateMachine}(string)" path="/typeparam"/>
    /// <param name="configure">Sets the number of replicas.</param>
    /// <exception cref="ArgumentException">The name is invalid or taken, the number is out of range, or the class is an entity.</exception>
    [OverloadResolutionPriority(-1)] // so that null means the default group
    public PaxosBuilder AddStateMachine<TStateMachine>(Action<StateMachineOptions> configure) where TStateMachine : class, IStateMachine
    {
        ArgumentNullException.ThrowIfNull(configure);
        var options = new StateMachineOptions();
        configure(options);
        return AddStateMachine(typeof(TStateMachine), options.Name, options.Replicas);
    }

    /// <summary>
    /// Gives every cluster singleton and shard of the host's actor system a lease, unless it has another, so that none runs on two nodes at
    /// a time. The leases are stored in the group <c>akka-leases</c>, which is placed in the same Akka cluster.
    /// </summary>
    /// <remarks>They run only while that group has a majority. The split brain resolver gets no lease.</remarks>
    /// <param name="replicas">The number of nodes that hold the group, from 1 to 9.</param>
    /// <exception cref="ArgumentException">The name is taken, or the number is out of range.</exception>
    public PaxosBuilder AddLeases(int replicas = 3) => AddLeases(options => options.Replicas = replicas);

    /// <summary>Like <see cref="AddLeases(int)"/>, but it can leave out the singletons and shards that do not ask for a lease.</summary>
    /// <param name="configure">Sets the scope and the number of replicas.</param>
    /// <exception cref="ArgumentException">The name is taken, or the number is out of range.</exception>
    public PaxosBuilder AddLeases(Action<LeaseOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        var options = new LeaseOptions();
        configure(options);
        AddStateMachine(typeof(KvStateMachine), ClusterMap.LeaseGroup, options.Replicas);
        Leases = options.Scope;
        return this;
    }

    private PaxosBuilder AddStateMachine(Type stateMachine, string? name, int? replicas)
    {
        if (replicas is < 1 or > GroupSet.MaxReplicas)
            throw new ArgumentOutOfRangeException(nameof(replicas), replicas, $"a group has 1 to {GroupSet.MaxReplicas} replicas");
        return stateMachine.IsAssignableTo(typeof(ReplicatedEntity))
            ? throw new ArgumentException($"{stateMachine.Name} is an entity; add it with AddEntities")
            : Add(new(name, stateMachine, Replicas: replicas));
    }

    /// <summary>
    /// Replicates entities on every member, in several groups by id. Call them through <see cref="IReplicatedEntities{TEntity}"/>, or
    /// through <see cref="Node.PaxosEntities"/> if the class is an <see cref="EntityStateMachine{T}"/>.
    /// </summary>
    /// <typeparam name="TEntity">
    /// A <see cref="ReplicatedEntity"/>, <see cref="EntityStateMachine{T}"/> or <see cref="DurableEntityStateMachine{T}"/>.
    /// </typeparam>
    /// <param name="name">A name of letters, digits, <c>-</c> and <c>_</c>. The groups are named <c>name-1</c> and so on.</param>
    /// <param name="groups">The number of groups, from 1 to 1024. After the first use, only a restore can change it.</param>
    /// <exception cref="ArgumentException">The name is invalid or taken, the number is out of range, or the class is no entity.</exception>
    public PaxosBuilder AddEntities<TEntity>(string name, int groups) where TEntity : class, IStateMachine
    {
        ArgumentOutOfRangeException.ThrowIfZero(groups);
        return AddEntities(typeof(TEntity), name, groups, replicas: null);
    }

    /// <summary>
    /// Spreads entities over an Akka cluster of any size. Each group of entities runs on a few nodes, and moves when nodes join, leave or
    /// fail. Any node can call any entity through <see cref="IReplicatedEntities{TEntity}"/>.
    /// </summary>
    /// <inheritdoc cref="AddEntities{TEntity}(string, int)" path="/typeparam"/>
    /// <param name="configure">Sets the number of groups and replicas.</param>
    /// <exception cref="ArgumentException">The name is invalid or taken, a number is out of range, or the class is no entity.</exception>
    public PaxosBuilder AddEntities<TEntity>(Action<EntityOptions> configure) where TEntity : class, IStateMachine
    {
        ArgumentNullException.ThrowIfNull(configure);
        var options = new EntityOptions();
        configure(options);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(options.Replicas);
        return AddEntities(typeof(TEntity), options.Name ?? WireNameAttribute.Of(typeof(TEntity)), options.Groups, options.Replicas);
    }

    private PaxosBuilder AddEntities(Type entity, string name, int groups, int? replicas)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentOutOfRangeException.ThrowIfNegative(groups);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(groups, MaxEntityGroups);
        return HostsEntities(entity) ? Add(new(name, entity, groups, replicas)) : throw new ArgumentException(
            $"{entity.Name} is not an entity; derive it from ReplicatedEntity, or add it with AddStateMachine");
    }

    /// <summary>
    /// Runs a job on one instance at a time: the master of a group. This enables the group's read lease, unless you have configured one.
    /// </summary>
    /// <typeparam name="TService">The job. Each run resolves it from a new scope.</typeparam>
    /// <param name="group">The name of a state machine's group or of entities; null for the default group.</param>
    public PaxosBuilder AddMasterService<TService>(string? group = null) where TService : class, IMasterService
    {
        Services.TryAddScoped<TService>();
        if (!_masterServices.Contains((group, typeof(TService)))) _masterServices.Add((group, typeof(TService)));
        return this;
    }

    /// <summary>Registers the handler of an effect. It runs after the commit, at least once, on the emitting group's leader.</summary>
    /// <typeparam name="TEffect">The effect, which a class declares with <c>Emits</c>.</typeparam>
    /// <typeparam name="THandler">The handler. Each attempt resolves it from a new scope.</typeparam>
    /// <exception cref="ArgumentException">The effect already has another handler.</exception>
    public PaxosBuilder AddEffect<TEffect, THandler>() where TEffect : notnull where THandler : class, IEffectHandler<TEffect>
    {
        if (_effects.TryGetValue(typeof(TEffect), out var other) && other.Handler != typeof(THandler))
            throw new ArgumentException(
                $"effect {typeof(TEffect).Name} already has the handler {other.Handler.Name}; emit one effect for each handler");
        Services.TryAddScoped<THandler>();
        _effects[typeof(TEffect)] = (typeof(THandler), AddTo);
        return this;

        static EffectSetup AddTo(EffectSetup setup, IServiceProvider services) => setup.With<TEffect>(async (effect, context, cancel) =>
        {
            if (Sandbox.IsInTool) return null; // a build must not act on the outside world
            var scope = services.CreateAsyncScope();
            await using var disposal = scope.ConfigureAwait(false);
            return await scope.ServiceProvider.GetRequiredService<THandler>().HandleAsync(effect, context, cancel).ConfigureAwait(false);
        });
    }

    private PaxosBuilder Add(DeclaredGroup added)
    {
        var (name, stateMachine) = (added.Name, added.StateMachine);
        if (name is not null && (name.Length == 0 || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')))
            throw new ArgumentException($"\"{name}\" is not a group name; use letters, digits, - and _");
        // IConfiguration ignores case, so it could not tell such groups apart.
        if (_groups.Find(group => string.Equals(group.Name, name, StringComparison.OrdinalIgnoreCase))?.StateMachine is { } other)
            throw new ArgumentException($"{(name is null ? "the default group" : $"group {name}")} already runs {other.Name}; "
                + $"give {stateMachine.Name} a group name of its own");
        _groups.Add(added);
        return this;
    }

    private static bool HostsEntities(Type type) => type == typeof(ReplicatedEntity)
        || (type.IsGenericType && type.GetGenericTypeDefinition() is var open
            && (open == typeof(EntityStateMachine<>) || open == typeof(DurableEntityStateMachine<>)))
        || (type.BaseType is { } parent && HostsEntities(parent));
}
