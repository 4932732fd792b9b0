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

    private static HashSet<string> PathsIn(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        return [.. Paths(document.RootElement, "$")];
    }

    private static IEnumerable<string> Paths(JsonElement element, string path) => element.ValueKind switch
    {
        JsonValueKind.Object => element.EnumerateObject().SelectMany(member => Paths(member.Value, $"{path}.{member.Name}")).Append(path),
        JsonValueKind.Array => element.EnumerateArray().SelectMany(item => Paths(item, path)).Append(path),
        _ => [path],
    };
}
