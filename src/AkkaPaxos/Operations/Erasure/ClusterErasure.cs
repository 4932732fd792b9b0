using System.Diagnostics;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node.ActivityProto;
using FindingKind = AkkaPaxos.Node.ActivityProto.Finding.Types.Kind;
using Step = AkkaPaxos.Node.ActivityProto.ErasureStep.Types.Kind;

namespace AkkaPaxos.Node;

/// <summary>Leads all nodes through one erasure. A step starts when every node has ended the one before, or has dropped out.</summary>
/// <remarks>
/// <list type="number">
/// <item>Drain: earlier messages and effects complete, with those that they start, so that no later slot quotes them.</item>
/// <item>Sweep: each group removes deleted rows and kept results from its state. The slot after that is its barrier.</item>
/// <item>Snapshot and truncate: the stores delete the slots below the barrier, and earlier snapshots.</item>
/// <item>Vacuum: the stores rewrite their files. That pauses replicas, so the nodes take turns.</item>
/// </list>
/// Invariant: a node counts as erased only if it has completed all steps for all its groups, and has found nothing else.
/// </remarks>
internal sealed class ClusterErasure(PaxosNode node, ErasureOptions options, CancellationToken cancellationToken)
{
    private const int MaxSnapshots = 3;
    private const int MaxUnansweredPolls = 10;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly List<Participant> _nodes = [.. KnownNode.AllOf(node).Select(known => new Participant(known))];
    private readonly Findings _ofGroups = new();
    private bool _hasOtherJournal;

    public async Task<ErasureResult> RunAsync()
    {
        var startedAt = node.System.Scheduler.Now;
        if (node.Placement is { State.IsCurrent: false })
            return new(startedAt, [], ["the node does not know the current placement; check `akkapaxos status`"], []);
        options.Progress?.Report("waiting for pending messages and effects");
        await DrainAsync().ConfigureAwait(false);
        await SweepAndTruncateAsync().ConfigureAwait(false);
        // Akka.Persistence.Sql keeps the last deleted row of a journal. After a second round, that one is from after the first barrier.
        if (_hasOtherJournal) await SweepAndTruncateAsync().ConfigureAwait(false);
        foreach (var (index, participant) in _nodes.Index().Where(turn => !turn.Item.HasDroppedOut))
        {
            options.Progress?.Report($"rewriting the files of {participant.Node.Name} ({index + 1} of {_nodes.Count})");
            Record(participant, await AskAsync(participant, Step.Vacuum).ConfigureAwait(false));
        }
        var result = Summarize(startedAt);
        node.Logger.Info("the data that was deleted before {0:u} is erased on {1} of {2} nodes{3}", startedAt, result.ErasedNodes.Count,
            _nodes.Count, result.IsComplete ? "" : $", with problems: {string.Join("; ", result.Problems)}");
        return result;
    }

    private Task<ErasureProgress?[]> AskAllAsync(Step step) => Task.WhenAll(_nodes.Select(participant => AskAsync(participant, step)));

    // Repeats the step until all groups are quiet together, which those of a busy service never are.
    private async Task DrainAsync()
    {
        var waited = Stopwatch.StartNew();
        ErasureProgress?[] round;
        do round = await AskAllAsync(Step.Drain).ConfigureAwait(false);
        while (waited.Elapsed < node.Settings.Groups[0].CallTimeout && HasOnlyNotes([.. round.SelectMany(one => one?.Findings ?? [])]));
        Record(round);

        static bool HasOnlyNotes(List<Finding> findings) => findings.Count > 0 && findings.TrueForAll(f => f.Kind == FindingKind.Note);
    }

    private async Task SweepAndTruncateAsync()
    {
        options.Progress?.Report("removing deleted data from the state");
        Record(await AskAllAsync(Step.Sweep).ConfigureAwait(false));
        options.Progress?.Report("saving snapshots and truncating the logs");
        // Under load a truncated slot may follow a needed one in the journal. The next snapshot covers both.
        var snapshots = 0;
        ErasureProgress?[] round;
        do
        {
            Record(await AskAllAsync(Step.Snapshot).ConfigureAwait(false));
            round = await AskAllAsync(Step.Truncate).ConfigureAwait(false);
        }
        while (++snapshots < MaxSnapshots && round.Any(progress => progress?.Findings.Count > 0));
        Record(round);
    }

