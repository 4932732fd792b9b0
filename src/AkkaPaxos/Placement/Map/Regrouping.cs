namespace AkkaPaxos.Placement;

/// <summary>The groups that a set's entities are spread over between two regroupings. No number is used twice in a cluster.</summary>
/// <remarks>A group is named SET-NUMBER. Its index, by which entities and messages find it, is its position in the range.</remarks>
/// <param name="Offset">The number before that of the first group; 0 until the set is regrouped.</param>
/// <param name="Count">The number of groups.</param>
internal readonly record struct GroupRange(int Offset, int Count)
{
    public IEnumerable<int> Numbers => Enumerable.Range(Offset + 1, Count);

    public IEnumerable<string> NamesIn(string set) => Numbers.Select(number => NameOf(set, number));

    /// <summary>The name that follows that of the last group.</summary>
    public string NextNameIn(string set) => NameOf(set, Offset + Count + 1);

    /// <summary>A group's index, from 0; null if it is not one of these groups.</summary>
    public int? IndexOf(string group, string set) =>
        NumberOf(group, set) - Offset - 1 is >= 0 and var index && index < Count ? index : null;

    /// <summary>The range that has these groups of a set.</summary>
    public static GroupRange Spanning(string set, IEnumerable<string> groups) =>
        groups.Select(group => NumberOf(group, set)).OfType<int>().ToList() is [_, ..] numbers
            ? new(numbers.Min() - 1, numbers.Max() - numbers.Min() + 1) : default;

    public static string NameOf(string set, int number) => $"{set}-{number}";

    /// <summary>The set that a group's name suggests; null if it has no number.</summary>
    public static string? SetOf(string group) =>
        group.LastIndexOf('-') is > 0 and var dash && NumberOf(group, group[..dash]) is not null ? group[..dash] : null;

    /// <summary>The names that a group's set may have. A state machine's name may end in a number too.</summary>
    public static IEnumerable<string> PossibleSetsOf(string group) => SetOf(group) is { } set ? [set, group] : [group];

    /// <summary>The number in the name of a set's group; null if it is no such name.</summary>
    public static int? NumberOf(string group, string set) =>
        group.StartsWith($"{set}-", StringComparison.Ordinal) && int.TryParse(group.AsSpan(set.Length + 1), out var number) ? number : null;
}

/// <summary>How far a regrouping is. The numbers are stored.</summary>
internal enum RegroupingStage
{
    /// <summary>The other layout is the new one. Its groups are created and filled.</summary>
    Copying,

    /// <summary>The other layout is the old one. It is retired, and erased once the new one has all its replicas. This is final.</summary>
    Switched,

    /// <summary>The other layout is the new one. It is erased once the old groups take writes again.</summary>
    Canceling,
}

/// <summary>A change of a set's number of groups that is in progress.</summary>
/// <param name="Id">Identifies it, and the new layout, in the groups' logs.</param>
/// <param name="Stage">How far it is.</param>
/// <param name="Other">The layout that gets no calls.</param>
internal sealed record Regrouping(ulong Id, RegroupingStage Stage, GroupRange Other);
