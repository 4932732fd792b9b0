using Akka.Actor;
using Akka.Persistence;

namespace AkkaPaxos.Node;

/// <summary>Checks that no other process has made a later <see cref="JournalClaim"/>. Two containers share no file to lock.</summary>
/// <remarks>
/// Of two writes with one sequence number the journal fails one, and that role recovers again. Invariant: a recovery completes only if the
/// claim is still the latest afterwards, so no role continues from a successor's entries. Reads and snapshots do not conflict like that, so
/// the claim is also polled, and a successor waits for <see cref="Lease"/>.
/// </remarks>
/// <param name="claims">The sequence number of each claim, by persistence id.</param>
/// <param name="send">Calls the journal, outside any generation.</param>
/// <param name="clock">The node's clock.</param>
/// <param name="superseded">Is called if there is a later claim. No check completes after that.</param>
internal sealed class ClaimFence(IReadOnlyDictionary<string, long> claims, Action<StoreRequest, Action<StoreResult>> send,
    ITimeProvider clock, Action superseded)
{
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(3);

    private readonly Queue<Action<Exception?>> _awaitingLease = [];
    private readonly Queue<Action<Exception?>> _awaitingCheck = [];
    private TimeSpan? _confirmedAt;
    private bool _isChecking;

    /// <summary>Runs actions in order, each once a recent check has passed, or with the failure of a check.</summary>
    public void WithLease(Action<Exception?> action)
    {
        if (clock.MonotonicClock - _confirmedAt < Lease)
        {
            action(null);
            return;
        }
        _awaitingLease.Enqueue(action);
        Check();
    }

    /// <summary>Runs an action after a check that has not begun yet, with its failure if it has one.</summary>
    public void AfterCheck(Action<Exception?> action)
    {
        _awaitingCheck.Enqueue(action);
        Check();
    }

    public void Check()
    {
        if (_isChecking) return;
        _isChecking = true;
        var round = new Round(clock.MonotonicClock, _awaitingLease.Count, _awaitingCheck.Count);
        var results = new List<StoreResult>();
        foreach (var (id, number) in claims)
            send(StoreRequest.Read(new(StoreKind.Journal, id), number + 1, long.MaxValue, maxEntries: 0), result =>
            {
                results.Add(result);
                if (results.Count == claims.Count) OnChecked(round, results);
            });
    }

    private void OnChecked(Round round, List<StoreResult> results)
    {
        if (results.Exists(HasLaterClaim))
        {
            _confirmedAt = null;
            superseded();
            return;
        }
        var failure = results.Find(result => result.Failure is not null)?.Failure;
        if (failure is null) _confirmedAt = round.StartedAt;
        var leased = clock.MonotonicClock - _confirmedAt < Lease ? _awaitingLease.Count : round.AwaitingLease;
        for (var i = 0; i < leased; i++) _awaitingLease.Dequeue()(failure);
        for (var i = 0; i < round.AwaitingCheck; i++) _awaitingCheck.Dequeue()(failure);
        _isChecking = false;
        if (_awaitingLease.Count + _awaitingCheck.Count > 0) Check();
    }

    private bool HasLaterClaim(StoreResult result) =>
        result.Replies is [{ Message: RecoverySuccess end }] && end.HighestSequenceNr > claims[result.Request.Key.PersistenceId];

    /// <summary>One check, and how many actions were waiting when it began.</summary>
    private sealed record Round(TimeSpan StartedAt, int AwaitingLease, int AwaitingCheck);
}
