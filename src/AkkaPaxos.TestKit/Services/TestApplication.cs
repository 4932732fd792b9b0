using AkkaPaxos.Typed;

namespace AkkaPaxos.TestKit;

/// <summary>
/// The classes of a service, with fakes for its effects and with its invariants, for <see cref="Simulator"/> and <see cref="TestCluster"/>.
/// It is immutable: each method returns a copy.
/// </summary>
public sealed class TestApplication
{
    internal IReadOnlyList<MachineFactory> Classes { get; private init; } = [];

    internal EffectSetup Effects { get; private init; } = new();

    private IReadOnlyList<(string Name, Func<ApplicationState, bool> Holds)> Invariants { get; init; } = [];

    /// <summary>Adds a class that has no entities.</summary>
    /// <param name="create">Returns a new instance. It is called several times, on any thread.</param>
    /// <exception cref="ArgumentException">The class is an entity, or has been added before.</exception>
    public TestApplication AddStateMachine<T>(Func<T> create) where T : ReplicatedStateMachine =>
        new MachineFactory(create) is { Contract.IsEntity: false } release ? Add(release)
            : throw new ArgumentException($"{typeof(T).Name} is an entity; add it with AddEntities");

    /// <summary>Adds a class of entities.</summary>
    /// <param name="create">Returns a new instance. It is called several times, on any thread.</param>
    /// <exception cref="ArgumentException">The class has been added before.</exception>
    public TestApplication AddEntities<T>(Func<T> create) where T : ReplicatedEntity => Add(new MachineFactory(create));

    /// <summary>Adds the fake handler of an effect. Like a real one it runs at least once, and is retried if it throws.</summary>
    /// <param name="fake">Returns the answer; null for none. A test cluster calls it concurrently.</param>
    /// <exception cref="ArgumentException">The effect already has a fake.</exception>
    public TestApplication AddEffect<TEffect>(Func<TEffect, EffectContext, ICommand?> fake) where TEffect : notnull
    {
        ArgumentNullException.ThrowIfNull(fake);
        var effects = Effects.With<TEffect>((effect, context, _) => Task.FromResult(fake(effect, context)));
        return new() { Classes = Classes, Effects = effects, Invariants = Invariants };
    }

    /// <summary>Adds a condition over all entities that must hold whenever no message or effect is pending.</summary>
    /// <param name="name">Identifies it in a failure.</param>
    /// <param name="holds">Returns false, or throws, if the state is wrong.</param>
    public TestApplication AddInvariant(string name, Func<ApplicationState, bool> holds)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(holds);
        return new() { Classes = Classes, Effects = Effects, Invariants = [.. Invariants, (name, holds)] };
    }

    internal TestApplication Add(MachineFactory release) => Classes.Any(other => other.Contract.Name == release.Contract.Name)
        ? throw new ArgumentException($"the application already has a class named {release.Contract.Name}; add each class once")
        : new() { Classes = [.. Classes, release], Effects = Effects, Invariants = Invariants };

    /// <summary>Finds a class by its wire name, as a message does.</summary>
    /// <param name="type">The class.</param>
    /// <param name="isEntity">What the caller takes it for; null for either.</param>
    internal int IndexOf(Type type, bool? isEntity = null)
    {
        var name = WireNameAttribute.Of(type);
        var index = Classes.TakeWhile(release => release.Contract.Name != name).Count();
        if (index == Classes.Count) throw new ArgumentException($"the application has no class {name}; add it to the TestApplication");
        return isEntity is null || isEntity == Classes[index].Contract.IsEntity ? index
            : throw new ArgumentException($"{name} is {(isEntity == true ? "not an entity; use no id" : "an entity; address one by id")}");
    }

    /// <exception cref="ArgumentException">It has no class, a message has no receiver, or an effect has no fake.</exception>
    internal TestApplication RequireComplete()
    {
        if (Classes.Count == 0) throw new ArgumentException("the application has no class; use the result of each Add method");
        var contracts = Classes.Select(release => release.Contract).ToList();
        foreach (var contract in contracts)
        {
            if (contract.Outbox.WhyUndeliverable(contracts) is { } why)
                throw new ArgumentException($"the TestApplication is incomplete: {why}");
            if (Effects.WhyIncomplete(contract) is { } missing)
                throw new ArgumentException($"{missing.Split(';')[0]}; add a fake with TestApplication.AddEffect");
        }
        return this;
    }

    /// <summary>Describes the first invariant that does not hold; null if all do.</summary>
    internal string? BrokenInvariant(ApplicationState state)
    {
        foreach (var (name, holds) in Invariants)
        {
            try
            {
                if (!holds(state)) return $"the invariant \"{name}\" is false";
            }
            catch (Exception e)
            {
                return $"the invariant \"{name}\" threw {e.GetType().Name} ({e.Message.ReplaceLineEndings(" ")})";
            }
        }
        return null;
    }
}

/// <summary>A generated command with its receiver in a <see cref="TestApplication"/>.</summary>
public sealed class TestCommand
{
    private TestCommand(Type receiver, string entityId, ICommand command)
    {
        ArgumentNullException.ThrowIfNull(command);
        (Receiver, EntityId, Command) = (receiver, entityId, command);
    }

    internal Type Receiver { get; }

    internal string EntityId { get; }

    internal ICommand Command { get; }

    /// <summary>Addresses a command to an entity.</summary>
    public static TestCommand To<T>(string id, ICommand command) where T : ReplicatedEntity
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return new(typeof(T), id, command);
    }

    /// <summary>Addresses a command to a state machine that has no entities.</summary>
    public static TestCommand To<T>(ICommand command) where T : ReplicatedStateMachine => new(typeof(T), "", command);
}
