using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.Serialization;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Hocon;
using AkkaPaxos.Tls;
using Proto = AkkaPaxos.Wire.Proto;

namespace AkkaPaxos.Links;

/// <summary>
/// The direct links of one actor system, which take the protocol's messages past Akka's remoting. A node's hub listens; a client's only
/// connects. A message that comes is handed to its actor on the thread on which it comes.
/// </summary>
internal sealed class LinkHub : IDisposable
{
    // Akka's remoting gives a silent connection as long.
    private static readonly TimeSpan IntroductionPatience = TimeSpan.FromSeconds(5);
    private const long SilenceMilliseconds = 5_000;
    // So many attempts in a row mean that a port is closed, and not that a node is starting.
    private const int ClosedAfter = 5;
    // A member may have, or have had, the highest max-request-bytes. Refusing one of its values would block the log at that slot.
    private const int MaxMemberFrameBytes = 513 << 20;

    private readonly ExtendedActorSystem _system;
    private readonly string _ownAddress;
    private readonly int _ownNode;
    private readonly LinkSettings _settings;
    private readonly ConcurrentDictionary<string, LinkPeer> _nodes = new();
    private readonly ConcurrentDictionary<LinkConnection, byte> _connections = new();
    private readonly CancellationTokenSource _disposed = new();
    private readonly LinkDelivery _delivery;
    private readonly CustomMessages _custom;
    private readonly LinkComplaints _complaints;
    private readonly NodeTls? _tls;
    private readonly Socket? _listener;

    /// <summary>Opens the port of a node; a client has none.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="ownNode">The number of the node that the system runs; 0 for a client.</param>
    /// <param name="settings">The links' settings.</param>
    /// <exception cref="SettingException">
    /// The port cannot be listened at, or the certificate cannot be read; one line that names the key.
    /// </exception>
    public LinkHub(ExtendedActorSystem system, int ownNode, LinkSettings settings)
    {
        (_system, _ownAddress, _ownNode, _settings) = (system, $"{system.Provider.DefaultAddress}", ownNode, settings);
        _delivery = new LinkDelivery(system.Provider);
        _custom = new CustomMessages(system, settings.MaxFrameBytes);
        _complaints = new LinkComplaints(() => Logging.GetLogger(system, typeof(LinkHub)));
        _tls = NodeTls.Of(system);
        if (_tls is null && RemotingAddress.HasAkkaTls(system.Settings.Config))
            throw new SettingException("akka.remote.dot-netty.tcp.enable-ssl",
                "akka.remote.dot-netty.tcp.enable-ssl = on: direct links would not use TLS; remove it and set akkapaxos.tls, "
                    + "which covers both Akka.Remote and direct links");
        if (ownNode == 0) return;
        _listener = Listen(settings);
        Port = ((IPEndPoint)_listener.LocalEndPoint!).Port;
        if (settings.Port != 0 && Port != settings.Port)
            _complaints.Say($"direct links use port {Port}", $"port {settings.Port} is in use, and akkapaxos.links-port is auto");
    }

    /// <summary>Wraps the actor that is asked for a node's port, because its actor system may not run a node yet.</summary>
    public Func<IActorRef, IActorRef> Screen { get; init; } = remote => remote;

    /// <summary>The port that a node listens at; 0 for a client.</summary>
    public int Port { get; }

    /// <summary>Counts what the links have sent.</summary>
    public LinkTraffic Traffic { get; } = new();

    /// <summary>Raised, on any thread, with the Akka address of a node that is probably down.</summary>
    public event Action<string>? PeerLost;

    /// <summary>Raises <see cref="PeerLost"/>, unless this node is the one that is stopping.</summary>
    public void ReportLost(string address)
    {
        if (!_disposed.IsCancellationRequested) PeerLost?.Invoke(address);
    }

    /// <summary>The node at an Akka address, whether or not there is a connection to it.</summary>
    public LinkPeer Node(string address) => _nodes.GetOrAdd(address, at => new LinkPeer(at, _system.Provider, Traffic));

    /// <summary>Begins to take connections. To be called once there are actors to hand messages to.</summary>
    public void Open()
    {
        if (_listener is not null) _ = AcceptAll(_listener);
    }

    /// <summary>Sends a sign of life where nothing else was sent, and closes silent connections. To be called each second.</summary>
    public void Look()
    {
        foreach (var connection in _connections.Keys)
        {
            if (connection.Silence > SilenceMilliseconds) connection.Close($"nothing received for {SilenceMilliseconds / 1000} s");
            else connection.SignOfLife();
        }
    }

