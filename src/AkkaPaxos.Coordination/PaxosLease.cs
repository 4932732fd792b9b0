using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Event;
using AkkaPaxos.Client;
using AkkaPaxos.Hocon;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;

namespace AkkaPaxos.Coordination;

/// <summary>
/// An Akka.Coordination lease stored in an AkkaPaxos cluster, as the key <c>akka-lease/NAME</c> with the owner's name, attached to a store
/// lease. It survives node failures, and expires if not renewed for <c>heartbeat-timeout</c>. Akka creates it from
/// <see cref="ConfigPath"/>. Only one actor system at a time may use an owner name, such as <c>host:port</c>.
/// </summary>
public sealed class PaxosLease : Lease
{
    /// <summary>The name for <c>lease-implementation</c> and <see cref="LeaseProvider.GetLease"/>.</summary>
    public const string ConfigPath = "akka.coordination.lease.paxos";

    /// <summary>The same for the leases of <c>AddLeases</c>, which the actor system's own cluster stores.</summary>
    public const string EmbeddedConfigPath = "akka.coordination.lease.paxos-embedded";

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20), MaxPause = TimeSpan.FromMilliseconds(250);

    private readonly ActorSystem _system;
    private readonly SystemLeases _all;
    private readonly LeaseClient _client;
    private readonly ILoggingAdapter _log;
    private readonly SemaphoreSlim _turn = new(1);
    private readonly LeaseCluster _cluster;
    private readonly long _seconds;
    private volatile HeldLease? _held;
    private volatile LeaseUser? _user;

    /// <summary>Called by Akka; programs use <see cref="LeaseProvider"/>.</summary>
    /// <param name="settings">The lease's name, the owner's name, and the section <see cref="ConfigPath"/>.</param>
    /// <param name="system">The owner's actor system, with <see cref="DefaultConfig"/> as a configuration fallback.</param>
    /// <exception cref="ConfigurationException">A setting is missing or invalid; the message names it.</exception>
    public PaxosLease(LeaseSettings settings, ExtendedActorSystem system) : base(settings)
    {
        var section = new Section(settings.LeaseConfig.WithFallback(Reference().GetConfig(ConfigPath)), ConfigPath);
        var contactPoints = section.Texts("contact-points");
        _cluster = new(string.Join(", ", contactPoints), section.Text("group"), section.Text("user"), section.Text("password"));
        if (contactPoints.Count == 0 && !HasGroup(system.Settings.Config, _cluster.Group))
            throw _cluster.IsEmbedded
                ? new ConfigurationException($"lease \"{settings.LeaseName}\" needs group {_cluster.Group}; call AddLeases after AddPaxos")
                : section.Wrong("contact-points", "a list of nodes (like [\"akka.tcp://akkapaxos@10.0.0.1:4053\"])");
        _seconds = (long)settings.TimeoutSettings.HeartbeatTimeout.TotalSeconds;
        if (_seconds < KvRules.MinLeaseTtl) throw section.Wrong("heartbeat-timeout", $"{KvRules.MinLeaseTtl}s or more");
        _system = system;
        _all = SystemLeases.Of(system);
        _client = _all.ClientOf(_cluster);
        _log = Logging.GetLogger(system, typeof(PaxosLease));
    }

    /// <summary>The fallback configuration for an actor system that uses these leases.</summary>
    public static Config DefaultConfig() => Reference().WithFallback(PaxosSettings.DefaultConfig());

    /// <summary>The sections of the leases alone.</summary>
    internal static Config Reference() =>
        ConfigurationFactory.FromResource("AkkaPaxos.Coordination.reference.conf", typeof(PaxosLease).Assembly);

    /// <summary>
    /// A fencing token that increases each time any owner acquires the lease; 0 if this owner does not hold it. The protected resource
    /// should reject tokens below the highest it has seen, so that an owner that lost the lease while paused does no harm. Burrows' "The
    /// Chubby lock service" calls this a sequencer.
    /// </summary>
    public long Token => _held is { IsCertain: true } held ? held.Token : 0;

    /// <summary>The <see cref="Token"/> of the lease that covers a singleton, a sharded entity, or a descendant of either.</summary>
    /// <param name="context">That actor's context.</param>
    /// <exception cref="LeaseException">No such lease covers the actor.</exception>
    public static long TokenOf(IActorContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        var leases = SystemLeases.Of(context.System).ByUser;
        for (var path = context.Self.Path; path.Depth > 0; path = path.Parent)
            if (leases.TryGetValue(path, out var lease)) return lease.Token;
        throw new LeaseException($"{context.Self.Path} has no fencing token; run it in a singleton or shard that has an AkkaPaxos lease");
    }

    /// <inheritdoc/>
    public override bool CheckLease() => _held is { IsCertain: true };

    /// <inheritdoc/>
    public override Task<bool> Acquire() => Acquire(null);

    /// <summary>
    /// Tries once to acquire the lease; a shard or singleton also waits briefly for its predecessor. The current owner can reacquire it,
    /// even from another actor system with the same owner name; the previous holder then loses it.
    /// </summary>
    /// <param name="leaseLostCallback">Called with the reason when the lease is lost, but not when it is released.</param>
    /// <returns>False if another owner holds it.</returns>
    /// <exception cref="LeaseException">No response arrived within <c>lease-operation-timeout</c>.</exception>
    public override Task<bool> Acquire(Action<Exception?>? leaseLostCallback)
    {
        if (LeaseUser.Current is not { } user) return InTurn("acquired", cancel => TryAcquire("", leaseLostCallback, cancel));
        if (user.CoordinatesUnleasedRegion) return Task.FromResult(true);
        _user = user;
        _all.ByUser[user.Path] = this;
        return InTurn("acquired", async cancel =>
        {
            // Akka starts a successor before the release has arrived, and would try again only after lease-retry-interval.
            var began = Moment.Now;
            for (var pause = FirstPause; ; pause = Shorter(2 * pause, MaxPause))
            {
                if (await TryAcquire(user.Role, leaseLostCallback, cancel).ConfigureAwait(false)) return true;
                if (Moment.Now.Since(began) > Settings.TimeoutSettings.OperationTimeout / 2) return false;
                await Task.Delay(pause, cancel).ConfigureAwait(false);
            }
        });
    }

    /// <summary>Releases the lease, if it is held. For a shard or singleton it returns at once, and acts once that has stopped.</summary>
    /// <returns>True.</returns>
    /// <exception cref="LeaseException">
    /// No response arrived within <c>lease-operation-timeout</c>. The lease is no longer renewed, and expires within
    /// <c>heartbeat-timeout</c>.
    /// </exception>
    public override Task<bool> Release()
    {
        if (LeaseUser.Current is not { } user) return InTurn("released", ReleaseHeld);
        // A shard blocks its thread on the result, and hundreds of them would leave none for the node.
        _all.AwaitAtShutdown(ReleaseAfter(user.Singletons));
        return Task.FromResult(true);
    }

    private async Task<bool> TryAcquire(string role, Action<Exception?>? onLost, CancellationToken cancel)
    {
        if (_held?.Tell(onLost) == true) return true;
        var client = await _client.LoggedIn(cancel).ConfigureAwait(false);
        var keys = new LeaseKeys(Settings.LeaseName, Settings.OwnerName, role, _cluster.IsEmbedded);
        while (await keys.FindVacancy(client, cancel).ConfigureAwait(false) is { } vacancy)
        {
            var asked = Moment.Now;
            var lease = await client.LeaseGrantAsync(new() { TTL = _seconds }, cancel).ConfigureAwait(false);
            var isBound = false;
            try
            {
                if (await keys.TryTake(client, vacancy, lease.ID, cancel).ConfigureAwait(false) is not { } token) continue;
                if (asked.Plus(lease.TTL).Since(Moment.Now) <= TimeSpan.Zero) continue; // the lease may have expired already
                isBound = true;
                _held?.Stop();
                _held = new HeldLease(vacancy.Key, lease.ID, token, asked.Plus(lease.TTL), onLost);
                _ = KeepUp(_held);
                if (vacancy.EarlierLease is { } earlier) _ = End(earlier); // an earlier holder of the same name finds out by this
                return true;
            }
            finally
            {
                if (!isBound) _ = End(lease.ID);
            }
        }
        return false;
    }

    // A singleton's manager releases the lease when the handover begins, while the singleton still runs.
    private async Task ReleaseAfter(IReadOnlyList<IActorRef> actors)
    {
        await _turn.WaitAsync().ConfigureAwait(false);
        try
        {
            await Task.WhenAll(actors.Select(actor => actor.WatchAsync())).ConfigureAwait(false);
            await WithTimeout("released", ReleaseHeld).ConfigureAwait(false);
        }
        catch (LeaseException e)
        {
            _log.Info("{0}; it will expire instead", e.Message);
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<bool> ReleaseHeld(CancellationToken cancel)
    {
        if (_held is not { } held) return true;
        held.Stop();
        await Revoke(held.Id, cancel).ConfigureAwait(false);
        _held = null;
        return true;
    }

    private static bool HasGroup(Config config, string group) => GroupSections.Names(config).Contains(group)
        || (config.GetString("akkapaxos.group") == group && config.GetString("akkapaxos.state-machine") is { Length: > 0 });

    private Task<bool> InTurn(string what, Func<CancellationToken, Task<bool>> act) => WithTimeout(what, async cancel =>
    {
        await _turn.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            return await act(cancel).ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
        }
    });

    private async Task<bool> WithTimeout(string what, Func<CancellationToken, Task<bool>> act)
    {
        var limit = Settings.TimeoutSettings.OperationTimeout;
        using var timeout = new CancellationTokenSource(limit);
        try
        {
            return await act(timeout.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e)
        {
            throw new LeaseException(
                $"lease \"{Settings.LeaseName}\" could not be {what}: no response within {limit.TotalSeconds:0.#} s from "
                    + _cluster.Location, e);
        }
        catch (Exception e)
        {
            if (e is KvException) _client.LogInAgain();
            throw new LeaseException($"lease \"{Settings.LeaseName}\" could not be {what}: {e.Message}", e);
        }
    }

    private async Task KeepUp(HeldLease held)
    {
        string? why = null;
        try
        {
            while (why is null)
            {
                // After a slow response, a full interval could last beyond the end of the lease.
                var pause = Shorter(Settings.TimeoutSettings.HeartbeatInterval, held.TicksLeft / 2);
                await Task.Delay(pause, held.Stopped).ConfigureAwait(false);
                why = await Renew(held).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (held.Stopped.IsCancellationRequested)
        {
            return; // the lease was released
        }
        var tell = held.Stop();
        var lost = new LeaseException($"lease \"{Settings.LeaseName}\" of {Settings.OwnerName} was lost: {why}");
        _log.Warning(lost.Message);
        var singletons = _user?.Singletons ?? [];
        tell?.Invoke(lost);
        // The termination message may wait in a long mailbox, and a manager that is handing over does not even send it.
        await Task.Delay(TimeSpan.FromSeconds(_seconds * Moment.Margin / 2)).ConfigureAwait(false);
        foreach (var singleton in singletons) _system.Stop(singleton);
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    /// <summary>Renews the lease once; the try ends when another owner could hold the lease.</summary>
    /// <returns>Why the lease is lost; null where it is not.</returns>
    private async Task<string?> Renew(HeldLease held)
    {
        var asked = Moment.Now;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(held.Stopped);
        // If the machine was suspended, or its clock was set, the lease may be lost: only the store knows.
        limit.CancelAfter(held.IsCertain ? held.Left : Shorter(held.TicksLeft, Settings.TimeoutSettings.OperationTimeout));
        try
        {
            var client = await _client.LoggedIn(limit.Token).ConfigureAwait(false);
            var renewed = await client.LeaseKeepAliveOnceAsync(new() { ID = held.Id }, limit.Token).ConfigureAwait(false);
            // The store's lease may exist while the key is gone, or bound to another lease.
            var seen = renewed.TTL <= 0
                ? null : (await client.RangeAsync(new() { Key = held.Key }, limit.Token).ConfigureAwait(false)).Kvs.SingleOrDefault();
            if (seen?.Lease != held.Id) return "it expired or was revoked, or the same owner acquired it elsewhere";
            held.Renew(asked.Plus(renewed.TTL));
            return null;
        }
        catch (Exception e) when (!held.Stopped.IsCancellationRequested)
        {
            // If the next try would come too late, the owner must learn of the loss before another one can acquire the lease.
            if (e is KvException) _client.LogInAgain();
            return !limit.IsCancellationRequested && held.Left > Settings.TimeoutSettings.HeartbeatInterval ? null
                : $"it could not be renewed in time by {_cluster.Location}{(e is OperationCanceledException ? "" : $": {e.Message}")}";
        }
    }

    // Nobody waits for this: without an answer the store's lease runs out.
    private async Task End(long lease)
    {
        using var patience = new CancellationTokenSource(Settings.TimeoutSettings.HeartbeatTimeout);
        try
        {
            await Revoke(lease, patience.Token).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _log.Debug("could not revoke an unused lease, so it will expire instead: {0}", e.Message);
        }
    }

    private async Task Revoke(long lease, CancellationToken cancel)
    {
        try
        {
            await (await _client.LoggedIn(cancel).ConfigureAwait(false)).LeaseRevokeAsync(new() { ID = lease }, cancel)
                .ConfigureAwait(false);
        }
        catch (KvException e) when (e.Code == KvErrors.NotFound)
        {
            // The store's lease has run out already.
        }
    }
}
