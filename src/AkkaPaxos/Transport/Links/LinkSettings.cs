using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Links;

/// <summary>Says how messages travel between nodes (<c>akkapaxos.links</c>), and where a node listens for links.</summary>
/// <param name="IsDirect">Whether messages take direct links, and not Akka's remoting alone.</param>
/// <param name="Host">The host that a node listens at.</param>
/// <param name="Port">The port that a node listens at; 0: any free one.</param>
/// <param name="MaxFrameBytes">The largest message between a client and a node.</param>
/// <param name="WaitingBytes">Bytes of messages that may wait for one connection.</param>
/// <param name="TakesOtherPort">Whether any free port will do where <paramref name="Port"/> is taken, as the others are told.</param>
internal sealed record LinkSettings(
    bool IsDirect, string Host, int Port, int MaxFrameBytes, long WaitingBytes, bool TakesOtherPort = false)
{
    private const string Auto = "auto";
    private const string Akka = "akka";
    private const string Direct = "direct";
    private const int AboveRemoting = 1000;
    private const string Tcp = "akka.remote.dot-netty.tcp";

    /// <summary>The value of <c>akkapaxos.links</c>: akka or direct.</summary>
    public string Word => IsDirect ? Direct : Akka;

    /// <summary>Reads the settings.</summary>
    /// <param name="config">The whole configuration of an actor system, with reference.conf behind it.</param>
    /// <param name="ownAddress">The system's Akka address.</param>
    /// <param name="waitingBytes">Bytes of messages that may wait for one connection.</param>
    /// <exception cref="ConfigurationException">Something is wrong; one line that names the key.</exception>
    public static LinkSettings Read(Config config, string ownAddress, long waitingBytes)
    {
        var section = Section.Of(config, "akkapaxos");
        var own = Address.Parse(ownAddress);
        var isDirect = section.Text("links") switch
        {
            Akka => false,
            Direct => true,
            // A system without remoting has no other nodes. Akka's own TLS would not protect direct links.
            Auto => own.Host is not null && !RemotingAddress.HasAkkaTls(config),
            _ => throw section.Wrong("links", "auto, direct or akka"),
        };
        var host = RemotingAddress.BindHost(config, own.Host ?? "");
        var isAuto = section.Text("links-port") == Auto;
        return new LinkSettings(
            isDirect, host, isAuto ? PortBeside(own.Port ?? 0) : section.Whole("links-port", 0, 65535),
            (int)(config.GetByteSize($"{Tcp}.maximum-frame-size") ?? 0), waitingBytes, isAuto);
    }

    // Nodes of one machine mostly have consecutive ports, which this one must not take.
    private static int PortBeside(int remoting) =>
        remoting == 0 ? 0 : remoting + AboveRemoting <= 65535 ? remoting + AboveRemoting : remoting - AboveRemoting;
}
