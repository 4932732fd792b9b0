using System.Text.Json;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Typed;

/// <summary>
/// Detects a command from an older release that sets a removed property and lacks an added one. Its handler would see neither value. Such a
/// command was in flight during the upgrade, or comes from a node that does not hold the group.
/// </summary>
/// <remarks>It compares JSON instead of declarations, because some replicas may have deleted the removed property already.</remarks>
internal static class OutdatedCommands
{
    public static bool Includes(Handler handler, Proto.Call call, AppliedAt at) =>
        !(at.KeepsWork && call.Envelope is { IsReadable: true } envelope && envelope.KnownVersion >= at.Version)
        && HasReplacedProperty(call.Content.Memory,
            handler.Encode(handler.DecodeCommand(call, at), new CodecRules(at.Version, at.Version)));

    public static bool HasReplacedProperty(ReadOnlyMemory<byte> before, ReadOnlyMemory<byte> after) =>
        !before.Span.SequenceEqual(after.Span) && Format.IsReplacement(PathsIn(before), PathsIn(after));

    /// <summary>The path of a stored value that its reader would lose while it misses another; null if it reads as written (U3).</summary>
    /// <param name="stored">The JSON of stored work.</param>
    /// <param name="read">The same after it was decoded, and encoded with all properties that the reader knows.</param>
    public static string? LostProperty(ReadOnlyMemory<byte> stored, ReadOnlyMemory<byte> read) => !HasReplacedProperty(stored, read) ? null
        : ValuesIn(stored).Where(value => !value.IsNull).Select(value => value.Path).Except(PathsIn(read)).FirstOrDefault();

    private static HashSet<string> PathsIn(ReadOnlyMemory<byte> json) => [.. ValuesIn(json).Select(value => value.Path)];

    private static List<(string Path, bool IsNull)> ValuesIn(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        return [.. Values(document.RootElement, "$")];
    }

    private static IEnumerable<(string Path, bool IsNull)> Values(JsonElement element, string path) => (element.ValueKind switch
    {
        JsonValueKind.Object => element.EnumerateObject().SelectMany(member => Values(member.Value, $"{path}.{member.Name}")),
        JsonValueKind.Array => element.EnumerateArray().SelectMany(item => Values(item, path)),
        _ => [],
    }).Append((path, element.ValueKind == JsonValueKind.Null));
}
