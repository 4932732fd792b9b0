using System.IO.Hashing;
using System.Reflection;
using System.Text;
using System.Text.Json.Serialization;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Typed;

/// <summary>
/// The types of a query and its result. Members may differ in them, so each call carries their hashes, and a replica on another node
/// refuses a call that it would misread, or whose result the caller would.
/// </summary>
internal sealed class QueryFormat
{
    private const int MaxVersions = 8;

    private readonly Handler _query;
    private readonly int _version;
    private readonly (string[] Query, string[] Result)[] _lines; // from the release's version downward
    private readonly ulong[] _hashes;
    private readonly bool _hasChanged;

    public QueryFormat(Handler query, ValueCodec codec, int version)
    {
        (_query, _version) = (query, version);
        _lines = [.. Enumerable.Range(0, Math.Min(version, MaxVersions)).Select(below => below == 0 ? int.MaxValue : version - below)
            .Select(at => (Describe(codec, query.Message, at), Describe(codec, query.Result!, at)))];
        _hashes = [.. _lines.Select(at =>
            XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(string.Join('\n', [.. at.Query, "", .. at.Result]))))];
        _hasChanged = _lines.Any(at => !at.Query.SequenceEqual(_lines[0].Query));
    }

    /// <summary>Adds the hashes to a call, and the first version that has every property that the call sets.</summary>
    public void AddTo(Proto.Call call)
    {
        call.Formats.Add(_hashes);
        for (var version = _version; _hasChanged && version > Math.Max(1, call.Since); version--)
        {
            var understood = _query.Decode(call.Content.Span, new CodecRules(1, version - 1));
            if (!call.Content.Span.SequenceEqual(_query.Encode(understood, CodecRules.AllVersions))) call.Since = version;
        }
    }

    /// <summary>Why this release cannot answer a call; null if it can.</summary>
    public string? WhyIncompatible(Proto.Call call, int groupVersion)
    {
        if (call.Formats.Count == 0) return null;
        var common = Math.Min(call.Version, _version);
        var (theirs, own) = (call.Version - common, _version - common);
        if (theirs >= call.Formats.Count || own >= _hashes.Length || call.Formats[theirs] != _hashes[own])
            return $"query {call.Name} or its result differs between the caller's release and the replica's; finish the deployment, "
                + "or mark additions with [Since] and a new version";
        if (theirs > 0 && call.Since > _version)
            return $"this query {call.Name} needs version {call.Since}, but the replica's release has {_version}; finish the deployment";
        return call.Version < groupVersion && !Format.PathsIn(_lines[own].Result).IsSubsetOf(Format.PathsIn(_lines[0].Result))
            ? $"the result of query {call.Name} has lost a property since the caller's version {call.Version}; finish the deployment"
            : null;
    }

    private static string[] Describe(ValueCodec codec, Type type, int version)
    {
        try
        {
            return [.. codec.Describe(type, version)];
        }
        catch (Exception e) when (!e.IsOutOfMemory())
        {
            // A query may use types that cannot be stored, such as an unordered collection.
            return [.. Members(type, "$", version, [])];
        }
    }

    private static IEnumerable<string> Members(Type type, string path, int version, HashSet<Type> seen)
    {
        if (type.IsArray || JsonShape.IsFromFramework(type))
            return (type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments)
                .SelectMany(item => Members(item, path, version, seen));
        if (!seen.Add(type)) return [];
        var parameters = type.GetConstructors().SelectMany(constructor => constructor.GetParameters())
            .ToLookup(parameter => parameter.Name, StringComparer.OrdinalIgnoreCase);
        return type.GetMembers(BindingFlags.Public | (type.IsEnum ? BindingFlags.Static : BindingFlags.Instance))
            .Where(member => member is PropertyInfo or FieldInfo && VersionRange.Of([member, .. parameters[member.Name]]).Contains(version))
            .OrderBy(NameOf, StringComparer.Ordinal).SelectMany(member => Lines(member, $"{path}.{NameOf(member)}"));

        IEnumerable<string> Lines(MemberInfo member, string at) => member is FieldInfo { IsLiteral: true } constant
            ? [FormattableString.Invariant($"{path}: {NameOf(member)} = {constant.GetRawConstantValue()}")]
            : Members((member as PropertyInfo)?.PropertyType ?? ((FieldInfo)member).FieldType, at, version, seen).Prepend(at);
    }

    private static string NameOf(MemberInfo member) =>
        member.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name ?? WireNameAttribute.Of(member);
}
