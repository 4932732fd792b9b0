using System.Runtime.InteropServices;
using Akka.Actor;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Two consecutive events at a class of actor, and whether its node had unsynced writes at the second.</summary>
internal readonly record struct EventPair(Type Actor, EventType First, RoleEvent Second, bool IsWriting);

/// <summary>What one run has reached. Recording it does not change the run.</summary>
internal sealed class RunCoverage
{
    // A crash within this time of an event counts as having followed it.
    private static readonly TimeSpan Shortly = TimeSpan.FromMilliseconds(20);

    private readonly Dictionary<ActorCell, EventType> _previous = [];
    private readonly Dictionary<(SimulatedNode Node, EventType Type), TimeSpan> _latest = [];

    public HashSet<RoleEvent> Events { get; } = [];

    /// <summary>The last delay of each timer that a role has set.</summary>
    public Dictionary<RoleEvent, TimeSpan> Timers { get; } = [];

    /// <summary>The <see cref="StateFlags"/> that were set, and those that were clear, when an event reached a class of actor.</summary>
    public Dictionary<(Type Actor, EventType Event), (ulong Set, ulong Clear)> States { get; } = [];

    /// <summary>The time at which each order first occurred.</summary>
    public Dictionary<EventPair, TimeSpan> Orders { get; } = [];

    /// <summary>The messages and journal events, by name, that a kind of fault has affected.</summary>
    public HashSet<(string Fault, string Name)> Faulted { get; } = [];

    /// <summary>The probes of <see cref="BranchProbes"/> that ran.</summary>
    public IReadOnlyList<string> Branches { get; set; } = [];

    public void Add(RoleEvent happened, SimulatedNode node, TimeSpan now)
    {
        Events.Add(happened);
        if (happened.IsCustom) _latest[(node, happened.Type)] = now;
    }

    public void AddState(ActorCell cell, RoleEvent happened, SimulatedNode node, TimeSpan now)
    {
        if (StateFlags.Of(cell) is not { } flags) return;
        ref var seen = ref CollectionsMarshal.GetValueRefOrAddDefault(States, (cell.Props.Type, happened.Type), out _);
        seen = (seen.Set | flags, seen.Clear | ~flags);
        ref var previous = ref CollectionsMarshal.GetValueRefOrAddDefault(_previous, cell, out _);
        Orders.TryAdd(new(cell.Props.Type, previous, happened, happened.IsCustom && node.Disk.JournalTail.Unsynced > 0), now);
        previous = happened.Type;
    }

    public void AddCrash(SimulatedNode node, TimeSpan now) =>
        Faulted.UnionWith(from e in _latest where e.Key.Node == node && now - e.Value <= Shortly select ("crash", e.Key.Type.Name));
}
