using System.IO.Hashing;
using System.Text.Json;

namespace AkkaPaxos.Typed;

/// <summary>Tells the retry of a command from another command with the same idempotency key.</summary>
/// <remarks>
/// A deployment may change the command's format between the two calls. So within a version, all properties that it has are compared, and
/// between versions, those that both have. A later version's command also differs if it has data that the first call's could not have.
/// </remarks>
internal static class Fingerprint
{
    private const int MaxProperties = 16;
    private const ulong PathBits = 0xFFFFFFFF00000000;

    /// <param name="call">A call with an idempotency key.</param>
    /// <param name="json">Its command, without the properties that the caller's version has removed.</param>
    public static void AddTo(Proto.Call call, ReadOnlySpan<byte> json)
    {
        if (!json.SequenceEqual(call.Content.Span)) call.ContentHash = XxHash3.HashToUInt64(json);
        var reader = new Utf8JsonReader(json, new() { MaxDepth = int.MaxValue });
        reader.Read();
        AddProperties(ref reader, path: 0, call.PropertyHashes);
    }

    /// <summary>Records a call in the row of its key.</summary>
    public static void Keep(Proto.Call call, Proto.KeptReply kept, StateMachine.AppliedAt at)
    {
        kept.Version = VersionOf(call);
        kept.ContentHash = at.Retains && call.ContentHash != 0 ? call.ContentHash : XxHash3.HashToUInt64(call.Content.Span);
        if (at.Retains) kept.PropertyHashes.Add(call.PropertyHashes);
    }

    /// <summary>Whether a call is certainly another command than the one that was recorded.</summary>
    public static bool Differs(Proto.Call call, Proto.KeptReply kept)
    {
        if (kept.Version == 0) return false;
        if (kept.Version == VersionOf(call))
            return kept.ContentHash != call.ContentHash && kept.ContentHash != XxHash3.HashToUInt64(call.Content.Span);
        return call.Since > kept.Version
            || call.PropertyHashes.Any(own => kept.PropertyHashes.Any(other => other != own && (other & PathBits) == (own & PathBits)));
    }

    private static int VersionOf(Proto.Call call) => call.EncodedAt > 0 ? call.EncodedAt : call.Version;

    // A hash has the path in its high half, and all values at that path in its low half. The items of an array share a path.
    private static void AddProperties(ref Utf8JsonReader reader, ulong path, IList<ulong> hashes)
    {
        if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
        {
            AddValue(reader.ValueSpan, path & PathBits, hashes);
            return;
        }
        while (reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
        {
            var isProperty = reader.TokenType == JsonTokenType.PropertyName;
            var inner = isProperty ? XxHash3.HashToUInt64(reader.ValueSpan, (long)path) : path;
            if (isProperty) reader.Read();
            AddProperties(ref reader, inner, hashes);
        }
    }

    private static void AddValue(ReadOnlySpan<byte> value, ulong path, IList<ulong> hashes)
    {
        var index = 0;
        while (index < hashes.Count && (hashes[index] & PathBits) != path) index++;
        if (index == MaxProperties) return;
        if (index == hashes.Count) hashes.Add(path);
        hashes[index] = path | (uint)XxHash3.HashToUInt64(value, (long)hashes[index]);
    }
}
