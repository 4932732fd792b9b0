using Akka.Configuration;
using AkkaPaxos.Kv.Upkeep;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using Google.Protobuf;
using static AkkaPaxos.Kv.Operation;

namespace AkkaPaxos.Kv;

/// <summary>
/// The key-value state machine, with the etcd v3 data model. The store's revision increases by one with each request that writes. Each key
/// records its create revision, last modified revision and number of writes. Clients can read a key at any revision since the last
/// compaction.
/// </summary>
public sealed class KvStateMachine
    : IStateMachine, IHasRevision, ILoadsInBulk, IReadsInOneStep, IRejectsOperations, IRetainsOperations, ITestedSnapshots, IWithUpkeep
{
    // Until a command asks for history some nodes may run a release without it. Nobody reads the changes then, and few are kept.
    private const int ChangesKeptUnread = 10_000;
    // Each command tidies up more than commands add, and so little that no client notices.
    private const int ChangesTidiedByCommand = 10;
    private const int ChangesTidiedByQuery = 100;
    // A read that scans more keys runs in the background. This many take well under a millisecond.
    private const int KeysAtOnce = 1000;
    // The gateway encodes a response of up to 2 MiB at once. It holds a larger one for as long as its client takes.
    private const int MinLentBytes = 1 << 20;

    private static readonly byte[] OldAuthorityAnswer = new Result { Error = KvErrors.OldAuthority() }.ToByteArray();

    private readonly Keyspace _keys;
    private readonly LeaseTable _leases = new();
    private readonly AccessControl _access = new();
    private readonly AlarmTable _alarms = new();
    private readonly StoreHistory _history;
    private readonly KeyRequests _keyRequests;
    private readonly LeaseRequests _leaseRequests;
    private bool _isLastRetried;

    /// <summary>An empty store.</summary>
    public KvStateMachine() : this(new Keyspace(), revision: 1, hasHistory: false, CancellationToken.None)
    {
    }

    private KvStateMachine(Keyspace keys, long revision, bool hasHistory, CancellationToken cancellationToken)
    {
        (_keys, _history) = (keys, new StoreHistory(keys) { Revision = revision, IsEnabled = hasHistory });
        _keyRequests = new KeyRequests(keys, _leases, _history, cancellationToken);
        _leaseRequests = new LeaseRequests(_leases, keys, _history);
    }

    /// <summary>The store's revision.</summary>
    public long Revision => _history.Revision;

    /// <summary>The number of keys.</summary>
    public int Count => _keys.Count;

    /// <inheritdoc/>
    /// <remarks>
    /// Nodes compare it even during a rolling upgrade. It therefore matches earlier releases until a new kind of operation is executed, and
    /// excludes the history, of which a node upgraded later has less.
    /// </remarks>
    public ulong Checksum =>
        unchecked(_keys.Digest + ((ulong)Revision * 0x9E3779B97F4A7C15) + _leases.Digest + _access.Digest + _alarms.Digest);

    // The store's errors are ordinary answers: all releases compare them between replicas, and show their operations to log readers.
    OperationOutcome IRejectsOperations.Last => OperationOutcome.Ordinary with { IsRetried = _isLastRetried };

    int IRejectsOperations.ResultBytesOf(ReadOnlyMemory<byte> answer) => answer.Length;

    ReadOnlyMemory<byte> IRejectsOperations.WithoutDetails(ReadOnlyMemory<byte> answer) => answer;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => Apply(operation, parsed: null);

    ReadOnlyMemory<byte> IRetainsOperations.ApplyAndRetain(ReadOnlyMemory<byte> operation) =>
        Apply(operation, SharingParser.TryDecode(operation));

    private ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, Operation? parsed)
    {
        var before = _keys.Size;
        var answer = Execute(operation, mayWrite: true, parsed);
        _isLastRetried = answer.Span.SequenceEqual(OldAuthorityAnswer);
        // Enough changes to free twice the bytes that were added, even if each frees only its overhead.
        var owed = Math.Clamp(2 * (_keys.Size - before) / Keyspace.Overhead, 0, StoreHistory.ChangesTidiedAtOnce);
        if (!_history.IsEnabled && _keys.Changes > ChangesKeptUnread) _keys.BeginHistory(Revision + 1);
        _keys.Tidy(ChangesTidiedByCommand + (int)owed);
        return answer;
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => Answer(query, null);

    ReadOutcome IReadsInOneStep.Read(ReadOnlyMemory<byte> query)
    {
        var op = TryParse(query);
        return AsWork(query, op) is { } work ? new(default, work) : new(Answer(query, op));
    }

    private ReadOnlyMemory<byte> Answer(ReadOnlyMemory<byte> query, Operation? parsed)
    {
        _keys.Tidy(ChangesTidiedByQuery); // no answer changes with it
        return Execute(query, mayWrite: false, parsed);
    }

    private ReadOnlyMemory<byte> Execute(ReadOnlyMemory<byte> operation, bool mayWrite, Operation? parsed)
    {
        try
        {
            var op = parsed ?? Parser.ParseFrom(operation.Span);
            var result = Execute(op, mayWrite);
            return mayWrite ? result.ToByteArray() : EncodeRead(op, result);
        }
        catch (InvalidProtocolBufferException e)
        {
            return new Result { Error = KvErrors.NotAnOperation(e.Message) }.ToByteArray();
        }
    }

    private ReadOnlyMemory<byte> EncodeRead(Operation op, Result result)
    {
        if (!op.InProcess) return result.ToByteArray();
        var answer = SharedAnswer.Of(result);
        if (answer.Length >= MinLentBytes && ((object?)result.ResponseRange ?? result.ResponseTxn) is { } response) _keys.LendTo(response);
        if (answer.Length > SharedValues.MaxDetachedEventBytes && result.Events is { } events) _keys.LendTo(events);
        return answer;
    }

    private static Operation? TryParse(ReadOnlyMemory<byte> query)
    {
        try
        {
            return Parser.ParseFrom(query.Span);
        }
        catch (InvalidProtocolBufferException)
        {
            return null; // Query refuses it
        }
    }

    private Result Execute(Operation op, bool mayWrite)
    {
        var request = op.ToRequestOp();
        if (op.RequestCase == RequestOneofCase.None) return new() { Error = KvErrors.KeyNotFound() };
        if (!mayWrite && KvRules.Writes(op)) return new() { Error = KvErrors.WriteAsQuery() };
        if (mayWrite && request is null && !KvRules.Writes(op)) return new() { Error = KvErrors.QueryAsWrite() };
        if (mayWrite && op.Rules > 0 && !_history.IsEnabled)
        {
            _keys.BeginHistory(_history.Start);
            _history.IsEnabled = true;
        }
        if (Refusal(op, request) is { } refused) return new() { Error = refused };
        _history.MinReadable = op.Rules > 0 ? Math.Min(_history.Start, Revision) : Revision;
        try
        {
            var result = request is not null ? _keyRequests.Execute(request, op, isCommand: mayWrite) : op.RequestCase switch
            {
                RequestOneofCase.Compaction => _history.Compact(op.Compaction),
                RequestOneofCase.LeaseGrant => _leaseRequests.Grant(op.LeaseGrant),
                RequestOneofCase.LeaseRevoke => _leaseRequests.Revoke(op.LeaseRevoke.ID),
                RequestOneofCase.LeaseKeepAlive => _leaseRequests.KeepAlive(op.LeaseKeepAlive),
                RequestOneofCase.LeaseExpiry => _leaseRequests.Expire(op.LeaseExpiry),
                RequestOneofCase.LeaseCheckpoints => _leaseRequests.Checkpoint(op.LeaseCheckpoints),
                RequestOneofCase.Alarm => _alarms.Execute(op.Alarm),
                RequestOneofCase.Events => _history.Events(op.Events),
                RequestOneofCase.Hash => _history.Hash(op.Hash),
                RequestOneofCase.Size => new Result { Size = Size(op.Size.HistoryThrough) },
                RequestOneofCase.LeaseTimeToLive => _leaseRequests.TimeToLive(op.LeaseTimeToLive),
                RequestOneofCase.Leases => _leaseRequests.Leases(),
                RequestOneofCase.LeaseChanges => _leaseRequests.LeaseChanges(op.LeaseChanges),
                _ => _access.Execute(op, _history.Header()),
            };
            result.Events?.Authority = _access.Digest;
            if (_history.HasWritten) _history.Revision++;
            return result;
        }
        finally
        {
            _history.HasWritten = false;
        }
    }

    /// <summary>Why an operation is refused regardless of the keys; null if it is not.</summary>
    private Error? Refusal(Operation op, RequestOp? request)
    {
        if (request is not null)
        {
            if (KvRules.Check(request, Math.Max(op.MaxTxnOps, KvRules.MaxTxnOps)) is { } invalid) return invalid;
            // An operation with rules 0 is executed as by a release that has no leases.
            if (op.Rules == 0 && KvRules.Puts(request, put => put.Lease != 0)) return KvErrors.LeaseNotFound();
        }
        return _access.Denied(op, request, _leases) ?? _alarms.Denied(op, request);
    }

    /// <inheritdoc/>
    /// <remarks>A long read uses a frozen copy of the keys, so the replica keeps applying the log.</remarks>
    public Func<CancellationToken, ReadOnlyMemory<byte>>? LongQuery(ReadOnlyMemory<byte> query) => AsWork(query, TryParse(query));

    private Func<CancellationToken, ReadOnlyMemory<byte>>? AsWork(ReadOnlyMemory<byte> query, Operation? op)
    {
        if (op?.ToRequestOp() is not { } request || KvRules.Writes(request)
            || Refusal(op, request) is not null || _keyRequests.KeysToLookAt(request) <= KeysAtOnce) return null;
        var (keys, revision, hasHistory) = (_keys.Freeze(), Revision, _history.IsEnabled);
        if (op.InProcess) _keys.LendTo(keys); // a compaction may come before the response exists
        (op.User, op.AuthRevision) = ("", 0); // the rights are checked, and the copy has no users
        return cancel => new KvStateMachine(keys, revision, hasHistory, cancel).Execute(query, mayWrite: false, op);
    }

    /// <inheritdoc/>
    /// <remarks>A read of changes waits for some, and resumes after each response, so watches get each change once.</remarks>
    public Func<bool, ReadOnlyMemory<byte>?>? HeldQuery(ReadOnlyMemory<byte> query) =>
        TryParse(query) is not { Events: { } asked } op ? null : isLate =>
        {
            if (asked.StartRevision > Revision && !isLate) return null;
            var result = Execute(op, mayWrite: false);
            var isNews = result.Events is not { } changes
                || changes.Events.Count > 0 || changes.CompactRevision > asked.StartRevision || changes.NextRevision <= Revision;
            asked.StartRevision = result.Events?.NextRevision ?? asked.StartRevision;
            if (isNews || isLate) return EncodeRead(op, result);
            return null;
        };

    private SizeResponse Size(long historyThrough)
    {
        _keys.Tidy(StoreHistory.ChangesTidiedAtOnce); // SpaceKeeper asks each second
        var changes = _keys.ChangesFrom(_keys.Compacted).TakeWhile(kv => kv.ModRevision <= historyThrough);
        var listsHistory = historyThrough > 0 && _history.IsEnabled;
        var leaseBytes = (long)_leases.Count * Keyspace.Overhead;
        return new()
        {
            Header = _history.Header(),
            Keys = _keys.Count,
            Bytes = _keys.Size + leaseBytes,
            BytesInUse = _keys.SizeOfPresent + leaseBytes,
            CompactRevision = _history.Compacted,
            HasNoSpace = _alarms.IsOn(AlarmType.Nospace),
            IsTidy = _keys.IsTidy,
            HasReplacedValues = listsHistory && changes.Any(kv => kv.ModRevision > _keys.Compacted && kv.Version != 1),
            HasDeletedNames = listsHistory && changes.Any(VersionedKey.IsDeletion),
        };
    }

    /// <inheritdoc/>
    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        if (!_history.IsEnabled) _keys.BeginHistory(Revision + 1); // the history is unused, and its length may differ between nodes
        var keys = _keys.Freeze();
        var first = new Snapshot
        {
            Revision = Revision,
            HasHistory = _history.IsEnabled,
            LeaseChanges = _leases.Changes,
            Beginning = new() { Compacted = _keys.Compacted, Digest = _keys.DigestBefore },
        };
        List<LeaseState> leases = [.. _leases.All];
        first.Alarms.Add(_alarms.All);
        if (_access.Digest != 0) first.Authority = _access.ToProto().Clone();
        return () => StoreSnapshot.Write(keys, leases, first);
    }

    /// <inheritdoc/>
    public void Restore(ReadOnlyMemory<byte> part)
    {
        var parsed = StoreSnapshot.Read(part);
        (_history.Revision, _history.IsEnabled) = (parsed.Revision, parsed.HasHistory);
        if (!_history.IsEnabled) _keys.RestoreBeginning(Revision + 1, 0);
        else if (parsed.Beginning is { } beginning) _keys.RestoreBeginning(beginning.Compacted, beginning.Digest);
        if (parsed.Authority is not null) _access.Restore(parsed.Authority);
        foreach (var alarm in parsed.Alarms) _alarms.Add(alarm);
        foreach (var lease in parsed.Leases) _leases.Add(lease);
        _leases.CountTo(parsed.LeaseChanges);
        _keys.BeginLoading();
        var (kvs, past) = (0, 0);
        while (kvs + past < parsed.Kvs.Count + parsed.Past.Count)
        {
            var kv = parsed.IsPast.Count > 0 && parsed.IsPast[kvs + past] ? parsed.Past[past++] : parsed.Kvs[kvs++];
            _leases.Attach(kv.Key, _keys.Restore(kv)?.Lease ?? 0, kv.Lease);
        }
    }

    void ILoadsInBulk.EndLoading() => _keys.EndLoading();

    /// <summary>
    /// Bumps the revision and discards the history. Use it for a cluster that starts from a backup or imported keys: clients may have seen
    /// later revisions, and watches from those revisions then fail as compacted.
    /// </summary>
    /// <param name="by">The increment, above 0; the same on every node.</param>
    public void GoOnAbove(long by) => _history.Bump(by);

    // A store with access control always has the user root.
    byte[] IHasRevision.EncodeRaiseTo(long revision) =>
        new Operation { User = "root", Compaction = new() { Revision = revision, GoOn = true } }.ToByteArray();

    /// <summary>Runs <see cref="StoreUpkeep"/> beside each node with this store: it ends leases, compacts, and watches the quota.</summary>
    IAsyncDisposable IWithUpkeep.KeepUp(Paxos paxos, Config config, Action<Exception> failed) =>
        new StoreUpkeep(new PaxosUpkeepNode(paxos), new UpkeepSettings(config), failed);
}
