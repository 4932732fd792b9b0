using System.Reflection;
using Akka.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Hosting;

/// <summary>Master services and effect handlers, which a node may first create long after its start.</summary>
internal static class ScopedServices
{
    /// <summary>Checks their constructors without calling them, so indirect dependencies are not checked.</summary>
    /// <exception cref="ConfigurationException">A parameter's type is not registered.</exception>
    public static void RequireDependencies(IServiceProvider services)
    {
        if (services.GetService<IServiceProviderIsService>() is not { } registered) return;
        var builder = services.GetRequiredService<PaxosBuilder>();
        foreach (var (kind, service) in builder.MasterServices.Select(master => ("master service", master.Service))
            .Concat(builder.EffectHandlers.Select(handler => ("effect handler", handler))))
        {
            var type = builder.Services.LastOrDefault(entry => !entry.IsKeyedService && entry.ServiceType == service)?.ImplementationType;
            var missing = type?.GetConstructors().Select(constructor => constructor.GetParameters().FirstOrDefault(IsMissing)).ToList();
            if (missing is [{ } first, ..] && !missing.Contains(null))
                throw new ConfigurationException(
                    $"cannot create the {kind} {service.Name}: it needs {first.ParameterType}; register that service");
        }

        bool IsMissing(ParameterInfo parameter) => !parameter.HasDefaultValue && !parameter.IsDefined(typeof(FromKeyedServicesAttribute))
            && !registered.IsService(parameter.ParameterType);
    }
}
