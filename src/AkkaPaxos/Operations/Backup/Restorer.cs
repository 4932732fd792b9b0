using System.Diagnostics.CodeAnalysis;
using Akka.Configuration;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>Fills one node of a new cluster from a source: matches its groups with the configured ones, and restores each.</summary>
internal sealed class Restorer
{
    private const string FenceNote =
        "the new cluster fences the old nodes that it meets; for a trial, start it with its own cluster name and seed nodes";

    private const string SpreadNote =
        "start the other nodes with empty data directories; only this disk has the data until they are ready";

    private readonly Config _config;
    private readonly RestoreOptions _options;
    private readonly CancellationToken _cancellationToken;
    private readonly List<string> _warnings = [];
    private readonly List<RegroupedSource> _regrouped = [];
    private List<PaxosSettings> _groups; // all but the placement group, which a new cluster bootstraps

    /// <exception cref="ConfigurationException">A setting is missing or invalid.</exception>
    public Restorer(Config config, RestoreOptions options, CancellationToken cancellationToken)
    {
        if (options.EpochIncrement < 1) throw BackupException.Usage("--bump-epoch must be at least 1");
        if (options.RevisionIncrement is < 0 or > long.MaxValue / 2)
            throw BackupException.Usage("--bump-revision must be a non-negative number below 2^62");
        if (options is { Backup: null, RolledBackGroups.Count: > 0 }) throw BackupException.Usage("--roll-back needs --backup FILE");
        if (options is { Backup: not null, Regroup.Count: > 0 })
            throw BackupException.Usage("--regroup cannot be combined with --backup; regroup the new cluster, or a backup of it");
        (_config, _options, _cancellationToken) = (config.WithFallback(PaxosSettings.DefaultConfig()), options, cancellationToken);
        InitialPlacement.Check(_config);
        UseNode(new NodeSettings(PaxosSettings.OfGroups(config, options.StateMachines)));
        if (Node.Groups.Select(group => group.Registry.WhySlotless).FirstOrDefault(why => why is not null) is { } slotless)
            throw BackupException.Usage($"nothing can be restored or recovered into this configuration: {slotless}");
    }

    /// <summary>The new node.</summary>
    public NodeSettings Node { get; private set; }

    /// <summary>Recovers from data directories, or from the configured stores if the directories have no journal.</summary>
    public RestoreResult Recover(IReadOnlyList<string> folders)
    {
        if (SurvivingStores.AreSource(folders, _config, Node, _options))
            return SurvivingStores.Use(folders, _config, Node, _options, Run, _cancellationToken);
        using var disks = SurvivingDisks.Open(folders, Node, _cancellationToken);
        return Run(disks);
    }

    public RestoreResult Run(IStateSource main)
    {
        if (_options.Backup is null) return RegroupAndFill(main);
        using var backup = BackupFile.Open(_options.Backup, _cancellationToken);
        if (main.Cluster?.WhyForeign(backup.Cluster, backup.Location) is { } foreign) throw BackupException.Usage($"--backup: {foreign}");
        UseCounts(main, backup);
        List<BackupHeader.Layout> later = [.. backup.Layouts.Where(layout => TakesLayout(main, backup, layout))];
        var source = later.Count == 0 ? main : new SupersededSource(main, later);
        UseLayouts(source);
        foreach (var layout in later.Where(layout => Wanted().Exists(group => group.PartOf == layout.Set)))
            _warnings.Add($"{layout.Set} was regrouped after the state in {main.Location}, so all of it is taken from {backup.Location}");
        var named = Named(_options.RolledBackGroups ?? []).ConvertAll(group => group.Group);
        if (named.Except(backup.Groups).ToList() is [_, ..] absent)
            throw BackupException.Usage($"{backup.Location} lacks {Plural(absent)}: use another file for --backup");
        List<string> compared = [.. backup.Groups.Intersect(Wanted().Select(group => group.Group).Concat(named))];
        var taken = compared.FindAll(group => named.Contains(group) || source.PositionOf(group) is not { } own
            || (source.Survivor is not null && backup.PositionOf(group)!.IsNewerThan(own)));
        foreach (var set in Named(taken).Select(group => group.PartOf).OfType<string>().Distinct()) RequireSameCount(backup, set);
        return Fill(new CombinedSource(source, backup, compared, taken), main, taken);
    }

