using Step = AkkaPaxos.Placement.Proto.Regroup.StepOneofCase;

namespace AkkaPaxos.Placement;

/// <summary>The rules of <see cref="MapChanges"/> for regrouping a set.</summary>
/// <remarks>Invariant: a regrouping is either switched or canceled. Until it is finished, both layouts keep their data.</remarks>
internal static class RegroupChanges
{
    public static string? WhyRefused(ClusterMap map, Proto.Regroup change)
    {
        if (map.Sets.GetValueOrDefault(change.Set) is not { Count: > 0 } set) return OperatorChanges.Unknown(map, change.Set);
        if (change.StepCase == Step.Begin) return set.Regrouping?.Id == change.Id ? null : WhyNotBegun(map, set, change.Begin);
        return change.StepCase == Step.Cancel && set.Regrouping is { Stage: RegroupingStage.Switched }
            ? $"the regrouping of {set.Name} cannot be canceled, because it has switched to {set.Count} groups; regroup again afterwards"
            : null;
    }

    private static string? WhyNotBegun(ClusterMap map, GroupSet set, int count)
    {
        if (count is < 1 or > GroupSet.MaxCount) return $"{set.Name} takes 1 to {GroupSet.MaxCount} groups";
        if (set.Regrouping is { } running)
            return $"{set.Name} is being regrouped already; wait for that"
                + (running.Stage == RegroupingStage.Copying ? ", or cancel it" : "");
        if (count == set.Count) return $"{set.Name} has {count} groups already";
        if (map.GroupsOf(set).FirstOrDefault(group => group.Stage != GroupStage.Established) is { } missing)
            return $"group {missing.Name} has not been created yet; wait until `akkapaxos status` shows it as healthy";
        return NextRange(map, set, count).NamesIn(set.Name).FirstOrDefault(map.Groups.ContainsKey) is { } taken
            ? $"group {taken} already belongs to {map.Groups[taken].Set}" : null;
    }

    /// <summary>The groups that a regrouping would create now.</summary>
    public static GroupRange NextRange(ClusterMap map, GroupSet set, int count) =>
        new(map.Groups.Values.Where(group => group.Set == set.Name).Max(group => GroupRange.NumberOf(group.Name, set.Name)) ?? 0, count);

    public static ClusterMap? Apply(ClusterMap map, Proto.Regroup change)
    {
        var set = map.Sets[change.Set];
        if (set.Regrouping is not { } regrouping) return change.StepCase == Step.Begin ? Begin(map, set, change) : null;
        if (regrouping.Id != change.Id) return null;
        return (change.StepCase, regrouping.Stage) switch
        {
            (Step.Cancel, _) => Cancel(map, set, change.Cancel),
            (Step.Switch, RegroupingStage.Copying) or (Step.HasSwitched, not RegroupingStage.Switched) => map.With(set with
            {
                Offset = regrouping.Other.Offset,
                Count = regrouping.Other.Count,
                Regrouping = regrouping with { Stage = RegroupingStage.Switched, Other = set.Range },
                WhyCanceled = "",
            }),
            (Step.Finish, not RegroupingStage.Copying) =>
                OperatorChanges.Erase(map.With(set with { Regrouping = null }), regrouping.Other.NamesIn(set.Name)),
            _ => null,
        };
    }

    /// <summary>Cancels a set's regrouping, if it has one that has not switched.</summary>
    public static ClusterMap Cancel(ClusterMap map, GroupSet set, string why) =>
        set.Regrouping is { Stage: RegroupingStage.Copying } copying
            ? map.With(set with { Regrouping = copying with { Stage = RegroupingStage.Canceling }, WhyCanceled = why }) : map;

    private static ClusterMap Begin(ClusterMap map, GroupSet set, Proto.Regroup change)
    {
        var range = NextRange(map, set, change.Begin);
        return range.NamesIn(set.Name).Aggregate(
            map.With(set with { Regrouping = new(change.Id, RegroupingStage.Copying, range), WhyCanceled = "" }),
            (next, name) => next.With(new GroupRecord(name, set.Name)));
    }
}
