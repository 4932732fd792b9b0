using System.Collections.Frozen;
using System.Reflection;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Storage;
using Google.Protobuf;

namespace AkkaPaxos.Wire;

/// <summary>
/// Serializes AkkaPaxos messages and journal entries as Protocol Buffers, with a manifest of name and version. The codecs are defined next
/// to the messages and register themselves (<see cref="CodecsAttribute"/>).
/// </summary>
/// <remarks>
/// reference.conf binds <see cref="IPaxosMessage"/>, <see cref="IPaxosRecord"/> and <see cref="INodeMessage"/> to this serializer, so they
/// never use Akka's default JSON serializer, which alters members of type object.
/// </remarks>
internal sealed class PaxosSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system), IEncodesInPlace
{
    private const string AllowJson = "akka.actor.serialization-settings.allow-unregistered-types";
    private const string CustomManifest = "CustomRecord/2";

    private static readonly Codec[] Bare =
        [.. typeof(PaxosSerializer).Assembly.GetCustomAttributes<CodecsAttribute>().SelectMany(folder => folder.All)];
    private static readonly Codec[] Written = [.. Bare.Select(c => typeof(IPaxosRecord).IsAssignableFrom(c.Type) ? new RecordCodec(c) : c)];
    private static readonly FrozenDictionary<Type, Codec> ByType = Written.ToFrozenDictionary(c => c.Type);

    // Where two types share a manifest, the codec of either reads both.
    private static readonly FrozenDictionary<string, Codec> ByManifest =
        Written.DistinctBy(c => c.Manifest).ToFrozenDictionary(c => c.Manifest);
    private static readonly FrozenDictionary<string, Codec>.AlternateLookup<ReadOnlySpan<char>> ByManifestText =
        ByManifest.GetAlternateLookup<ReadOnlySpan<char>>();

    // JSON names the classes to create, so it is read only if the configuration allows JSON, and with the node's type guard.
    private Codec CustomCodec => field ??= system.Settings.Config.GetBoolean(AllowJson)
        ? JsonRecords(system.Serialization.FindSerializerForType(typeof(object)) as RoleJson
            ?? new RoleJson(system, system.Settings.Config.GetConfig("akka.actor.serialization-settings.json")))
        : throw new SerializationException($"a custom role's journal events need {AllowJson} = on");

    private static RecordCodec JsonRecords(RoleJson json) => new(new Codec(typeof(ICustomRecord), CustomManifest,
        record => new WireForm(json.ToBinary(record)), bytes => json.FromBinary(bytes.ToArray(), typeof(ICustomRecord))));

    /// <inheritdoc/>
    /// <exception cref="SerializationException">No codec writes this type.</exception>
    public override string Manifest(object o) => o is ICustomRecord ? CustomManifest : CodecOf(o).Manifest;

    /// <inheritdoc/>
    /// <exception cref="SerializationException">No codec writes this type.</exception>
    public override byte[] ToBinary(object obj) => (obj is ICustomRecord ? CustomCodec : CodecOf(obj)).Write(obj);

    IEncoding IEncodesInPlace.Prepare(object value) => (value is ICustomRecord ? CustomCodec : CodecOf(value)).Prepare(value);

    /// <inheritdoc/>
    /// <exception cref="SerializationException">The manifest is unknown, or the bytes do not match it.</exception>
    public override object FromBinary(byte[] bytes, string manifest) => ((IEncodesInPlace)this).Decode(bytes, manifest);

    object IEncodesInPlace.Decode(ReadOnlySpan<byte> bytes, string manifest) =>
        Read(manifest == CustomManifest ? CustomCodec : CodecOf(manifest), bytes);

    /// <summary>The codec of a type of messages; null where such a message may not cross the wire.</summary>
    internal static Codec? MessageCodec(Type type) =>
        typeof(IPaxosMessage).IsAssignableFrom(type) ? ByType.GetValueOrDefault(type) : null;

    /// <summary>The codec of the messages with a manifest.</summary>
    /// <exception cref="SerializationException">No message that may cross the wire has this manifest.</exception>
    internal static Codec MessageCodec(ReadOnlySpan<char> manifest)
    {
        var codec = CodecOf(manifest);
        return typeof(IPaxosMessage).IsAssignableFrom(codec.Type)
            ? codec
            : throw new SerializationException($"'{manifest}' is not the manifest of a message");
    }

    /// <summary>Reads a built-in journal record without an actor system.</summary>
    /// <exception cref="SerializationException">The manifest is unknown, or the bytes do not match it.</exception>
    internal static object ReadRecord(string manifest, ReadOnlySpan<byte> bytes) => Read(CodecOf(manifest), bytes);

    /// <summary>Reads a message with its codec.</summary>
    /// <exception cref="SerializationException">The bytes are not such a message.</exception>
    internal static object Read(Codec codec, ReadOnlySpan<byte> bytes)
    {
        try
        {
            return codec.Read(bytes);
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or FormatException)
        {
            throw new SerializationException(
                $"{bytes.Length} bytes with the manifest '{codec.Manifest}' cannot be parsed: {e.Message}", e);
        }
    }

    private static Codec CodecOf(ReadOnlySpan<char> manifest) =>
        ByManifestText.TryGetValue(manifest, out var codec)
            ? codec
            : throw new SerializationException(
                $"unknown AkkaPaxos manifest '{manifest}': if a newer version wrote it, upgrade this node");

    private static Codec CodecOf(object o) =>
        ByType.TryGetValue(o.GetType(), out var codec)
            ? codec
            : throw new SerializationException(o is INodeMessage
                ? $"{o.GetType()} is a node-local message ({nameof(INodeMessage)}): it cannot be sent to another node or "
                    + "journaled"
                : $"the AkkaPaxos serializer does not support {o.GetType()}, only built-in messages and records; do not mark a custom type "
                    + $"as {nameof(IPaxosMessage)} or {nameof(IPaxosRecord)}, but bind it to its own serializer: "
                    + "akka.actor.serializers.mine = \"MyApp.MySerializer, MyApp\" and "
                    + "akka.actor.serialization-bindings { \"MyApp.MyMessage, MyApp\" = mine }");
}
