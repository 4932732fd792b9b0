using System.IO.Hashing;
using System.Text.Json;

namespace AkkaPaxos.Typed;

/// <summary>Tells the retry of a command from another command with the same idempotency key.</summary>
/// <remarks>
/// A deployment may change the command's format between the two calls. So within a version, all properties that it has are compared, and
/// between versions, those that both have. A later version's command also differs if it has data that the first call's could not have.
/// A custom serializer shows no properties, so its commands are compared in the form of the earlier version.
/// </remarks>
internal static class Fingerprint
{
    private const int MaxProperties = 256;
    private const ulong PathBits = 0xFFFFFFFF00000000;

    /// <param name="call">A call with an idempotency key.</param>
    /// <param name="json">Its command, without the properties that the caller's version has removed.</param>
    /// <param name="declared">See <see cref="NamesIn"/>.</param>
    public static void AddTo(Proto.Call call, ReadOnlySpan<byte> json, HashSet<ulong> declared)
    {
        if (!json.SequenceEqual(call.Content.Span)) call.ContentHash = XxHash3.HashToUInt64(json);
        var reader = new Utf8JsonReader(json, new() { MaxDepth = int.MaxValue });
        reader.Read();
        AddProperties(ref reader, path: 0, declared, call.PropertyHashes);
    }

    /// <summary>Adds what a custom serializer has written at one version.</summary>
    public static void AddForm(Proto.Call call, int version, ReadOnlySpan<byte> content) =>
        AddValue(content, (ulong)version << 32, call.PropertyHashes);

    /// <summary>The hashes of the names of a format's properties. Any other name in its JSON is data, such as a dictionary's key.</summary>
    public static HashSet<ulong> NamesIn(IEnumerable<string> description) =>
    [
        .. Format.PathsIn(description).SelectMany(path => path.Split('.').Skip(1)).Select(part => part.Split('[', '(')[0])
            .Select(name => XxHash3.HashToUInt64(JsonEncodedText.Encode(name).EncodedUtf8Bytes)),
    ];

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

    // A hash has the path in its high half, and all values at that path in its low half. The items of a collection share a path.
    private static void AddProperties(ref Utf8JsonReader reader, ulong path, HashSet<ulong> declared, IList<ulong> hashes)
    {
        if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
        {
            AddValue(reader.ValueSpan, path & PathBits, hashes);
            return;
        }
        var isList = reader.TokenType == JsonTokenType.StartArray;
        var isEmpty = true;
        while (reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
        {
            var inner = path;
            if (reader.TokenType == JsonTokenType.PropertyName)
            {
                var name = reader.ValueSpan;
                if (declared.Contains(XxHash3.HashToUInt64(name))) inner = XxHash3.HashToUInt64(name, (long)path);
                else AddValue(name, path & PathBits, hashes);
                reader.Read();
            }
            var isInnerList = reader.TokenType == JsonTokenType.StartArray && inner == path;
            AddProperties(ref reader, inner, declared, hashes);
            if (isInnerList) AddValue("]"u8, path & PathBits, hashes);
            isEmpty = false;
        }
        // This tells an object from null, and an empty list from any other. A list of scalars keeps the hash that 1.4.0 has stored.
        if (path != 0 && (isEmpty || !isList)) AddValue(isList ? "["u8 : "}"u8, path & PathBits, hashes);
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
