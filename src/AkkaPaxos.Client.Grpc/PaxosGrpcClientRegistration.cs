using Medallion.Threading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace AkkaPaxos.Client.Grpc;

/// <summary>Registers a singleton <see cref="PaxosGrpcClient"/>, also as <see cref="IDistributedLockProvider"/>.</summary>
public static class PaxosGrpcClientRegistration
{
    /// <summary>Registers the client. Unknown keys and invalid values fail the host's start.</summary>
    /// <param name="services">The services.</param>
    /// <param name="configuration">The section with the properties of <see cref="PaxosGrpcClientOptions"/>.</param>
    public static IServiceCollection AddPaxosGrpcClient(this IServiceCollection services, IConfiguration configuration) =>
        services.AddPaxosGrpcClient(options => configuration.Bind(options, binder => binder.ErrorOnUnknownConfiguration = true));

    /// <summary>Registers the client. Invalid values fail the host's start.</summary>
    /// <param name="services">The services.</param>
    /// <param name="configure">Sets the options.</param>
    public static IServiceCollection AddPaxosGrpcClient(this IServiceCollection services, Action<PaxosGrpcClientOptions> configure)
    {
        services.AddOptions<PaxosGrpcClientOptions>().Configure(configure).ValidateOnStart();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<PaxosGrpcClientOptions>, Validator>());
        services.TryAddSingleton(provider => new PaxosGrpcClient(provider.GetRequiredService<IOptions<PaxosGrpcClientOptions>>().Value));
        services.TryAddSingleton<IDistributedLockProvider>(provider => provider.GetRequiredService<PaxosGrpcClient>());
        return services;
    }

    private sealed class Validator : IValidateOptions<PaxosGrpcClientOptions>
    {
        public ValidateOptionsResult Validate(string? name, PaxosGrpcClientOptions options)
        {
            try
            {
                _ = new ClientSettings(options);
                return ValidateOptionsResult.Success;
            }
            catch (ArgumentException e)
            {
                return ValidateOptionsResult.Fail(e.Message);
            }
        }
    }
}
