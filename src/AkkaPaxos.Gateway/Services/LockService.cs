using AkkaPaxos.Gateway.Watches;
using AkkaPaxos.Kv.Queues;
using AkkaPaxos.Kv.Services;
using Grpc.Core;

namespace AkkaPaxos.Gateway.Services;

/// <summary>etcd's Lock service: <see cref="Locks"/> with the rights of who calls.</summary>
internal sealed class LockService(ServedNode node, WatchHub hub) : Kv.Services.Lock.LockBase
{
    public override Task<LockResponse> Lock(LockRequest request, ServerCallContext context)
    {
        ClientConnection.CancelAtOnceOnClose(context);
        return new StoreForCaller(node, hub, context).Serve((store, cancel) => new Locks(store).Lock(request, cancel));
    }

    public override Task<UnlockResponse> Unlock(UnlockRequest request, ServerCallContext context) =>
        new StoreForCaller(node, hub, context).Serve((store, cancel) => new Locks(store).Unlock(request, cancel));
}
