using System.Security.Claims;
using Akka.Actor;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Monitoring;
using AkkaPaxos.Hocon;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Hosting;

/// <summary>The node of a web service, whose groups may have any state machines.</summary>
/// <param name="system">The node's actor system.</param>
internal sealed class WebServiceNode(ActorSystem system) : AdministeredNode(
    Section.Of(system.Settings.Config.WithFallback(GatewaySettings.DefaultConfig), "akkapaxos.gateway").Duration("request-timeout"))
{
    private readonly NodeExtension _extension = NodeExtension.Of(system);

    public override int Id => _extension.Node.Settings.NodeId.Value;

    // A node that was removed from some groups still serves the others.
    public override IReadOnlyList<Paxos> Groups => _extension.AllGroups.All(group => group.Runtime.IsRemoved)
        ? _extension.Groups : [.. _extension.Groups.Where(group => !group.Runtime.IsRemoved)];

    public override PaxosPlacement? Placement => _extension.Placement;

    public MeterOwner MeterOwner => MeterOwner.Of(_extension.Node);

    /// <summary>Why the node has stopped, if a restart would heal it; otherwise null.</summary>
    public string? WhyRestartIsNeeded =>
        (_extension.AllGroups.FirstOrDefault(group => !group.Runtime.IsRemoved) ?? _extension.AllGroups[0]).Runtime.WhyRestartIsNeeded;

    public override ResponseHeader Header(ResponseHeader? header = null) => new() { MemberId = (ulong)Id };

    // ASP.NET authorization and AdminAccess have checked the caller already.
    public override Task RequireRoot(ServerCallContext context, CancellationToken cancel) => Task.CompletedTask;

    public override Task<string> NameCaller(HttpContext context) => Task.FromResult(
        (context.User.Identity?.Name
            ?? context.User.FindFirst(claim => claim.Type is ClaimTypes.NameIdentifier or "sub")?.Value) is { } user
            ? $"user \"{user}\"" : AdminPolicy.IsGiven(context) ? "a caller without a name" : "a holder of the admin token");

    protected override async Task<string?> Problems() =>
        (await Task.WhenAll(Groups.Select(group => group.Status()))).Where(status => status.Problem is not null)
            .Select(status => $"group {status.Group}: {status.Problem}").FirstOrDefault();

    /// <summary>
    /// The report of the first group with a member list, which contains the others. It is ready only if all <see cref="Checks"/> pass.
    /// </summary>
    public async Task<NodeReport> Status(CancellationToken cancel)
    {
        var placed = Task.WhenAll(Groups.Where(group => group.Settings.Placed is not null)
            .Select(async group => NodeReport.Of(await group.Status(cancel), group.Settings)));
        var readiness = await NodeReadiness.ExamineAsync(_extension, cancel);
        var reports = readiness.Groups.Select(ReportOf).ToList();
        NodeReport[] others = [.. reports.Skip(1), .. await placed];
        var first = reports.FirstOrDefault() ?? NodeReport.WithoutGroup(_extension.Node);
        return (first with { Groups = others.Length == 0 ? null : others, NotReady = null }).With(readiness);
    }

    /// <summary>The checks of <c>/readyz</c>: one for each group with a member list, and one for all placed groups.</summary>
    public async Task<IReadOnlyList<Check>> Checks(CancellationToken cancel)
    {
        var readiness = await NodeReadiness.ExamineAsync(_extension, cancel);
        List<Check> checks =
            [.. readiness.Groups.Select(group => new Check(group.Group.Settings.Group, readiness.Excuse is null ? group.Problem : null))];
        if (readiness.Placement is { } placement) checks.Add(new("placement", placement.NotReady));
        return checks;
    }

    // A group has no problem only if it is idle or a linearizable read has just succeeded.
    private static NodeReport ReportOf(NodeReadiness.ListedGroup group)
    {
        var (status, readFailure) = group.Readiness;
        return NodeReport.Of(status with { Problem = status.Problem ?? readFailure }, group.Group.Settings);
    }
}
