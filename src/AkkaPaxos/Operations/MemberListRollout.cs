using Akka.Actor;
using Akka.Cluster;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>
/// Does for groups with a member list what <see cref="Placement.FirstRollout"/> does for placed ones: it recognizes a rolling deployment
/// whose groups need listed members that run a release without AkkaPaxos.
/// </summary>
/// <remarks>
/// A node that has lost its disk is empty too, and must hold up a rolling restart. So before an empty node is excused, every other running
/// member must have reported that it belongs to no cluster either.
/// </remarks>
internal sealed class MemberListRollout(PaxosNode node)
{
    // While the last old member restarts, all other nodes would otherwise be taken out of service at once.
    private static readonly TimeSpan ReplacementTime = TimeSpan.FromMinutes(2);

    private readonly Lock _lock = new();
    private List<string> _oldMembers = []; // at the last check that found any
    private TimeSpan _seenAt;

    /// <summary>Ends the deployment, because the groups serve.</summary>
    public void OnReady()
    {
        lock (_lock) _oldMembers = [];
    }

    /// <param name="group">A group in which the node is not ready.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>Why the node counts as ready nevertheless; null if it does not.</returns>
    public async Task<string?> ExcuseAsync(GroupRuntime group, CancellationToken cancellationToken)
    {
        if (node.Discovery is not { } discovery || node.AllGroups.Any(other => other.Failed.IsCompleted)) return null;
        var seen = await group.AskSeen(cancellationToken).ConfigureAwait(false);
        if (seen is not ({ Bootstrapping: not null } or { Disk.IsMember: true })) return null;
        var members = group.Settings.Membership.Latest;
        var (running, failed) = AkkaMembers();
        var peers = members.Members.Where(member => member.Id != node.Settings.NodeId && running.Contains(member.Address)).ToList();
        var old = peers.FindAll(member => discovery.Probe(Address.Parse(member.Address)) == false);
        var now = node.System.Scheduler.MonotonicClock;
        lock (_lock)
        {
            // Later nodes are silent for a moment when they start, so only the first check waits for all reports.
            var needsOld = seen.Bootstrapping is { } reported
                ? _oldMembers.Count > 0 || peers.Except(old).All(member => reported.Contains(member.Id))
                : !members.IsKeptBy(members.Ids.Except(old.Select(member => member.Id)).ToHashSet<NodeId>());
            if (old.Count > 0 && needsOld)
            {
                _oldMembers = old.ConvertAll(member => member.Address);
                _seenAt = now;
                return $"AkkaPaxos is being deployed, and these members do not run it yet: {string.Join(", ", _oldMembers)}";
            }
            if (now - _seenAt > ReplacementTime || _oldMembers.Exists(failed.Contains)) _oldMembers = [];
            return _oldMembers.Count == 0 ? null : "the first deployment of AkkaPaxos is not complete";
        }
    }

    private (HashSet<string> Running, HashSet<string> Failed) AkkaMembers()
    {
        var state = Cluster.Get(node.System).State;
        var failed = state.Members.Where(member => member.Status == MemberStatus.Down).Union(state.Unreachable)
            .Where(member => member.Status != MemberStatus.Exiting).Select(member => $"{member.Address}").ToHashSet();
        return ([.. state.Members.Select(member => $"{member.Address}").Except(failed)], failed);
    }
}