    private void Record(ErasureProgress?[] round)
    {
        foreach (var (participant, progress) in _nodes.Zip(round)) Record(participant, progress);
    }

    private void Record(Participant participant, ErasureProgress? progress)
    {
        if (progress is null) return;
        participant.Barriers = progress.Barriers;
        _hasOtherJournal |= progress.HasOtherJournal;
        foreach (var finding in progress.Findings) (finding.Kind == FindingKind.Node ? participant.Findings : _ofGroups).Add(finding);
    }

    // Returns null if the node has dropped out.
    private async Task<ErasureProgress?> AskAsync(Participant participant, Step step)
    {
        var request = new ActivityProto.Request
        {
            Erasure = new()
            {
                Id = (ulong)Random.Shared.NextInt64(),
                Kind = step,
                Barriers = { participant.Barriers },
                Destroyed = { options.Destroyed },
                CompactsHistory = options.CompactsHistory,
                DropsRemovedProperties = options.DropsRemovedProperties,
            },
        };
        for (var unanswered = 0; !participant.HasDroppedOut; await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false))
        {
            var answer = await participant.Node.AskAsync(node, request, cancellationToken).ConfigureAwait(false);
            if (answer is { Erasure.IsDone: true }) return answer.Erasure;
            unanswered = answer?.Erasure is null ? unanswered + 1 : 0;
            if (unanswered == MaxUnansweredPolls) DropUnreachable(participant);
        }
        return null;
    }

    private void DropUnreachable(Participant participant)
    {
        if (IsDrained(participant.Node.Id))
            participant.DropOut("it is drained and down, so its files were not rewritten; destroy its disk", FindingKind.Note);
        else if (options.Destroyed.Contains(participant.Node.Name))
            participant.DropOut("--destroyed has no effect, because the cluster still has this node; remove it, or with placement "
                + "repeat after akkapaxos.placement.repair-after");
        else participant.DropOut("it is down or unreachable; repeat once it is back");
    }

    // Whether the node has confirmed that it deleted all its replicas. It will not return, but the placement lists it until repair-after.
    private bool IsDrained(NodeId id) => node.Placement?.State.Map is { } map
        && map.Nodes.GetValueOrDefault(id) is { IsDraining: true }
        && !map.Groups.Values.Any(group => group.Involves(id))
        && !node.Settings.FixedGroups.Any(group => group.Membership.Latest.Members.Any(member => member.Id == id));

    private ErasureResult Summarize(DateTimeOffset startedAt)
    {
        foreach (var joined in KnownNode.AllOf(node).Where(known => !_nodes.Exists(participant => participant.Node.Id == known.Id)))
        {
            _nodes.Add(new Participant(joined));
            _nodes[^1].DropOut("it has joined during the erasure; repeat it");
        }
        var ofNodes = _nodes.SelectMany(participant => participant.Findings.All,
            (participant, finding) => (finding.Kind, Text: $"{participant.Node.Name}: {Findings.Describe(finding)}"));
        var isNote = ofNodes.Concat(_ofGroups.All.Select(finding => (finding.Kind, Text: Findings.Describe(finding))))
            .ToLookup(line => line.Kind == FindingKind.Note, line => line.Text);
        return new(startedAt, [.. _nodes.Where(participant => participant.Findings.All is []).Select(participant => participant.Node.Name)],
            [.. isNote[false]], [.. isNote[true]]);
    }

    private sealed class Participant(KnownNode node)
    {
        public KnownNode Node => node;

        public Findings Findings { get; } = new();

        public IDictionary<string, long> Barriers { get; set; } = new Dictionary<string, long>();

        public bool HasDroppedOut { get; private set; }

        public void DropOut(string why, FindingKind kind = FindingKind.Node)
        {
            Findings.Add(new Finding { Kind = kind, Text = why });
            HasDroppedOut = true;
        }
    }
}
