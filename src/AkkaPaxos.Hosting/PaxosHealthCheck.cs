using Akka.Actor;
using Akka.Hosting;
using AkkaPaxos.Node;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace AkkaPaxos.Hosting;

/// <summary>
/// The host's health check <c>akkapaxos</c>: healthy once the next node may be stopped, like <c>GET /readyz</c> of the gateway.
/// <see cref="Readiness"/> has the rules, and <see cref="PlacementReadiness"/> those for groups with <c>replicas</c>. While a
/// rolling deployment adds AkkaPaxos, it is only degraded.
/// </summary>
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
        var node = NodeExtension.Of(system);
        var placed = node.Placement?.Readiness.ExamineAsync(cancellationToken);
        var all = node.Node.AllGroups;
        // A node that was removed from some groups still serves the others.
        var groups = all.All(group => group.IsRemoved) ? all
            : [.. all.Where(group => group is { IsRemoved: false, Settings.Placed: null })];
        var results = await Task.WhenAll(groups.Select(group => Examine(group, cancellationToken))).ConfigureAwait(false);
        string? First(Func<(string? Problem, string? Warning), string?> text) => groups.Zip(results.Select(text))
            .Where(g => g.Second is not null).Select(g => all.Count == 1 ? g.Second : $"group {g.First.Settings.Group}: {g.Second}")
            .FirstOrDefault();
        var placement = placed is null ? default : await placed.ConfigureAwait(false);
        if (First(r => r.Problem) is { } problem)
        {
            var excuses = await Task.WhenAll(groups.Where((_, index) => results[index].Problem is not null)
                .Select(group => node.Rollout.ExcuseAsync(group, cancellationToken))).ConfigureAwait(false);
            return excuses.Contains(null) || placement.NotReady is not null ? new HealthCheckResult(failure, problem)
                : HealthCheckResult.Degraded($"{excuses[0]}; {problem}");
        }
        node.Rollout.OnReady();
        if (placement.NotReady is { } unplaced) return new HealthCheckResult(failure, unplaced);
        return (First(r => r.Warning) ?? placement.Warning) is { } warning ? HealthCheckResult.Degraded(warning)
            : HealthCheckResult.Healthy();
    }

    private static async Task<(string? Problem, string? Warning)> Examine(GroupRuntime group, CancellationToken cancel)
    {
        if (group.Failed is { IsCompletedSuccessfully: true } failed) return (failed.Result.Message, null);
        var readiness = await Readiness.ExamineAsync(group, cancel).ConfigureAwait(false);
        return (readiness.NotReady is { } why ? why + readiness.StartAdvice : null, readiness.Status.Warning);
    }
}
