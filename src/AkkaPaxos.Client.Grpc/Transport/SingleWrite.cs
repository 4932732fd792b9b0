using Google.Protobuf;
using Grpc.Core;

namespace AkkaPaxos.Client.Grpc;

/// <summary>
/// Records whether one attempt of a write may have left the process. gRPC serializes a message only once it has a connection, so a write
/// that was never serialized can safely go to another node.
/// </summary>
internal sealed class SingleWrite
{
    private const int Pending = 0, Sent = 1, Withdrawn = 2;

    private int _state;

    public async Task<TResponse> SendAsync<TResponse>(Attempt attempt, string method, IMessage request, MessageParser<TResponse> parser)
        where TResponse : class, IMessage<TResponse>
    {
        var descriptor = new Method<IMessage, TResponse>(MethodType.Unary, "etcdserverpb.KV", method,
            Marshallers.Create<IMessage>(Serialize, _ => throw new NotSupportedException()),
            Marshallers.Create<TResponse>(_ => throw new NotSupportedException(), parser.ParseFrom));
        using var call = attempt.Invoker.AsyncUnaryCall(descriptor, null, attempt.Options, request);
        return await call.ConfigureAwait(false);
    }

    /// <summary>Ensures that the write is never sent; returns false if it is too late for that.</summary>
    public bool TryWithdraw() => Interlocked.CompareExchange(ref _state, Withdrawn, Pending) != Sent;

    private byte[] Serialize(IMessage request) => Interlocked.CompareExchange(ref _state, Sent, Pending) == Withdrawn
        ? throw new OperationCanceledException() : request.ToByteArray();
}