    // The groups of two layouts have different names and entities, so a set is compared and taken as a whole.
    private bool TakesLayout(IStateSource main, BackupFile backup, BackupHeader.Layout layout)
    {
        var (set, own) = (layout.Set, main.RangeOf(layout.Set));
        var positions = own.NamesIn(set).Select(main.PositionOf).ToList();
        var isNamed = _options.RolledBackGroups?.Any(name => name == set || GroupRange.NumberOf(name, set) is not null) == true;
        // A complete backup is restored as it is, whatever is newer.
        return (main.Survivor is not null || isNamed || positions.Contains(null))
            && backup.HasLaterLayout(set, own.Offset, isNamed ? 0 : positions.Max(at => at?.FoundingEpoch) ?? 0);
    }

    private RestoreResult RegroupAndFill(IStateSource main)
    {
        UseCounts(main);
        var source = main;
        try
        {
            foreach (var (set, count) in _options.Regroup?.OrderBy(set => set.Key, StringComparer.Ordinal).ToList() ?? [])
            {
                if (_groups.FindAll(group => group.PartOf == set) is not [_, ..] groups)
                    throw BackupException.Usage($"--regroup: the configuration has no entity type \"{set}\"");
                _regrouped.Add(new(source, groups, count));
                source = _regrouped[^1];
            }

            UseLayouts(source);
            return Fill(source, main, []);
        }
        finally
        {
            _regrouped.ForEach(regrouped => regrouped.Dispose());
        }
    }

    [MemberNotNull(nameof(Node), nameof(_groups))]
    private void UseNode(NodeSettings node)
    {
        Node = node;
        _groups = [.. node.Groups.Where(group => group.Placed?.Name != ClusterMap.PlacementGroup)];
    }

    // A set without a configured number has that of the first source that has the set.
    private void UseCounts(params IStateSource[] sources)
    {
        var config = GroupSections.WithCounts(_config, CountOf);
        if (!ReferenceEquals(config, _config)) UseNode(new NodeSettings(PaxosSettings.OfGroups(config, _options.StateMachines)));

        int CountOf(string set) => _options.Regroup?.GetValueOrDefault(set) is > 0 and <= GroupSet.MaxCount and var regrouped ? regrouped
            : Array.Find(sources, source => source.Lists(set))?.RangeOf(set).Count ?? DefaultCount.Recommended;
    }

    // A placed set keeps the groups that a regrouping has given it, whatever number is configured.
    private void UseLayouts(IStateSource source)
    {
        Node.FollowLayouts(ClusterMap.Empty.Sets, new() { Layouts = { RestoredOrigin.LayoutsOf(source) } });
        UseNode(Node);
        if (source.Layouts.FirstOrDefault(saved => Wanted().Exists(group => group.PartOf == saved.Set && group.Placed is null)) is { } set)
            throw BackupException.Usage($"{set.Set} was regrouped in the old cluster, and has a member list in the new one; add "
                + $"--regroup {set.Set}={_groups.Count(group => group.PartOf == set.Set)}");
    }

    // The number of groups decides which one an entity belongs to, so a group of the same name would hold other entities.
    private void RequireSameCount(BackupFile backup, string set)
    {
        var names = _groups.Where(group => group.PartOf == set).Select(group => group.Group).ToHashSet();
        List<string> listed = [.. backup.Groups.Concat(backup.GroupsElsewhere).Where(name => GroupRange.NumberOf(name, set) is not null)];
        if (!names.SetEquals(listed))
            throw BackupException.Usage($"{backup.Location} has {Plural(listed)}, but {set} has {names.Count} groups, so its entities may "
                + $"belong to other groups: give --backup a backup of all of {set} from this cluster");
    }

