using System.Globalization;

namespace AkkaPaxos.Consensus;

/// <summary>
/// The rule by which the quorums of both phases follow from who votes; each <see cref="Configuration"/> names one.
/// </summary>
/// <remarks>
/// Each quorum of phase 1 meets each quorum of phase 2. Two quorums of the same phase need not meet (Howard, Malkhi and Spiegelman,
/// Flexible Paxos, 2016, section 3).
/// </remarks>
public sealed class QuorumSystem : IEquatable<QuorumSystem>
{
    private const int MostWeight = 1000;
    private const string Known = "majority, flexible(q1, q2), grid(rows, columns), weighted(node = weight, ...)";

    /// <summary>In both phases more than half of those that vote.</summary>
    public static readonly QuorumSystem Majority = new("majority", voters => (Quorum.Majority(voters), Quorum.Majority(voters)), _ => null);

    private readonly string _name;
    private readonly Func<IReadOnlyList<NodeId>, (Quorum, Quorum)> _over;
    private readonly Func<IReadOnlyList<NodeId>, string?> _against;

    private QuorumSystem(string name, Func<IReadOnlyList<NodeId>, (Quorum, Quorum)> over, Func<IReadOnlyList<NodeId>, string?> against) =>
        (_name, _over, _against) = (name, over, against);

    /// <summary>Any <paramref name="phase1"/> voters lead, any <paramref name="phase2"/> choose.</summary>
    public static QuorumSystem Flexible(int phase1, int phase2)
    {
        var name = $"flexible({phase1}, {phase2})";
        return new(name, voters => (Quorum.Of(phase1, voters), Quorum.Of(phase2, voters)), Against);

        string? Against(IReadOnlyList<NodeId> voters) =>
            Math.Max(phase1, phase2) > voters.Count
                ? $"{name} needs {Math.Max(phase1, phase2)} voters for a quorum, but there are {voters.Count}: {string.Join(", ", voters)}"
            : phase1 + phase2 <= voters.Count
            ? $"{name} of {voters.Count} voters: {string.Join(", ", voters.Take(phase1))} of phase 1 and "
                + $"{string.Join(", ", voters.TakeLast(phase2))} of phase 2 "
                + $"would be quorums with no node in common; the two numbers must add up to more than {voters.Count}"
            : null;
    }

    /// <summary>
    /// The voters fill a grid by id, row by row: a row elects, and a column chooses. The last places may be empty. An incomplete row or
    /// column is not a quorum, so quorums of the two phases always intersect.
    /// </summary>
    public static QuorumSystem Grid(int rows, int columns)
    {
        var name = $"grid({rows}, {columns})";
        return new(name, voters => (
            Quorum.AnyOf([.. voters.Chunk(columns).Where(row => row.Length == columns)]),
            Quorum.AnyOf([.. Enumerable.Range(0, columns).Select(c => voters.Where((_, at) => at % columns == c).ToArray())
                .Where(column => column.Length == rows)])), Against);

        string? Against(IReadOnlyList<NodeId> voters) =>
            voters.Count > (long)rows * columns
                ? $"{name} has {(long)rows * columns} places, but there are {voters.Count} voters: {string.Join(", ", voters)}"
            : voters.Count <= (rows - 1L) * columns || voters.Count < columns
                ? $"{name} needs {Math.Max((rows - 1L) * columns + 1, columns)} voters for a whole row and a whole column, but there are "
                    + $"{voters.Count}: {string.Join(", ", voters)}"
            : null;
    }

    /// <summary>
    /// In both phases voters that weigh more than half of all together (Gifford 1979). A node that is not named weighs 1.
    /// </summary>
    public static QuorumSystem Weighted(IReadOnlyDictionary<NodeId, int> weights)
    {
        return new($"weighted({string.Join(", ", weights.OrderBy(w => w.Key).Select(w => $"{w.Key} = {w.Value}"))})",
            voters => (Of(voters), Of(voters)), _ => null);

        Quorum Of(IReadOnlyList<NodeId> voters) => Quorum.Heavier(voters.ToDictionary(v => v, v => weights.GetValueOrDefault(v, 1)));
    }

    /// <summary>As messages and the log carry it: nothing stands for majorities, as before there was anything else.</summary>
    internal string ToText() => Equals(Majority) ? "" : _name;

    /// <summary>What <see cref="ToText"/> made.</summary>
    /// <exception cref="FormatException">It is no quorum system.</exception>
    internal static QuorumSystem FromText(string text) => text.Length == 0 ? Majority : Parse(text);

    /// <summary>Parses the format of <see cref="ToString"/>.</summary>
    /// <exception cref="FormatException">The text is not a quorum system; the message lists the valid forms.</exception>
    public static QuorumSystem Parse(string text)
    {
        var (name, rest) = text.Split('(', 2) is [var head, var tail] ? (head.Trim(), tail.Trim()) : (text.Trim(), "");
        if (name == "majority" && rest.Length == 0) return Majority;
        if (rest.EndsWith(')'))
        {
            string[] parts = [.. rest[..^1].Split(',').Select(p => p.Trim())];
            switch (name)
            {
                case "flexible" when parts is [var one, var two] && Number(one) is { } phase1 && Number(two) is { } phase2:
                    return Flexible(phase1, phase2);
                case "grid" when parts is [var one, var two] && Number(one) is { } rows && Number(two) is { } columns:
                    return Grid(rows, columns);
                case "weighted" when Weights(parts) is { } weights: return Weighted(weights);
            }
        }
        throw new FormatException($"expected one of {Known}, with whole numbers from 1 to {MostWeight}, found \"{text}\"");
    }

    private static int? Number(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number is > 0 and <= MostWeight
            ? number : null;

    private static Dictionary<NodeId, int>? Weights(string[] parts)
    {
        var weights = new Dictionary<NodeId, int>();
        foreach (var part in parts)
            if (part.Split('=') is not [var node, var weight]
                || !int.TryParse(node.Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var id) || id == 0
                || Number(weight.Trim()) is not { } weighs || !weights.TryAdd(new NodeId(id), weighs))
                return null;
        return weights;
    }

    /// <summary>A quorum's name in messages: <c>majority</c>, or <c>quorum of flexible(4, 2)</c>.</summary>
    public string One => Equals(Majority) ? _name : $"quorum of {_name}";

    /// <summary>
    /// Why these voters are invalid: they allow no quorum, or quorums of the two phases might not intersect. Null if they are valid.
    /// </summary>
    /// <param name="voters">By id.</param>
    public string? Against(IReadOnlyList<NodeId> voters) => _against(voters);

    /// <summary>The quorums of both phases.</summary>
    /// <param name="voters">By id; <see cref="Against"/> has nothing against them.</param>
    public (Quorum Phase1, Quorum Phase2) Over(IReadOnlyList<NodeId> voters) => _over(voters);

    /// <inheritdoc/>
    public bool Equals(QuorumSystem? other) => other is not null && _name == other._name;

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as QuorumSystem);

    /// <inheritdoc/>
    public override int GetHashCode() => _name.GetHashCode(StringComparison.Ordinal);

    /// <summary>As the setting <c>akkapaxos.quorums</c> has it: <c>flexible(4, 2)</c>.</summary>
    public override string ToString() => _name;
}
