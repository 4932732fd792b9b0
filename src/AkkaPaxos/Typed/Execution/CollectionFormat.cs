using System.Text;
using System.Text.Json;

namespace AkkaPaxos.Typed;

/// <summary>
/// Writes a collection's keys and values as JSON, from its record in <see cref="StoredFormats"/> and without its classes.
/// </summary>
internal sealed class CollectionFormat
{
    private const string MapBy = "map by ";

    private readonly string _kind;
    private readonly Dictionary<(string Path, string Number), string> _enumMembers = [];
    private readonly Dictionary<string, string> _recursions = []; // to the enclosing path that has the same type
    private readonly HashSet<string> _paths = [];

    public CollectionFormat(ReadOnlyMemory<byte> record)
    {
        var lines = Encoding.UTF8.GetString(record.Span).Split('\n');
        _kind = lines[1];
        foreach (var line in lines[2..])
        {
            if (line.Split(": ", 2) is not [var path, var description]) continue;
            _paths.Add(path);
            if (description.Split(" = ") is [var name, var number]) _enumMembers.TryAdd((path, number), name);
            else if (description.Split("as at depth ") is ["", var text] && int.TryParse(text, out var depth))
                _recursions[path] = path[..path.Index().Where(c => c.Item is '.' or '[' or '(').ElementAtOrDefault(depth).Index];
        }
        IsJson = _paths.Any(path => path.StartsWith('$'));
    }

    /// <summary>One of value, map and queue.</summary>
    public string Kind => IsMap ? "map" : _kind;

    public bool IsValue => _kind == "value";

    public bool IsMap => _kind.StartsWith(MapBy, StringComparison.Ordinal);

    /// <summary>False if a custom serializer has written the values.</summary>
    public bool IsJson { get; }

    /// <summary>The record of a collection that has data. Only the one with details describes the enums in keys.</summary>
    public static ReadOnlyMemory<byte> FindRecord(StateStore store, string collection)
    {
        var subject = Keys.Text(Contract.CollectionSubject(collection));
        return store.Find(Keys.Join(Keys.FormatDetails, subject)) is { IsEmpty: false } detailed
            ? detailed : store.Find(Keys.Join(Keys.Formats, subject));
    }

    /// <summary>Writes the key of a map's item. A tuple is an array.</summary>
    public void WriteKey(Utf8JsonWriter json, ReadOnlySpan<byte> key)
    {
        var shape = _kind.AsSpan(MapBy.Length);
        WriteKey(json, ref shape, ref key, "key");
    }

    /// <summary>Writes a value, with the members of enums by name.</summary>
    public void WriteValue(Utf8JsonWriter json, JsonElement value)
    {
        if (_enumMembers.Count == 0) value.WriteTo(json);
        else WriteValue(json, value, "$");
    }

    private void WriteKey(Utf8JsonWriter json, ref ReadOnlySpan<char> shape, ref ReadOnlySpan<byte> key, string path)
    {
        if (shape[0] == '(')
        {
            json.WriteStartArray();
            for (var item = 1; shape[0] != ')'; item++)
            {
                shape = shape[1..].TrimStart();
                WriteKey(json, ref shape, ref key, $"{path}.Item{item}");
            }
            shape = shape[1..];
            json.WriteEndArray();
            return;
        }
        var length = shape.IndexOfAny(',', ')') is >= 0 and var end ? end : shape.Length;
        switch (KeyCodec.OfScalarShape(shape[..length].ToString()).Read(ref key))
        {
            case string text: json.WriteStringValue(text); break;
            case Guid guid: json.WriteStringValue(guid); break;
            case DateTimeOffset time: json.WriteStringValue(time); break;
            case DateOnly date: json.WriteStringValue($"{date:O}"); break;
            case var number: WriteNumber(json, FormattableString.Invariant($"{number}"), path); break;
        }
        shape = shape[length..];
    }

    private void WriteValue(Utf8JsonWriter json, JsonElement value, string path)
    {
        path = _recursions.GetValueOrDefault(path, path);
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                json.WriteStartObject();
                var isDictionary = _paths.Contains($"{path}[key]");
                foreach (var (index, property) in value.EnumerateObject().Index())
                {
                    // A type discriminator comes first.
                    if (index == 0 && property.Value.ValueKind is JsonValueKind.String or JsonValueKind.Number
                        && !_paths.Contains($"{path}.{property.Name}") && _paths.Contains($"{path}({property.Value})"))
                        path = _recursions.GetValueOrDefault($"{path}({property.Value})") ?? $"{path}({property.Value})";
                    json.WritePropertyName(property.Name);
                    WriteValue(json, property.Value, isDictionary ? $"{path}[]" : $"{path}.{property.Name}");
                }
                json.WriteEndObject();
                break;
            case JsonValueKind.Array:
                json.WriteStartArray();
                foreach (var item in value.EnumerateArray()) WriteValue(json, item, $"{path}[]");
                json.WriteEndArray();
                break;
            case JsonValueKind.Number: WriteNumber(json, value.GetRawText(), path); break;
            default: value.WriteTo(json); break;
        }
    }

    private void WriteNumber(Utf8JsonWriter json, string number, string path)
    {
        if (_enumMembers.TryGetValue((path, number), out var name)) json.WriteStringValue(name);
        else json.WriteRawValue(number, skipInputValidation: true);
    }
}
