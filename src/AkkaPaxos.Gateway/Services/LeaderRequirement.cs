using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway;

/// <summary>
/// etcd's <c>hasleader</c> metadata (<c>WithRequireLeader</c>), with which a client asks a node that has no leader to fail its calls, so
/// that it can move to another node. New calls are refused first. Open streams are cancelled later, because resuming them costs more.
/// </summary>
/// <remarks>The node is sampled in the background, so a call at a node with a leader only reads one field.</remarks>
internal sealed class LeaderRequirement(IKvBackend backend) : IDisposable
{
    /// <summary>Samples without a leader before calls are refused. An election or a transfer is shorter, and only delays calls.</summary>
    public const int SamplesUntilRefusal = 5;

    /// <summary>Samples without a leader before streams are cancelled: three seconds, as with etcd's default election timeout.</summary>
    public const int SamplesUntilCancellation = 13;

    private const string Key = "hasleader";
    private const string Text = "etcdserver: no leader";
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly PeriodicTimer _timer = new(Interval);
    private volatile CancellationTokenSource _streams = new();
    private volatile int _samplesWithoutLeader;

    /// <summary>The error for a call that requires a leader.</summary>
    public static RpcException NoLeader() => Refusal.Of(StatusCode.Unavailable, Text);

    /// <summary>Starts sampling.</summary>
    public void Start() => _ = SampleUntilDisposed();

    /// <summary>Whether a call requires a leader and the node has had none for longer than an election takes.</summary>
    public bool IsUnmetFor(HttpRequest request) => _samplesWithoutLeader >= SamplesUntilRefusal && (GrpcServices.IsFor(request)
        ? request.Headers[Key] is ["true", ..]
        : request.Headers[$"Grpc-Metadata-{Key}"] is ["true", ..]
            && request.Path.Value?.StartsWith("/v3", StringComparison.Ordinal) == true);

    /// <summary>Refuses a call, unless a leader has been elected since the last sample.</summary>
    /// <param name="context">The call.</param>
    /// <param name="serve">Serves the call if there is a leader.</param>
    /// <exception cref="RpcException">The call is refused, and came as JSON.</exception>
    public async Task RefuseOrServe(HttpContext context, Func<HttpContext, Task> serve)
    {
        if (await AskNode() == true)
        {
            await serve(context);
            return;
        }
        if (!GrpcServices.IsFor(context.Request)) throw NoLeader();
        context.Response.ContentType = "application/grpc";
        context.Response.Headers.GrpcStatus = $"{StatusCode.Unavailable:D}";
        context.Response.Headers.GrpcMessage = Text;
    }

    /// <summary>A token that is cancelled when a stream must end with <see cref="NoLeader"/>; never, if it requires no leader.</summary>
    public CancellationToken LostFor(ServerCallContext stream) =>
        stream.RequestHeaders.GetValue(Key) == "true" ? _streams.Token : CancellationToken.None;

    /// <summary>Takes one sample.</summary>
    public async Task Sample()
    {
        if (await AskNode() is not { } hasLeader) return;
        _samplesWithoutLeader = hasLeader ? 0 : Math.Min(_samplesWithoutLeader + 1, SamplesUntilCancellation);
        if (_samplesWithoutLeader < SamplesUntilCancellation) return;
        var open = _streams;
        _streams = new();
        await open.CancelAsync();
    }

    /// <summary>Stops sampling.</summary>
    public void Dispose() => _timer.Dispose();

    private async Task SampleUntilDisposed()
    {
        while (await _timer.WaitForNextTickAsync())
        {
            await Sample();
            if (_samplesWithoutLeader > 0 || backend.Woken is not { IsCompleted: false } woken) continue;
            try
            {
                _timer.Period = Timeout.InfiniteTimeSpan;
                await woken;
                _timer.Period = Interval;
            }
            catch (ObjectDisposedException)
            {
                return;
            }
        }
    }

    private async Task<bool?> AskNode()
    {
        try
        {
            return await backend.HasLeader();
        }
        catch (Exception)
        {
            return false; // a node that has stopped or failed reports the cause itself
        }
    }
}
