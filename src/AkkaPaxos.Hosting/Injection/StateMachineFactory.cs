using System.Reflection;
using Akka.Configuration;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting;

/// <summary>
/// Creates state machines with the host's services, and loggers that are silent during replay. Every instance is new, even if its class is
/// registered as a singleton, because the node needs an empty state.
/// </summary>
internal sealed class StateMachineFactory(IServiceProvider services) : IKeyedServiceProvider
{
    [ThreadStatic]
    private static bool _isCreating;

    public static StateMachineSetup For(IServiceProvider services) => new(new StateMachineFactory(services).Create);

    /// <summary>Ends the cycle of a state machine that depends on its own node, which would otherwise never finish starting.</summary>
    public static void ThrowIfCreating()
    {
        if (_isCreating)
            throw new InvalidOperationException("it depends on Paxos or IReplicated, which exist only after the state machines; "
                + "call them from a hosted service instead");
    }

    public object? GetService(Type serviceType) =>
        serviceType == typeof(IServiceProvider) ? this
        : serviceType == typeof(ILoggerFactory) ? Loggers()
        : serviceType.IsConstructedGenericType && serviceType.GetGenericTypeDefinition() == typeof(ILogger<>)
            ? Activator.CreateInstance(typeof(Logger<>).MakeGenericType(serviceType.GenericTypeArguments), Loggers())
        : services.GetService(serviceType);

    public object? GetKeyedService(Type serviceType, object? serviceKey) =>
        (services as IKeyedServiceProvider)?.GetKeyedService(serviceType, serviceKey);

    public object GetRequiredKeyedService(Type serviceType, object? serviceKey) =>
        services.GetRequiredKeyedService(serviceType, serviceKey);

    private ReplayLoggerFactory Loggers() => new(services.GetRequiredService<ILoggerFactory>());

    private IStateMachine Create(Type type)
    {
        _isCreating = true;
        try
        {
            // WithPaxos has always called the parameterless constructor, and another one could produce a different state.
            return (IStateMachine)(services.GetService<PaxosBuilder>() is null && type.GetConstructor(Type.EmptyTypes) is { } plain
                ? plain.Invoke(BindingFlags.DoNotWrapExceptions, null, null, null)
                : ActivatorUtilities.CreateInstance(this, type));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new CreationException(type, e);
        }
        finally
        {
            _isCreating = false;
        }
    }

    /// <summary>A dependency is missing, or the constructor threw.</summary>
    public sealed class CreationException(Type type, Exception cause)
        : ConfigurationException($"cannot create the state machine {type.FullName}: {cause.Message.ReplaceLineEndings(" ")}", cause);
}
