using Akka.Actor;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Whether a group rests on this node, as its replica has had nothing to do for a while. The ticks of its roles are rare then, so a node
/// can have many groups. The first work for the replica ends the rest, and each role gets a tick at once.
/// </summary>
/// <remarks>
/// A duration that is counted in ticks lasts up to <see cref="Slower"/> times as long while the group is idle. So count ticks only to pace
/// retries and cleanup. A decision that depends on how old something is needs the scheduler's monotonic clock.
/// </remarks>
internal sealed class Rest
{
    /// <summary>Intervals and time-outs are so many times as long during a rest.</summary>
    public const int Slower = 20;

    /// <summary>A rest begins after so long without work.</summary>
    public static readonly TimeSpan After = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private volatile List<IActorRef>? _resting; // null while there is no rest

    /// <summary>The replica has nothing to do.</summary>
    public void Begin() => _resting ??= [];

    /// <summary>The replica has work.</summary>
    public void End()
    {
        if (_resting is not { } resting) return;
        lock (_lock) _resting = null;
        foreach (var role in resting) role.Tell(Tick.Instance, ActorRefs.NoSender);
    }

    /// <summary>Whether the group rests. If so, the role gets a <see cref="Tick"/> when that ends.</summary>
    public bool Join(IActorRef role)
    {
        lock (_lock)
        {
            if (_resting is not { } resting) return false;
            if (!resting.Contains(role)) resting.Add(role);
            return true;
        }
    }

    /// <summary>The time until a role's next tick.</summary>
    /// <param name="role">The role, which joins a rest.</param>
    /// <param name="interval">The time where there is no rest.</param>
    /// <param name="isBusy">Whether the role has work of its own, and so does not rest.</param>
    public TimeSpan Pace(IActorRef role, TimeSpan interval, bool isBusy = false) => !isBusy && Join(role) ? Slower * interval : interval;
}