    /// <param name="source">All groups.</param>
    /// <param name="main">The main backup, or the disks.</param>
    /// <param name="earlier">The groups that come from an earlier backup instead.</param>
    private RestoreResult Fill(IStateSource source, IStateSource main, List<string> earlier)
    {
        var plan = Match(source);
        _warnings.AddRange(plan.SelectMany(step => CustomRoleWarnings(source, step.Group)).Distinct());
        var origin = !Node.HasPlacement ? null : RestoredOrigin.Of(main, plan.Select(step => (step.Name, source.PositionOf(step.Name))),
            Node.Groups.Except(_groups).Single().Membership.Members.Select(member => member.Address), _options);
        origin?.Lineage.Layouts.Add(RestoredOrigin.LayoutsOf(plan.Select(step => step.Group)));
        var placed = plan.Select(step => step.Group).Where(group => group.Placed is not null)
            .ToDictionary(group => group, group => InitialPlacement.MembersOf(group, source.Survivor));
        var members = plan.SelectMany(step => step.Group.Membership.Latest.Members).DistinctBy(member => member.Id)
            .OrderBy(member => member.Id).ToList();
        var required = placed.Values.SelectMany(holders => source.Survivor is null ? holders : holders.Take(1)).Select(m => m.Id).ToList();
        var share = plan.FindAll(step => placed.GetValueOrDefault(step.Group)?.Any(member => member.Id == Node.NodeId) != false);
        using var target = new RestoreTarget(_config, Node, _options, main, _cancellationToken);
        try
        {
            target.Prepare();
            foreach (var regrouped in _regrouped)
                regrouped.Prepare(share.Select(step => step.Name), target, _options, _warnings, _cancellationToken);
            var restored = share.ConvertAll(step => Restore(source, step.Name, step.Group, placed.GetValueOrDefault(step.Group), target));
            _warnings.InsertRange(0, source.Warnings); // reading a group can add to them
            if (!_options.DropsMembers)
                _warnings.AddRange(MemberWarnings(source, restored.FindAll(group => group.Settings.Placed is null), target.IsInPlace));
            _warnings.AddRange(CutWarnings(main as BackupFile,
                [.. plan.Select(step => step.Name), .. _regrouped.SelectMany(regrouped => regrouped.Sources)], earlier));
            _regrouped.ForEach(regrouped => regrouped.Dispose());
            var notes = target.Commit([.. plan.Select(step => step.Group).Union(Node.Groups.Except(_groups)).Select(group => group.Group)],
                origin);
            return new RestoreResult(target.Folder, Node.NodeId, [.. restored.Select(group => group.Result)],
                [.. restored.SelectMany(group => group.Members.Voters).Union(required).Order()], _warnings)
            {
                Source = source.Location,
                IsRecovery = source.Survivor is not null,
                IsInPlace = target.IsInPlace,
                Members = members,
                Notes = [.. placed.Keys.GroupBy(group => group.PartOf ?? group.Group).Select(set =>
                    $"this node has {restored.Count(group => set.Contains(group.Settings))} of the {set.Count()} groups of {set.Key}"),
                    .. origin?.Members.Count == 1 ? (string[])[SpreadNote] : [],
                    .. origin?.Lineage.Predecessors.Count > 0 ? (string[])[FenceNote] : [], .. notes],
            };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BackupException($"{target.Folder} cannot be restored: {e.OneLine()}; fix that, and run the command again");
        }
    }

    private Restored Restore(IStateSource source, string name, PaxosSettings group, IReadOnlyList<Member>? holders, RestoreTarget target)
    {
        if (holders is not null)
        {
            group.UseMembers(holders);
            group.ResetMembership();
        }
        var restorer = new GroupRestorer(source.Read(name), name, group, target, _options, _warnings, _cancellationToken)
        {
            Survivor = _options.SurvivorId ?? source.Survivor,
        };
        var (result, cluster) = restorer.Run();
        if (group.PartOf is { } set && (group.Placed is not null || GroupSections.HasDefaultCount(_config, set)))
            RequireAllGroups(source, set, restorer.EntityGroups);
        return new Restored(group, result, cluster.Members, restorer.OldMembers);
    }

    // A source that has only the first groups of a set looks like one of a smaller set.
    private void RequireAllGroups(IStateSource source, string set, int count)
    {
        if (Node.CountGroupsOf(set) is var found && found < count)
            throw BackupException.Usage($"{source.Location} has only {found} of the {count} groups of {set}: use a source with all of "
                + $"them, or set akkapaxos.groups.{set}.count to {count} and add --backup FILE");
    }

    private IEnumerable<string> CutWarnings(BackupFile? file, HashSet<string> restored, List<string> earlier) =>
        from set in file?.ConnectedGroups ?? MessageGraph.Of(_groups)
        where restored.Overlaps(set)
        let why = !restored.IsSupersetOf(set) ? "only some of these groups are restored"
            : set.All(earlier.Contains) ? null
            : set.Any(earlier.Contains) ? "some of these groups are taken from an earlier backup"
            : file is null ? "a surviving disk may lack the latest writes of any group"
            : null
        where why is not null
        select MessageGraph.NoCut(set, why);

