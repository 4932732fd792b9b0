using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace AkkaPaxos.Hosting;

/// <summary>
/// Removes the causes of failures from the texts for an <see cref="AdminRole.Observer"/>. A cause may quote an entity's ID, or the message
/// of an exception from application code, and so stored data.
/// </summary>
internal static partial class FailureCauses
{
    /// <summary>Cuts a text off where the cause of its first failure begins.</summary>
    public static string Hide(string text) => CauseStart().Match(text) is { Success: true } start
        ? $"{text[..(start.Index + start.Length - 1)].TrimEnd()} (`akkapaxos status` shows the cause)" : text;

    /// <summary>Does the same for every string in a document, and returns whether any has changed.</summary>
    public static bool HideIn(JsonNode? json)
    {
        if (json is JsonValue value && value.TryGetValue(out string? text) && Hide(text) is var shown && shown != text)
        {
            value.ReplaceWith(shown);
            return true;
        }
        List<JsonNode?> children = json is JsonObject members ? [.. members.Select(member => member.Value)] : [.. json as JsonArray ?? []];
        return children.Count(HideIn) > 0;
    }

    [GeneratedRegex("""\bentity ['"]|(?:\b(?:threw|cannot|could not) |\bfail(?:ed|ing|s|ure)|Exception)[^:'"]*[:'"]""")]
    private static partial Regex CauseStart();
}
