using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>A build of a service with its settings: the types that a machine runs beside those of the <see cref="ClusterShape"/>.</summary>
internal interface IServiceRelease
{
    IEnumerable<GroupSet> Sets { get; }

    /// <summary>What a node reports about one of its sets.</summary>
    Release ReleaseOf(string set);

    /// <summary>Creates a machine's replica of a group.</summary>
    IStateMachine Create(Machine machine, string set, string group);
}
