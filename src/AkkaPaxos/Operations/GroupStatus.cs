using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Cluster;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Node;

/// <summary>Collects the <see cref="NodeStatus"/> of a group from its roles.</summary>
internal static class GroupStatus
{
    // The same for all groups of a node.
    private static readonly ConditionalWeakTable<ClusterEvent.CurrentClusterState, HashSet<string>> Addresses = [];

    /// <inheritdoc cref="Paxos.Status"/>
    public static async Task<NodeStatus> Status(this GroupRuntime group, CancellationToken cancellation = default)
    {
        var (settings, logTime) = (group.Settings, new LogTime(group));
        // Asked concurrently, so that the timeouts do not add up.
        var rolesAsked = group.AskRoles(cancellation);
        var replicaAsked = group.AskReplica(cancellation);
        var othersAsked = group.AskProgress(cancellation);
        // Akka's gossip does not show reachability: it keeps members that are gone until a majority agrees, and hides members
        // that this node talks to and another cannot reach.
        var seen = await group.AskSeen(cancellation).ConfigureAwait(false);
        HashSet<NodeId> reachable = [.. seen?.Nodes ?? []];
        var inCluster = AkkaMembers(group.Node.System);
        var configurations = settings.Membership.History;
        var members = configurations.Latest;
        var roles = await rolesAsked.ConfigureAwait(false);
        var replica = await replicaAsked.ConfigureAwait(false);
        var others = await othersAsked.ConfigureAwait(false);
        var problem = !group.IsHeld ? "this node does not hold the group"
            : roles is null ? "the node does not answer"
            : roles.Problem
                ?? group.WhyEntitiesAreMissing(replica)
                ?? (replica?.Doubt is { } doubt ? $"replica: {doubt}" : null)
                ?? (replica is null && settings.Roles.Contains("replica") ? "the replica does not answer"
                    : WhyUnled(settings, replica, reachable));
        var writesWait = RestoreGate.WhyWritesWait(settings);
        return new NodeStatus(
            settings.NodeId,
            settings.Group,
            roles?.Roles
            ?? [.. settings.Roles.Select(name => new RoleStatus(name, false, null) { Class = settings.Registry.OtherClass(name) })],
            replica?.Ballot ?? Ballot.Bottom,
            replica is { IsLed: true } ? replica.Ballot.Leader : NodeId.None,
            replica?.SlotIn ?? 0,
            replica?.SlotOut ?? 0,
            replica?.Checksum ?? 0,
            replica?.SnapshotSlot ?? 0,
            [.. members.Members.Select(m => m with { Address = settings.AddressOf(m) ?? m.Address }).Select(m => new PeerStatus(
                m.Id,
                m.Address,
                m.Id == settings.NodeId || reachable.Contains(m.Id),
                inCluster.Contains(m.Address),
                (m.Id == settings.NodeId ? replica?.SlotOut : others?.Peers.FirstOrDefault(p => p.From == m.Id)?.SlotOut) ?? 0,
                seen?.Problems.GetValueOrDefault(m.Id),
                m.Id != settings.NodeId && group.Peers.Direct?.Node(m.Address).IsConnected == true,
                m.Votes,
                m.Disk,
                m.Id == settings.NodeId ? (group.Peers.ClientUrl is { Length: > 0 } url ? url : null)
                    : seen?.ClientUrls.GetValueOrDefault(m.Id))
            {
                SupportedVersion = m.Id == settings.NodeId ? group.Release.Version : roles?.Versions?.Of(m.Id) ?? 0,
            })],
            problem,
            group.Node.Stores.Durability,
            roles?.Disk ?? DiskId.None,
            members.Version)
        {
            Queues = [("commands", replica?.Queued ?? 0), ("proposals", replica?.Proposals ?? 0), ("journal", roles?.StoreCalls ?? 0)],
            MemoryBudget = group.Node.Memory,
            Dropped = roles?.Dropped ?? [],
            Warning = GroupProblems.Join(roles?.Warning, replica?.Warning, logTime.Warning(replica), group.Node.Memory.Warning,
                NodeTls.Of(group.Node.System)?.Files.ExpiryWarning(DateTime.UtcNow), group.Node.FrameWarning,
                group.BackgroundFailures.Problem, settings.Placed is null ? null : writesWait),
            WhyWritesWait = settings.Placed is null ? writesWait : null,
            ClockSkew = logTime.ClockSkew,
            Version = replica?.Version ?? 0,
            SupportedVersion = group.Release.Version,
            Upgrade = MemberListUpgrade.StatusOf(group),
            FailedSlot = roles?.Failure?.Slot ?? replica?.SkippingSlot,
            Outbox = replica is null ? null : group.Node.Outboxes?.LocalStatusOf(settings.Group),
            IsBlocked = roles?.SlowCall is not null,
            IsReconfiguring = replica?.SlotOut < configurations.QuorumsFrom,
            // A replica does not answer while it loads its state.
            IsStarting = roles is { IsReading: true } || replica is { IsLed: true } or { Doubt: not null }
                || (replica is null && roles?.Roles.Any(r => r is { Name: "replica", IsRunning: true }) == true),
        };
    }

    /// <summary>Null unless the group's entities are spread over more groups than this node is configured with.</summary>
    public static string? WhyEntitiesAreMissing(this GroupRuntime group, ReplicaStatus? replica) =>
        group.Settings.PartOf is { } set && replica is { EntityGroups: > 1 and var count }
        && group.Node.Settings.CountGroupsOf(set) is var configured && configured < count
            ? $"the entities of {set} are spread over {count} groups, but this node has {configured}: restart it with {count} groups"
            : null;

    // A leader believes that it leads until it is preempted, so the node also checks that a quorum is reachable. A node without a replica
    // still votes, and needs to know neither slots nor the leader.
    private static string? WhyUnled(PaxosSettings settings, ReplicaStatus? replica, HashSet<NodeId> heard)
    {
        if (replica is { IsLed: true } && replica.Via != NodeId.None) return null; // the others are reached through that relay
        var governing = replica is null ? settings.Membership.Latest : settings.Membership.At(replica.SlotIn);
        var silent = governing.Voters.Where(v => !heard.Contains(v)).ToList();
        var hasQuorum = governing.Phase2.IsMetBy(heard) && (replica is null or { IsLed: true } || governing.Phase1.IsMetBy(heard));
        return !hasQuorum
            ? $"no {governing.Quorums.One} is reachable: no response from {NodeNames.Of(silent)}"
            : replica is { IsLed: false } && governing.Voters.All(v => settings.Membership.PriorityOf(v) == 0)
            ? "no leader is known: akkapaxos.leader.priority is 0 on every node that votes"
            : replica is { IsLed: false } ? "no leader is known"
            : null;
    }

    // Akka's gossip feeds the status, and no role depends on it.
    private static HashSet<string> AkkaMembers(ActorSystem system) => !system.Settings.HasCluster ? []
        : Addresses.GetValue(Cluster.Get(system).State, static state =>
        [
            .. state.Members.Except(state.Unreachable).Where(m => m.Status is MemberStatus.Up or MemberStatus.WeaklyUp)
                .Select(m => m.Address.ToString()),
        ]);
}
