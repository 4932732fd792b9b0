using System.Collections.Concurrent;
using Akka;
using Akka.Actor;

namespace AkkaPaxos.Coordination;

/// <summary>What the leases of an actor system share.</summary>
internal sealed class SystemLeases : IExtension
{
    private static readonly TimeSpan MaxShutdownDelay = TimeSpan.FromSeconds(2);

    private readonly ActorSystem _system;
    private readonly ConcurrentDictionary<LeaseCluster, Lazy<LeaseClient>> _clients = new();
    private readonly ConcurrentDictionary<Task, bool> _releases = new();

    private SystemLeases(ActorSystem system)
    {
        _system = system;
        // Shards and singletons have stopped by this phase, and remoting and the node still run.
        var shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(CoordinatedShutdown.PhaseClusterExitingDone, "paxos-releases-leases", async () =>
        {
            await Task.WhenAny(Task.WhenAll(_releases.Keys), Task.Delay(MaxShutdownDelay)).ConfigureAwait(false);
            return Done.Instance;
        });
    }

    /// <summary>The lease of each <see cref="LeaseUser"/>.</summary>
    public ConcurrentDictionary<ActorPath, PaxosLease> ByUser { get; } = new();

    public static SystemLeases Of(ActorSystem system) => system.WithExtension<SystemLeases, Provider>();

    public LeaseClient ClientOf(LeaseCluster cluster) => _clients.GetOrAdd(cluster, _ => new(() => new(_system, cluster))).Value;

    /// <summary>Makes a coordinated shutdown wait for a release.</summary>
    public void AwaitAtShutdown(Task release)
    {
        _releases[release] = true;
        release.ContinueWith(done => _releases.TryRemove(done, out _), TaskScheduler.Default);
    }

    private sealed class Provider : ExtensionIdProvider<SystemLeases>
    {
        public override SystemLeases CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
