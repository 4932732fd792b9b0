using System.Buffers;
using System.Text.Json;

namespace AkkaPaxos.Typed;

/// <summary>Serializes a value to JSON through small buffers (B1).</summary>
/// <remarks>
/// <see cref="JsonSerializer.SerializeToUtf8Bytes{T}(T, JsonSerializerOptions)"/> gives the same bytes. But it rents one buffer for all of
/// them, which the shared pool then keeps for every thread that has ever written a large value.
/// </remarks>
internal sealed class JsonOutput : IBufferWriter<byte>
{
    private const int ChunkBytes = 64 << 10;
    private const int DefaultMaxDepth = 64;

    [ThreadStatic]
    private static JsonOutput? _idle; // null while it is in use, because a converter may serialize another value

    private readonly List<ArraySegment<byte>> _chunks = [];
    private (JsonSerializerOptions Options, Utf8JsonWriter Writer)? _last;
    private long _room;

    /// <returns>Null as soon as the JSON exceeds <paramref name="maxBytes"/>.</returns>
    public static byte[]? TrySerialize<T>(T value, JsonSerializerOptions options, int maxBytes)
    {
        var output = _idle ?? new JsonOutput();
        _idle = null;
        output._room = maxBytes;
        var writer = output.WriterFor(options);
        try
        {
            JsonSerializer.Serialize(writer, value, options);
            return output._room < 0 ? null : output.ToArray();
        }
        catch (NoRoomException)
        {
            return null;
        }
        finally
        {
            writer.Reset();
            output.Clear();
            _idle = output;
        }
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_chunks is not [.., var last] || last.Array!.Length - last.Count < Math.Max(sizeHint, 1))
        {
            if (_room < 0) throw new NoRoomException();
            var array = sizeHint > ChunkBytes ? GC.AllocateUninitializedArray<byte>(sizeHint) : ArrayPool<byte>.Shared.Rent(ChunkBytes);
            _chunks.Add(last = new(array, 0, 0));
        }
        return last.Array.AsMemory(last.Count);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public void Advance(int count)
    {
        _chunks[^1] = new(_chunks[^1].Array!, 0, _chunks[^1].Count + count);
        _room -= count;
    }

    private Utf8JsonWriter WriterFor(JsonSerializerOptions options)
    {
        if (_last?.Options != options)
            _last = (options, new(this, new JsonWriterOptions
            {
                Encoder = options.Encoder,
                Indented = options.WriteIndented,
                IndentCharacter = options.IndentCharacter,
                IndentSize = options.IndentSize,
                NewLine = options.NewLine,
                MaxDepth = options.MaxDepth > 0 ? options.MaxDepth : DefaultMaxDepth,
                SkipValidation = true,
            }));
        return _last.Value.Writer;
    }

    private byte[] ToArray()
    {
        if (_chunks is [var only]) return only.ToArray();
        var bytes = GC.AllocateUninitializedArray<byte>(_chunks.Sum(chunk => chunk.Count));
        var at = 0;
        foreach (var chunk in _chunks)
        {
            chunk.CopyTo(bytes, at);
            at += chunk.Count;
        }
        return bytes;
    }

    // The pool is the application's too, so nothing of the value stays in it.
    private void Clear()
    {
        foreach (var chunk in _chunks)
        {
            if (chunk.Array!.Length != ChunkBytes) continue;
            chunk.AsSpan().Clear();
            ArrayPool<byte>.Shared.Return(chunk.Array);
        }
        _chunks.Clear();
    }

    private sealed class NoRoomException : Exception;
}
