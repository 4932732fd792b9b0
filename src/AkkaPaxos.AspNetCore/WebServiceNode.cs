using Akka.Actor;
using AkkaPaxos.Gateway;
using AkkaPaxos.Hocon;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Grpc.Core;

namespace AkkaPaxos.Hosting;

/// <summary>The node of a web service, whose groups may have any state machines.</summary>
/// <param name="system">The node's actor system.</param>
internal sealed class WebServiceNode(ActorSystem system) : AdministeredNode(
    Section.Of(system.Settings.Config.WithFallback(GatewaySettings.DefaultConfig), "akkapaxos.gateway").Duration("request-timeout"))
{
    private readonly IReadOnlyList<Paxos> _all = Paxos.GetAll(system);

    public override int Id => _all[0].Settings.NodeId.Value;

    // A node that was removed from some groups still serves the others.
    public override IReadOnlyList<Paxos> Groups => _all.Where(group => !group.IsRemoved).ToList() is { Count: > 0 } rest ? rest : _all;

    /// <summary>Why the node has stopped, if a restart would heal it; otherwise null.</summary>
    public string? WhyRestartIsNeeded => Groups[0].WhyRestartIsNeeded;

    public override ResponseHeader Header(ResponseHeader? header = null) => new() { MemberId = (ulong)Id };

    // ASP.NET authorization and AdminAccess have checked the caller already.
    public override Task RequireRoot(ServerCallContext context, CancellationToken cancel) => Task.CompletedTask;

    protected override async Task<string?> Problems() =>
        (await Task.WhenAll(Groups.Select(group => group.Status()))).Where(status => status.Problem is not null)
            .Select(status => $"group {status.Group}: {status.Problem}").FirstOrDefault();

    /// <summary>The first group's report, which contains the others. As on the gateway, it is ready only if all of them are.</summary>
    public async Task<NodeReport> Status(CancellationToken cancel)
    {
        var reports = await Reports(cancel);
        return reports.Length == 1 ? reports[0] : reports[0] with
        {
            Groups = reports[1..],
            NotReady = reports[0].NotReady
                ?? reports.Where(r => r.NotReady is not null).Select(r => $"group {r.Group}: {r.NotReady}").FirstOrDefault(),
        };
    }

    /// <summary>Each group's report. A group has no problem only if it is quiescent or a linearizable read has just succeeded.</summary>
    public Task<NodeReport[]> Reports(CancellationToken cancel) => Task.WhenAll(Groups.Select(async group =>
    {
        var report = NodeReport.Of(await group.Status(cancel), group.Settings);
        return report.Problem is null && report.HasReplica && await group.ProbeReadiness(cancel) is { } problem
            ? report with { Problem = problem, NotReady = problem } : report;
    }));
}
