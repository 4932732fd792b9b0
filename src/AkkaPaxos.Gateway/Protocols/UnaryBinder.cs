using Grpc.Core;

namespace AkkaPaxos.Gateway;

/// <summary>A binder that ignores a service's streaming methods.</summary>
internal abstract class UnaryBinder : ServiceBinderBase
{
    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method,
        ServerStreamingServerMethod<TRequest, TResponse>? handler)
    {
    }

    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method,
        DuplexStreamingServerMethod<TRequest, TResponse>? handler)
    {
    }
}
