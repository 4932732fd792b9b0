using Akka.Event;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>Names the command or query that blocks a replica, from outside its thread.</summary>
internal sealed class SlowCallWatch(string group, ILoggingAdapter log)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    private RunningCall? _call;
    private TimeSpan _since;

    /// <summary>The call that was too slow at the last check, and the remedy; null if there was none.</summary>
    public string? Problem { get; private set; }

    public void Check(ReplicaHealth health, bool isRunning, TimeSpan now)
    {
        var call = isRunning && health.State.TryGetTarget(out var state) ? state.RunningCall : null;
        if (call != _call) (_call, _since, Problem) = (call, now, null);
        if (call is null || Problem is not null || now - _since < Limit) return;
        Problem = $"{call.Describe($"has been running for more than {Limit.TotalSeconds} s")}; "
            + "if the disk works and it never ends, "
            + (call.Operation is { } operation ? $"deploy a fix, or {new StopPoint(group, operation).Remedy}" : "restart this node");
        log.Warning("in group {0}, {1}", group, Problem);
    }
}