    // The groups of one set may have been placed on different nodes, so their members are compared together.
    private IEnumerable<string> MemberWarnings(IStateSource source, List<Restored> restored, bool isInPlace) => restored
        .GroupBy(group => group.Settings.PartOf ?? group.Settings.Group)
        .SelectMany(set => CompareMembers(source, OldMembersOf(set), set.First().Members, isInPlace)
            .SelectMany(_ => set, (text, group) => (text, group.Result.Name)))
        .GroupBy(warning => warning.text, warning => warning.Name)
        .Select(same => same.Count() == restored.Count ? same.Key : $"{Plural([.. same])}: {same.Key}");

    private List<Configuration> OldMembersOf(IGrouping<string, Restored> set) =>
        _regrouped.Find(regrouped => regrouped.Set == set.Key)?.OldMembers ?? [.. set.Select(group => group.OldMembers)];

    private static IEnumerable<string> CustomRoleWarnings(IStateSource source, PaxosSettings group)
    {
        var custom = group.Registry.Classes.Where(role => group.Registry.OtherClass(role.Key) is not null).ToList();
        var journaled = custom.Where(role => role.Value.IsAssignableTo(typeof(Eventsourced))).Select(role => role.Key).ToList();
        if (journaled.Count > 0)
            yield return $"the journal events of these custom roles are not carried over: {string.Join(", ", journaled)}; each starts "
                + "without its own events, as in a new cluster";
        if (source.Survivor is not null && custom.Exists(role => role.Key is "acceptor" or "leader" or "replica"))
            yield return "recovery keeps only the node's snapshot and what its acceptor had accepted; if this variant does not send "
                + "every write to every acceptor, acknowledged writes may be missing, so compare with the other disks or a backup";
    }

    /// <returns>Warnings of stale or missing settings, and of a stale disk.</returns>
    private static IEnumerable<string> CompareMembers(IStateSource source, List<Configuration> old, Configuration configured,
        bool isInPlace)
    {
        var (before, now) = (string.Join(", ", old.SelectMany(c => c.Ids).Distinct().Order()), string.Join(", ", configured.Ids.Order()));
        if (!isInPlace && source.Survivor is { } node && old.Exists(members => members.Find(node) is null))
            yield return $"{source.Location} is the disk of node {node}, which had been removed or had not finished joining (members: "
                + $"{before}), so it lacks the cluster's later writes; use a member's disk or a newer backup if there is one";
        if (before == now) yield break;
        yield return (configured.Members.Count == 1
                ? $"node {now} will be a cluster of one, which never joins other nodes, but the old cluster's members were {before}"
                : $"the new cluster's members are {now}, as configured, but the old cluster's were {before}")
            + "; if that is not intended, start no node: " + (isInPlace ? "correct the members in the settings, and run recover"
                : "empty the new data directory, correct the node id and members in the settings, and run the command again");
    }

