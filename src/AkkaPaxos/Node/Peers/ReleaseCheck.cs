using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// The part of the handshake that compares releases of the state machine. It passes the members' versions to the replica, and keeps a node
/// from running if its contract has changed without a new version, because it would diverge from the running members.
/// </summary>
/// <remarks>
/// An acknowledged disk is not enough to run: two restarted nodes acknowledge each other before they hear from the third. A node with a
/// contract therefore also needs a running member that agrees with it, or else a majority that does, after time for the others to object.
/// </remarks>
/// <param name="settings">The group's settings.</param>
/// <param name="own">This node's release.</param>
/// <param name="versions">Shared with the node and its replica.</param>
internal sealed class ReleaseCheck(PaxosSettings settings, Release own, MemberVersions versions)
{
    private readonly SortedDictionary<NodeId, Release> _reachable = [];

    /// <summary>What this node's hellos report.</summary>
    public Release Own => own with { Stage = versions.OwnStage };

    private Configuration Members => settings.Membership.Latest;

    /// <summary>Records the release in a member's hello.</summary>
    /// <returns>Whether an upgrade may have become due.</returns>
    public bool Add(NodeId node, Release release)
    {
        _reachable[node] = release;
        var stage = own.ConflictsWith(release) ? ReleaseStage.Stopped : release.Stage;
        return versions.Set(node, release.Version, stage, release.IsHeld) && own.Version > 1;
    }

    /// <summary>Forgets the releases of nodes that have gone silent.</summary>
    /// <param name="reachable">The other nodes.</param>
    /// <param name="hasWaited">Whether the members that are up have had time to say hello.</param>
    public void Retain(IReadOnlySet<NodeId> reachable, bool hasWaited)
    {
        versions.HasWaited = hasWaited;
        foreach (var (node, release) in _reachable.Where(r => !reachable.Contains(r.Key)).ToList())
        {
            _reachable.Remove(node);
            versions.Set(node, release.Version, ReleaseStage.Stopped);
        }
    }

    /// <summary>Why this node must not run the group; null if no member objects.</summary>
    public string? Refusal()
    {
        if (own.Contracts.IsEmpty || versions.OwnStage == ReleaseStage.Stopped) return null;
        var objecting = Nodes(r => IsStarted(r) && own.ConflictsWith(r));
        // Both sides have started if a partition hid them from each other.
        if (objecting.Count == 0 || (versions.OwnStage != ReleaseStage.Starting && !Members.IsKeptBy(objecting))) return null;
        return $"{Difference(objecting.Min())}, which is running; raise the version and mark additions with [Since], or stop all nodes "
            + "before deploying";
    }

    /// <summary>Lets the node start its roles, unless it has to wait. Call it once the disk is acknowledged.</summary>
    /// <returns>What it waits for; null if it has started.</returns>
    public string? TryStart()
    {
        if (versions.OwnStage != ReleaseStage.Starting) return null;
        if (WhyWait() is { } why) return why;
        versions.OwnStage = settings.Roles.Contains("replica") ? ReleaseStage.Loading : ReleaseStage.Running;
        return null;
    }

    private string? WhyWait()
    {
        if (own.Contracts.IsEmpty || Nodes(IsStarted).Count > 0) return null;
        var rivals = Nodes(r => r.Stage == ReleaseStage.Starting && own.ConflictsWith(r));
        HashSet<NodeId> agreeing = [settings.NodeId, .. Nodes(r => rivals.Count == 0 || !own.ConflictsWith(r))];
        var hasHeardAll = versions.HasWaited || Members.Ids.All(id => id == settings.NodeId || _reachable.ContainsKey(id));
        return hasHeardAll && Members.IsKeptBy(agreeing) ? null
            : rivals.Count > 0 ? $"{Difference(rivals.Min())}: it is waiting for a majority of the members to run the same release"
            : "it is waiting to compare its state machine with those of the other members";
    }

    private static bool IsStarted(Release release) => release.Stage is ReleaseStage.Loading or ReleaseStage.Running;

    private HashSet<NodeId> Nodes(Func<Release, bool> condition) =>
        [.. _reachable.Where(r => condition(r.Value) && Members.Find(r.Key) is not null).Select(r => r.Key)];

    private string Difference(NodeId node) =>
        $"the commands or stored types of {settings.StateMachineName} in group {settings.Group} differ "
        + $"at version {Math.Min(own.Version, _reachable[node].Version)} from those on node {node}";
}
