using System.Diagnostics;
using System.Runtime.InteropServices;
using AkkaPaxos.TestKit.Experiments;

namespace AkkaPaxos.Cli;

/// <summary>Records a variant's timeline on real nodes.</summary>
internal static class RealTimeline
{
    // The JIT takes this long for most of its work.
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(1);
    private static readonly int SigStop = OperatingSystem.IsLinux() ? 19 : 17, SigCont = OperatingSystem.IsLinux() ? 18 : 19;

    /// <exception cref="TimeoutException">The cluster elects no leader, or accepts no write.</exception>
    /// <exception cref="InvalidOperationException">A node exits by itself.</exception>
    public static Task<Timeline> RunAsync(
        Experiment variant, ComparisonTransport transport, ComparisonOptions options, TimelinePlan plan, CancellationToken cancel) =>
        RealCluster.RunAsync(variant, transport, options, plan.Faults, async cluster =>
        {
            var clients = options.Clients[0];
            var operation = await cluster.ConnectAsync(cluster.Processes.Nodes, clients, cancel);
            using var endpoints = cluster.Processes.Connect(StatusTimeout);
            var clock = Stopwatch.StartNew();
            var timeline = new Timeline(variant.Name, plan.Length, plan.Interval, () => clock.Elapsed - WarmUp);
            var targets = new FaultTargets(options.Nodes, timeline);
            await Task.WhenAll(
                ClosedLoop.Run(clients, 1, (WarmUp + plan.Length).TotalSeconds,
                    (client, _, stop) => timeline.RecordAsync(() => operation(client, client, stop)), cancel),
                new StatusWatch(endpoints, timeline).RunAsync(cancel),
                InjectAsync());
            // Such a timeline would show a fault that is not marked.
            if (targets.Running.Select(NodeOf).FirstOrDefault(node => !node.IsRunning) is { } failed) throw Exited(failed);
            return timeline;

            LocalNode NodeOf(int id) => cluster.Processes.Nodes[id - 1];

            async Task InjectAsync()
            {
                foreach (var fault in plan.Faults)
                {
                    while (fault.At - timeline.Now is { Ticks: > 0 } wait) await Task.Delay(wait, cancel);
                    var chosen = targets.Record(fault);
                    foreach (var (from, to) in fault.Links(chosen, options.Nodes)) cluster.Network!.CutOneWay(from, to);
                    foreach (var id in chosen) Inject(cluster, fault.Action, NodeOf(id));
                }
            }
        }, cancel);

    private static void Inject(RealCluster cluster, TimedAction action, LocalNode node)
    {
        switch (action)
        {
            case TimedAction.Kill: LocalCluster.Kill(node); break;
            case TimedAction.Stop: node.Child!.RequestStop(); break;
            case TimedAction.Restart:
                LocalCluster.Kill(node); // if it has not finished stopping
                cluster.Processes.Start(node);
                break;
            case TimedAction.Pause: Signal(node, SigStop); break;
            case TimedAction.Resume: Signal(node, SigCont); break;
            case TimedAction.Heal: cluster.Network!.Heal(); break;
        }
    }

    private static void Signal(LocalNode node, int signal)
    {
        if (!node.IsRunning || !node.Process!.Signal((PosixSignal)signal)) throw Exited(node);
    }

    private static InvalidOperationException Exited(LocalNode node) =>
        new($"node {node.Id} exited; see {node.LogFile}: {node.LastLogLine()}");
}
