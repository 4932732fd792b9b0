using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>What a node does with a role that has ended.</summary>
internal enum AfterEnd
{
    /// <summary>The role starts again after a pause, which grows from failure to failure.</summary>
    StartsAgain,

    /// <summary>
    /// The role starts again at once, as only a write has failed: what is on its disk is good, and others ask for it. It pauses before it
    /// writes.
    /// </summary>
    StartsUnwritten,

    /// <summary>The role stays stopped, as another start would only repeat the failure.</summary>
    StaysStopped,

    /// <summary>
    /// The role stays stopped, as what is on its disk is not what was written, or led to another state than a majority has. With an empty
    /// disk it would run.
    /// </summary>
    NeedsEmptyDisk,

    /// <summary>The replica's state files are damaged. It restarts without them once another node is serving.</summary>
    NeedsRebuild,
}

/// <summary>
/// A role as its node knows it over all its starts: whether the role runs, what keeps it from its work, and what follows when it ends.
/// </summary>
internal sealed class NodeRole(string name)
{
    internal static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(200);
    // A journal that works again is used within this time, and a start in vain costs no more than the attempt.
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(3);
    // A role that has run for this long is well again.
    private static readonly TimeSpan WellAfter = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan SayAgain = TimeSpan.FromMinutes(1);

    private TimeSpan _backoff = MinBackoff;
    private int _starts;
    private DateTimeOffset _startedAt;
    private DateTimeOffset? _journalBadSince;
    private DateTimeOffset _journalSaidAt;

    /// <summary>The role's name in the registry.</summary>
    public string Name { get; } = name;

    public bool IsRunning { get; private set; }

    /// <summary>The name of its latest actor. Each start has a path of its own: see <see cref="RoleRouter"/>.</summary>
    public string ActorName => $"{Name}-{_starts}";

    /// <summary>Whether the role has run before.</summary>
    public bool HasStarted { get; private set; }

    /// <summary>What the role waits for, or why it last failed.</summary>
    public string? Problem { get; set; }

    /// <summary>Why it last failed; null if it never did.</summary>
    public Exception? Cause { get; set; }

    /// <summary>What follows when the role ends.</summary>
    public AfterEnd AfterEnd { get; set; }

    /// <summary>Whether the role must not be started again.</summary>
    public bool IsOver => AfterEnd is AfterEnd.StaysStopped or AfterEnd.NeedsEmptyDisk or AfterEnd.NeedsRebuild;

    /// <summary>What the role says of its journal and snapshots.</summary>
    public StoreWatch Journal { get; private set; } = new();

    /// <summary>Whether the role runs, and has read what it needs from its journal.</summary>
    public bool HasReadJournal => IsRunning && !Journal.IsReading;

    /// <summary>Whether the role has read its journal, and has run for this long without failing.</summary>
    public bool HasRunFor(TimeSpan time, DateTimeOffset now) => HasReadJournal && now - _startedAt >= time;

    /// <summary>What keeps the role from its work now; null where nothing does.</summary>
    public string? ProblemAt(DateTimeOffset now) => IsRunning ? Journal.Problem(now) : Problem;

    public void Run(DateTimeOffset now) => (IsRunning, _startedAt, HasStarted, _starts) = (true, now, true, _starts + 1);

    /// <summary>Forgets the failures of a stopped role, which were about a disk that has been replaced.</summary>
    public void Reset() => (Problem, Cause, AfterEnd, Journal, _backoff, _journalBadSince, HasStarted) =
        (null, null, AfterEnd.StartsAgain, new StoreWatch(), MinBackoff, null, false);

    /// <summary>The role has ended.</summary>
    public void End() => IsRunning = false;

    /// <summary>How long the role pauses now, before it starts again or before it writes.</summary>
    public TimeSpan NextPause(DateTimeOffset now)
    {
        if (now - _startedAt > WellAfter) _backoff = MinBackoff;
        var pause = _backoff;
        _backoff = _backoff * 2 < MaxBackoff ? _backoff * 2 : MaxBackoff;
        return pause;
    }

    /// <summary>Logs how the role's journal does: at the first sign of a problem, each minute while that lasts, and at its end.</summary>
    public void LogJournalProblem(NodeId node, ILoggingAdapter log, DateTimeOffset now)
    {
        if (Journal.Problem(now) is { } problem)
        {
            if (_journalBadSince is not null && now - _journalSaidAt < SayAgain) return;
            _journalBadSince ??= now;
            _journalSaidAt = now;
            log.Error("{0} of node {1}: {2}; it continues with work that needs no write, and retries", Name, node, problem);
        }
        else if (_journalBadSince is { } since)
        {
            _journalBadSince = null;
            log.Info("{0} of node {1}: its storage recovered after {2:0} s", Name, node, (now - since).TotalSeconds);
        }
    }
}
