using Akka.Actor;
using Akka.Event;
using Akka.Serialization;
using AkkaPaxos.Wire;
using Proto = AkkaPaxos.Wire.Proto;

namespace AkkaPaxos.Links;

/// <summary>Encodes the messages of custom roles for direct links, with the serializers that Akka.Remote would use.</summary>
/// <remarks>
/// Links take them only between members and only to a group's actors, so they bypass none of the rules that a host has set for remoting.
/// </remarks>
/// <param name="system">Has the serializers.</param>
/// <param name="maxBytes">Remoting's frame size.</param>
internal sealed class CustomMessages(ExtendedActorSystem system, int maxBytes)
{
    public const string Manifest = "Custom/1";

    private const string Groups = "/user/paxos/";

    /// <summary>Whether a link may take a custom message to the actor with this path.</summary>
    public static bool MayReach(ReadOnlySpan<char> target) => target.StartsWith(Groups);

    /// <summary>Null for a message that is left to remoting, which also reports one that is too large or not serializable.</summary>
    public WireForm? TryEncode(object message)
    {
        if (IsForAkka(message)) return null;
        try
        {
            var form = new WireForm(Serialization.WithTransport(system, () => Serialize(message)));
            return form.Size < maxBytes ? form : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    /// <summary>Delivers a message. One that cannot be read is logged and dropped, and its connection stays open.</summary>
    public void Deliver(ReadOnlySpan<byte> bytes, IActorRef receiver, IActorRef? sender)
    {
        object message;
        try
        {
            var encoded = Proto.CustomMessage.Parser.ParseFrom(bytes);
            message = system.Serialization.Deserialize(encoded.Payload.ToByteArray(), encoded.Serializer, encoded.Manifest);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Logging.GetLogger(system, typeof(LinkHub)).Warning("a message to {0} was dropped: {1}", receiver.Path, e.Message);
            return;
        }
        if (IsForAkka(message)) throw new LinkProtocolException($"{message.GetType().Name} is not a message for a role");
        receiver.Tell(message, sender);
    }

    private static bool IsForAkka(object message) => message is IAutoReceivedMessage or IPossiblyHarmful;

    private Proto.CustomMessage Serialize(object message)
    {
        var serializer = system.Serialization.FindSerializerFor(message);
        return new()
        {
            Serializer = serializer.Identifier,
            Manifest = Serialization.ManifestFor(serializer, message),
            Payload = new ReadOnlyMemory<byte>(serializer.ToBinary(message)).ToProto(),
        };
    }
}
