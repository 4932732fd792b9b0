using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Event;

namespace AkkaPaxos.Node;

/// <summary>
/// Reports that Akka.Remote drops the node's messages for their size. <see cref="FrameLimits"/> prevents new ones, but a value or snapshot
/// may be from a time when the frames were larger, or the limits higher.
/// </summary>
internal sealed partial class FrameWatch(NodeRuntime node) : UntypedActor, IWithTimers
{
    private const string Expired = nameof(Expired);

    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(Error));

    protected override void OnReceive(object message)
    {
        if (message is Expired) node.FrameWarning = null;
        if (node.FrameWarning is not null || message is not Error { Cause: { } cause }) return;
        if (OwnOversizedMessage().Match(cause.Message) is not { Success: true } match) return;
        node.FrameWarning = $"a message of {match.Groups[1]} bytes cannot be sent, so a group may stall; raise {FrameLimits.Key} above "
            + "that on all nodes, in a rolling restart";
        node.Logger.Warning("node {0}: {1}", node.Settings.NodeId, node.FrameWarning);
        Timers.StartSingleTimer(Expired, Expired, Lifetime);
    }

    // Akka's exception has these facts only in its text.
    [GeneratedRegex(@"^Discarding oversized payload .* encoded .*AkkaPaxos\..* was (\d+) bytes")]
    private static partial Regex OwnOversizedMessage();
}
