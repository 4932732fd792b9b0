using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace AkkaPaxos.Testing;

/// <summary>Forwards loopback connections to a port, and can cut them or silently drop their data.</summary>
public sealed class TcpProxy : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly ConcurrentQueue<Socket> _sockets = new();
    private readonly int _target;

    /// <summary>Starts listening on a free port.</summary>
    public TcpProxy(int target)
    {
        _target = target;
        _listener.Start();
        Port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        _ = AcceptAll();
    }

    /// <summary>The port to connect to.</summary>
    public int Port { get; }

    /// <summary>While set, a connection that carries data goes silent permanently, in both directions, but stays open.</summary>
    public bool IsBlackhole { get; set; }

    /// <summary>Closes the open connections. New ones are still accepted.</summary>
    public void Cut()
    {
        while (_sockets.TryDequeue(out var socket)) socket.Dispose();
    }

    /// <summary>Closes the port and all connections.</summary>
    public void Dispose()
    {
        _listener.Dispose();
        Cut();
    }

    private async Task AcceptAll()
    {
        while (true) _ = Serve(await _listener.AcceptSocketAsync());
    }

    private async Task Serve(Socket accepted)
    {
        using var client = accepted;
        using var server = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        client.NoDelay = true;
        _sockets.Enqueue(client);
        await server.ConnectAsync(IPAddress.Loopback, _target);
        var isSilent = false;
        var requests = Forward(client, server);
        await Task.WhenAny(requests, Forward(server, client));
        if (isSilent || IsBlackhole) await requests; // the client does not see the server close either

        async Task Forward(Socket from, Socket to)
        {
            var buffer = new byte[16 << 10];
            while (await from.ReceiveAsync(buffer) is > 0 and var count)
            {
                if (IsBlackhole) isSilent = true;
                if (!isSilent) await to.SendAsync(buffer.AsMemory(0, count));
            }
        }
    }
}