    /// <returns>Each group to restore, with its name in the source.</returns>
    private List<(string Name, PaxosSettings Group)> Match(IStateSource source)
    {
        var wanted = Wanted();
        if (source.Survivor is null && source.GroupsElsewhere.Intersect(wanted.Select(group => group.Group)).ToList() is [_, ..] unsaved)
            throw new BackupException($"{source.Location} is a partial backup without {Plural(unsaved)}: add --backup with an earlier "
                + "file that has the missing data, or restore only other groups with --group");
        if (wanted.Find(group => group is { PartOf: null, Placed: not null } && source.GroupsElsewhere.Contains(group.Group)) is { } away)
            throw new BackupException($"{source.Location} has no current replica of group {away.Group}, which was placed on other nodes; "
                + "keep the directory, and repeat --from for every surviving disk, add --backup FILE, or recover only other groups with "
                + "--group");
        foreach (var set in wanted.Select(group => group.PartOf).OfType<string>().Distinct()) RequireWholeSet(source, set, wanted);
        var plan = wanted.Where(group => source.Groups.Contains(group.Group)).Select(group => (Name: group.Group, Group: group)).ToList();
        // A new cluster may rename a group, if it is clear which one is meant.
        if (plan.Count == 0 && source.Groups is [var only] && wanted is [var renamed]
            && (only == "" || (renamed.PartOf is null && _groups.All(group => group.Group != only))))
        {
            plan.Add((only, renamed));
            if (only != "") _warnings.Add($"group {only} of {source.Location} is now named {renamed.Group}");
        }
        if (source.Groups.Count == 0)
            throw new BackupException($"{source.Location} has no group: its node held none; use another disk, or restore a backup");
        if (plan.Count == 0)
            throw BackupException.Usage(source.Groups is [""]
                ? $"{source.Location} does not record its group: name one of {Names(wanted)} with --group"
                : $"{source.Location} has {Plural(source.Groups)}, but not {Names(wanted)}: configure the groups under their old names");
        if (_options.Groups is { Count: > 0 } && wanted.Except(plan.Select(step => step.Group)).ToList() is [_, ..] absent)
            throw BackupException.Usage($"{source.Location} has {Plural(source.Groups)}, but not {Names(absent)}");

        var skipped = source.Groups.Except(plan.Select(step => step.Name)).ToList();
        foreach (var entities in plan.Select(step => step.Group.PartOf).OfType<string>().Distinct())
            if (skipped.Where(name => _groups.All(group => group.Group != name)).Max(name => GroupRange.NumberOf(name, entities))
                is { } count)
                throw BackupException.Usage($"{source.Location} has group {GroupRange.NameOf(entities, count)}, whose entities would be "
                    + $"lost: set akkapaxos.groups.{entities}.count to {count}, or use --regroup");
        if (skipped.Count > 0)
            _warnings.Add($"left out because not configured or not selected: {Plural(skipped)}; keep {source.Location} for that data");
        if (_groups.Except(plan.Select(step => step.Group)).Select(group => group.Group).ToList() is [_, ..] empty)
            _warnings.Add($"not restored, and so starting empty once all members are up: {Plural(empty)}");
        return plan;
    }

    // Placement adopts or creates all groups of a set alike, and a node's disk lacks those that other nodes held.
    private void RequireWholeSet(IStateSource source, string set, List<PaxosSettings> wanted)
    {
        if (source.GroupsElsewhere.Where(name => GroupRange.NumberOf(name, set) is not null).ToList() is [_, ..] elsewhere)
            throw new BackupException($"{source.Location} has no current replica of {Plural(elsewhere)}, because {set} is spread over "
                + "several nodes; keep the directory, and repeat --from for every surviving disk, add --backup FILE, or recover only "
                + "other groups with --group");
        var groups = _groups.FindAll(group => group.PartOf == set);
        if (groups[0].Placed is null) return;
        if (groups.Except(wanted).Any())
            throw BackupException.Usage($"--group selects only some groups of {set}, which are restored together: use --group {set}");
        List<int> saved = [.. source.Groups.Select(name => GroupRange.NumberOf(name, set)).OfType<int>()];
        if (saved.Count == 0 || groups.Select(group => group.Group).Except(source.Groups).ToList() is not [_, ..] lacking) return;
        throw BackupException.Usage($"{source.Location} lacks {Plural(lacking)}, and the groups of {set} are restored together: use a "
            + "backup of all of them" + (saved.Max() == saved.Count
                ? $", or set akkapaxos.groups.{set}.count to {saved.Count} if the old cluster had that many" : ""));
    }

    private List<PaxosSettings> Wanted() => _options.Groups is { Count: > 0 } names ? Named(names) : [.. _groups];

    private List<PaxosSettings> Named(IReadOnlyCollection<string> names)
    {
        if (names.FirstOrDefault(name => !_groups.Any(group => group.Group == name || group.PartOf == name)) is { } unknown)
            throw BackupException.Usage($"the configuration has no group \"{unknown}\": it has {Names(_groups)}");
        return [.. _groups.Where(group => names.Any(name => group.Group == name || group.PartOf == name))];
    }

    private static string Names(IEnumerable<PaxosSettings> groups) => BackupText.List([.. groups.Select(group => group.Group)]);

    private static string Plural(IReadOnlyList<string> groups) => $"group{(groups.Count > 1 ? "s" : "")} {BackupText.List(groups)}";

    private sealed record Restored(PaxosSettings Settings, RestoredGroup Result, Configuration Members, Configuration OldMembers);
}
