using System.Text;

namespace AkkaPaxos.Journal;

/// <summary>
/// Goes through the records of a frame. They are read in place, and copied only where <see cref="ToEntry"/> is called.
/// </summary>
internal ref struct FrameReader
{
    private readonly ReadOnlySpan<byte> _body;
    private readonly TextPool _pool;
    private readonly List<string> _texts;
    private readonly Segment _segment;
    private readonly long _frame;
    private int _at;
    private int _start;

    /// <summary>Reads the body of a frame whose checksum was checked.</summary>
    /// <param name="body">The body.</param>
    /// <param name="pool">Keeps the texts that are read.</param>
    /// <param name="segment">The frame's segment.</param>
    /// <param name="frame">The frame's offset in it.</param>
    public FrameReader(ReadOnlySpan<byte> body, TextPool pool, Segment segment, long frame)
    {
        _body = body;
        (_pool, _texts) = (pool, pool.Borrow());
        (_segment, _frame) = (segment, frame);
    }

    /// <summary>The record's kind, from 1 to 4 (<see cref="Frame"/>).</summary>
    public int Kind { get; private set; }

    /// <summary>Whether the record is an event, with tags or without.</summary>
    public readonly bool IsEntry => Kind is 1 or 4;

    /// <summary>The tags of an event; null: it has none.</summary>
    public TaggedEvent? Tagged { get; private set; }

    /// <summary>The persistence id of the actor whose record it is.</summary>
    public string PersistenceId { get; private set; } = "";

    /// <summary>An event's sequence number; of a deletion the last deleted one; of a retirement the first segment that stays.</summary>
    public long Number { get; private set; }

    /// <summary>Of a deletion the highest sequence number that the actor ever used.</summary>
    public long Highest { get; private set; }

    /// <summary>The record's size in bytes.</summary>
    public readonly int Size => _at - _start;

    private long _time;
    private int _serializer;
    private string _manifest = "";
    private string _eventManifest = "";
    private string _writer = "";
    private ReadOnlySpan<byte> _payload;

    /// <summary>Goes on to the next record.</summary>
    /// <returns>False at the end of the frame.</returns>
    /// <exception cref="FormatException">This version does not know the record.</exception>
    public bool Next()
    {
        if (_at == _body.Length || _body[_at..].StartsWith(Frame.Padding)) return false;
        _start = _at;
        switch (Kind = (int)ReadNumber())
        {
            case 1 or 4:
                PersistenceId = ReadText();
                (Number, _time, _serializer) = ((long)ReadNumber(), (long)ReadNumber(), (int)ReadNumber());
                (_manifest, _eventManifest, _writer) = (ReadText(), ReadText(), ReadText());
                _payload = ReadBytes();
                Tagged = Kind == 4 ? ReadTags() : null;
                break;
            case 2:
                PersistenceId = ReadText();
                (Number, Highest) = ((long)ReadNumber(), (long)ReadNumber());
                break;
            case 3: Number = (long)ReadNumber(); break;
            default: throw new FormatException($"unknown record kind {Kind}: if a newer version wrote it, upgrade this node");
        }
        return true;
    }

    /// <summary>Goes on to one event.</summary>
    /// <returns>False where the rest of the frame does not have it.</returns>
    public bool NextEntry(string persistenceId, long sequenceNr)
    {
        while (Next())
            if (IsEntry && Number == sequenceNr && PersistenceId == persistenceId) return true;
        return false;
    }

    /// <summary>Copies the record, which has to be an event.</summary>
    public readonly LogEntry ToEntry() => new(
        PersistenceId, Number, _time, _serializer, _manifest, _eventManifest, _writer, _payload.ToArray())
    {
        Tags = Tagged?.Tags ?? [],
        Ordinal = Tagged?.Ordinal ?? 0,
    };

    private TaggedEvent ReadTags()
    {
        var ordinal = (long)ReadNumber();
        var tags = new List<string>();
        for (var left = ReadNumber(); left > 0; left--) tags.Add(ReadText());
        return new TaggedEvent(ordinal > 0 ? ordinal : _segment.OrdinalOf(_frame, _start), PersistenceId, Number, tags);
    }

    private string ReadText()
    {
        var number = (int)ReadNumber();
        if (number > 0) return number <= _texts.Count ? _texts[number - 1] : throw Torn();
        var text = _pool.Of(ReadBytes());
        _texts.Add(text);
        return text;
    }

    private ReadOnlySpan<byte> ReadBytes()
    {
        var length = ReadNumber();
        if (length > (ulong)(_body.Length - _at)) throw Torn();
        _at += (int)length;
        return _body.Slice(_at - (int)length, (int)length);
    }

    private ulong ReadNumber()
    {
        ulong number = 0;
        for (var shift = 0; shift < 64 && _at < _body.Length; shift += 7)
        {
            var next = _body[_at++];
            number |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80) return number;
        }
        throw Torn();
    }

    private static FormatException Torn() => new("a record extends past the end of its frame");
}

/// <summary>
/// Keeps one string for each text that is read, as ids, manifests and writers occur again and again. One thread at a time may use it.
/// </summary>
internal sealed class TextPool
{
    private readonly HashSet<string> _texts = new(StringComparer.Ordinal);
    private readonly List<string> _borrowed = [];

    /// <summary>The string of a text in UTF-8.</summary>
    public string Of(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length > 256) return Encoding.UTF8.GetString(bytes);
        Span<char> chars = stackalloc char[256];
        ReadOnlySpan<char> text = chars[..Encoding.UTF8.GetChars(bytes, chars)];
        var known = _texts.GetAlternateLookup<ReadOnlySpan<char>>();
        if (known.TryGetValue(text, out var found)) return found;
        known.Add(text);
        return known.TryGetValue(text, out found) ? found : throw new InvalidOperationException();
    }

    /// <summary>An empty list for the texts of one frame. The next call empties it again.</summary>
    public List<string> Borrow()
    {
        _borrowed.Clear();
        return _borrowed;
    }
}
