using Akka.Actor;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Placement;

/// <summary>The placement group's answer to a <see cref="MapSubmitter"/>.</summary>
/// <param name="Result">Null if the command has failed.</param>
/// <param name="Changes">The command.</param>
internal sealed record MapSubmitted(ReadOnlyMemory<byte>? Result, Proto.Changes Changes) : INodeMessage;

/// <summary>Registers a node with the placement group, and submits its leaders' reports, its erasures and the master's plans.</summary>
/// <remarks>At most one command is in flight. Changes may be lost, because whatever the map still lacks is submitted again.</remarks>
internal sealed class MapSubmitter(AgentContext context, LocalMap local, NodeProbes probes)
{
    private readonly SortedDictionary<string, Proto.Report> _reports = new(StringComparer.Ordinal);
    private int _registeredSets;
    private long _registeredAfter; // a version of the map that may lack the registration

    public bool IsSubmitting { get; private set; }

    /// <summary>Whether the placement group has accepted the latest registration of this process.</summary>
    public bool IsRegistered { get; private set; }

    /// <summary>Null unless a change is too large for a command.</summary>
    public string? WhyNotSubmitted { get; private set; }

    private NodeRecord Self => local.Self;

    /// <summary>Keeps a group's latest report for the next command.</summary>
    public void Add(Proto.Report report) => _reports[report.Group] = report;

    /// <summary>Submits what is pending, unless a command is in flight. The agent then gets a <see cref="MapSubmitted"/>.</summary>
    /// <returns>Why this node must stop; null if it may go on.</returns>
    public string? Submit(IReadOnlyList<Proto.Change> plans, IActorRef agent)
    {
        if (IsSubmitting || local.Map is not { } map) return null;
        // A registration would have the node erase its data of such a group. An outdated map may not know that the group has moved here.
        if (local.IsCurrent && NewlyPlaced().FirstOrDefault(name => IsCreatedElsewhere(map, name)) is { } created)
            return $"it has data of group {created} from before placement, but other nodes have created that group empty; keep its data "
                + "directory, start it with its earlier release and settings, and restore a backup from it into a new cluster";
        var changes = new Proto.Changes { Cluster = map.Cluster };
        if (map.Version == 0) changes.Changes_.Add(new Proto.Change { Initialize = map.ToProto() });
        if (Registration(map) is { } register && WhyRegistrationWaits() is null && WhyNewSetWaits(map) is null)
            changes.Changes_.Add(new Proto.Change { Register = register });
        changes.Changes_.Add(NewlyWritten(map).Select(set => new Proto.Change { Written = set }));
        changes.Changes_.Add(_reports.Values.Select(report => new Proto.Change { Report = report }));
        changes.Changes_.Add(context.Held.Erased.Select(erased => new Proto.Change { Erased = erased }));
        changes.Changes_.Add(plans);
        // The rest comes with a later command.
        WhyNotSubmitted = MapEncoding.TrimToFit(changes, context.Session.MaxRequestBytes);
        foreach (var change in changes.Changes_.Where(change => change.Report is not null)) _reports.Remove(change.Report.Group);
        if (changes.Changes_.Count == 0) return null;
        IsSubmitting = true;
        context.Session.Send(changes.ToByteArray(), CallKind.Command,
            result => agent.Tell(new MapSubmitted(result, changes), ActorRefs.NoSender));
        return null;
    }

    /// <returns>Why the placement group has refused this node; null if it has not.</returns>
    public string? OnSubmitted(MapSubmitted submitted)
    {
        IsSubmitting = false;
        if (submitted.Result is not { } result) return null;
        var refusals = Proto.Outcome.Parser.ParseFrom(result.Span).Refusals;
        foreach (var (change, refusal) in submitted.Changes.Changes_.Zip(refusals).Where(outcome => outcome.First.Register is not null))
        {
            IsRegistered = refusal.Length == 0;
            _registeredSets = change.Register.Sets.Count;
            _registeredAfter = local.Map!.Version;
            if (!IsRegistered && refusal != MapChanges.OtherCluster) return refusal;
        }
        return null;
    }

    /// <summary>Null unless the map still has the first rules, and only they would refuse the registration.</summary>
    public string? WhyRegistrationWaits()
    {
        if (local.Map is not { HasFirstRules: true } map || Registration(map) is not { } register) return null;
        var change = new Proto.Change { Register = register };
        return MapChanges.WhyRefused(map, change) is not null && MapChanges.WhyRefused(map with { Rules = 2 }, change) is null
            ? "this node's address or entity types have changed, which is recorded once all nodes of the placement group run this release"
            : null;
    }

