using System.Diagnostics.Metrics;

namespace AkkaPaxos.Node;

/// <summary>Creates and recognizes the meters of one node. Listeners see the whole process, which may run several clusters.</summary>
/// <param name="NodeId">The node's ID, which is unique only in its cluster.</param>
/// <param name="Instance">An object that only this node has.</param>
internal sealed record MeterOwner(int NodeId, object Instance)
{
    public static MeterOwner Of(PaxosNode node) => new(node.Settings.NodeId.Value, node);

    public Meter CreateMeter(string name = PaxosMeter.Name) => new OwnedMeter(name, this);

    public bool Owns(Meter meter) => meter is OwnedMeter { Owner: var owner } && owner == this;

    // Meter.Scope must stay null: the rules of IMetricsBuilder ignore a meter whose scope is not the host's IMeterFactory.
    private sealed class OwnedMeter(string name, MeterOwner owner) : Meter(name, null, [PaxosMeter.NodeTag(owner.NodeId)])
    {
        public MeterOwner Owner { get; } = owner;
    }
}
