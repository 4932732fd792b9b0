using System.Collections;
using System.Runtime.Serialization;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Serialization;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using Google.Protobuf;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace AkkaPaxos.Wire;

/// <summary>
/// Akka's JSON serializer, for messages of a user's own roles that have no serializer. It can also write the protocol's messages and values
/// where such a message holds them, and it names a message that it cannot write or read.
/// </summary>
internal partial class RoleJson : NewtonSoftJsonSerializer
{
    /// <summary>A key of <see cref="Exception.Data"/>: true if the JSON is intact, but names an assembly that is not loaded.</summary>
    public const string LacksAssembly = "AkkaPaxos.LacksAssembly";

    /// <summary>The constructor that Akka calls.</summary>
    public RoleJson(ExtendedActorSystem system, Config config) : base(system, config)
    {
        Extend(Settings);
        // Install omits this, because a host's serializer also writes messages that have nothing to do with roles.
        Settings.ContractResolver = new LosslessContracts(Settings.ContractResolver!, new OfProtocol().CanConvert,
            what => system.Log.Warning("in a custom message or journal event, {0}", what));
    }

    /// <summary>
    /// Gives the same abilities to Akka's own JSON serializer in a host's actor system. What that could read back keeps its format.
    /// </summary>
    public static void Install(ActorSystem system)
    {
        if (system.Settings.Config.GetBoolean("akka.actor.serialization-settings.allow-unregistered-types", true)
            && system.Serialization.FindSerializerForType(typeof(object)) is NewtonSoftJsonSerializer json and not RoleJson)
            Extend(json.Settings);
    }

    /// <summary>Akka's number for its own JSON serializer, so that each of the two reads what the other has written.</summary>
    public override int Identifier => 1;

    /// <inheritdoc/>
    /// <exception cref="SerializationException">It cannot be written.</exception>
    public override byte[] ToBinary(object obj)
    {
        try
        {
            return base.ToBinary(obj);
        }
        catch (Exception e) when (e is not SerializationException)
        {
            throw Refused($"{obj.GetType()} cannot be serialized", e);
        }
    }

    /// <inheritdoc/>
    /// <exception cref="SerializationException">It cannot be read.</exception>
    public override object FromBinary(byte[] bytes, Type type)
    {
        try
        {
            return base.FromBinary(bytes, type);
        }
        catch (Exception e) when (e is not SerializationException)
        {
            throw Refused($"{TypeOf().Match(Encoding.UTF8.GetString(bytes)).Groups[1].Value} can be serialized but not deserialized", e);
        }
    }

    // The exception gets no inner one: logs show the innermost cause, and that does not name the message.
    private static SerializationException Refused(string what, Exception cause)
    {
        var why = cause.GetBaseException().Message.ReplaceLineEndings(" ").Trim();
        // Json.NET has no exception type for a missing assembly.
        var message = $"{what} as JSON, the default for messages without their own serializer: {why}";
        if (!why.StartsWith("Could not load", StringComparison.Ordinal)) return new(message);
        return new($"{message} Load it with --load FILE.dll or akkapaxos.load.") { Data = { [LacksAssembly] = true } };
    }

    // The list is replaced, because other threads may be reading it.
    private static void Extend(JsonSerializerSettings settings)
    {
        JsonConverter[] converters = [.. settings.Converters, new OfProtocol(), new OfCollection()];
        settings.Converters = [.. converters.Select(converter => new CachedConverter(converter))];
        settings.ContractResolver = new CollectionContracts(settings.ContractResolver ?? new DefaultContractResolver());
    }

    [GeneratedRegex("\"\\$type\":\"([^,\"]+)")]
    private static partial Regex TypeOf();

    /// <summary>Writes what has an encoding of its own as these bytes, in Base64.</summary>
    private sealed class OfProtocol : JsonConverter
    {
        private RecentValues Values => field ??= new(); // most actor systems never read a value as JSON

        public override bool CanConvert(Type objectType) =>
            objectType == typeof(Value) || objectType == typeof(Configuration) || IsBytes(objectType)
            || PaxosSerializer.MessageCodec(objectType) is not null;

        public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer) => writer.WriteValue(value switch
        {
            null => null,
            Value v => v.Encoded.ToArray(),
            Configuration c => c.ToProto().ToByteArray(),
            ReadOnlyMemory<byte> bytes => bytes.ToArray(),
            _ => PaxosSerializer.MessageCodec(value.GetType())!.Write(value),
        });

        public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer)
        {
            if (reader.Value is not string text) return null;
            var bytes = Convert.FromBase64String(text);
            return objectType == typeof(Value) ? Values.Decode(bytes)
                : objectType == typeof(Configuration) ? Configuration.FromProto(Consensus.Proto.Configuration.Parser.ParseFrom(bytes))
                : IsBytes(objectType) ? new ReadOnlyMemory<byte>(bytes)
                : PaxosSerializer.Read(PaxosSerializer.MessageCodec(objectType)!, bytes);
        }

        private static bool IsBytes(Type type) => type == typeof(ReadOnlyMemory<byte>) || type == typeof(ReadOnlyMemory<byte>?);
    }

    /// <summary>
    /// Writes a list that the compiler made for <c>[a, b]</c> as an array: JSON could not read the compiler's own class again.
    /// </summary>
    private sealed class OfCollection : JsonConverter
    {
        public override bool CanRead => false;

        public override bool CanConvert(Type objectType) =>
            objectType is { IsGenericType: true } && objectType.Name.StartsWith("<>z__ReadOnly", StringComparison.Ordinal);

        public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer)
        {
            var items = ((IEnumerable)value!).Cast<object?>().ToArray();
            var array = Array.CreateInstance(value!.GetType().GenericTypeArguments[0], items.Length);
            for (var i = 0; i < items.Length; i++) array.SetValue(items[i], i);
            serializer.Serialize(writer, array);
        }

        public override object ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer) =>
            throw new NotSupportedException();
    }
}
