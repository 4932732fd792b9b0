using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using AkkaPaxos.Hocon;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Links;

/// <summary>
/// Akka's remoting over <see cref="NodeTls"/>, as <c>akka.remote.dot-netty.tcp.transport-class</c>. Akka's own transport has TLS too, but
/// keeps the certificate that it began with; here a certificate can be renewed. Addresses stay those of plain TCP.
/// </summary>
internal sealed class TlsTransport : Transport
{
    private const int AroundAPayload = 1024; // Akka's limit does not count what its own protocol puts around a message

    private readonly NodeTls _tls;
    private readonly LinkComplaints _complaints;
    private readonly ConcurrentDictionary<TlsAssociation, byte> _open = new();
    private readonly CancellationTokenSource _ended = new();
    private readonly TimeSpan _patience;
    private Socket? _listener;

    /// <summary>The constructor that Akka calls.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="config">The section <c>akka.remote.dot-netty.tcp</c>.</param>
    /// <exception cref="SettingException">A certificate cannot be used, or there is none.</exception>
    public TlsTransport(ActorSystem system, Config config)
    {
        (System, Config, SchemeIdentifier) = (system, config, "tcp");
        _tls = NodeTls.Of(system) ?? throw new SettingException("akkapaxos.tls.certificate",
            "akkapaxos.tls.certificate is not set, but akka.remote.dot-netty.tcp.transport-class requires it");
        _complaints = new LinkComplaints(() => Logging.GetLogger(system, typeof(TlsTransport)));
        _patience = config.GetTimeSpan("connection-timeout");
        MaximumPayloadBytes = config.GetByteSize("maximum-frame-size") ?? 128_000;
    }

    /// <inheritdoc/>
    public override bool IsResponsibleFor(Address remote) => true;

    /// <inheritdoc/>
    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        string Text(string key, string otherwise) => Config.GetString(key) is { Length: > 0 } set ? set : otherwise;
        var host = Text("hostname", $"{IPAddress.Any}");
        // On another thread, as it may have to look up a name.
        _listener = await Task.Run(() => ListeningSocket.At(host, Config.GetInt("port"))).ConfigureAwait(false);
        var port = Config.GetInt("public-port") is > 0 and var set ? set : ((IPEndPoint)_listener.LocalEndPoint!).Port;
        var address = new Address(SchemeIdentifier, System.Name, Text("public-hostname", host), port);
        var listener = new TaskCompletionSource<IAssociationEventListener>(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = AcceptAll(_listener, address, listener.Task);
        return (address, listener);
    }

    private async Task AcceptAll(Socket socket, Address own, Task<IAssociationEventListener> listener)
    {
        var events = await listener.ConfigureAwait(false);
        while (!_ended.IsCancellationRequested)
        {
            try
            {
                _ = Serve(await ListeningSocket.AcceptPeerAsync(socket, _ended.Token).ConfigureAwait(false), own, events);
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
            catch (Exception e) when (e is SocketException or OutOfMemoryException)
            {
                _complaints.Say("cannot accept a connection on the peer port", e.Message);
                // The process has no file descriptor left, and may get one back.
                await Task.Delay(100, CancellationToken.None).ConfigureAwait(false);
            }
        }
    }

    private async Task Serve(Socket socket, Address own, IAssociationEventListener events)
    {
        IPEndPoint? from = null;
        try
        {
            from = ListeningSocket.ClientAt(socket.RemoteEndPoint);
            using var patience = Patience();
            var association = await Over(socket, stream => _tls.Serve(stream, from.Address, patience.Token),
                own, new Address(SchemeIdentifier, System.Name, $"{from.Address}", from.Port)).ConfigureAwait(false);
            events.Notify(new InboundAssociation(association));
        }
        catch (Exception e) when (IsOfTheOtherSide(e))
        {
            if (!_ended.IsCancellationRequested)
                _complaints.Say($"a connection from {from?.Address} to the peer port was refused", Reason(e));
        }
    }

    /// <inheritdoc/>
    /// <exception cref="InvalidAssociationException">There is no connection, or the other side is not to be trusted.</exception>
    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            using var patience = Patience();
            await socket.ConnectAsync(remoteAddress.Host, remoteAddress.Port!.Value, patience.Token).ConfigureAwait(false);
            var own = (IPEndPoint)socket.LocalEndPoint!;
            return await Over(
                socket, stream => _tls.Connect(stream, remoteAddress.Host, patience.Token),
                new Address(SchemeIdentifier, System.Name, $"{own.Address}", own.Port), remoteAddress).ConfigureAwait(false);
        }
        catch (Exception e) when (IsOfTheOtherSide(e))
        {
            socket.Dispose();
            throw new InvalidAssociationException(Reason(e)); // Akka logs this as the reason why the node does not answer
        }
    }

    private async Task<TlsAssociation> Over(Socket socket, Func<Stream, Task<SslStream>> secure, Address own, Address remote)
    {
        socket.NoDelay = true;
        var stream = new NetworkStream(socket, ownsSocket: true);
        try
        {
            var association = new TlsAssociation(await secure(stream).ConfigureAwait(false),
                (int)MaximumPayloadBytes + AroundAPayload, own, remote);
            _open.TryAdd(association, 0);
            _ = association.Closed.ContinueWith(_ => _open.TryRemove(association, out var _), TaskScheduler.Default);
            return association;
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private CancellationTokenSource Patience()
    {
        var patience = CancellationTokenSource.CreateLinkedTokenSource(_ended.Token);
        patience.CancelAfter(_patience);
        return patience;
    }

    private static bool IsOfTheOtherSide(Exception e) =>
        e is IOException or SocketException or OperationCanceledException or AuthenticationException or ObjectDisposedException;

    private string Reason(Exception e) =>
        (e is OperationCanceledException ? $"timed out after {_patience.TotalSeconds:0.#} s" : e.Message).ReplaceLineEndings(" ");

    /// <inheritdoc/>
    public override async Task<bool> Shutdown()
    {
        await _ended.CancelAsync().ConfigureAwait(false);
        _listener?.Dispose();
        await Task.WhenAll(_open.Keys.Select(association => association.Close())).ConfigureAwait(false);
        return true;
    }
}
