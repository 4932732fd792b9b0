using System.Threading.Channels;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace AkkaPaxos.TestKit;

/// <summary>Connects the nodes of one test cluster without sockets, so that parallel tests cannot collide.</summary>
internal sealed class InMemoryNetwork : Setup
{
    private readonly Lock _lock = new();
    private readonly Dictionary<ActorSystem, Endpoint> _endpoints = [];

    private sealed record Endpoint(Address Address, Task<IAssociationEventListener> Listener, List<Connection> Connections);

    /// <summary>Closes the connections of a node, and refuses new ones.</summary>
    public void Disconnect(ActorSystem node)
    {
        lock (_lock)
            if (_endpoints.Remove(node, out var endpoint)) endpoint.Connections.ForEach(connection => connection.Close());
    }

    private void Listen(ActorSystem node, Address address, Task<IAssociationEventListener> listener)
    {
        lock (_lock) _endpoints.Add(node, new Endpoint(address, listener, []));
    }

    private async Task<AssociationHandle> ConnectAsync(ActorSystem node, Address address)
    {
        Endpoint to;
        Connection outbound, inbound;
        lock (_lock)
        {
            if (!_endpoints.TryGetValue(node, out var from) || _endpoints.Values.FirstOrDefault(e => e.Address == address) is not { } found)
                throw new InvalidAssociationException($"{address} is not running");
            (to, outbound, inbound) = (found, new Connection(from.Address, address), new Connection(address, from.Address));
            (outbound.Peer, inbound.Peer) = (inbound, outbound);
            from.Connections.Add(outbound);
            to.Connections.Add(inbound);
        }
        (await to.Listener.ConfigureAwait(false)).Notify(new InboundAssociation(inbound));
        return outbound;
    }

    /// <summary>Replaces Akka.Remote's TCP transport. It finds the network in the actor system's setup.</summary>
    internal sealed class NodeTransport : Transport
    {
        private readonly InMemoryNetwork _network;

        public NodeTransport(ActorSystem system, Config config)
        {
            (System, Config, SchemeIdentifier) = (system, config, "tcp");
            MaximumPayloadBytes = config.GetByteSize("maximum-frame-size") ?? 0;
            _network = system.Settings.Setup.Get<InMemoryNetwork>().Value;
        }

        public override bool IsResponsibleFor(Address remote) => true;

        public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
        {
            var address = new Address(SchemeIdentifier, System.Name, Config.GetString("hostname"), Config.GetInt("port"));
            var listener = new TaskCompletionSource<IAssociationEventListener>(TaskCreationOptions.RunContinuationsAsynchronously);
            _network.Listen(System, address, listener.Task);
            return Task.FromResult((address, listener));
        }

        public override Task<AssociationHandle> Associate(Address remoteAddress) => _network.ConnectAsync(System, remoteAddress);

        public override Task<bool> Shutdown()
        {
            _network.Disconnect(System);
            return Task.FromResult(true);
        }
    }

    private sealed class Connection : AssociationHandle
    {
        private readonly Channel<IHandleEvent> _received = Channel.CreateUnbounded<IHandleEvent>();

        public Connection(Address local, Address remote) : base(local, remote) => _ = DeliverAsync();

        public Connection Peer { get; set; } = null!;

        public override bool Write(ByteString payload) => Peer._received.Writer.TryWrite(new InboundPayload(payload));

        [Obsolete("Use the overload that takes a reason.")]
        public override void Disassociate() => Close();

        public void Close()
        {
            _received.Writer.TryComplete();
            Peer._received.Writer.TryComplete();
        }

        private async Task DeliverAsync()
        {
            var listener = await ReadHandlerSource.Task.ConfigureAwait(false);
            await foreach (var received in _received.Reader.ReadAllAsync().ConfigureAwait(false)) listener.Notify(received);
            listener.Notify(new Disassociated(DisassociateInfo.Shutdown)); // Akka logs any other reason as an error
        }
    }
}
