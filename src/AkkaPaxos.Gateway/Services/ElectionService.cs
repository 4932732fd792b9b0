using AkkaPaxos.Gateway.Watches;
using AkkaPaxos.Kv.Queues;
using AkkaPaxos.Kv.Services;
using Grpc.Core;

namespace AkkaPaxos.Gateway.Services;

/// <summary>etcd's Election service: <see cref="Elections"/> with the rights of who calls.</summary>
internal sealed class ElectionService(ServedNode node, WatchHub hub) : Election.ElectionBase
{
    public override Task<CampaignResponse> Campaign(CampaignRequest request, ServerCallContext context)
    {
        ClientConnection.CancelAtOnceOnClose(context);
        return Serve(context, (elections, cancel) => elections.Campaign(request, cancel));
    }

    public override Task<ProclaimResponse> Proclaim(ProclaimRequest request, ServerCallContext context) =>
        Serve(context, (elections, cancel) => elections.Proclaim(request, cancel));

    public override Task<LeaderResponse> Leader(LeaderRequest request, ServerCallContext context) =>
        Serve(context, (elections, cancel) => elections.Leader(request, cancel));

    public override Task Observe(LeaderRequest request, IServerStreamWriter<LeaderResponse> responseStream, ServerCallContext context) =>
        Serve<object?>(context, async (elections, cancel) =>
    {
        var leaderLost = node.Leader.LostFor(context);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancel, leaderLost);
        try
        {
            await foreach (var leader in elections.Observe(request, ended.Token)) await responseStream.WriteAsync(leader, cancel);
        }
        catch (OperationCanceledException) when (leaderLost.IsCancellationRequested)
        {
            throw LeaderRequirement.NoLeader();
        }
        return null;
    });

    public override Task<ResignResponse> Resign(ResignRequest request, ServerCallContext context) =>
        Serve(context, (elections, cancel) => elections.Resign(request, cancel));

    private Task<T> Serve<T>(ServerCallContext context, Func<Elections, CancellationToken, Task<T>> method) =>
        new StoreForCaller(node, hub, context).Serve((store, cancel) => method(new Elections(store), cancel));
}
