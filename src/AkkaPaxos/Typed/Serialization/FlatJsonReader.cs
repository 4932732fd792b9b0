using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace AkkaPaxos.Typed;

/// <summary>Reads what <see cref="FlatJsonWriter"/> writes. It never throws; its results count only if <see cref="IsComplete"/>.</summary>
internal ref struct FlatJsonReader(ReadOnlySpan<byte> json)
{
    private const int MaxScalarBytes = 40;

    private static readonly SearchValues<byte> Unescaped =
        SearchValues.Create(" !#$%()*+,-./0123456789:;=?@ABCDEFGHIJKLMNOPQRSTUVWXYZ[]^_abcdefghijklmnopqrstuvwxyz{|}~"u8);

    private ReadOnlySpan<byte> _rest = json;
    private bool _hasFailed;

    /// <summary>Whether all bytes were read, and were as expected.</summary>
    public readonly bool IsComplete => !_hasFailed && _rest.IsEmpty;

    public void ReadLiteral(byte[] literal) => Expect(literal);

    public bool TryReadNull() => TrySkip("null"u8);

    public bool ReadBoolean()
    {
        if (TrySkip("true"u8)) return true;
        Expect("false"u8);
        return false;
    }

    public int ReadInt32() => Confirm(Utf8Parser.TryParse(_rest, out int value, out _), value);

    public long ReadInt64() => Confirm(Utf8Parser.TryParse(_rest, out long value, out _), value);

    public decimal ReadDecimal() => Confirm(Utf8Parser.TryParse(_rest, out decimal value, out _), value);

    public Guid ReadGuid()
    {
        Expect("\""u8);
        Confirm(Utf8Parser.TryParse(_rest, out Guid value, out _), value);
        Expect("\""u8);
        return value;
    }

    public TimeSpan ReadTimeSpan()
    {
        Expect("\""u8);
        Confirm(Utf8Parser.TryParse(_rest, out TimeSpan value, out _), value);
        Expect("\""u8);
        return value;
    }

    public DateTimeOffset ReadDateTimeOffset()
    {
        var reader = new Utf8JsonReader(ReadQuoted());
        if (reader.Read() && reader.TryGetDateTimeOffset(out var value)) return value;
        _hasFailed = true;
        return default;
    }

    public string ReadString() => Encoding.Latin1.GetString(ReadQuoted()[1..^1]);

    // Always returns a valid JSON string, with its quotes.
    private ReadOnlySpan<byte> ReadQuoted()
    {
        var start = _rest;
        Expect("\""u8);
        _rest = _rest[Math.Max(_rest.IndexOfAnyExcept(Unescaped), 0)..];
        Expect("\""u8);
        return _hasFailed ? "\"\""u8 : start[..^_rest.Length];
    }

    // The parsers accept more than JSON does, such as leading zeros, so only the value's own spelling is skipped.
    private T Confirm<T>(bool isParsed, T value) where T : IUtf8SpanFormattable
    {
        Span<byte> text = stackalloc byte[MaxScalarBytes];
        if (isParsed && value.TryFormat(text, out var length, default, CultureInfo.InvariantCulture)) Expect(text[..length]);
        else _hasFailed = true;
        return value;
    }

    private void Expect(scoped ReadOnlySpan<byte> bytes)
    {
        if (!TrySkip(bytes)) _hasFailed = true;
    }

    private bool TrySkip(scoped ReadOnlySpan<byte> bytes)
    {
        if (!_rest.StartsWith(bytes)) return false;
        _rest = _rest[bytes.Length..];
        return true;
    }
}
