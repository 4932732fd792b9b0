using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace AkkaPaxos.Typed;

/// <summary>
/// Writes the snapshots of typed groups as JSON Lines, without their classes. docs/operations/inspecting.md has the format.
/// </summary>
/// <remarks>Rows are streamed, so memory depends neither on the number of entities nor on the size of a collection.</remarks>
internal sealed class EntityExport : IDisposable
{
    private const int BufferBytes = 64 << 10;
    private const int MaxDepth = 990; // a JSON writer allows 1,000 levels

    private readonly Stream _output;
    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly Utf8JsonWriter _json;
    private string? _openEntity;
    private bool _isArrayOpen;

    public EntityExport(Stream output) =>
        (_output, _json) = (output, new(_buffer, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }));

    /// <summary>Is called after each write to the output. It may throw to end the export.</summary>
    public Action? Flushed { get; init; }

    /// <summary>Only entities whose id starts with it are written.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>If they are given, timers, messages, effects and parked work are written, too.</summary>
    public SavedInboxes? Inboxes { get; init; }

    public long Lines { get; private set; }

    /// <summary>The timers, messages, effects and parked items that were left out.</summary>
    public long OmittedWork { get; private set; }

    /// <param name="type">The group's type.</param>
    /// <param name="group">Its name.</param>
    /// <param name="parts">The parts of its state machine's snapshot. They are enumerated twice.</param>
    public void Write(string type, string group, IEnumerable<ReadOnlyMemory<byte>> parts)
    {
        var rows = parts.SelectMany(StateStore.RowsIn);
        // What explains the collections is stored after them.
        var index = new StateStore(new MemoryRows());
        foreach (var (key, value) in rows)
            if (IsIndexed(key.Span)) index.Replace(key.Span, value);

        Dictionary<string, CollectionFormat> formats = [];
        foreach (var row in rows)
        {
            if (StoredWork.IsIn(row)) WriteWork(type, group, row, index);
            if (!row.Key.Span.StartsWith(Keys.Collections) || index.Deleted.Around(row.Key.Span) is not null) continue;
            var key = row.Key.Span[Keys.Collections.Length..];
            var (entity, name) = (Keys.ReadText(ref key), Keys.ReadText(ref key));
            if (!entity.StartsWith(Prefix, StringComparison.Ordinal)) continue;
            if (!formats.TryGetValue(name, out var format)) format = formats[name] = new(CollectionFormat.FindRecord(index, name));
            if (entity.Length > 0) AddToEntity(type, entity, name, format, key, row.Value);
            else if (format.IsValue || !key.IsEmpty) WriteItemLine(type, name, format, key, row.Value);
            FlushIfFull();
        }
        EndEntity();
        Flush();
    }

    private bool IsIndexed(ReadOnlySpan<byte> key) => key.StartsWith(Keys.Formats) || key.StartsWith(Keys.FormatDetails)
        || key.StartsWith(Keys.DeletedRanges) || key.StartsWith(Keys.Routes)
        || (Inboxes is not null && key.StartsWith(Keys.Annotations) && key[1..].StartsWith(Keys.Parked));

    private void AddToEntity(string type, string entity, string name, CollectionFormat format, ReadOnlySpan<byte> key,
        ReadOnlyMemory<byte> row)
    {
        if (entity != _openEntity)
        {
            BeginLine(type);
            _json.WriteString("id", _openEntity = entity);
            _json.WriteStartObject("state");
        }
        if (key.IsEmpty)
        {
            if (_isArrayOpen) _json.WriteEndArray();
            _json.WritePropertyName(name);
            _isArrayOpen = !format.IsValue;
            if (_isArrayOpen) _json.WriteStartArray();
            else WriteValue(format, row);
        }
        else if (format.IsMap)
        {
            _json.WriteStartObject();
            WriteKeyAndValue(format, key, row);
            _json.WriteEndObject();
        }
        else WriteValue(format, row);
    }

    private void EndEntity()
    {
        if (_openEntity is null) return;
        if (_isArrayOpen) _json.WriteEndArray();
        (_openEntity, _isArrayOpen) = (null, false);
        _json.WriteEndObject();
        EndLine();
    }

    // A state machine's collections can be too large for one line.
    private void WriteItemLine(string type, string name, CollectionFormat format, ReadOnlySpan<byte> key, ReadOnlyMemory<byte> row)
    {
        BeginLine(type);
        _json.WriteString("collection", name);
        WriteKeyAndValue(format, key, row);
        EndLine();
    }

    private void WriteKeyAndValue(CollectionFormat format, ReadOnlySpan<byte> key, ReadOnlyMemory<byte> row)
    {
        if (format.IsMap)
        {
            _json.WritePropertyName("key");
            format.WriteKey(_json, key);
        }
        _json.WritePropertyName("value");
        WriteValue(format, row);
    }

    private void WriteValue(CollectionFormat format, ReadOnlyMemory<byte> row)
    {
        var value = CollectionRows.ContentOf(row);
        using var document = format.IsJson ? ShownValue.TryParse(value, MaxDepth) : null;
        if (document is not null) format.WriteValue(_json, document.RootElement);
        else JsonSerializer.Serialize(_json, ShownValue.Of(value, value.Length, isJson: false), InspectionJson.Default.ShownValue);
    }

    private void WriteWork(string type, string group, Row row, StateStore index)
    {
        var work = StoredWork.Parse(row);
        if (!work.Owner.StartsWith(Prefix, StringComparison.Ordinal)) return;
        if (Inboxes is null)
        {
            OmittedWork++;
            return;
        }
        BeginLine(type);
        if (work.Owner.Length > 0) _json.WriteString("id", work.Owner);
        _json.WritePropertyName("work");
        var item = WorkItem.Of(work, work.Parked is null ? [] : ParkedReasons.Find(index, row.Key.Span).Span, type, group, Show);
        if (work is { Message: not null, Parked: null }) item = item with { State = Inboxes.StateOf(row, index) };
        JsonSerializer.Serialize(_json, item, InspectionJson.Default.WorkItem);
        EndLine();
        FlushIfFull();

        static ShownValue Show(ReadOnlyMemory<byte> content) =>
            content.Span is [(byte)'{', ..] && ShownValue.Of(content, content.Length, isJson: true) is { Text: null } json
                ? json : ShownValue.Of(content, content.Length, isJson: false);
    }

    private void BeginLine(string type)
    {
        EndEntity();
        _json.WriteStartObject();
        _json.WriteString("type", type);
    }

    private void EndLine()
    {
        _json.WriteEndObject();
        _json.Flush();
        _json.Reset();
        _buffer.Write("\n"u8);
        Lines++;
    }

    private void FlushIfFull()
    {
        if (_buffer.WrittenCount + _json.BytesPending >= BufferBytes) Flush();
    }

    private void Flush()
    {
        _json.Flush();
        _output.Write(_buffer.WrittenSpan);
        Flushed?.Invoke();
        _buffer.ResetWrittenCount();
    }

    public void Dispose() => _json.Dispose();
}
