using AkkaPaxos.Kv;
using AkkaPaxos.Kv.Services;
using Google.Protobuf;
using Grpc.Core;

namespace AkkaPaxos.Gateway.Services;

/// <summary>
/// etcd's KV service: ranges, puts, deletions, transactions and compaction. Each is one operation of the store, which
/// <see cref="ServedNode"/> sends through the log if it can write.
/// </summary>
internal sealed class KvService(ServedNode node) : KV.KVBase
{
    public override Task<RangeResponse> Range(RangeRequest request, ServerCallContext context) =>
        Read<RangeResponse>(new RequestOp { RequestRange = request }, context);

    public override Task<PutResponse> Put(PutRequest request, ServerCallContext context) =>
        node.Ask<PutResponse>(new RequestOp { RequestPut = request }, context);

    public override Task<DeleteRangeResponse> DeleteRange(DeleteRangeRequest request, ServerCallContext context) =>
        node.Ask<DeleteRangeResponse>(new RequestOp { RequestDeleteRange = request }, context);

    public override Task<TxnResponse> Txn(TxnRequest request, ServerCallContext context)
    {
        var op = new RequestOp { RequestTxn = request };
        return KvRules.Writes(op) ? node.Ask<TxnResponse>(op, context) : Read<TxnResponse>(op, context);
    }

    public override async Task<CompactionResponse> Compact(CompactionRequest request, ServerCallContext context)
    {
        var response = await node.Ask<CompactionResponse>(new Operation { Compaction = request }, context);
        try
        {
            if (request.Physical) await node.FreeCompacted(context.CancellationToken);
        }
        catch (Node.OverloadedException)
        {
            // This error would tell the client that nothing was executed. The store frees the rest in the background.
        }
        return response;
    }

    private Task<T> Read<T>(RequestOp request, ServerCallContext context) where T : class, IMessage
    {
        var op = node.Limits.Admit(request);
        op.InProcess = true;
        return node.Ask<T>(op, context);
    }
}
