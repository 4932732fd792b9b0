using Grpc.Core;

namespace AkkaPaxos.Client.Grpc;

/// <summary>One try of a request at one node.</summary>
/// <param name="Invoker">The channel to the node.</param>
/// <param name="Headers">The request's metadata.</param>
/// <param name="Cancellation">Cancelled when the attempt times out, or the caller gives up.</param>
internal readonly record struct Attempt(CallInvoker Invoker, Metadata Headers, CancellationToken Cancellation)
{
    public CallOptions Options => new(Headers, cancellationToken: Cancellation);

    /// <summary>Sends the first request of a stream, and returns the first response.</summary>
    public async Task<TResponse> ExchangeAsync<TRequest, TResponse>(AsyncDuplexStreamingCall<TRequest, TResponse> stream, TRequest request)
    {
        try
        {
            await stream.RequestStream.WriteAsync(request, Cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is RpcException or InvalidOperationException or IOException)
        {
            // The stream has ended, and reading it reports why.
        }
        return await stream.ResponseStream.MoveNext(Cancellation).ConfigureAwait(false) ? stream.ResponseStream.Current
            : throw new RpcException(new Status(StatusCode.Unavailable, "the node closed the stream"));
    }
}
