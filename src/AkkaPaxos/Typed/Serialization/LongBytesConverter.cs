using System.Buffers;
using System.Buffers.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaPaxos.Typed;

/// <summary>Reads Base64 as the built-in converter does, without its buffer that the shared pool keeps for every thread (B1).</summary>
internal sealed class LongBytesConverter : JsonConverter<byte[]>
{
    public override byte[] Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (reader is not { TokenType: JsonTokenType.String, ValueIsEscaped: false, ValueSpan.Length: > LongStringConverter.ShortBytes }
            || !Base64.IsValid(reader.ValueSpan, out var length))
            return reader.GetBytesFromBase64();
        var bytes = new byte[length];
        return Base64.DecodeFromUtf8(reader.ValueSpan, bytes, out _, out var written) == OperationStatus.Done && written == length
            ? bytes : reader.GetBytesFromBase64();
    }

    public override void Write(Utf8JsonWriter writer, byte[] value, JsonSerializerOptions options) => writer.WriteBase64StringValue(value);
}
