using System.Collections.Immutable;
using Akka.Actor.Setup;
using AkkaPaxos.Typed;

namespace AkkaPaxos;

/// <summary>The effect handlers of a node without dependency injection. Add it to the actor system's setup. It is immutable.</summary>
public sealed class EffectSetup : Setup
{
    private ImmutableDictionary<Type, Func<object, EffectContext, CancellationToken, Task<ICommand?>>> Handlers { get; init; } = [];

    /// <summary>Returns a setup with one more handler.</summary>
    /// <param name="handler">See <see cref="IEffectHandler{TEffect}.HandleAsync"/>.</param>
    /// <exception cref="ArgumentException">The effect already has a handler.</exception>
    public EffectSetup With<TEffect>(Func<TEffect, EffectContext, CancellationToken, Task<ICommand?>> handler) where TEffect : notnull
    {
        ArgumentNullException.ThrowIfNull(handler);
        if (Handlers.ContainsKey(typeof(TEffect)))
            throw new ArgumentException($"effect {typeof(TEffect).Name} already has a handler; emit one effect for each handler");
        return new() { Handlers = Handlers.Add(typeof(TEffect), (effect, context, cancel) => handler((TEffect)effect, context, cancel)) };
    }

    /// <summary>Why a class's effects could not run; null if each has a handler.</summary>
    internal string? WhyIncomplete(Contract contract) =>
        contract.Outbox.Effects.FirstOrDefault(effect => !Handlers.ContainsKey(effect.Type))?.Type.Name is not { } name ? null
            : $"{contract.Machine.Name} emits {name}, which has no handler; add one with AddEffect<{name}, THandler>, or in an EffectSetup";

    internal Task<ICommand?> RunAsync(object effect, EffectContext context, CancellationToken cancellationToken) =>
        Handlers[effect.GetType()](effect, context, cancellationToken);
}
