using System.Diagnostics.Metrics;
using System.Text.Json;

namespace AkkaPaxos.Node;

/// <summary>
/// A node's instruments for monitoring systems: those of a <see cref="Meter"/> by the name <see cref="Name"/>, with the tags <c>node</c>
/// and <c>group</c>. They cost nothing while nobody listens, and at most one <see cref="Paxos.Status"/> a second while somebody does.
/// </summary>
internal sealed class PaxosMeter : IDisposable
{
    /// <summary>What OpenTelemetry's <c>AddMeter</c> takes.</summary>
    public const string Name = "AkkaPaxos";

    /// <summary>
    /// The buckets of every histogram in seconds, doubling from 0.125 ms to 4.096 s. OpenTelemetry's default buckets suit milliseconds: the
    /// first positive bound is 5.
    /// </summary>
    public static readonly InstrumentAdvice<double> SecondsAdvice = new()
    {
        HistogramBucketBoundaries = [.. Enumerable.Range(0, 16).Select(doublings => 0.000_125 * (1 << doublings))],
    };

    private readonly Meter _meter;

    public PaxosMeter(Paxos paxos)
    {
        _meter = new Meter(Name, null, [new("node", paxos.Settings.NodeId.Value), new("group", paxos.Settings.Group)]);
        var status = new CachedReading<NodeStatus>(paxos.Status, isAvailable: () => paxos.IsHeld);
        Gauge("akkapaxos.problem", null,
            "1 if the node cannot serve: a role is not running, no leader is known, or too few members are reachable",
            s => s.Problem is null ? 0 : 1);
        Gauge("akkapaxos.leader", null, "the id of the leader as seen by this node; 0 if there is none", s => s.Leader.Value);
        Gauge("akkapaxos.ballot.round", null, "the round of the highest known ballot; increases with each leader change",
            s => s.Ballot.Round);
        Gauge("akkapaxos.members", "{node}", "members, including learners", s => s.Peers.Count);
        Gauge("akkapaxos.members.reachable", "{node}", "members that responded in the last two seconds, including this node",
            s => s.Peers.Count(p => p.IsReachable));
        Gauge("akkapaxos.slots.pending", "{slot}", "slots proposed but not yet executed", s => Math.Max(0, s.SlotIn - s.SlotOut));
        Gauge("akkapaxos.slots.behind", "{slot}", "slots that another node has executed but this node has not",
            s => Math.Max(0, s.Peers.Max(p => p.SlotOut) - s.SlotOut));
        Gauge("akkapaxos.slots.unsaved", "{slot}", "slots executed but not yet in a snapshot on disk",
            s => Math.Max(0, s.SlotOut - s.SnapshotSlot));
        Counter("akkapaxos.slots.executed", "{slot}", "log slots executed", s => Math.Max(0, s.SlotOut - 1));
        Counter("akkapaxos.journal.commits", "{commit}",
            "journal syncs; reported only with akkapaxos.journal = log", _ => paxos.JournalCommits.Count);
        var syncs = _meter.CreateHistogram<double>("akkapaxos.journal.sync.duration", "s",
            "duration of journal syncs; reported only with akkapaxos.journal = log", advice: SecondsAdvice);
        paxos.JournalCommits.Timed ??= took => syncs.Record(took.TotalSeconds);
        Counter("akkapaxos.links.messages", "{message}", "messages sent to other nodes over direct links", _ => paxos.Traffic?.Messages);
        Counter("akkapaxos.links.sent", "By", "bytes sent to other nodes over direct links", _ => paxos.Traffic?.Bytes);
        Counter("akkapaxos.links.dropped", "{message}", "messages dropped because the send queue for a node was full",
            _ => paxos.Traffic?.DroppedMessages);
        _meter.CreateObservableGauge("akkapaxos.links.waiting", () => status.MeasureEach("to",
                s => paxos.Traffic is null ? [] : s.Peers.Where(p => p.NodeId != s.NodeId).Select(p => ($"{p.NodeId}", paxos.Waiting(p)))),
            "By", "bytes queued for another node on a direct link");
        _meter.CreateObservableGauge("akkapaxos.queue.length", () => status.MeasureEach("queue", s => s.Queues),
            null, "items queued on this node: waiting commands, undecided proposals, pending journal writes");
        _meter.CreateObservableCounter("akkapaxos.votes.dropped", () => status.MeasureEach("reason",
                s => s.Dropped.Select(d => (JsonNamingPolicy.SnakeCaseLower.ConvertName($"{d.Why}"), d.Count))),
            "{vote}", "votes that were requested but not cast, or not counted");

        void Gauge(string name, string? unit, string description, Func<NodeStatus, long?> read) =>
            _meter.CreateObservableGauge(name, () => status.Measure(read), unit, description);

        void Counter(string name, string unit, string description, Func<NodeStatus, long?> read) =>
            _meter.CreateObservableCounter(name, () => status.Measure(read), unit, description);
    }

    public void Dispose() => _meter.Dispose();
}

/// <summary>
/// An answer that several observable instruments share. An instrument must have its value at once, so the answer is kept for a second, and
/// all instruments that are read together speak of the same moment.
/// </summary>
/// <param name="ask">
/// Asks for the answer. It has three seconds, as a node's status takes two at most; whoever reads the instruments waits for it.
/// </param>
/// <param name="isAvailable">Whether there is anything to measure now; null if there always is.</param>
internal sealed class CachedReading<T>(Func<CancellationToken, Task<T>> ask, Func<bool>? isAvailable = null) where T : class
{
    private const long KeptMilliseconds = 1_000;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private T? _answer;
    private long? _answeredAt;

    /// <summary>An instrument's measurement; none where there is no answer, or nothing in it.</summary>
    public IEnumerable<Measurement<long>> Measure(Func<T, long?> read) =>
        Latest() is { } answer && read(answer) is { } value ? [new Measurement<long>(value)] : [];

    /// <summary>An instrument's measurements, one for each value of a tag; none where there is no answer.</summary>
    public IEnumerable<Measurement<long>> MeasureEach(string tag, Func<T, IEnumerable<(string Of, long Value)>> read) =>
        Latest() is { } answer
            ? read(answer).Select(m => new Measurement<long>(m.Value, new KeyValuePair<string, object?>(tag, m.Of))) : [];

    private T? Latest()
    {
        if (isAvailable?.Invoke() == false) return null;
        lock (_lock)
        {
            if (Environment.TickCount64 - _answeredAt < KeptMilliseconds) return _answer;
            _answer = Task.Run(Ask).GetAwaiter().GetResult();
            _answeredAt = Environment.TickCount64;
            return _answer;
        }
    }

    private async Task<T?> Ask()
    {
        using var limit = new CancellationTokenSource(Patience);
        try
        {
            return await ask(limit.Token).ConfigureAwait(false);
        }
        catch (Exception)
        {
            return null; // The node cannot answer now, and akkapaxos.problem says so.
        }
    }
}
