using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>Finds the groups that must be saved and restored together, because messages connect them directly or through others.</summary>
internal static class MessageGraph
{
    /// <summary>Sets of two or more groups. A group that sends only to itself is consistent at every slot.</summary>
    public static IReadOnlyList<IReadOnlyList<string>> Connect(
        IReadOnlyList<(string Group, string Class, IEnumerable<string> Receivers)> groups)
    {
        List<HashSet<string>> sets = [];
        foreach (var (_, sender, receivers) in groups.DistinctBy(group => group.Class).Where(group => group.Receivers.Any()))
        {
            HashSet<string> classes = [sender, .. receivers];
            foreach (var other in sets.FindAll(classes.Overlaps))
            {
                classes.UnionWith(other);
                sets.Remove(other);
            }
            sets.Add(classes);
        }
        return [.. sets.Select(set => groups.Where(group => set.Contains(group.Class)).Select(group => group.Group).ToList())
            .Where(names => names.Count > 1)];
    }

    /// <summary>The connected groups of a node that is not running.</summary>
    public static IReadOnlyList<IReadOnlyList<string>> Of(IEnumerable<PaxosSettings> groups) => Connect([..
        from same in groups.GroupBy(settings => settings.StateMachineType)
        where same.Key.IsAssignableTo(typeof(IHasContract))
        let receivers = (same.First().NewStateMachine() as IHasContract)?.Receivers ?? Enumerable.Empty<string>()
        from settings in same
        select (settings.Group, WireNameAttribute.Of(same.Key), receivers)]);

    /// <summary>The warning about groups that are not from one moment.</summary>
    public static string NoCut(IReadOnlyList<string> groups, string why) =>
        $"not a consistent cut: messages of {BackupText.List(groups)} may be lost or repeated, because {why}; "
        + "reconcile their data after the new cluster has started";
}
