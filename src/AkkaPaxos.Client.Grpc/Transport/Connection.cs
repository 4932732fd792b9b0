using System.Diagnostics;
using Grpc.Core;
using Grpc.Net.Client;

namespace AkkaPaxos.Client.Grpc;

/// <summary>
/// A channel to one node. It counts its users: after a failover it stays open for the requests in flight, and then closes, which makes
/// its watches resume at the next node.
/// </summary>
internal sealed class Connection
{
    private static readonly TimeSpan PingInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Recently = TimeSpan.FromSeconds(2);

    private readonly GrpcChannel _channel;
    private int _users = 1; // the client itself, until it fails over
    private long _answeredAt;

    public Connection(ClientSettings settings, int index)
    {
        Index = index;
        Endpoint = settings.Endpoints[index].GetLeftPart(UriPartial.Authority);
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            ConnectTimeout = settings.RequestTimeout,
            EnableMultipleHttp2Connections = true,
            KeepAlivePingDelay = PingInterval,
            KeepAlivePingTimeout = PingInterval,
            ConnectCallback = settings.Tls is { } tls ? tls.ConnectAsync : null,
        };
        // With an HttpClient, the channel adds no connection management or backoff of its own.
        _channel = GrpcChannel.ForAddress(Endpoint, new GrpcChannelOptions
        {
            HttpClient = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan },
            DisposeHttpClient = true,
            MaxReceiveMessageSize = null,
        });
        Invoker = _channel.CreateCallInvoker();
    }

    /// <summary>The position in the list of endpoints.</summary>
    public int Index { get; }

    public string Endpoint { get; }

    public CallInvoker Invoker { get; }

    public bool HasAnsweredRecently => Volatile.Read(ref _answeredAt) is not 0 and var at && Stopwatch.GetElapsedTime(at) < Recently;

    public void RecordAnswer() => Volatile.Write(ref _answeredAt, Stopwatch.GetTimestamp());

    public void AddUser() => Interlocked.Increment(ref _users);

    public void RemoveUser()
    {
        if (Interlocked.Decrement(ref _users) == 0) _channel.Dispose();
    }
}
