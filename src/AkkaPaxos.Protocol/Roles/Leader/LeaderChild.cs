using Akka.Actor;

namespace AkkaPaxos.MultiPaxos;

/// <summary>A leader's scout, commander or confirmer, and the tick of its next retry. The leader's one timer paces them all.</summary>
/// <param name="leader">The leader's actor context.</param>
/// <param name="child">The child.</param>
/// <param name="resendAt">The tick of the first retry.</param>
internal sealed class LeaderChild(IActorContext leader, IActorRef child, long resendAt)
{
    private long _resendAt = resendAt;

    /// <summary>Sends the child <see cref="Resend"/> if its retry is due.</summary>
    /// <param name="tick">The current tick.</param>
    /// <param name="interval">The ticks until the next retry.</param>
    public void ResendIfDue(long tick, long interval)
    {
        if (tick < _resendAt) return;
        _resendAt = tick + interval;
        child.Tell(Resend.Instance, leader.Self);
    }

    /// <summary>Gives an idle child new work.</summary>
    /// <param name="work">The message that describes it.</param>
    /// <param name="firstResendAt">The tick of the first retry.</param>
    public LeaderChild Reuse(INodeMessage work, long firstResendAt)
    {
        _resendAt = firstResendAt;
        child.Tell(work, leader.Self);
        return this;
    }

    /// <summary>Stops the child.</summary>
    public void Stop() => leader.Stop(child);
}

/// <summary>A leader's reusable commanders or confirmers that have finished their work.</summary>
internal sealed class IdleChildren
{
    private const int MaxIdle = 8;

    private readonly Stack<LeaderChild> _idle = new();

    /// <summary>Takes a child; null if none is idle.</summary>
    public LeaderChild? Take() => _idle.TryPop(out var child) ? child : null;

    /// <summary>Keeps a child, or stops it if enough are idle.</summary>
    public void Add(LeaderChild child)
    {
        if (_idle.Count < MaxIdle) _idle.Push(child);
        else child.Stop();
    }

    /// <summary>Stops all of them.</summary>
    public void StopAll()
    {
        while (Take() is { } child) child.Stop();
    }
}
