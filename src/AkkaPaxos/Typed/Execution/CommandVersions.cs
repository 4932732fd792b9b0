using System.Text.Json;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Typed;

/// <summary>Finds the first version at which a group can execute a command without losing any of its data (U3).</summary>
/// <remarks>
/// Below its version a property reads as its default, so a command needs the version of each property that has another value. The
/// exception is a property that replaces another, if the caller has filled in both. Nothing declares which replaces which. So a version
/// may add as many values as it removes, or those that its conversion of timers derives from the others.
/// </remarks>
internal sealed class CommandVersions
{
    private readonly Contract _contract;
    private readonly Handler _handler;
    private readonly int[] _changes; // the versions that may have changed the command, latest first

    public CommandVersions(Contract contract, Handler handler)
    {
        _contract = contract;
        _handler = handler;
        var (format, first) = (contract.FormatOf(handler), handler.Versions.Since);
        _changes = [.. Enumerable.Range(first + 1, Math.Max(0, contract.Version - first)).Reverse().Where(version =>
            !contract.Codec.IsJson || !format.DescribeFully(version).SequenceEqual(format.DescribeFully(version - 1)))];
    }

    /// <summary>Whether the command's format may differ between versions.</summary>
    public bool HasChanged => _changes.Length > 0;

    /// <inheritdoc cref="Fingerprint.NamesIn"/>
    public HashSet<ulong> PropertyNames => field ??= Fingerprint.NamesIn(_contract.FormatOf(_handler).Describe(_contract.Version));

    /// <param name="command">The command.</param>
    /// <param name="reached">A version that the group is known to have.</param>
    /// <returns>At least <paramref name="reached"/>.</returns>
    public int NeededBy(object command, int reached)
    {
        foreach (var version in _changes)
            if (version > reached && Needs(command, version)) return version;
        return Math.Max(reached, _handler.Versions.Since);
    }

    private bool Needs(object command, int version)
    {
        try
        {
            if (_contract.Codec.HasLaterMembers(command, version - 1)) return true;
            var added = CountLost(command, version, via: version - 1);
            return added > 0 && added > CountLost(command, version - 1, via: version) && !IsDerived(command, version);
        }
        catch (Exception e) when (!e.IsOutOfMemory())
        {
            return true; // such as a constructor that rejects the default, or a conversion that uses collections
        }
    }

    // The number of the command's values at one version that the form of another cannot carry.
    private int CountLost(object command, int version, int via)
    {
        var (whole, carried) = (Encode(command, version), Encode(command, via));
        var read = Encode(_handler.Decode(carried, new(via, via)), version);
        if (whole.AsSpan().SequenceEqual(read)) return 0;
        return _contract.Codec.IsJson ? LostPaths(Parse(whole), Parse(read), Parse(carried), "$").Distinct().Count() : 1;
    }

    private bool IsDerived(object command, int version)
    {
        if (!_contract.Codec.IsJson || _contract.TimerUpgradeTo(version, _handler) is not { } convert) return false;
        var derived = convert(_handler.Decode(Encode(command, version - 1), new(1, version)));
        return derived.GetType() == _handler.Message
            && JsonElement.DeepEquals(Parse(Encode(derived, version)), Parse(Encode(command, version)));
    }

    private static IEnumerable<string> LostPaths(JsonElement whole, JsonElement read, JsonElement carried, string path)
    {
        if (read.ValueKind != whole.ValueKind) return [path];
        if (JsonElement.DeepEquals(whole, read)) return [];
        var inner = carried.ValueKind != whole.ValueKind ? [] : whole.ValueKind switch
        {
            JsonValueKind.Object => InMembers(),
            JsonValueKind.Array => whole.EnumerateArray().Zip(read.EnumerateArray(), carried.EnumerateArray())
                .SelectMany(items => LostPaths(items.First, items.Second, items.Third, path)),
            _ => [],
        };
        return inner.DefaultIfEmpty(path);

        IEnumerable<string> InMembers()
        {
            var (inRead, inCarried) = (MembersOf(read), MembersOf(carried));
            return whole.EnumerateObject().SelectMany(member => LostPaths(
                member.Value, inRead[member.Name].FirstOrDefault(), inCarried[member.Name].FirstOrDefault(), $"{path}.{member.Name}"));
        }
    }

    private static ILookup<string, JsonElement> MembersOf(JsonElement json) =>
        json.EnumerateObject().ToLookup(member => member.Name, member => member.Value);

    private static JsonElement Parse(byte[] json) => JsonElement.Parse(json);

    private byte[] Encode(object command, int version) => _handler.Encode(command, new(version, version));
}
