namespace AkkaPaxos.Placement;

/// <summary>The groups that a set's entities are spread over between two regroupings. No number is used twice in a cluster.</summary>
/// <param name="Offset">The number before that of the first group; 0 until the set is regrouped.</param>
/// <param name="Count">The number of groups.</param>
internal readonly record struct GroupRange(int Offset, int Count)
{
    public IEnumerable<int> Numbers => Enumerable.Range(Offset + 1, Count);

    public IEnumerable<string> NamesIn(string set) => Numbers.Select(number => $"{set}-{number}");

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
