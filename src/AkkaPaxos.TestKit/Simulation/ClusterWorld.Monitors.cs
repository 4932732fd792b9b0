using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

// The nodes' heartbeats, which let idle groups be quiescent.
internal sealed partial class ClusterWorld
{
    private bool HasMonitors => _groups.Count > 1 && !_settings.OldRelease;

    // The roles of all groups of a node, and its monitor.
    private IEnumerable<SimulatedRole> RolesOf(NodeStart start, int self)
    {
        var groups = GroupsRunBy(start.Name).ToList();
        var live = !HasMonitors ? null : new LivePeers(peer =>
        {
            foreach (var group in groups.Where(g => g.Nodes.Contains(peer.Value))) group.Ticks[start.Name].Wake();
        });
        foreach (var group in groups)
        {
            group.LivePeers[start.Name] = live;
            // Otherwise the introduction decides.
            group.Ticks[start.Name] = new TickSource { MayQuiesce = HasMonitors && !_areIntroduced };
            foreach (var role in _areIntroduced ? IntroducedRoles(group, start, self) : Roles(group, start, self)) yield return role;
        }
        if (live is null) yield break;
        var peers = groups.SelectMany(g => g.Nodes).Distinct().Where(id => id != self).Select(id => start.Peer($"n{id}", PeerMonitor.Name))
            .ToList();
        yield return new SimulatedRole(PeerMonitor.Name, Props.Create(typeof(PeerMonitor),
            new NodeHeartbeat(new NodeId(self), start.Number), (Func<IEnumerable<IActorRef>>)(() => peers), live));
    }
}
