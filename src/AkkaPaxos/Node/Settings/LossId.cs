using System.Globalization;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Node;

/// <summary>An entry of <c>akkapaxos.accept-data-loss</c>: one loss of acknowledged writes that one node has found.</summary>
internal readonly record struct LossId(NodeId Node, uint Code)
{
    public const string Key = "akkapaxos.accept-data-loss";

    /// <exception cref="SettingException">An entry is malformed, or a node is listed twice.</exception>
    public static IReadOnlyList<LossId> ParseAll(string text)
    {
        List<LossId> all = [.. text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(Parse)];
        if (all.DistinctBy(id => id.Node).Count() < all.Count)
            throw new SettingException(Key, $"{Key} lists a node twice; remove the values of earlier losses");
        return all;
    }

    private static LossId Parse(string text) =>
        text.Split('/') is [var node, { Length: 8 } hex] && int.TryParse(node, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
        && uint.TryParse(hex, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code)
            ? new(new NodeId(id), code)
            : throw new SettingException(Key, $"{Key}: {HoconText.Quote(text)} is not NODE/CODE; copy the value from the node's log");

    public override string ToString() => $"{Node}/{Code:x8}";
}
