using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>What a .NET host gives its node.</summary>
/// <param name="StateMachines">The host's factory.</param>
/// <param name="DefaultName">The cluster's name unless one is set; null if the host has no environment.</param>
/// <param name="Stopping">Cancelled when the host stops.</param>
internal sealed record NodeHost(StateMachineSetup StateMachines, ClusterName? DefaultName, CancellationToken Stopping)
{
    /// <summary>Whether the host runs in the Development environment, where empty state needs no request.</summary>
    public bool IsDevelopment { get; init; }

    /// <summary>Called before the node stores its journal in its data directory. An exception prevents that.</summary>
    public Action<NodeSettings>? CheckDirectory { get; init; }
}
