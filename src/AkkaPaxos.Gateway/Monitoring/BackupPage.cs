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
    // Descriptions of the running downloads; null if there is none.
    private string? _backup;
    private string? _export;

    /// <exception cref="RpcException">The backup was refused, or failed before its first byte.</exception>
    public async Task Serve(HttpContext context, AdministeredNode node)
    {
        await node.RequireRoot(new JsonCallContext(context), context.RequestAborted);
        // A node that only routes runs no group.
        var groups = node.Placement is { } placement ? NodeExtension.Of(placement.Node.System).AllGroups : node.Groups;
        if (groups is not [var anyGroup, ..])
            throw Refusal.Of(StatusCode.Unimplemented, "akkapaxos: this gateway does not support backups of groups");
        // Clients would retry an unavailable node.
        if (groups.All(group => group.Settings.Registry.Variant.IsSlotless))
            throw Refusal.Of(StatusCode.FailedPrecondition, $"akkapaxos: {anyGroup.Settings.Registry.WhySlotless}");
        var isExport = context.Request.Query["export"] == "true";
        var download = PlainText.Escape($"{(isExport ? "an export" : "a backup")} to {await node.DescribeCaller(context)}");
        if (Interlocked.CompareExchange(ref Running(isExport), $"{download} (started at {DateTime.UtcNow:u})", null) is { } running)
            throw new OverloadedException($"node {node.Id} is already sending {running}; wait for it, or use another node");
        try
        {
            anyGroup.Node.Logger.Info("node {0} is sending {1}", node.Id, download);
            context.Response.ContentType = "application/octet-stream";
            var writer = new BackupWriter(context.Response.Body, BackupConsistency.Linearizable, context.RequestAborted)
            {
                AllowsPartial = context.Request.Query["partial"] == "true",
            };
            await writer.WriteAsync(anyGroup.Node, [.. context.Request.Query["group"].OfType<string>()]);
        }
        catch (Exception e) when (context.Response.HasStarted)
        {
            if (!context.RequestAborted.IsCancellationRequested) anyGroup.Node.Logger.Warning("{0} was aborted: {1}", download, e.Message);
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
            Volatile.Write(ref Running(isExport), null);
        }
    }

    private ref string? Running(bool isExport) => ref isExport ? ref _export : ref _backup;
}
