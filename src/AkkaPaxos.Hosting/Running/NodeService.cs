using Akka.Actor;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace AkkaPaxos.Hosting;

/// <summary>
/// Ties a node to its host's lifetime. The node starts before other hosted services and stops after them, unless its actor system is the
/// host's own. Master services start after all of them, and stop first, followed by the effects.
/// </summary>
internal sealed class NodeService : IHostedLifecycleService, IDisposable
{
    private readonly IServiceProvider _services;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stopping = new();
    private ActorSystem? _ownSystem;
    private PaxosNode? _node;
    private MasterRunner[] _masters = [];
    private Task _background = Task.CompletedTask;

    public NodeService(IServiceProvider services, ILogger<Paxos> log)
    {
        (_services, _log) = (services, log);
        HostedNode.Describe(services); // adds the node to the builder of a later AddAkka
        services.GetRequiredService<HostedNode>().WaitForPredecessor(); // the next service's constructor may open the ports
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (Sandbox.IsInTool) return Task.CompletedTask;
        ScopedServices.RequireDependencies(_services);
        var system = HostedNode.Start(_services);
        var node = _node = NodeExtension.Of(system).Node;
        if (_services.GetRequiredService<HostedNode>().OwnsActorSystem)
        {
            _ownSystem = system;
            var (host, shutdown) = (_services.GetRequiredService<IHostApplicationLifetime>(), CoordinatedShutdown.Get(system));
            _ = system.WhenTerminated.ContinueWith(_ => StopHost(host, shutdown), TaskScheduler.Default);
        }
        _masters = [.. _services.GetRequiredService<PaxosBuilder>().MasterServices.Select(master =>
            new MasterRunner(master.Service, () => MasterOf(system, master.Group), _services))];
        _ = FailureWatch.StopHostWithNodeAsync(node, _services);
        if (Sandbox.IsWanted(system.Settings.Config))
            _log.LogWarning("AkkaPaxos:Sandbox is set, so the node ignores its cluster and its data directory, and stores nothing");
        else if (HostKeys.IsOn(system.Settings.Config, Sandbox.SingleInstanceKey))
            _log.LogWarning("AkkaPaxos:SingleInstance is set, so the node ignores its cluster, and shares its state with no other");
        else if (ClusterOfOne.Is(node.Settings))
            _log.LogInformation("running as a cluster of one; set AkkaPaxos:NodeId and AkkaPaxos:Members to replicate");
        return Task.CompletedTask;
    }

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        if (Sandbox.IsInTool) return Task.CompletedTask;
        var stopping = _stopping.Token;
        _background = Task.WhenAll(_masters.Select(master => master.RunAsync(stopping))
            .Concat(Paxos.GetAll(HostedNode.Start(_services)).Where(group => group.Settings.Placed is null)
                .Select(group => ClusterOfOne.ReconcileAsync(group, _log, stopping))));
        return Task.CompletedTask;
    }

    // The node stays the master until its jobs have ended, so that its successor's do not overlap with them.
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        _ = _stopping.CancelAsync();
        // A slow repair, or an effect that hangs, must leave time for the web server's requests and the final snapshot.
        var timeout = ShutdownTimeout() is var total && total == Timeout.InfiniteTimeSpan ? total : total * 2 / 3;
        using var forEffects = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        forEffects.CancelAfter(timeout);
        var repaired = _node?.Placement?.PrepareStopAsync(timeout, cancellationToken) ?? Task.CompletedTask;
        await _background.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_node?.Outboxes is { } outboxes) await outboxes.DrainEffectsAsync(forEffects.Token).ConfigureAwait(false);
        await repaired.ConfigureAwait(false);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) =>
        _ownSystem is null ? Task.CompletedTask : CoordinatedShutdown.Get(_ownSystem).Run(CoordinatedShutdown.ClrExitReason.Instance);

    // A host may be disposed without being stopped.
    public void Dispose() => _ = _stopping.CancelAsync();

    // A reference to the package that has HostOptions would force its version on every application.
    private TimeSpan ShutdownTimeout() =>
        Type.GetType("Microsoft.Extensions.Hosting.HostOptions, Microsoft.Extensions.Hosting") is { } type
        && _services.GetService(typeof(IOptions<>).MakeGenericType(type)) is IOptions<object> options
            ? (TimeSpan)type.GetProperty("ShutdownTimeout")!.GetValue(options.Value)! : TimeSpan.FromSeconds(30);

    private void StopHost(IHostApplicationLifetime host, CoordinatedShutdown shutdown)
    {
        if (host.ApplicationStopping.IsCancellationRequested) return;
        // Disposing the host terminates the actor system too.
        if (shutdown.ShutdownReason is not CoordinatedShutdown.ActorSystemTerminateReason)
        {
            _log.LogCritical("the host is stopping, because the node's actor system has terminated");
            Environment.ExitCode = 1;
        }
        host.StopApplication();
    }

    private static (PaxosMaster, Task?) MasterOf(ActorSystem system, string? name) => name is null ? (Paxos.Get(system).Master, null)
        : NodeExtension.Of(system).Entities.GetValueOrDefault(name)?.Layout is { } layout ? (layout.Groups[0].Master, layout.Replaced)
        : (Paxos.Get(system, name).Master, null);
}
