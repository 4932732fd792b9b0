using System.Text;
using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// A custom role that greets every member, and journals the first greeting from each. <c>build-release</c> compiles this file against
/// released commits, so it must use only the API of 9bb421a8. Its stored types must not change.
/// </summary>
/// <remarks>
/// It appends each event that it stores or recovers to <c>greeter-NODE.txt</c> in the directory <c>greeter.reports</c>, as the JSON that
/// its node would send.
/// </remarks>
public sealed class RoleOf9bb421a8 : ReceivePersistentActor, IWithTimers
{
    /// <summary>Its JSON names protocol types directly, as array elements, as generic arguments and behind <c>object</c>.</summary>
    public sealed record Greeting(NodeId From, Ballot[] Array, List<Ballot> List, Box<NodeId> Generic, object Boxed, Value Value);

    public sealed record Box<T>(T Content);

    /// <summary>A greeting with a checksum. The journal has each greeting in both forms.</summary>
    public sealed record Greeted(Greeting Greeting) : ICustomRecord;

    private readonly RoleContext _node;
    private readonly HashSet<NodeId> _greeters = [];

    public RoleOf9bb421a8(RoleContext node)
    {
        _node = node;
        Recover<Greeting>(greeting => Report("recovered message", greeting));
        Recover<Greeted>(greeted => Report("recovered record", greeted.Greeting));
        Command<string>(_ => GreetMembers());
        Command<Greeting>(Store);
    }

    public override string PersistenceId => _node.PersistenceId("greeter");

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer("tick", "tick", TimeSpan.FromMilliseconds(200));

    private void GreetMembers()
    {
        var ballot = new Ballot(7, _node.Self);
        var greeting = new Greeting(_node.Self, [ballot], [ballot], new(_node.Self), ballot, Value.NoOp);
        foreach (var member in _node.Membership.Latest.Ids) _node.Peers.Find(member, "greeter").Tell(greeting, Self);
    }

    private void Store(Greeting greeting)
    {
        if (_greeters.Contains(greeting.From)) return;
        Persist(greeting, stored => Report("stored message", stored));
        Persist(new Greeted(greeting), stored => Report("stored record", stored.Greeting));
    }

    private void Report(string what, Greeting greeting)
    {
        _greeters.Add(greeting.From);
        var json = Encoding.UTF8.GetString(Context.System.Serialization.Serialize(greeting));
        var file = Path.Combine(Context.System.Settings.Config.GetString("greeter.reports"), $"greeter-{_node.Self.Value}.txt");
        File.AppendAllText(file, $"{what} {json}\n");
    }
}
