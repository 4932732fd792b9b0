using Akka.Actor;

namespace AkkaPaxos.Placement;

/// <summary>Sends the probes that a node's <see cref="NodeContacts"/> ask for, and answers those of other nodes.</summary>
/// <remarks>Probes need no placement group. They are how a new node finds it, and how a map spreads while it has no majority.</remarks>
internal sealed class NodeProbes(AgentContext context, LocalMap local, JoinGuard joining, SuccessorWatch successors, Arrival arrival,
    GracefulStop stop, ITimeProvider clock)
{
    private readonly Proto.Deployment _deployment = context.Deployment.ToProto();
    private readonly ulong _incarnation = context.Draw();

    public NodeContacts Contacts { get; } = new(context.Self.Address, context.Seeds);

    public BootstrapGuard Guard { get; } = new(context, joining, clock.MonotonicClock);

    public FirstRollout Rollout { get; } = new();

    public ReleaseReport Releases { get; } = new(context, local);

    /// <inheritdoc cref="AgentState.Members"/>
    public ClusterMembers Members { get; private set; } = ClusterMembers.None;

    /// <summary>As of the last <see cref="UpdateLocations"/>.</summary>
    public NodeLocations Locations { get; private set; } = NodeLocations.None;

    /// <inheritdoc cref="AgentState.Peers"/>
    public IEnumerable<Located> Peers => Contacts.Answers.Where(answer => answer.Cluster == Map?.Cluster);

    /// <summary>The nodes of other clusters that answer.</summary>
    public IEnumerable<Located> Foreign => Contacts.Answers.Where(answer => Map is not null && answer.IsForeignTo(Map));

    /// <summary>Why this cluster must serve no calls; null if it may.</summary>
    public string? WhyReplaced => successors.Fence ?? (Guard.SupersededBy(Map, Now)
        ?? Peers.Select(peer => peer.Presence.SupersededBy).FirstOrDefault(address => address.Length > 0)) switch
    {
        null => null,
        var older => $"this cluster serves no calls, because it was bootstrapped in place of the older cluster of {older}; to return to "
            + $"that one, stop {string.Join(", ", Locations.Nodes.Values.Select(node => node.Address))}, move their data aside and "
            + "start them; to keep this one, disconnect the older cluster's nodes",
    };

    /// <summary>Whether nothing that this node knows of suggests that a group has served.</summary>
    public bool IsNewCluster => context is { HasLostDirectory: false, UnusedDirectory: null, Origin: null }
        && Contacts.Answers.All(answer => answer.Cluster == 0 || answer.Cluster == Map?.Cluster)
        && (Map is null ? context.Held.Stored is { Count: 0 } : !Map.HasServed);

    /// <summary>The nodes that bootstrap together.</summary>
    /// <remarks>A node inside an Akka cluster objects until all listed members are in it, so they agree on the order.</remarks>
    public ClusterMembers Candidates => !context.MayLackAkkaCluster || !Members.All.IsEmpty ? Members : new(
    [
        .. Contacts.Answers
            .Where(answer => context.Members.Contains(answer.Node.Address) && answer.Deployment?.HasSameSeeds(context.Deployment) == true)
            .Select(answer => new ClusterMember(answer.Node.Address, !answer.Presence.IsRouter, true))
            .Append(new(local.Self.Address, context.IsHost, true)).OrderBy(member => member.Address, StringComparer.Ordinal),
    ]);

    private ClusterMap? Map => local.Map;

    private TimeSpan Now => clock.MonotonicClock;

    /// <summary>One line for each node that answers, but belongs to another cluster or has an unsupported release.</summary>
    public IEnumerable<string> Alerts() => Map is not { } map ? []
        : Contacts.Answers.Select(answer => answer.IsForeignTo(map) ? ForeignNodes.Describe(answer, map) : answer.WhyUnsupported)
            .OfType<string>();

    public void OnMembers(ClusterMembers members)
    {
        Members = members;
        Contacts.OnMembers(members, Now);
        foreach (var other in Contacts.Answers.Where(answer => IsOtherService(answer.Node.Address, answer.Deployment)).ToList())
            Contacts.Invalidate(other.Node.Address);
    }

    public void UpdateLocations() => Locations = Contacts.Locate(Map ?? ClusterMap.Empty, Describe(withCondition: arrival.IsPending));

    /// <summary>Sends the probes that are due. The agent gets the answers.</summary>
    public void SendDue(IActorRef agent)
    {
        // A node that is current wants only the map of a recovered placement group, because its own may be the fenced one.
        var version = (Map?.Version ?? 0) + (local.IsCurrent ? ClusterMap.RecoveryGap / 2 : 0);
        var probesAll = local.IsMaster || !local.IsCurrent || stop.IsAnnounced || arrival.IsPending;
        foreach (var (address, relation) in Contacts.TakeDueProbes(Map, Locations, probesAll, Now))
        {
            Proto.Caller caller = new()
            {
                Address = local.Self.Address,
                Incarnation = _incarnation,
                Relation = relation,
                IsMaster = local.IsMaster,
                IsStopping = stop.IsAnnounced,
                Deployment = _deployment,
            };
            if (context.Seeds.Count == 0 && Foreign.Any(answer => answer.Node.Address == address))
                caller.Nodes.Add(Map!.Nodes.Values.Select(node => node.Address));
            context.Host.AgentAt(address).Tell(new Locate(Map?.Cluster ?? 0, version) { Caller = caller }, agent);
        }
    }

    /// <summary>Answers a probe.</summary>
    /// <returns>Whether a probe of its sender may be due now.</returns>
    public bool Answer(Locate locate, IActorRef sender, IActorRef agent)
    {
        var caller = locate.Caller ?? new Proto.Caller { Address = $"{sender.Path.Address}" };
        var isForeign = locate.Cluster != 0 && locate.Cluster != Map?.Cluster;
        var isOtherService = IsOtherService(caller.Address, caller.Deployment?.ToDeployment());
        if (isForeign && !isOtherService) Guard.OnProbed(caller, locate.Cluster, Now);
        var wantsMap = locate.Cluster == 0 ? successors.Fence is null : !isForeign && locate.Version < Map?.Version;
        var placesUnplaced = caller.Deployment?.Sets.Intersect(context.Unplaced.Concat(context.Omitted)).Any() == true;
        var answer = Describe(withCondition: caller.IsMaster || caller.IsStopping || placesUnplaced);
        answer.Presence.KnowsOfStop = caller.IsStopping;
        sender.Tell(answer with { Map = wantsMap ? Map : null }, agent);
        return !isOtherService && (Contacts.OnProbed(caller, locate.Cluster, Now) || isForeign);
    }

    /// <summary>Whether a node belongs to another service, which may share this one's Akka cluster and seed nodes.</summary>
    /// <remarks>A node that only has another name is probably misconfigured.</remarks>
    public bool IsOtherService(string address, Deployment? theirs) =>
        theirs is not null && !context.Deployment.MayBeSameService(theirs.Name, theirs.Sets)
        && Members.All.Any(member => member.Address == address && !member.IsHost);

    /// <summary>This node's answer to a probe.</summary>
    public Located Describe(bool withCondition) =>
        new(local.Self, Map?.Cluster ?? 0, null, (Map is null ? Guard.Objection(Candidates, Contacts.Answers, Now) : null) ?? "")
        {
            Presence = new()
            {
                Incarnation = _incarnation,
                IsRouter = !context.IsHost,
                OwnsId = local.OwnsId,
                AkkaMembers = Members.IsRemoved ? -1 : Members.All.Length,
                AllowsBootstrap = Map is null && Guard.IsInit,
                RequestsBootstrap = Map is null && Guard.RequestsBootstrap,
                SupersededBy = Guard.SupersededBy(Map, Now) ?? "",
                Releases = { Releases.Read() },
                Moved = { Peers.Select(peer => peer.Node).Where(local.HasMoved).Select(node => node.Address) },
                Condition = withCondition ? Condition() : null,
                Deployment = _deployment,
                Lineage = Map is null ? context.Origin?.Lineage : Map.Lineage,
                Declined = { joining.Declined(Now).Where(_ => Map is null).Select(declined => declined.Cluster) },
                IsFenced = successors.Fence is not null,
                IsStopping = stop.IsAnnounced,
                IsNewcomer = arrival.IsPending && !stop.IsAnnounced,
                FollowsRollout = Rollout.HasReplacedMember && IsNewCluster,
            },
        };

    private Proto.Condition Condition()
    {
        var condition = new Proto.Condition
        {
            Unreachable = { Locations.Unreachable.ToProto() },
            Fault = local.WhyNotSaved ?? "",
            Replicas = { context.Held.Conditions },
            Unplaced = { context.Unplaced },
            Omitted = { context.Omitted },
            MemoryUsed = context.Host.StateMemory?.Used ?? 0,
            MemoryLimit = context.Host.StateMemory?.Limit ?? 0,
        };
        if (context.Host.FreeBytes is { } free) condition.FreeBytes = free;
        return condition;
    }
}
