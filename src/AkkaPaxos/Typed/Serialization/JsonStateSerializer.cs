using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;
using AkkaPaxos.Typed;

namespace AkkaPaxos;

/// <summary>
/// The default serializer: System.Text.Json, with <see cref="SinceAttribute"/> and <see cref="UntilAttribute"/>. It stores public fields
/// and properties, also those without a public setter, in the order of their names. It omits computed properties, and
/// converts a local <see cref="DateTime"/> to UTC.
/// </summary>
public sealed class JsonStateSerializer : IStateSerializer
{
    private readonly JsonSerializerOptions _template;
    private readonly ConcurrentDictionary<CodecRules, JsonFormat> _formats = new();
    private readonly ConcurrentDictionary<(Type Type, int Version), IReadOnlyList<string>> _shapes = new(); // every group asks for them

    /// <summary>Creates a serializer. It caches metadata, so keep it in a static field.</summary>
    /// <param name="options">Your converters and other options; null for the defaults.</param>
    public JsonStateSerializer(JsonSerializerOptions? options = null)
    {
        _template = options is null ? new() : new(options);
        _template.IncludeFields = true;
        _template.NumberHandling |= JsonNumberHandling.AllowNamedFloatingPointLiterals;
    }

    internal static JsonStateSerializer Default { get; } = new();

    /// <inheritdoc/>
    public byte[] Serialize<T>(T value, int version) => FormatAt(version).Write(value);

    /// <inheritdoc/>
    public T Deserialize<T>(ReadOnlySpan<byte> bytes, int version) => FormatAt(version).Read<T>(bytes);

    /// <inheritdoc/>
    public IEnumerable<string> Describe(Type type, int version) =>
        _shapes.GetOrAdd((type, version), static (key, self) => self.ShapeAt(key.Version).Of(key.Type).AsReadOnly(), this);

    internal JsonShape ShapeAt(int version) => new(FormatAt(version).Reading, version);

    internal JsonFormat FormatFor(CodecRules rules) =>
        _formats.GetOrAdd(rules with { Verifies = false }, static (rules, template) => new JsonFormat(template, rules), _template);

    private JsonFormat FormatAt(int version) => FormatFor(new(version, version, Revision: 0));
}
