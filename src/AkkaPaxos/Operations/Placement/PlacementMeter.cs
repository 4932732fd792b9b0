using System.Diagnostics.Metrics;

namespace AkkaPaxos.Node;

/// <summary>
/// The instruments of a node's placement, with the tag <c>node</c>. They cost nothing without a listener, and at most one
/// <see cref="PaxosPlacement.GetStatusAsync"/> a second with one.
/// </summary>
internal sealed class PlacementMeter : IDisposable
{
    private readonly Meter _meter;

    public PlacementMeter(MeterOwner owner, Func<CancellationToken, Task<PlacementStatus>> getStatus)
    {
        _meter = owner.CreateMeter();
        var status = new CachedReading<PlacementStatus>(getStatus);
        Gauge("akkapaxos.placement.groups.held", "placed groups of which this node is a member",
            s => s.Nodes.FirstOrDefault(node => node.Id == s.Node)?.Groups ?? 0);
        Gauge("akkapaxos.placement.groups.moving", "groups of the cluster in which a replica is joining or leaving",
            s => s.Groups.Count(group => group.IsMoving));
        Gauge("akkapaxos.placement.groups.under_replicated", "groups of the cluster that serve with too few working replicas",
            s => s.Groups.Count(group => group.State == PlacedGroupState.UnderReplicated));
        Gauge("akkapaxos.placement.groups.without_majority", "groups of the cluster in which no majority of the replicas is working",
            s => s.Groups.Count(group => group.State == PlacedGroupState.NoMajority));
        Gauge("akkapaxos.placement.has_master", "1 if a node plans moves and repairs", s => s.Master == 0 ? 0 : 1, unit: null);
        Gauge("akkapaxos.placement.paused", "1 if moves and repairs are paused", s => s.IsPaused ? 1 : 0, unit: null);
        Gauge("akkapaxos.placement.nodes.outside_akka", "reachable nodes that are not in this node's Akka cluster",
            s => s.Nodes.Count(node => node is { IsReachable: true, IsAkkaMember: false }), "{node}");
        Gauge("akkapaxos.placement.nodes.foreign", "nodes in contact with this one that do not belong to its cluster",
            s => s.ForeignNodes.Count, "{node}");
        Gauge("akkapaxos.placement.refusing_calls", "1 if this node sends no calls until an operator acts",
            s => s.IsRefusingCalls ? 1 : 0, unit: null);

        void Gauge(string name, string description, Func<PlacementStatus, long?> read, string? unit = "{group}") =>
            _meter.CreateObservableGauge(name, () => status.Measure(owner.NodeId, read), unit, description);
    }

    public void Dispose() => _meter.Dispose();
}
