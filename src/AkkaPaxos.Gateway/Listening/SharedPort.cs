using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Threading.Channels;
using AkkaPaxos.Links;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace AkkaPaxos.Gateway;

/// <summary>
/// One port for HTTP/1.1 and HTTP/2, as etcd's clients expect. Kestrel can tell the two apart only with TLS. Without TLS Kestrel gets two
/// endpoints, and the port hands each connection to one of them by its first bytes (RFC 9113, 3.4). The port also counts the open
/// connections, and can refuse new ones while the open ones go on, which Kestrel cannot.
/// </summary>
/// <param name="sockets">Bound sockets, which listen once Kestrel starts.</param>
/// <param name="silence">A connection that has sent nothing for so long is closed.</param>
/// <param name="limit">Counts and bounds the connections.</param>
internal sealed class SharedPort(List<Socket> sockets, TimeSpan silence, ConnectionLimit limit) : IConnectionListenerFactory
{
    /// <summary>Where Kestrel gets the connections that speak HTTP/1.1.</summary>
    public static readonly EndPoint Http1 = new Half("HTTP/1.1");

    /// <summary>Where Kestrel gets the connections that speak HTTP/2.</summary>
    public static readonly EndPoint Http2 = new Half("HTTP/2");

    /// <summary>Where Kestrel gets the connections that begin with TLS, whatever they speak then.</summary>
    public static readonly EndPoint Tls = new Half("HTTP over TLS");

    /// <summary>Where Kestrel gets all connections of a port that has only HTTP/1.1.</summary>
    public static readonly EndPoint OnlyHttp1 = new Half("only HTTP/1.1");

    private const int Backlog = 512;
    private static readonly TimeSpan AcceptRetry = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource _draining = new();
    private Listener? _http1;
    private Listener? _http2;

    /// <summary>How many connections are open.</summary>
    public int Open => limit.Open;

    /// <summary>Opens the port. Connections wait in the backlog until Kestrel starts.</summary>
    public void Listen() => sockets.ForEach(socket => socket.Listen(Backlog));

