using AkkaPaxos.Gateway.Watches;
using AkkaPaxos.Kv;
using Grpc.Core;
using Rpc = AkkaPaxos.Kv.Services;

namespace AkkaPaxos.Gateway.Services;

/// <summary>
/// etcd's Watch service: each stream of a client is a <see cref="WatchStream"/>, which <see cref="WatchHub"/> gives the store's changes.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="hub">Gives the changes to all streams.</param>
/// <param name="fragmentBytes">Bytes of events beyond which a response is divided, if the watch asked for <c>fragment</c>.</param>
/// <param name="quiet">After so long without events a watch with <c>progress_notify</c> gets a progress notification.</param>
internal sealed class WatchService(ServedNode node, WatchHub hub, int fragmentBytes, TimeSpan quiet) : Rpc.Watch.WatchBase
{
    public override async Task Watch(IAsyncStreamReader<WatchRequest> requestStream, IServerStreamWriter<WatchResponse> responseStream,
        ServerCallContext context)
    {
        var leaderLost = node.Leader.LostFor(context);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, hub.Stopping, leaderLost);
        var stream = new WatchStream(node, hub, responseStream.WriteAsync, context, fragmentBytes)
        {
            // JSON is written at once, as some clients take each chunk of HTTP/1.1 for a message.
            WriteInPieces = context is PlainCallContext ? null
                : response => new LargeResponse(context.GetHttpContext(), context.CancellationToken).SendWatchMessage(response),
        };
        await using var progress = new Timer(_ => stream.TellQuiet(), null, quiet, quiet);
        var receiving = Receive(requestStream, stream, ended.Token);
        try
        {
            await stream.SendAll(ended.Token);
        }
        catch (OperationCanceledException) when (hub.Stopping.IsCancellationRequested)
        {
            throw Refusal.Of(StatusCode.Unavailable, "etcdserver: server stopped");
        }
        catch (OperationCanceledException) when (leaderLost.IsCancellationRequested)
        {
            throw LeaderRequirement.NoLeader();
        }
        finally
        {
            await ended.CancelAsync();
            await receiving;
            stream.Leave();
        }
    }

    // A client that closes its side of the stream still gets events.
    private static async Task Receive(IAsyncStreamReader<WatchRequest> requests, WatchStream stream, CancellationToken cancel)
    {
        try
        {
            while (await requests.MoveNext(cancel)) await stream.Take(requests.Current, cancel);
        }
        catch (Exception e)
        {
            stream.End(e);
        }
    }
}
