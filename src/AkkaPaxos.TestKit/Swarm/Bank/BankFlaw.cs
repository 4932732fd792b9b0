using AkkaPaxos.Node;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>The places at which a mutant can break a rule of the typed layer. The default breaks none.</summary>
internal sealed record BankFlaw
{
    /// <summary>Wraps what couriers, effect runners, backups and erasures see of a node, also after a restore.</summary>
    public Func<IOutboxHost, IOutboxHost> Host { get; init; } = host => host;

    /// <summary>Creates the loops that deliver a group's messages and effects on a node.</summary>
    public Func<GroupRuntime, Action<Exception>, BackgroundLoops> Loops { get; init; } = (group, failed) => new(group, failed);

    /// <summary>Changes the calls of clients and of the regrouper; null to leave them.</summary>
    public Action<Call>? Tamper { get; init; }

    /// <inheritdoc cref="ObservedMachine.MaxRevision"/>
    public int MaxRevision { get; init; } = Revisions.Latest;

    /// <inheritdoc cref="ObservedMachine.HidesRetries"/>
    public bool HidesRetries { get; init; }

    /// <summary>Whether an erasure takes a dropped type for one that is merely not configured.</summary>
    public bool IgnoresDrops { get; init; }
}
