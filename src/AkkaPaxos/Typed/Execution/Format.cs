namespace AkkaPaxos.Typed;

/// <summary>The format of a collection, a command or a result.</summary>
/// <param name="Subject">Names it in messages and in the state.</param>
/// <param name="Versions">The versions that have it.</param>
/// <param name="Describe">Its parts at a version; see <see cref="IStateSerializer.Describe"/>.</param>
/// <param name="Details">Further parts, in which running members may differ; see <see cref="JsonShape.DetailsOf"/>.</param>
internal sealed record Format(
    string Subject, VersionRange Versions, Func<int, IEnumerable<string>> Describe, Func<int, IEnumerable<string>> Details)
{
    /// <summary>The paths of the properties that a description has.</summary>
    public static HashSet<string> PathsIn(IEnumerable<string> lines) => [.. lines.Select(PathOf)];

    /// <summary>What identifies the members in stored data: the paths of properties, and the numbers of enum members.</summary>
    public static HashSet<string> MembersIn(IEnumerable<string> lines) =>
        [.. lines.Select(line => line.Split(" = ") is [_, var number] ? $"{PathOf(line)} = {number}" : PathOf(line))];

    /// <summary>Whether something was both removed and added, so that data may have moved from one property to another.</summary>
    public static bool IsReplacement(HashSet<string> before, HashSet<string> after) =>
        !before.IsSubsetOf(after) && !after.IsSubsetOf(before);

    public IEnumerable<string> DescribeFully(int version) => Describe(version).Concat(Details(version));

    private static string PathOf(string line) => line.Split(": ")[0];
}
