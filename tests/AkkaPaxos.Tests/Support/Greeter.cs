using Akka.Actor;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

/// <summary>A role beside the product's, which greets its like on every node and knows by whom it was greeted itself.</summary>
public sealed class Greeter(RoleContext context) : UntypedActor, IWithTimers
{
    /// <summary>Asks it who has greeted; answered with the nodes' numbers.</summary>
    public const string Who = "who?";

    private readonly SortedSet<string> _heard = [];

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer("greet", "greet", TimeSpan.Zero, TimeSpan.FromMilliseconds(200));

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        if (message is Who) Sender.Tell(string.Join(' ', _heard));
        else if (message is not "greet") _heard.Add((string)message);
        else foreach (var node in context.Membership.Latest.Ids) context.Peers.Find(node, "greeter").Tell($"{context.Self}");
    }
}
