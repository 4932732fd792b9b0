using System.Runtime.CompilerServices;
using System.Threading.Channels;
using AkkaPaxos.Gateway.Watches;
using AkkaPaxos.Kv;
using AkkaPaxos.Kv.Queues;
using Google.Protobuf;
using Grpc.Core;

namespace AkkaPaxos.Gateway.Services;

/// <summary>
/// The store on behalf of a client who waits for a lock or an election: the service reads, writes and watches keys with the rights of that
/// client.
/// </summary>
internal sealed class StoreForCaller(ServedNode node, WatchHub hub, ServerCallContext context) : IStoreCalls
{
    /// <summary>Runs a method of a service. As with etcd, an error of the store below it has no code of its own.</summary>
    public async Task<T> Serve<T>(Func<StoreForCaller, CancellationToken, Task<T>> method)
    {
        try
        {
            return await method(this, context.CancellationToken);
        }
        catch (KvException e)
        {
            throw Refusal.Of((StatusCode)e.Code, e.Message);
        }
        catch (RpcException e) when (
            e.StatusCode is not (StatusCode.Unavailable or StatusCode.ResourceExhausted or StatusCode.Unauthenticated))
        {
            throw Refusal.Of(StatusCode.Unknown, e.Status.Detail);
        }
        catch (OperationCanceledException) when (hub.Stopping.IsCancellationRequested)
        {
            throw Refusal.Of(StatusCode.Unavailable, "etcdserver: server stopped");
        }
    }

    public Task<T> Ask<T>(Operation op, CancellationToken cancel) where T : class, IMessage, new() => node.Ask<T>(op, context, cancel);

    /// <summary>Watches keys as the client would on a stream of its own, from the response that the watch is created on.</summary>
    /// <exception cref="OperationCanceledException">The client has left, or the node stops serving.</exception>
    public async IAsyncEnumerable<WatchResponse> Watch(WatchCreateRequest request, [EnumeratorCancellation] CancellationToken cancel)
    {
        var responses = Channel.CreateBounded<WatchResponse>(1);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancel, context.CancellationToken, hub.Stopping);
        var stream = new WatchStream(node, hub, response => responses.Writer.WriteAsync(response, ended.Token).AsTask(), context,
            int.MaxValue);
        var sending = Send(stream, responses.Writer, ended.Token);
        try
        {
            await stream.Take(new WatchRequest { CreateRequest = request }, ended.Token);
            await foreach (var response in responses.Reader.ReadAllAsync(ended.Token))
            {
                yield return response;
                if (response.Canceled) yield break;
            }
        }
        finally
        {
            await ended.CancelAsync();
            await sending;
            stream.Leave();
        }
    }

    private static async Task Send(WatchStream stream, ChannelWriter<WatchResponse> responses, CancellationToken cancel)
    {
        try
        {
            await stream.SendAll(cancel);
        }
        catch (Exception e)
        {
            responses.TryComplete(e);
        }
    }
}