    private static Socket Listen(LinkSettings settings)
    {
        try
        {
            return ListeningSocket.At(settings.Host, settings.Port);
        }
        catch (SocketException e) when (settings.TakesOtherPort && e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            return ListeningSocket.At(settings.Host, 0);
        }
        catch (SocketException e)
        {
            throw new SettingException("akkapaxos.links-port",
                $"akkapaxos.links-port = {settings.Port}: cannot listen on {settings.Host}: {e.Message}", e);
        }
    }

    private async Task AcceptAll(Socket listener)
    {
        while (!_disposed.IsCancellationRequested)
        {
            try
            {
                _ = Serve(await ListeningSocket.AcceptPeerAsync(listener, _disposed.Token).ConfigureAwait(false));
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
            catch (Exception e) when (e is SocketException or OutOfMemoryException)
            {
                _complaints.Say("cannot accept a connection on the links port", e.Message);
                // The process has no file descriptor left, and may get one back.
                await Task.Delay(100, CancellationToken.None).ConfigureAwait(false);
            }
        }
    }

    // ---- the side that listens ----

    private async Task Serve(Socket socket)
    {
        var who = "a connection";
        try
        {
            var from = ListeningSocket.ClientAt(socket.RemoteEndPoint);
            who = $"a connection from {from}";
            using var patience = Patience();
            using var connection = await Over(socket, stream => _tls?.Serve(stream, from.Address, patience.Token)).ConfigureAwait(false);
            var hello = await connection.Introduction(Proto.LinkHello.Parser, patience.Token).ConfigureAwait(false);
            who = $"a connection from {hello.From} at {from}";
            var problem = hello.Node == 0 && socket.Handle >= FileDescriptors.OfProcess.ForClients
                ? "too many connections are open; find the leak, or raise the node's limit of open files" : Problem(hello);
            var welcome = new Proto.LinkWelcome { Problem = problem ?? "", TakesCustom = hello.Node != 0 };
            await connection.Introduce(welcome, patience.Token).ConfigureAwait(false);
            if (problem is not null) throw new LinkProtocolException(problem);
            // A client does not listen, so answers go back on the connection that it made.
            var peer = hello.Node != 0 ? Node(hello.From) : new LinkPeer(hello.From, _system.Provider, Traffic);
            if (hello.Node == 0) peer.Connected(connection, connection);
            else if (hello.Port != 0) _system.EventStream.Publish(new LinkOffered(hello.From, hello.Port));
            await Receive(connection, peer, isMember: hello.Node != 0).ConfigureAwait(false);
        }
        catch (Exception e) when (IsOfTheOtherSide(e))
        {
            if (!_disposed.IsCancellationRequested) _complaints.Say($"{who} was closed", Reason(e));
        }
    }

    private string? Problem(Proto.LinkHello hello) =>
        hello.To != _ownAddress ? $"the connection is meant for {hello.To}, but reached {_ownAddress}"
        : !Address.TryParse(hello.From, out var from) || from.Host is null ? $"\"{hello.From}\" is not an address"
        : hello.Node != 0 && !_nodes.ContainsKey(hello.From)
        ? $"node {hello.Node} at {hello.From} is not a member known to node {_ownNode}"
        : null;

    // ---- connecting ----

    /// <summary>
    /// Connects to a node, where nothing is connected to it or being connected. Without success it is to be called again.
    /// </summary>
    /// <param name="peer">The node.</param>
    /// <param name="port">Its port for links.</param>
    /// <param name="isRedial">Whether the link has just ended. A failure then means that the node is lost, and is not logged.</param>
    /// <returns>Whether this call established the link, once that has ended.</returns>
    public async Task<bool> Connect(LinkPeer peer, int port, bool isRedial = false)
    {
        if (!peer.TryBegin()) return false;
        try
        {
            using var small = await Dial(peer, port).ConfigureAwait(false);
            // One connection is enough for a client: its requests may wait for each other.
            using var large = _ownNode == 0 ? small : await Dial(peer, port).ConfigureAwait(false);
            peer.Connected(small, large, _ownNode != 0 ? _custom : null);
            if (_ownNode != 0) _system.EventStream.Publish(new LinkEstablished(peer.Address));
            // A link is whole or not there: where one connection ends, so does the other.
            await Task.WhenAny(new[] { small, large }.Distinct().Select(connection => Receive(connection, peer, isMember: _ownNode != 0)))
                .ConfigureAwait(false);
            return !_disposed.IsCancellationRequested;
        }
        catch (Exception e) when (IsOfTheOtherSide(e))
        {
            if (isRedial) ReportLost(peer.Address);
            // A node that cannot be reached may be down or starting, which is no news. One that refuses this node says why.
            else if (e is not (SocketException or OperationCanceledException))
                _complaints.Say($"a connection to {peer.Address} (links port {port}) was closed", Reason(e));
            // Each attempt follows an answer by remoting, so that node is up.
            else if (!_disposed.IsCancellationRequested && peer.Failed() == ClosedAfter)
                _complaints.Say("falling back to Akka.Remote, which is slower",
                    $"port {port} for direct links to {peer.Address} is unreachable: check whether a firewall blocks it");
            return false;
        }
        finally
        {
            peer.Ended();
        }
    }

    private async Task<LinkConnection> Dial(LinkPeer peer, int port)
    {
        var host = Address.Parse(peer.Address).Host;
        using var patience = Patience();
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        LinkConnection? connection = null;
        try
        {
            await socket.ConnectAsync(host, port, patience.Token).ConfigureAwait(false);
            connection = await Over(socket, stream => _tls?.Connect(stream, host, patience.Token)).ConfigureAwait(false);
            var hello = new Proto.LinkHello { From = _ownAddress, To = peer.Address, Node = _ownNode, Port = Port };
            await connection.Introduce(hello, patience.Token).ConfigureAwait(false);
            var welcome = await connection.Introduction(Proto.LinkWelcome.Parser, patience.Token).ConfigureAwait(false);
            if (welcome.Problem.Length > 0) throw new LinkProtocolException($"rejected by the peer: {welcome.Problem}");
            return connection;
        }
        catch
        {
            connection?.Dispose();
            socket.Dispose();
            throw;
        }
    }

    // ---- both sides ----

    private CancellationTokenSource Patience()
    {
        var patience = CancellationTokenSource.CreateLinkedTokenSource(_disposed.Token);
        patience.CancelAfter(IntroductionPatience);
        return patience;
    }

    private async Task<LinkConnection> Over(Socket socket, Func<Stream, Task<SslStream>?> secure)
    {
        socket.NoDelay = true;
        ListeningSocket.EnableKeepAlive(socket);
        Stream stream = new NetworkStream(socket, ownsSocket: true);
        try
        {
            if (secure(stream) is { } secured) stream = await secured.ConfigureAwait(false);
            return new LinkConnection(stream, _settings.WaitingBytes);
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task Receive(LinkConnection connection, LinkPeer peer, bool isMember)
    {
        _connections.TryAdd(connection, 0);
        try
        {
            var senders = new Dictionary<string, IActorRef>();
            var maxBytes = Math.Max(_settings.MaxFrameBytes, isMember ? MaxMemberFrameBytes : 0);
            var custom = isMember ? _custom : null;
            await connection.Receive(maxBytes, body => _delivery.Deliver(body, peer, senders, custom)).ConfigureAwait(false);
        }
        catch (Exception e) when (IsOfTheOtherSide(e))
        {
            _complaints.Say($"a connection with {peer.Address} was closed", Reason(e));
        }
        finally
        {
            connection.Dispose();
            peer.Disconnected(connection);
            _connections.TryRemove(connection, out _);
        }
    }

    // These failures are the other side's or the network's: the connection ends, and the node goes on.
    private static bool IsOfTheOtherSide(Exception e) =>
        e is LinkProtocolException
            or SerializationException or IOException or SocketException or OperationCanceledException or AuthenticationException
            or ObjectDisposedException;

    private static string Reason(Exception e) =>
        (e is OperationCanceledException ? $"the handshake timed out after {IntroductionPatience.TotalSeconds:0} s" : e.Message)
            .ReplaceLineEndings(" ");

    /// <summary>Closes the port and every connection.</summary>
    public void Dispose()
    {
        _disposed.Cancel();
        _listener?.Dispose();
        foreach (var connection in _connections.Keys) connection.Dispose();
    }
}

/// <summary>Counts the messages that a hub has sent, and those that it has dropped.</summary>
internal sealed class LinkTraffic
{
    private long _messages;
    private long _bytes;
    private long _dropped;

    /// <summary>How many messages were sent.</summary>
    public long Messages => Volatile.Read(ref _messages);

    /// <summary>The bytes of the messages, without the frames around them.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>How many messages were not sent, as too much waited for the same peer.</summary>
    public long DroppedMessages => Volatile.Read(ref _dropped);

    /// <summary>Counts one message that was not sent.</summary>
    public void Dropped() => Interlocked.Increment(ref _dropped);

    /// <summary>Counts one message.</summary>
    public void Sent(int bytes)
    {
        Interlocked.Increment(ref _messages);
        Interlocked.Add(ref _bytes, bytes);
    }
}
