using AkkaPaxos.Kv;
using AkkaPaxos.Kv.Services;
using Google.Protobuf;
using Grpc.Core;

namespace AkkaPaxos.Client.Grpc;

/// <summary>
/// Sends requests to one node, and moves to the next when that node fails, is silent or has no leader. A write is repeated only if it
/// certainly had no effect.
/// </summary>
internal sealed class Failover(ClientSettings settings) : IDisposable
{
    /// <summary>How long a node may be silent before the next is tried. It doubles after each round, so slow reads complete.</summary>
    public static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The pause after a failure, before the same node is tried again.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private static readonly RangeRequest Probe = new() { Key = ByteString.CopyFromUtf8("health"), CountOnly = true };

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _disposed = new();
    private readonly Credentials _credentials = new(settings.Login);
    private Connection _current = new(settings, 0);

    public CancellationToken Disposed => _disposed.Token;

    /// <summary>The time to allow for a few requests: enough to leave one silent node, and more with a long request timeout.</summary>
    public TimeSpan MinAnswerTime { get; } = TimeSpan.FromSeconds(Math.Max(3, settings.RequestTimeout.TotalSeconds / 5));

    /// <summary>Makes a request that may be executed more than once.</summary>
    public Task<T> RetryAsync<T>(string name, Func<Attempt, Task<T>> send, CancellationToken cancellationToken) =>
        RetryAsync(name, send, AttemptTimeout, cancellationToken);

    /// <inheritdoc cref="RetryAsync{T}(string, Func{Attempt, Task{T}}, CancellationToken)"/>
    public Task<T> RetryAsync<T>(string name, Func<Attempt, Task<T>> send, TimeSpan attemptTimeout, CancellationToken cancellationToken) =>
        CallAsync(name, (attempt, _) => send(attempt), isWrite: false, attemptTimeout, cancellationToken);

    /// <summary>Calls a method of the KV service at most once.</summary>
    public Task<T> WriteAsync<T>(string method, IMessage request, MessageParser<T> parser, CancellationToken cancellationToken)
        where T : class, IMessage<T> =>
        CallAsync(method, (attempt, write) => write.SendAsync(attempt, method, request, parser), isWrite: true, AttemptTimeout,
            cancellationToken);

    public void Dispose()
    {
        lock (_lock)
        {
            if (_disposed.IsCancellationRequested) return;
            _ = _disposed.CancelAsync();
        }
        _current.RemoveUser();
    }

    private async Task<T> CallAsync<T>(
        string name, Func<Attempt, SingleWrite, Task<T>> send, bool isWrite, TimeSpan attemptTimeout, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Disposed);
        deadline.CancelAfter(settings.RequestTimeout);
        SortedDictionary<int, string> causes = [];
        for (var attempts = 1; !deadline.IsCancellationRequested; attempts++)
        {
            var connection = UseConnection();
            var write = new SingleWrite();
            Metadata? headers = null;
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token);
            timeout.CancelAfter(attemptTimeout);
            try
            {
                headers = await _credentials.GetHeadersAsync(connection.Invoker, timeout.Token).ConfigureAwait(false);
                var attempt = new Attempt(connection.Invoker, headers, timeout.Token);
                if (isWrite && !connection.HasAnsweredRecently) await ProbeAsync(attempt).ConfigureAwait(false);
                // A write cannot move to another node once it is sent, so it gets all the remaining time.
                var response = await send(isWrite ? attempt with { Cancellation = deadline.Token } : attempt, write).ConfigureAwait(false);
                connection.RecordAnswer();
                return response;
            }
            catch (Exception e) when (e is RpcException or OperationCanceledException)
            {
                var isUnsent = write.TryWithdraw();
                cancellationToken.ThrowIfCancellationRequested();
                var error = e is RpcException rpc && !(rpc.StatusCode == StatusCode.Cancelled && timeout.IsCancellationRequested) ? rpc
                    : new RpcException(new Status(StatusCode.DeadlineExceeded, "no response"));
                if (error.IsTransient())
                {
                    MoveOnFrom(connection);
                    if (!isUnsent && !error.IsRefusal()) throw OutcomeUnknown(name, connection, error);
                    attemptTimeout *= error.StatusCode == StatusCode.DeadlineExceeded ? Math.Pow(2, 1.0 / settings.Endpoints.Count) : 1;
                }
                else if (!error.RequiresLogin() || headers is null || !_credentials.TryDiscard(headers))
                    throw new StoreException(error.StatusCode, $"{name} was rejected by {connection.Endpoint}: {error.Describe()}", error);
                // An attempt that the deadline cut short says less than an earlier one.
                if (!deadline.IsCancellationRequested || !causes.ContainsKey(connection.Index))
                    causes[connection.Index] = $"{connection.Endpoint}: {error.Describe()}";
            }
            finally
            {
                connection.RemoveUser();
            }
            if (attempts % settings.Endpoints.Count == 0)
                await Task.Delay(Pause, deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        cancellationToken.ThrowIfCancellationRequested();
        ObjectDisposedException.ThrowIf(Disposed.IsCancellationRequested, typeof(PaxosGrpcClient));
        throw new StoreException(StatusCode.Unavailable, $"{name} failed: no node served it within "
            + $"{settings.RequestTimeout.TotalSeconds:0.###} s ({string.Join("; ", causes.Values)}); {Advice()}");
    }

    // A node rejects a client's certificate only after the handshake, by closing the connection without a reason.
    private string Advice() => settings.Endpoints.All(endpoint => endpoint.Scheme == "http") ? "check the endpoints and the cluster"
        : settings.Tls?.ReloadFailure is { } failure ? $"the previous certificates remain in use, so correct {failure}"
        : "check the endpoints and the cluster, and that the nodes accept CertificateFile with its intermediates (see their logs)";

    // A write to a dead or isolated node would have an unknown outcome. A read finds that out first, and can fail over.
    private static async Task ProbeAsync(Attempt attempt)
    {
        try
        {
            await new KV.KVClient(attempt.Invoker).RangeAsync(Probe, attempt.Options).ConfigureAwait(false);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.PermissionDenied)
        {
            // The node has answered.
        }
    }

    private static StoreException OutcomeUnknown(string name, Connection connection, RpcException error) =>
        new(StatusCode.Unavailable, $"{name} may or may not have been applied at {connection.Endpoint} ({error.Describe()}): read the "
            + "keys before you repeat it", error)
        {
            IsOutcomeUnknown = true,
        };

    private Connection UseConnection()
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(Disposed.IsCancellationRequested, typeof(PaxosGrpcClient));
            _current.AddUser();
            return _current;
        }
    }

    // Even a single endpoint gets a new connection: the old one may be dead, or a load balancer may choose another node.
    private void MoveOnFrom(Connection failed)
    {
        lock (_lock)
        {
            if (_current != failed || Disposed.IsCancellationRequested) return;
            _current = new Connection(settings, (failed.Index + 1) % settings.Endpoints.Count);
        }
        failed.RemoveUser();
    }
}
