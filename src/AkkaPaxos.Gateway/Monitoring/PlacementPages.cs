using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway.Monitoring;

/// <summary>The routes of <see cref="PaxosPlacement"/>. The gateway and <c>MapPaxos</c> both serve them.</summary>
internal sealed class PlacementPages(AdministeredNode node, HttpAnswers answers)
{
    private PaxosPlacement Placement => node.Placement ?? throw Refusal.Of(StatusCode.FailedPrecondition,
        $"akkapaxos: node {node.Id} has no placement, because none of its groups has replicas; use the member commands");

    /// <summary>The answer to <c>GET /placement</c>.</summary>
    public async Task<PlacementStatus> GetStatus(CancellationToken cancel) => await Placement.GetStatusAsync(cancel);

    /// <summary><c>POST /placement/drain?node=NODE</c>: starts a drain, and does not wait for it.</summary>
    public Task Drain(HttpContext context) => Change(context, (name, cancel) => Placement.StartDrainAsync(name, cancel));

    /// <summary><c>POST /placement/undrain?node=NODE</c>.</summary>
    public Task Undrain(HttpContext context) => Change(context, (name, cancel) => Placement.UndoDrainAsync(name, cancel));

    private async Task Change(HttpContext context, Func<string, CancellationToken, Task<DrainRecorded>> change)
    {
        if (context.Request.Query["node"] is not [{ Length: > 0 } name])
            throw Refusal.Invalid("akkapaxos: name one node with ?node=ID or ?node=HOST:PORT");
        await node.RequireRoot(new JsonCallContext(context), context.RequestAborted);
        try
        {
            await answers.Answer(context, await change(name, context.RequestAborted), GatewayJson.Default.DrainRecorded);
        }
        catch (DrainRefusedException e)
        {
            throw Refusal.Of(StatusCode.FailedPrecondition, $"akkapaxos: {e.Message}");
        }
    }
}
