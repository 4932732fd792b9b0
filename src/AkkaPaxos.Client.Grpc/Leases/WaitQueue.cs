using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using AkkaPaxos.Kv;
using Grpc.Core;
using static AkkaPaxos.Kv.Compare.Types;
using static AkkaPaxos.Kv.RangeRequest.Types;

namespace AkkaPaxos.Client.Grpc;

/// <summary>A key in a <see cref="WaitQueue"/>, the revision that created it, and its lease.</summary>
internal sealed record Ticket(string Key, long Revision, StoreLease Lease)
{
    public StoreCondition Exists => StoreCondition.CreateRevision(Key, Revision);
}

/// <summary>
/// The holder and the waiters of a lock or an election. Each has a key <c>NAME/LEASE</c>, as with etcd's clients, and the oldest key wins.
/// Each acquisition has its own lease: revoking it removes the key, and rejects a delayed request that would create it.
/// </summary>
internal sealed class WaitQueue
{
    // Timers cannot wait much longer, so a longer timeout is infinite.
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(49);

    // A healthy cluster removes the key in this time, so that the caller's next attempt does not find it. Otherwise that happens later.
    private static readonly TimeSpan MaxLeavingTime = TimeSpan.FromMilliseconds(250);

    private readonly Failover _nodes;
    private readonly string _prefix;

    public WaitQueue(Failover nodes, string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        (_nodes, _prefix) = (nodes, $"{name}/");
    }

    /// <summary>Waits to be first; null if others are still ahead after the timeout.</summary>
    /// <exception cref="StoreException">The cluster did not report in time whether others are ahead.</exception>
    public async Task<Ticket?> AcquireAsync(
        ReadOnlyMemory<byte> value, TimeSpan timeToLive, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (timeout != Timeout.InfiniteTimeSpan) ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        var isLimited = timeout != Timeout.InfiniteTimeSpan && timeout <= MaxTimeout;
        var (startedAt, isContended) = (Stopwatch.GetTimestamp(), false);
        // Even a zero timeout must acquire a free lock, so the timeout applies exactly only once another key is known to be ahead.
        var answerTimeout = timeout > _nodes.MinAnswerTime ? timeout : _nodes.MinAnswerTime;
        using var giveUp = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        if (isLimited) giveUp.CancelAfter(answerTimeout);
        try
        {
            return await QueueAsync(value, timeToLive, OnContended, giveUp.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return isContended ? null : throw new StoreException(StatusCode.Unavailable, $"the lock \"{_prefix[..^1]}\" was not acquired: "
                + $"no node served it within {answerTimeout.TotalSeconds:0.###} s; check the endpoints and the cluster");
        }

        void OnContended()
        {
            isContended = true;
            if (!isLimited) return;
            if (timeout - Stopwatch.GetElapsedTime(startedAt) is { Ticks: > 0 } left) giveUp.CancelAfter(left);
            else giveUp.Cancel();
        }
    }

    public async Task<StoreEntry?> GetFirstAsync(CancellationToken cancellationToken) =>
        First((await _nodes.ReadAllAsync(KeySpan.Prefix(_prefix), cancellationToken).ConfigureAwait(false)).Entries);

    /// <summary>Returns the first entry or null, now and whenever it changes.</summary>
    public async IAsyncEnumerable<StoreEntry?> ObserveAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (long? reported = null; ;)
        {
            var range = await _nodes.ReadAllAsync(KeySpan.Prefix(_prefix), cancellationToken).ConfigureAwait(false);
            var entries = range.Entries.ToDictionary(entry => entry.Key);
            if (HasChanged(out var first)) yield return first;
            var batches = _nodes.WatchAsync(KeySpan.Prefix(_prefix), range.Revision + 1, cancellationToken)
                .GetAsyncEnumerator(cancellationToken);
            await using var disposal = batches.ConfigureAwait(false);
            while (await MoveNextUnlessCompactedAsync(batches).ConfigureAwait(false))
                foreach (var revision in batches.Current.GroupBy(change => change.Revision))
                {
                    foreach (var change in revision)
                    {
                        if (change.Entry is null) entries.Remove(change.Key);
                        else entries[change.Key] = change.Entry;
                    }
                    if (HasChanged(out first)) yield return first;
                }

            bool HasChanged(out StoreEntry? current)
            {
                current = First(entries.Values);
                var previous = reported;
                reported = current?.ModRevision ?? 0;
                return reported != previous;
            }
        }
    }

    private static async Task<bool> MoveNextUnlessCompactedAsync(IAsyncEnumerator<IReadOnlyList<StoreChange>> batches)
    {
        try
        {
            return await batches.MoveNextAsync().ConfigureAwait(false);
        }
        catch (RevisionCompactedException)
        {
            return false;
        }
    }

    private StoreEntry? First(IEnumerable<StoreEntry> entries) => entries.Where(IsMember).MinBy(entry => entry.CreateRevision);

    // Ordinary keys and the keys of the lock "a/b" also have the prefix of the lock "a". A member is named after its lease: in hexadecimal,
    // which Go writes with a sign, or in decimal by the elections of Node.js's etcd3.
    private bool IsMember(StoreEntry? entry)
    {
        if (entry is not { LeaseId: not 0 and var lease }) return false;
        var name = entry.Key[_prefix.Length..].TrimStart('0');
        return name.Equals($"{lease:x}", StringComparison.OrdinalIgnoreCase) || (lease < 0 && name == $"-{unchecked(-lease):x}")
            || name == lease.ToString(CultureInfo.InvariantCulture);
    }

