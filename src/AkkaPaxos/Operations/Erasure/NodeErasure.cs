using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node.ActivityProto;
using AkkaPaxos.Placement;
using Kind = AkkaPaxos.Node.ActivityProto.ErasureStep.Types.Kind;

namespace AkkaPaxos.Node;

/// <summary>Runs the steps of a <see cref="ClusterErasure"/> on this node. One thread at a time may use it.</summary>
/// <remarks>A request has all that its step needs, so a node that has restarted just runs the step again.</remarks>
/// <param name="node">The node.</param>
/// <param name="sweeperOf">Returns null for a group whose state machine has no sweeper.</param>
internal sealed class NodeErasure(PaxosNode node, Func<GroupRuntime, IStateSweeper?> sweeperOf)
{
    private const long Failed = -1;
    private const string Interrupted = "the node has restarted or the group has moved during the erasure; repeat it";
    private const int RememberedSteps = 16;
    private const int ConcurrentSnapshots = 4;
    private static readonly TimeSpan StepTimeout = TimeSpan.FromHours(1);

    private readonly List<(ulong Id, Task<ErasureProgress> Result)> _steps = [];
    private readonly TurnKeeper _turns = new();

    /// <summary>Starts a step unless it has started, and returns its result if it has ended.</summary>
    public ErasureProgress Poll(ErasureStep step)
    {
        if (step.Kind is Kind.TakeTurn or Kind.EndTurn) return _turns.Answer(step, node.System.Scheduler.MonotonicClock);
        if (_steps.Find(started => started.Id == step.Id).Result is { } result) return result.IsCompleted ? result.Result : new();
        if (_steps.Count == RememberedSteps) _steps.RemoveAt(0);
        _steps.Add((step.Id, Task.Run(() => RunAsync(step))));
        return new();
    }

    // It reports every exception as a finding.
    private async Task<ErasureProgress> RunAsync(ErasureStep step)
    {
        using var timeout = new CancellationTokenSource(StepTimeout);
        using var turns = new SemaphoreSlim(step.Kind == Kind.Vacuum ? 1 : ConcurrentSnapshots);
        var findings = new Findings();
        var options = new ErasureOptions
        {
            Destroyed = step.Destroyed,
            CompactsHistory = step.CompactsHistory,
            DropsRemovedProperties = step.DropsRemovedProperties,
        };
        using var files = new StoreErasure(node, findings, timeout.Token);
        var groups = node.AllGroups.Where(group => group.IsHeld || step.Barriers.ContainsKey(group.Settings.Group))
            .Where(group => group.Settings.Group != ClusterMap.PlacementGroup).ToList();
        var barriers = await Task.WhenAll(groups.Select(RunForGroupAsync)).ConfigureAwait(false);
        try
        {
            if (step.Kind == Kind.Vacuum) await files.VacuumAsync(step.Destroyed).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            findings.Add(Describe(e));
        }
        var progress = new ErasureProgress { IsDone = true, Findings = { findings.All }, HasOtherJournal = files.HasOtherJournal };
        foreach (var (group, barrier) in groups.Zip(barriers)) progress.Barriers[group.Settings.Group] = barrier;
        return progress;

        async Task<long> RunForGroupAsync(GroupRuntime group)
        {
            var ofGroup = new GroupFindings(findings, group.Settings.Group);
            try
            {
                var isKnown = step.Barriers.TryGetValue(group.Settings.Group, out var barrier) || step.Kind == Kind.Drain;
                if (barrier == Failed) return Failed;
                if (!isKnown || !group.IsHeld) throw new ErasureFailedException(Interrupted);
                var erasure = new GroupErasure(group, sweeperOf(group), files, ofGroup, timeout.Token);
                switch (step.Kind)
                {
                    case Kind.Drain: await erasure.DrainAsync().ConfigureAwait(false); break;
                    case Kind.Sweep: return await erasure.SweepAsync(options).ConfigureAwait(false);
                    case Kind.Snapshot: await erasure.SnapshotAsync(turns).ConfigureAwait(false); break;
                    case Kind.Truncate: await erasure.AwaitTruncationAsync(barrier).ConfigureAwait(false); break;
                    case Kind.Vacuum: await erasure.VacuumAsync(barrier, turns).ConfigureAwait(false); break;
                    default: throw new ErasureFailedException($"the node does not know step {step.Kind}; run one release on all nodes");
                }
                return barrier;
            }
            catch (Exception e)
            {
                ofGroup.AddOfNode(group.IsHeld ? Describe(e) : Interrupted);
                return Failed;
            }
        }

        string Describe(Exception failure) => timeout.IsCancellationRequested
            ? $"a step did not end within {Units.Duration(StepTimeout)}; check the node's disk" : failure.OneLine();
    }
}
