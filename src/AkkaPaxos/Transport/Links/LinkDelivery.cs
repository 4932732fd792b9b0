using System.IO.Hashing;
using System.Text;
using Akka.Actor;
using AkkaPaxos.Wire;

namespace AkkaPaxos.Links;

/// <summary>Delivers messages that come on links to the actors of this system.</summary>
/// <param name="provider">Finds the actors.</param>
internal sealed class LinkDelivery(IActorRefProvider provider)
{
    private const int Kept = 4_096;
    private const int ShortText = 512;
    // Only users' actors take messages from outside, and the temporary ones that wait for an answer (Ask): not Akka's own actors.
    private const string Users = "/user/";
    private const string Askers = "/temp/";

    // What recent headers resolved to, by their hash. A collision only costs resolving the header again.
    private readonly Route?[] _routes = new Route?[Kept];

    // A route without a codec is for custom messages.
    private sealed record Route(byte[] Header, LinkPeer From, Codec? Codec, IActorRef Receiver, IActorRef? Sender);

    /// <summary>Delivers one message.</summary>
    /// <param name="body">The body of its frame.</param>
    /// <param name="from">The peer that sent it.</param>
    /// <param name="senders">The connection's senders so far, by name. This method adds to them; one thread at a time may call it.</param>
    /// <param name="custom">Null if the peer may not send custom messages.</param>
    /// <exception cref="LinkProtocolException">The body is not that of a message.</exception>
    /// <exception cref="System.Runtime.Serialization.SerializationException">This program does not know the message.</exception>
    public void Deliver(ReadOnlySpan<byte> body, LinkPeer from, Dictionary<string, IActorRef> senders, CustomMessages? custom)
    {
        LinkFrame.Split(body, out var manifest, out var target, out var sender, out var bytes);
        var header = body[..^bytes.Length];
        ref var cached = ref _routes[XxHash3.HashToUInt64(header) % Kept];
        if (cached is not { } route || route.From != from || !header.SequenceEqual(route.Header) || !IsAlive(route.Receiver))
        {
            Span<char> text = stackalloc char[ShortText];
            var isCustom = custom is not null && Text(manifest, text) is CustomMessages.Manifest
                && CustomMessages.MayReach(Text(target, text));
            var codec = isCustom ? null : PaxosSerializer.MessageCodec(Text(manifest, text));
            route = new Route(header.ToArray(), from, codec, Own(Text(target, text)),
                sender.IsEmpty ? ActorRefs.NoSender : Sender(Text(sender, text), from, senders));
            if (header.Length <= ShortText && IsAlive(route.Receiver)) cached = route;
        }
        if (route.Codec is null) custom?.Deliver(bytes, route.Receiver, route.Sender);
        else route.Receiver.Tell(PaxosSerializer.Read(route.Codec, bytes), route.Sender);
    }

    // An actor has terminated before another one can take its name.
#pragma warning disable CS0618 // death watch, the suggested replacement, would report that too late
    private static bool IsAlive(IActorRef actor) => actor is ActorRefWithCell && !((IInternalActorRef)actor).IsTerminated;
#pragma warning restore CS0618

    private static ReadOnlySpan<char> Text(ReadOnlySpan<byte> bytes, Span<char> text) =>
        bytes.Length > text.Length ? Encoding.UTF8.GetString(bytes) : text[..Encoding.UTF8.GetChars(bytes, text)];

    // The path is followed from child to child. Akka's provider would remember the first actor of a name even after its end, and would
    // resolve a path that leads to another system.
    private IActorRef Own(ReadOnlySpan<char> path)
    {
        if (path.StartsWith(Askers)) return provider.TempContainer.GetChild([path[Askers.Length..].ToString()]);
        if (!path.StartsWith(Users))
            throw new LinkProtocolException($"\"{path}\" is not the path of an actor that accepts remote messages");
        IActorRef actor = provider.Guardian;
        var names = path[Users.Length..];
        foreach (var name in names.Split('/'))
            actor = (actor as ActorRefWithCell)?.GetSingleChild(names[name].ToString()) ?? ActorRefs.Nobody;
        return actor;
    }

    private IActorRef Sender(ReadOnlySpan<char> path, LinkPeer from, Dictionary<string, IActorRef> senders)
    {
        if (senders.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(path, out var known)) return known;
        var name = path.ToString();
        var sender = name.StartsWith('/') ? from.Actor(name) : provider.ResolveActorRef(name);
        if (senders.Count >= Kept) senders.Clear();
        senders.Add(name, sender);
        return sender;
    }
}
