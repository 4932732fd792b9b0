using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Wire;
using Proto = AkkaPaxos.Wire.Proto;

[assembly: Codecs<LinkCodecs>]

namespace AkkaPaxos.Links;

/// <summary>
/// Asks the introduction of a node, over Akka's remoting, for the port of its direct links. The answer is <see cref="LinkAt"/>; a node that
/// has no such port does not answer.
/// </summary>
internal sealed record FindLink : IPaxosMessage
{
    /// <summary>The sender's own port for direct links; 0 if it reports none.</summary>
    internal int Port { get; init; }

    /// <summary>Asks for the node's hello instead. Release 9942fe50 answers as usual, which tells it from a node that is down.</summary>
    internal bool WantsHello { get; init; }
}

/// <summary>
/// Published when a node has reported its port unasked. The link to a node that has just started then need not wait for Akka.Remote, which
/// drops messages for a while after a refused connection.
/// </summary>
internal sealed record LinkOffered(string Address, int Port) : INodeMessage;

/// <summary>Published when a link to the node at this Akka address is established.</summary>
internal sealed record LinkEstablished(string Address) : INodeMessage;

/// <summary>Answers <see cref="FindLink"/>: the node listens at the host of its address.</summary>
/// <param name="Port">The TCP port.</param>
internal sealed record LinkAt(int Port) : IPaxosMessage;

/// <summary>Writes these messages as links.proto has them.</summary>
internal sealed class LinkCodecs : ICodecs
{
    /// <inheritdoc/>
    public static IEnumerable<Codec> All { get; } =
    [
        Codec.Of<FindLink, Proto.FindLink>("FindLink/1",
            m => new() { Port = m.Port, WantsHello = m.WantsHello }, p => new() { Port = p.Port, WantsHello = p.WantsHello }),
        Codec.Of<LinkAt, Proto.LinkAt>("LinkAt/1", m => new() { Port = m.Port }, p => new(p.Port)),
    ];
}
