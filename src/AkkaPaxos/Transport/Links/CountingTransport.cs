using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace AkkaPaxos.Links;

/// <summary>
/// Akka.Remote's TCP transport, which also counts the messages from or to actors below <c>/user</c>, for comparisons of protocols.
/// It counts outbound connections, because nodes send on no others.
/// </summary>
internal sealed class CountingTransport : Transport
{
    /// <summary>The setting that selects this transport.</summary>
    public const string Setting = "akka.remote.dot-netty.tcp.transport-class=\"AkkaPaxos.Links.CountingTransport, AkkaPaxos\"";

    private readonly AkkaTcpTransport _tcp;
    private readonly LinkTraffic _traffic;

    /// <summary>The constructor that Akka calls.</summary>
    public CountingTransport(ActorSystem system, Config config)
    {
        _tcp = new AkkaTcpTransport(system, config);
        _traffic = system.WithExtension<Counters, Counters>().Traffic;
        System = system;
        Config = config;
        SchemeIdentifier = _tcp.SchemeIdentifier;
        MaximumPayloadBytes = _tcp.MaximumPayloadBytes;
    }

    /// <summary>What a system has sent; null if it uses another transport.</summary>
    public static LinkTraffic? TrafficOf(ActorSystem system) => system.GetExtension<Counters>()?.Traffic;

    public override bool IsResponsibleFor(Address remote) => _tcp.IsResponsibleFor(remote);

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen() => _tcp.Listen();

    public override async Task<AssociationHandle> Associate(Address remoteAddress) =>
        new Connection(await _tcp.Associate(remoteAddress).ConfigureAwait(false), _traffic);

    public override Task<bool> Shutdown() => _tcp.Shutdown();

    private sealed class Counters : ExtensionIdProvider<Counters>, IExtension
    {
        public LinkTraffic Traffic { get; } = new();

        public override Counters CreateExtension(ExtendedActorSystem system) => this;
    }

    private sealed class Connection : AssociationHandle
    {
        // Field numbers of Akka.Remote's WireFormats.proto, whose generated classes are internal.
        private const int Payload = 1, Envelope = 2, Recipient = 1, Message = 2, Sender = 4, Bytes = 1;

        private readonly AssociationHandle _tcp;
        private readonly LinkTraffic _traffic;

        public Connection(AssociationHandle tcp, LinkTraffic traffic) : base(tcp.LocalAddress, tcp.RemoteAddress)
        {
            _tcp = tcp;
            _traffic = traffic;
            ReadHandlerSource = tcp.ReadHandlerSource;
        }

        public override bool Write(ByteString payload)
        {
            if (!_tcp.Write(payload)) return false;
            var envelope = Field(Field(payload, Payload), Envelope);
            if (IsUserActor(Field(envelope, Recipient)) || IsUserActor(Field(envelope, Sender)))
                _traffic.Sent(Field(Field(envelope, Message), Bytes).Length);
            return true;
        }

        [Obsolete("Use the overload that takes a reason.")]
        public override void Disassociate() => _tcp.Disassociate("its owner has closed it", Akka.Event.NoLogger.Instance);

        private static bool IsUserActor(ByteString reference) => reference.Span.IndexOf("/user/"u8) >= 0;

        /// <summary>A length-delimited field of a protobuf message; empty if it is absent.</summary>
        private static ByteString Field(ByteString message, int number)
        {
            using var input = message.CreateCodedInput();
            var start = input.Position;
            while (input.ReadTag() is not 0 and var tag)
            {
                if (WireFormat.GetTagFieldNumber(tag) == number)
                {
                    var length = input.ReadLength();
                    return UnsafeByteOperations.UnsafeWrap(message.Memory.Slice((int)(input.Position - start), length));
                }
                input.SkipLastField();
            }
            return ByteString.Empty;
        }
    }
}
