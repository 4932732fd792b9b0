using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Typed;

/// <summary>How values are encoded or decoded.</summary>
/// <param name="Oldest">Properties that this version or an earlier one removed are omitted.</param>
/// <param name="Version">Properties that a later version added are omitted.</param>
/// <param name="Revision">See <see cref="GroupVersion.Revision"/>.</param>
/// <param name="Verifies">Whether encoding fails if the value would not read back as written.</param>
internal readonly record struct CodecRules(int Oldest, int Version, int Revision = Revisions.Latest, bool Verifies = false)
{
    /// <summary>Keeps every property.</summary>
    public static CodecRules AllVersions { get; } = new(1, int.MaxValue);

    public bool IsRevised => Revision > 0;

    public bool IsStrict => Revision >= Revisions.Strictness;

    /// <summary>Also keeps removed properties, which an upgrade step or an old timer's handler may need.</summary>
    public CodecRules WithRemoved => this with { Oldest = 1 };

    public bool Includes(VersionRange property) => property.Since <= Version && Oldest < property.Until;
}

/// <summary>What becomes of an encoded value, which decides what it must not lose.</summary>
internal enum ValueUse
{
    /// <summary>A handler gets it, and may look items up in it.</summary>
    Message,

    /// <summary>Later commands will also change it.</summary>
    Stored,

    /// <summary>A caller gets it, whole.</summary>
    Result,
}

/// <summary>Applies <see cref="CodecRules"/> to a serializer. A custom one is told only the version.</summary>
internal sealed class ValueCodec(IStateSerializer serializer)
{
    /// <summary>A result is copied several times on its way (B1). The limit decides the outcome of commands, so it is fixed.</summary>
    public const int MaxResultBytes = 16 << 20;

    private readonly JsonStateSerializer? _json = serializer as JsonStateSerializer;

    public Type SerializerType => serializer.GetType();

    public bool IsJson => _json is not null;

    /// <exception cref="NotSupportedException">The value would not read back as written (U3), or is too large a result.</exception>
    public byte[] Encode<T>(T value, CodecRules rules, ValueUse use = ValueUse.Message)
    {
        var maxBytes = use == ValueUse.Result && rules.IsStrict ? MaxResultBytes : int.MaxValue;
        if (_json is null) return Bounded(serializer.Serialize(value, rules.Version));
        if (FastPath<T>(rules)?.TryWrite(value) is { } flat) return Bounded(flat);
        var format = _json.FormatFor(rules);
        var bytes = Bounded(format.TryWrite(value, maxBytes));
        if (rules.Verifies && !(_json == JsonStateSerializer.Default && PlainTypes.Includes(value)))
            format.RoundTrip.Verify(value, bytes, use);
        return bytes;

        byte[] Bounded(byte[]? encoded) => encoded?.Length <= maxBytes ? encoded
            : throw new NotSupportedException($"this {typeof(T)} exceeds the limit of {MaxResultBytes >> 20} MiB for a result; return it "
                + "in pages");
    }

    public T Decode<T>(ReadOnlySpan<byte> bytes, CodecRules rules) =>
        _json is null ? serializer.Deserialize<T>(bytes, rules.Version)
        : FastPath<T>(rules) is { } flat && flat.TryRead(bytes, out var value) ? value : _json.FormatFor(rules).Read<T>(bytes);

    /// <summary>Whether a value has an enum member or a subclass that a version lacks.</summary>
    public bool HasLaterMembers(object value, int version) => _json?.FormatFor(new(version, version)).LaterMembers.AreIn(value) == true;

    private FlatJson<T>? FastPath<T>(CodecRules rules) =>
        _json == JsonStateSerializer.Default && rules.Includes(new VersionRange(1)) ? FlatJson<T>.Instance : null;

    /// <inheritdoc cref="IStateSerializer.Describe"/>
    public IEnumerable<string> Describe(Type type, int version) => serializer.Describe(type, version);

    /// <inheritdoc cref="JsonShape.OptionalPathsOf"/>
    public IEnumerable<string> OptionalPaths(Type type, int version) => _json?.ShapeAt(version).OptionalPathsOf(type) ?? [];

    /// <inheritdoc cref="JsonShape.DetailsOf"/>
    public IEnumerable<string> Details(Type type, int version) => _json?.ShapeAt(version).DetailsOf(type) ?? [];
}
