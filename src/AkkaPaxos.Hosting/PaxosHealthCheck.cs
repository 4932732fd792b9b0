using Akka.Actor;
using Akka.Hosting;
using AkkaPaxos.Node;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace AkkaPaxos.Hosting;

/// <summary>The host's health check <c>akkapaxos</c>. It reports <see cref="NodeReadiness"/>, and a warning as degraded.</summary>
internal sealed class PaxosHealthCheck(IServiceProvider services) : IHealthCheck
{
    public const string Name = "akkapaxos";

    public static readonly string[] Tags = ["akka", "akkapaxos", "ready"];

    /// <summary>The same check for an <see cref="AkkaConfigurationBuilder"/>.</summary>
    public static AkkaConfigurationBuilder AddTo(AkkaConfigurationBuilder akka) => akka.WithHealthCheck(Name,
        (system, _, cancellationToken) => CheckAsync(system, HealthStatus.Unhealthy, cancellationToken), HealthStatus.Unhealthy, Tags);

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        CheckAsync(HostedNode.Start(services), context.Registration.FailureStatus, cancellationToken);

    private static async Task<HealthCheckResult> CheckAsync(ActorSystem system, HealthStatus failure, CancellationToken cancellationToken)
    {
        var readiness = await NodeReadiness.ExamineAsync(NodeExtension.Of(system), cancellationToken).ConfigureAwait(false);
        if (readiness.NotReady is { } why) return new HealthCheckResult(failure, why);
        return readiness.Warning is { } warning ? HealthCheckResult.Degraded(warning) : HealthCheckResult.Healthy();
    }
}
