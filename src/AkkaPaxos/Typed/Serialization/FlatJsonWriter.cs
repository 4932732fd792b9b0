using System.Buffers;
using System.Globalization;
using System.Text;

namespace AkkaPaxos.Typed;

/// <summary>Writes scalars as System.Text.Json does. It fails if the buffer is full, or if a text needs escaping.</summary>
internal ref struct FlatJsonWriter(Span<byte> buffer)
{
    private static readonly SearchValues<char> Unescaped =
        SearchValues.Create(" !#$%()*,-./0123456789:;=?@ABCDEFGHIJKLMNOPQRSTUVWXYZ[]^_abcdefghijklmnopqrstuvwxyz{|}~");

    private readonly Span<byte> _buffer = buffer;
    private int _length;
    private bool _hasFailed;

    /// <summary>The JSON; null after a failure.</summary>
    public readonly byte[]? ToArray() => _hasFailed ? null : _buffer[.._length].ToArray();

    public void WriteLiteral(byte[] literal) => Append(literal);

    public void WriteNull() => Append("null"u8);

    public void WriteBoolean(bool value) => Append(value ? "true"u8 : "false"u8);

    public void WriteInt32(int value) => AppendFormatted(value, null);

    public void WriteInt64(long value) => AppendFormatted(value, null);

    public void WriteDecimal(decimal value) => AppendFormatted(value, null);

    public void WriteGuid(Guid value) => AppendQuoted(value, null);

    public void WriteTimeSpan(TimeSpan value) => AppendQuoted(value, null);

    public void WriteDateTimeOffset(DateTimeOffset value)
    {
        AppendQuoted(value, "O");
        if (_hasFailed) return;
        // The fraction of the second has no trailing zeros.
        var offset = _buffer[(_length - "+00:00\"".Length).._length];
        _length -= offset.Length;
        while (_buffer[_length - 1] == '0') _length--;
        if (_buffer[_length - 1] == '.') _length--;
        Append(offset);
    }

    public void WriteString(string value)
    {
        AppendQuote();
        if (Ascii.FromUtf16(value, _buffer[_length..], out var written) != OperationStatus.Done
            || value.AsSpan().ContainsAnyExcept(Unescaped)) _hasFailed = true;
        _length += written;
        AppendQuote();
    }

    private void AppendQuoted<T>(T value, string? format) where T : IUtf8SpanFormattable
    {
        AppendQuote();
        AppendFormatted(value, format);
        AppendQuote();
    }

    private void AppendFormatted<T>(T value, string? format) where T : IUtf8SpanFormattable
    {
        if (value.TryFormat(_buffer[_length..], out var written, format.AsSpan(), CultureInfo.InvariantCulture)) _length += written;
        else _hasFailed = true;
    }

    private void AppendQuote()
    {
        if (_length < _buffer.Length) _buffer[_length++] = (byte)'"';
        else _hasFailed = true;
    }

    private void Append(scoped ReadOnlySpan<byte> bytes)
    {
        if (bytes.TryCopyTo(_buffer[_length..])) _length += bytes.Length;
        else _hasFailed = true;
    }
}