    private async Task<Ticket> QueueAsync(
        ReadOnlyMemory<byte> value, TimeSpan timeToLive, Action onContended, CancellationToken cancellationToken)
    {
        while (true)
        {
            var lease = new StoreLease(_nodes, await _nodes.GrantAsync(timeToLive, cancellationToken).ConfigureAwait(false));
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, lease.Ended);
            Ticket? held = null;
            try
            {
                var ticket = await EnterAsync(lease, value, stop.Token).ConfigureAwait(false);
                var revision = await WaitAsync(ticket, onContended, stop.Token).ConfigureAwait(false);
                lease.LostToken.ThrowIfCancellationRequested();
                _ = MonitorAsync(ticket, revision);
                return held = ticket;
            }
            catch (Exception e) when (e is OperationCanceledException or StoreException { StatusCode: StatusCode.NotFound })
            {
                // A waiter that lost its lease or its key joins the queue again.
                cancellationToken.ThrowIfCancellationRequested();
            }
            finally
            {
                if (held is null) await lease.RevokeAsync(MaxLeavingTime).ConfigureAwait(false);
            }
        }
    }

    private async Task<Ticket> EnterAsync(StoreLease lease, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        var key = $"{_prefix}{lease.Id:x}";
        var enter = new StoreTransaction
        {
            If = [StoreCondition.Missing(key)],
            Then = [StoreOperation.Put(key, value, lease.Id)],
            Else = [StoreOperation.Get(key)],
        };
        var entered = StoreTransactionResult.From(
            await _nodes.IdempotentTxnAsync(enter.ToRequest(), cancellationToken).ConfigureAwait(false));
        return new(key, entered.Succeeded ? entered.Revision : entered.Entries[0].CreateRevision, lease);
    }

    /// <summary>Returns a revision at which the ticket was first.</summary>
    private async Task<long> WaitAsync(Ticket ticket, Action onContended, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (predecessor, revision) = await FindPredecessorAsync(ticket, cancellationToken).ConfigureAwait(false);
            if (predecessor is null) return revision;
            onContended();
            await WaitForDepartureAsync(predecessor, revision, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<(string? Key, long Revision)> FindPredecessorAsync(Ticket ticket, CancellationToken cancellationToken)
    {
        var keys = KeySpan.Prefix(_prefix);
        // Others ignore a key that was detached from its lease, so it must not win.
        var isAttached = new Compare { Key = ticket.Exists.Compare.Key, Target = CompareTarget.Lease, Lease = ticket.Lease.Id };
        for (var limit = 1L; ; limit *= 16)
        {
            var older = new RangeRequest
            {
                Key = keys.Key,
                RangeEnd = keys.End,
                MaxCreateRevision = ticket.Revision - 1,
                SortTarget = SortTarget.Create,
                SortOrder = SortOrder.Descend,
                KeysOnly = true,
                Limit = limit,
            };
            var read = await _nodes.IdempotentTxnAsync(
                new() { Compare = { ticket.Exists.Compare, isAttached }, Success = { new RequestOp { RequestRange = older } } },
                cancellationToken).ConfigureAwait(false);
            if (!read.Succeeded) throw new StoreException(StatusCode.NotFound, $"the key {ticket.Key} was deleted");
            var found = read.Responses[0].ResponseRange;
            var predecessor = found.Kvs.Select(StoreEntry.From).FirstOrDefault(IsMember)?.Key;
            if (predecessor is not null || !found.More) return (predecessor, read.Header.Revision);
        }
    }

    /// <summary>Returns when the key leaves the queue after a revision, or when a compaction hides whether it did.</summary>
    private async Task WaitForDepartureAsync(string key, long revision, CancellationToken cancellationToken)
    {
        try
        {
            await foreach (var changes in _nodes.WatchAsync(KeySpan.Single(key), revision + 1, cancellationToken).ConfigureAwait(false))
                if (changes.Any(change => !IsMember(change.Entry))) return;
        }
        catch (RevisionCompactedException)
        {
            // The caller reads the key again.
        }
    }

    // Renewals succeed even if the key is gone, so the holder also watches its key.
    private async Task MonitorAsync(Ticket ticket, long revision)
    {
        var (key, lease) = (KeySpan.Single(ticket.Key), ticket.Lease);
        var deleted = $"the key {ticket.Key} was deleted, or its lease was revoked";
        while (!lease.Ended.IsCancellationRequested)
        {
            try
            {
                await foreach (var changes in _nodes.WatchAsync(key, revision + 1, lease.Ended).ConfigureAwait(false))
                    if (changes.Any(change => change.Entry?.LeaseId != lease.Id)) lease.Lose(deleted);
            }
            catch (StoreException e) when (e is RevisionCompactedException or { StatusCode: StatusCode.Unavailable })
            {
                await RereadAsync().ConfigureAwait(false);
            }
            catch (Exception e)
            {
                lease.Lose(e.Message);
            }
        }

        async Task RereadAsync()
        {
            try
            {
                var read = await _nodes.ReadAllAsync(key, lease.Ended).ConfigureAwait(false);
                if (read.Entries is not [var own] || (own.CreateRevision, own.LeaseId) != (ticket.Revision, lease.Id)) lease.Lose(deleted);
                revision = read.Revision;
            }
            catch (Exception e)
            {
                // While no node is available, the lease's clock decides.
                if (e is not StoreException { StatusCode: StatusCode.Unavailable }) lease.Lose(e.Message);
            }
        }
    }
}