    /// <inheritdoc cref="OmittedSets.WhyNewSetWaits"/>
    public string? WhyNewSetWaits(ClusterMap map) => !context.IsHost || context.Held.Stored is not { } stored ? null
        : context.NewOmittedSets(map, probes.Locations.Answers, Self, context.Pool)
            .WhyNewSetWaits(local.Sets.Where(set => !stored.Any(group => GroupRange.PossibleSetsOf(group).Contains(set.Name))));

    /// <summary>Null unless an operator has dropped a set since this node registered it.</summary>
    public string? WhySetIsGone(ClusterMap map) =>
        IsRegistered && map.Nodes.GetValueOrDefault(Self.Id) is { } own && map.Version > _registeredAfter
        && local.Sets.FirstOrDefault(set => !own.Sets.Contains(set.Name) && OperatorChanges.IsDropped(map, set.Name)) is { } dropped
            ? $"the {dropped.Kind} {dropped.Name} was dropped, so calls to it fail; finish the deployment that removes it, or restart the "
                + "nodes to create it empty"
            : null;

    /// <summary>Null unless the number of a set's groups depends on another node.</summary>
    public string? WhySetWaits(ClusterMap map) => (
        from set in local.Sets
        where context.IsHost && local.Counts.Resolve(set) is null
        let holder = FindPossibleHolder(set, map)
        where holder is not null
        select $"{set.Name} has no groups yet, because {holder} may have its data; start that node with this release, or if the entity "
            + $"type is new, set akkapaxos.groups.{set.Name}.count to {DefaultCount.Recommended}")
        .FirstOrDefault();

    /// <returns>Null if the node needs none, or must not register yet.</returns>
    private Proto.Register? Registration(ClusterMap map)
    {
        if (!context.IsHost || context.Held.Stored is not { } stored) return null;
        if (local.IsVerifyingMove || (!local.IsCurrent && NewlyPlaced().Any())) return null;
        List<GroupSet> sets = [.. local.Sets.Select(set => local.Counts.Resolve(set) ?? AsNew(set, map)).OfType<GroupSet>()];
        if (IsRegistered && _registeredSets == sets.Count && IsRecorded(map, stored)) return null;
        return new()
        {
            Node = Self.ToProto(),
            Sets = { sets.Select(MapEncoding.ToProto) },
            Stored = { stored },
            LocalData = new() { Unplaced = { context.Unplaced }, Omitted = { context.Omitted } },
            // An initial member of the placement group runs that group before it can register.
            HasRegistered = local.Saved?.Nodes.GetValueOrDefault(Self.Id) is { } own
                && (own.IsRegistered || stored.All(name => name == ClusterMap.PlacementGroup)),
        };
    }

    /// <returns>Null while the set may exist, so that the registration must leave it out.</returns>
    private GroupSet? AsNew(GroupSet set, ClusterMap map) =>
        local.IsCurrent && FindPossibleHolder(set, map) is null ? set with { Count = DefaultCount.Recommended } : null;

    private NodeRecord? FindPossibleHolder(GroupSet set, ClusterMap map) =>
        local.Counts.FindPossibleHolder(set.Name, map, probes.Locations.Answers);

    // An outdated map may start a group after the registration was sent. Only another registration gets that replica erased.
    private bool IsRecorded(ClusterMap map, IEnumerable<string> stored) =>
        map.Nodes.GetValueOrDefault(Self.Id) is { } known && !local.HasMoved(Self)
        && (known.ClusterName == Self.ClusterName || map.Rules < ClusterMap.NamingRules)
        && (known.LocalData is not null || !map.TracksDeployments)
        && !stored.Any(name => map.Groups.GetValueOrDefault(name) is { } group && MapChanges.IsStray(map, group, Self.Id));

    // The master speaks for the nodes whose release reports no writes.
    private IEnumerable<string> NewlyWritten(ClusterMap map) => !map.Sets.Values.Any(set => set.IsUnwritten) ? []
        : probes.Peers.Where(peer => local.IsMaster && !peer.Presence.IsRouter).SelectMany(peer => peer.NewlyWrittenSets(map))
            .Concat(Located.NewlyWrittenSets(map, probes.Releases.Read())).Distinct();

    /// <summary>The groups that have data here, and were not placed when this node last registered.</summary>
    private IEnumerable<string> NewlyPlaced() =>
        !IsRegistered && context.Held.Stored is { } stored && local.Saved?.Nodes.GetValueOrDefault(Self.Id) is { IsRegistered: true } own
            ? local.Groups.Where(group => !own.Sets.Contains(group.Set.Name)).Select(group => group.Name).Where(stored.Contains) : [];

    private bool IsCreatedElsewhere(ClusterMap map, string name) => map.Groups.GetValueOrDefault(name) is { } group
        && map.OriginOf(group) == SetOrigin.Created && !group.Involves(Self.Id);
}
