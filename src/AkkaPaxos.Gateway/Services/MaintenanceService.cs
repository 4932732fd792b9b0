using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Google.Protobuf;
using Grpc.Core;
using Rpc = AkkaPaxos.Kv.Services;

namespace AkkaPaxos.Gateway.Services;

/// <summary>etcd's Maintenance service: the node's status and hash, alarms, snapshots and the change of the leader.</summary>
internal sealed class MaintenanceService(ServedNode node, GatewaySettings settings) : Rpc.Maintenance.MaintenanceBase
{
    public override async Task<StatusResponse> Status(StatusRequest request, ServerCallContext context)
    {
        var (status, reason) = await node.Examine(context.CancellationToken);
        var size = await Size(context.CancellationToken);
        var response = new StatusResponse
        {
            Header = node.Header(size.Header),
            Version = settings.EtcdVersion,
            StorageVersion = settings.StorageVersion,
            Leader = (ulong)status.Leader,
            RaftTerm = (ulong)node.Backend.Round,
            RaftIndex = (ulong)Math.Max(0, status.SlotIn - 1),
            RaftAppliedIndex = (ulong)Math.Max(0, status.SlotOut - 1),
            DbSize = EtcdSize.Of(size.Bytes),
            DbSizeInUse = EtcdSize.Of(size.BytesInUse),
            DbSizeQuota = node.Backend.Quota,
            DowngradeInfo = new(),
            IsLearner = status.Peers.Any(p => p.Node == status.Node && !p.Votes),
        };
        if (status.Leader == 0) response.Errors.Add("etcdserver: no leader");
        else if (reason is not null) response.Errors.Add($"akkapaxos: {reason}");
        if (size.HasNoSpace) response.Errors.Add($"memberID:{node.Backend.Node} alarm:NOSPACE ");
        return response;
    }

    // A node shows its status even while its store does not answer.
    private async Task<SizeResponse> Size(CancellationToken cancel)
    {
        try
        {
            return await node.AskHere<SizeResponse>(new Operation { Size = new() }, cancel);
        }
        catch (OverloadedException)
        {
            return new SizeResponse();
        }
    }

    // The store's result has no header, and replicas of all releases must have the same result. So the revision is read afterwards.
    public override async Task<AlarmResponse> Alarm(AlarmRequest request, ServerCallContext context)
    {
        var response = await node.Ask<AlarmResponse>(new Operation { Alarm = request }, context);
        response.Header = node.Header((await Size(context.CancellationToken)).Header);
        return response;
    }

    // As with etcd, this needs no majority, and the response is empty.
    public override async Task<DefragmentResponse> Defragment(DefragmentRequest request, ServerCallContext context)
    {
        await node.Authorize(new AuthorizationRequest { Administer = true }, context);
        await node.Examine(context.CancellationToken); // catches up with a compaction that another node has acknowledged
        await node.FreeCompacted(context.CancellationToken);
        return new DefragmentResponse();
    }

    public override async Task<HashResponse> Hash(HashRequest request, ServerCallContext context)
    {
        var hash = await HashKV(new HashKVRequest(), context);
        return new HashResponse { Header = hash.Header, Hash = hash.Hash };
    }

    // The hash is of this node's own state: to compare nodes one asks each of them for the same revision.
    public override Task<HashKVResponse> HashKV(HashKVRequest request, ServerCallContext context) =>
        node.AskHere<HashKVResponse>(new Operation { Hash = request }, context);

    // The snapshot has all writes that were acknowledged before the request: RequireRoot waits for them.
    public override async Task Snapshot(SnapshotRequest request, IServerStreamWriter<SnapshotResponse> responseStream,
        ServerCallContext context)
    {
        var cancel = context.CancellationToken;
        await node.RequireRoot(context, cancel);
        await node.Backend.Snapshot(
            (group, state) => SnapshotDownload.Send(SnapshotForm.Sealed(state.Chunks.Prepend(SnapshotForm.Head(group, state.SlotOut))),
                (piece, deadline) => responseStream.WriteAsync(
                    new SnapshotResponse { Blob = UnsafeByteOperations.UnsafeWrap(piece), Version = settings.StorageVersion }, deadline),
                SnapshotDownload.StallTimeout, cancel),
            cancel);
    }

    // No version is a valid target, so no downgrade is ever in progress.
    public override async Task<DowngradeResponse> Downgrade(DowngradeRequest request, ServerCallContext context)
    {
        await node.Authorize(new AuthorizationRequest { Administer = true }, context);
        throw request.Action == DowngradeRequest.Types.DowngradeAction.Cancel
            ? Refusal.Of(StatusCode.FailedPrecondition, "etcdserver: no inflight downgrade job")
            : Refusal.Of(StatusCode.InvalidArgument, "etcdserver: invalid downgrade target version",
                "AkkaPaxos does not support downgrades; set akkapaxos.gateway.etcd-version to report another version");
    }

    // Any node accepts this request, while etcd's leader alone does.
    public override Task<MoveLeaderResponse> MoveLeader(MoveLeaderRequest request, ServerCallContext context) => node.Within(
        async cancel =>
        {
            await node.Authorize(new AuthorizationRequest { Administer = true }, context);
            await new SelectedGroup(node, context).MoveLeader(request.TargetID, cancel);
            return new MoveLeaderResponse { Header = node.Header() };
        },
        $"node {request.TargetID} has not taken over, but still may; check that it is running and has caught up",
        context.CancellationToken);
}
