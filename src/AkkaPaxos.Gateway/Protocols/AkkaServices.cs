using Akka.Actor;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;

namespace AkkaPaxos.Gateway;

/// <summary>
/// etcd's services for clients that come by Akka's remoting (AkkaPaxos.Client). They bring the calls that a node alone can answer, such as
/// its status; the store they ask through a session of their own.
/// </summary>
internal sealed class AkkaServices : ReceiveActor
{
    /// <param name="services">etcd's services.</param>
    /// <param name="log">Is given each failure of a service itself, with the method.</param>
    public AkkaServices(EtcdServices services, Action<Exception, string> log)
    {
        var methods = new Methods();
        Kv.Services.Cluster.BindService(methods, services.Cluster);
        Kv.Services.Maintenance.BindService(methods, services.Maintenance);
        Kv.Services.Lease.BindService(methods, services.Lease);
        Kv.Services.Auth.BindService(methods, services.Auth);
        Receive<ServiceCall>(call => Answer(methods, call, log).PipeTo(Sender, Self));
    }

    private static async Task<ServiceAnswer> Answer(Methods methods, ServiceCall call, Action<Exception, string> log)
    {
        try
        {
            if (!methods.ByName.TryGetValue(call.Method, out var method))
                throw Refusal.Of(StatusCode.Unimplemented, $"akkapaxos: method {call.Method} is not available over Akka.Remote");
            return new ServiceAnswer
            {
                Response = (await method(call.Request, new PlainCallContext(call.Method, call.Token, CancellationToken.None)))
                    .ToByteString()
            };
        }
        catch (Exception e)
        {
            var refusal = Refusal.OfAny(e, call.Method, log);
            return new ServiceAnswer { Code = (int)refusal.StatusCode, Message = Refusal.InFull(refusal) };
        }
    }

    // Streams have no methods here: a client watches the store, and renews leases, through its own session.
    private sealed class Methods : UnaryBinder
    {
        public Dictionary<string, Func<ByteString, ServerCallContext, Task<IMessage>>> ByName { get; } = [];

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method,
            UnaryServerMethod<TRequest, TResponse>? handler) =>
            ByName.Add(method.FullName, async (bytes, call) =>
            {
                var request = Activator.CreateInstance<TRequest>();
                try
                {
                    ((IMessage)request).MergeFrom(bytes);
                }
                catch (InvalidProtocolBufferException e)
                {
                    throw Refusal.Invalid($"akkapaxos: invalid request for {method.FullName}: {e.Message}");
                }
                return (IMessage)await handler!(request, call);
            });
    }
}