    /// <inheritdoc/>
    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var half = new Listener(this, endpoint);
        if (endpoint == Http1) _http1 = half;
        else if (endpoint == Http2) _http2 = half;
        else Accept(connection => Hand(connection, () => ValueTask.FromResult(half)));
        if (_http1 is not null && _http2 is not null) Accept(connection => Sort(connection, _http1, _http2));
        return new(half);
    }

    /// <summary>Refuses new connections from now on.</summary>
    public void Refuse() => sockets.ForEach(socket => socket.Dispose());

    /// <summary>Tells clients over HTTP/2 that their connections end once their requests have been answered.</summary>
    public Task Drain() => _draining.CancelAsync();

    /// <summary>Lets <see cref="Drain"/> end a connection. Kestrel runs this before HTTP/2, and behind TLS.</summary>
    public ConnectionDelegate EndWhenDraining(ConnectionDelegate next) => async connection =>
    {
        if (connection.Features.Get<ITlsApplicationProtocolFeature>() is { } chosen
            && !chosen.ApplicationProtocol.Span.SequenceEqual(SslApplicationProtocol.Http2.Protocol.Span))
        {
            await next(connection);
            return;
        }
        connection.Features.GetRequiredFeature<ClientConnection>().ReadInline();
        var lifetime = connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>();
        var transport = connection.Transport;
        connection.Transport = new KeptOpen(transport);
        using var told = _draining.Token.Register(lifetime.RequestClose);
        await next(connection);
        if (lifetime.ConnectionClosedRequested.IsCancellationRequested) await UntilClientCloses(transport.Input);
    };

    // Kestrel would close a connection right behind its last answer. .NET's client then loses the status of a stream that it has not ended
    // itself, and reports Internal (tests/findings/dotnet-http2-status-lost-at-close.sh). A client that stays is cut off when
    // Kestrel stops.
    private static async Task UntilClientCloses(PipeReader input)
    {
        try
        {
            // Kestrel has cancelled its last read, which may end the first one here.
            for (var isOpen = true; isOpen;)
            {
                var read = await input.ReadAsync();
                input.AdvanceTo(read.Buffer.End);
                isOpen = !read.IsCompleted;
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or InvalidOperationException)
        {
            // The connection is gone.
        }
    }

    private void Accept(Func<ConnectionContext, Task> hand) => sockets.ForEach(socket => _ = Accept(socket, hand));

    private async Task Accept(Socket socket, Func<ConnectionContext, Task> hand)
    {
        while (true)
        {
            try
            {
                _ = Serve(await socket.AcceptAsync(), hand);
            }
            catch (Exception e) when (e is ObjectDisposedException or SocketException { SocketErrorCode: SocketError.OperationAborted })
            {
                return;
            }
            catch (Exception e) when (e is SocketException or OutOfMemoryException)
            {
                await Task.Delay(AcceptRetry); // the process may have no file descriptor left
            }
        }
    }

    private async Task Serve(Socket accepted, Func<ConnectionContext, Task> hand)
    {
        IPAddress? counted = null;
        try
        {
            var client = ListeningSocket.ClientAt(accepted.RemoteEndPoint).Address;
            if (!limit.TryAdd(client, accepted.Handle))
            {
                accepted.Close(timeout: 0);
                return;
            }
            counted = client;
            var connection = new ClientConnection(accepted);
            _ = hand(connection);
            await connection.Receiving;
        }
        catch (SocketException)
        {
            accepted.Dispose(); // the client has already reset it
        }
        finally
        {
            if (counted is not null) limit.Remove(counted);
        }
    }

    private async Task Sort(ConnectionContext connection, Listener http1, Listener http2)
    {
        using var patience = new CancellationTokenSource(silence);
        await Hand(connection, async () => await IsHttp2(connection, patience.Token) ? http2 : http1);
    }

    private static async Task Hand(ConnectionContext connection, Func<ValueTask<Listener>> choose)
    {
        try
        {
            if ((await choose()).Take(connection)) return;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or InvalidOperationException)
        {
            // The connection has sent nothing for too long, or is gone.
        }
        connection.Abort();
        await connection.DisposeAsync();
    }

    // No method of HTTP/1.1 begins with "PRI", as the preface of HTTP/2 does.
    private static async ValueTask<bool> IsHttp2(ConnectionContext connection, CancellationToken cancel)
    {
        var input = connection.Transport.Input;
        while (true)
        {
            var read = await input.ReadAsync(cancel);
            var start = read.Buffer.Slice(0, Math.Min(3, read.Buffer.Length)).ToArray();
            var isSo = "PRI"u8.StartsWith(start);
            var isKnown = !isSo || start.Length == 3 || read.IsCompleted;
            input.AdvanceTo(read.Buffer.Start, isKnown ? read.Buffer.Start : read.Buffer.End);
            if (isKnown) return isSo && start.Length == 3;
        }
    }

    /// <summary>A connection's transport whose input can still be read when Kestrel is done with it.</summary>
    private sealed class KeptOpen(IDuplexPipe transport) : PipeReader, IDuplexPipe
    {
        public PipeReader Input => this;

        public PipeWriter Output => transport.Output;

        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
            transport.Input.ReadAsync(cancellationToken);

        public override bool TryRead(out ReadResult result) => transport.Input.TryRead(out result);

        public override void AdvanceTo(SequencePosition consumed) => transport.Input.AdvanceTo(consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) =>
            transport.Input.AdvanceTo(consumed, examined);

        public override void CancelPendingRead() => transport.Input.CancelPendingRead();

        public override void Complete(Exception? exception = null)
        {
            // The transport completes its input itself, when the connection is disposed of.
        }
    }

    private sealed class Half(string protocol) : EndPoint
    {
        public override string ToString() => protocol;
    }

    /// <summary>One of Kestrel's endpoints: accepts the connections that the port hands to it.</summary>
    private sealed class Listener(SharedPort port, EndPoint endpoint) : IConnectionListener
    {
        private readonly Channel<ConnectionContext> _accepted = Channel.CreateUnbounded<ConnectionContext>();

        public EndPoint EndPoint => endpoint;

        public bool Take(ConnectionContext connection) => _accepted.Writer.TryWrite(connection);

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
            await _accepted.Reader.WaitToReadAsync(cancellationToken) && _accepted.Reader.TryRead(out var connection) ? connection : null;

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            port.Refuse();
            _accepted.Writer.TryComplete();
            return ValueTask.CompletedTask;
        }

        public ValueTask DisposeAsync() => UnbindAsync();
    }
}
