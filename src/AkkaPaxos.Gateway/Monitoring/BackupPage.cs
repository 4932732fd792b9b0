using Akka.Event;
using AkkaPaxos.Node;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway.Monitoring;

/// <summary>
/// <c>GET /backup[?group=NAME][&amp;partial=true][&amp;export=true]</c>: streams a <see cref="PaxosBackup"/>. A node sends one at a time,
/// because each keeps overwritten values in memory. Exports count separately, so that a slow one cannot make a scheduled backup fail.
/// </summary>
internal sealed class BackupPage
{
    private int _isSendingBackup;
    private int _isSendingExport;

    /// <exception cref="RpcException">The backup was refused, or failed before its first byte.</exception>
    public async Task Serve(HttpContext context, AdministeredNode node)
    {
        await node.RequireRoot(new JsonCallContext(context), context.RequestAborted);
        // A node that only routes runs no group.
        var groups = node.Placement is { } placement ? NodeExtension.Of(placement.Node.System).AllGroups : node.Groups;
        if (groups is not [var anyGroup, ..])
            throw Refusal.Of(StatusCode.Unimplemented, "akkapaxos: this gateway does not support backups of groups: use /snapshot");
        // Clients would retry an unavailable node.
        if (groups.All(group => group.Settings.Registry.Variant.IsSlotless))
            throw Refusal.Of(StatusCode.FailedPrecondition, $"akkapaxos: {anyGroup.Settings.Registry.WhySlotless}");
        var isExport = context.Request.Query["export"] == "true";
        if (Interlocked.Exchange(ref IsSending(isExport), 1) == 1)
            throw new OverloadedException(
                $"node {node.Id} is already sending {(isExport ? "an export" : "a backup")}; wait for it, or use another node");
        try
        {
            context.Response.ContentType = "application/octet-stream";
            var writer = new BackupWriter(context.Response.Body, BackupConsistency.Linearizable, context.RequestAborted)
            {
                AllowsPartial = context.Request.Query["partial"] == "true",
            };
            await writer.WriteAsync(anyGroup.Node, [.. context.Request.Query["group"].OfType<string>()]);
        }
        catch (Exception e) when (context.Response.HasStarted)
        {
            if (!context.RequestAborted.IsCancellationRequested) anyGroup.Node.Logger.Warning("a backup was aborted: {0}", e.Message);
            context.Abort(); // a response that ends normally would look like a whole backup
        }
        catch (ArgumentException e)
        {
            throw Refusal.Of(StatusCode.NotFound, "akkapaxos: group not found", e.Message);
        }
        catch (BackupException e)
        {
            throw Refusal.Of(e.IsUsageError ? StatusCode.FailedPrecondition : StatusCode.Unavailable, $"akkapaxos: {e.Message}");
        }
        finally
        {
            Volatile.Write(ref IsSending(isExport), 0);
        }
    }

    private ref int IsSending(bool isExport) => ref isExport ? ref _isSendingExport : ref _isSendingBackup;
}
