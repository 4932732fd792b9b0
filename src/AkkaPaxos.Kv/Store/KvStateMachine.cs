using Akka.Configuration;
using AkkaPaxos.Kv.Upkeep;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using Google.Protobuf;
using Google.Protobuf.Collections;
using static AkkaPaxos.Kv.Compare.Types;
using static AkkaPaxos.Kv.Operation;
using static AkkaPaxos.Kv.RangeRequest.Types;

namespace AkkaPaxos.Kv;

/// <summary>
/// The key-value state machine, with the etcd v3 data model. The store's revision increases by one with each request that writes. Each key
/// records its create revision, last modified revision and number of writes. Clients can read a key at any revision since the last
/// compaction.
/// </summary>
public sealed class KvStateMachine : IStateMachine, IHasRevision, ILoadsInBulk, IReadsInOneStep, ITestedSnapshots, IWithUpkeep
{
    // Until a command asks for history some nodes may run a release without it. Nobody reads the changes then, and few are kept.
    private const int ChangesKeptUnread = 10_000;
    // Each command tidies up more than commands add, and so little that no client notices.
    private const int ChangesTidiedByCommand = 10;
    private const int ChangesTidiedByQuery = 100;
    private const int ChangesTidiedAtOnce = 10_000; // some milliseconds
    // One answer looks at so many changes, whether its watch wants them or not: that takes well under a millisecond.
    private const int ChangesAtOnce = 4000;
    // A read that looks at more keys is answered beside the log: so many take well under a millisecond.
    private const int KeysAtOnce = 1000;

    private readonly Keyspace _keys = new();
    private readonly LeaseTable _leases = new();
    private readonly AccessControl _access = new();
    private readonly SortedSet<(AlarmType Type, ulong Member)> _alarms = [];
    // A new store is at revision 1, as etcd's.
    private long _revision = 1;
    // Whether a command has asked for history. All nodes have the same history from that command on, whenever each was upgraded.
    private bool _hasHistory;

    // While an operation executes: whether it has written, the lowest revision that it can read, and the bytes of keys and values in its
    // answer. An answer over the limit is counted on, and refused in the end.
    private bool _wrote;
    private long _readable;
    private long _answerBytes;
    // For a read with in_process, the answer's size counted as the keyspace counts its own; null for any other operation.
    private long? _sharedSize;

    // Cancels a read beside the log.
    private readonly CancellationToken _cancel;

    /// <summary>An empty store.</summary>
    public KvStateMachine()
    {
    }

    /// <summary>The store at one revision, for one read beside the log.</summary>
    private KvStateMachine(Keyspace keys, long revision, bool hasHistory, CancellationToken cancel) =>
        (_keys, _revision, _hasHistory, _cancel) = (keys, revision, hasHistory, cancel);

    /// <summary>The store's revision.</summary>
    public long Revision => _revision;

    /// <summary>The number of keys.</summary>
    public int Count => _keys.Count;

    /// <inheritdoc/>
    /// <remarks>
    /// Nodes compare it even during a rolling upgrade. It therefore matches earlier releases until a new kind of operation is executed, and
    /// excludes the history, of which a node upgraded later has less.
    /// </remarks>
    public ulong Checksum =>
        unchecked(_keys.Digest + ((ulong)_revision * 0x9E3779B97F4A7C15) + _leases.Digest + _access.Digest + AlarmsDigest);

    // Operations ---------------------------------------------------------------------------------------------------------

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => Apply(operation, parsed: null);

    // Replicas call this overload, with bytes that never change.
    ReadOnlyMemory<byte> IStateMachine.Apply(ReadOnlyMemory<byte> operation, AppliedAt at) =>
        Apply(operation, LargePut.TryDecode(operation));

    private ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, Operation? parsed)
    {
        var before = _keys.Size;
        var answer = Execute(operation, mayWrite: true, parsed);
        // Enough changes to free twice the bytes that were added, even if each frees only its overhead.
        var owed = Math.Clamp(2 * (_keys.Size - before) / Keyspace.Overhead, 0, ChangesTidiedAtOnce);
        if (!_hasHistory && _keys.Changes > ChangesKeptUnread) _keys.BeginHistory(_revision + 1);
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
            return Refused(KvErrors.NotAnOperation(e.Message)).ToByteArray();
        }
    }

    private static ReadOnlyMemory<byte> EncodeRead(Operation op, Result result) =>
        op.InProcess ? SharedAnswer.Of(result) : result.ToByteArray();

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
        if (op.RequestCase == RequestOneofCase.None) return Refused(KvErrors.KeyNotFound());
        if (!mayWrite && KvRules.Writes(op)) return Refused(KvErrors.WriteAsQuery());
        if (mayWrite && request is null && !KvRules.Writes(op)) return Refused(KvErrors.QueryAsWrite());
        if (mayWrite && op.Rules > 0 && !_hasHistory)
        {
            _keys.BeginHistory(HistoryStart);
            _hasHistory = true;
        }
        if (Refusal(op, request) is { } refused) return Refused(refused);
        _readable = op.Rules > 0 ? Math.Min(HistoryStart, _revision) : _revision;
        _answerBytes = 0;
        _sharedSize = !mayWrite && op.InProcess ? 0 : null;
        try
        {
            var result = request is not null ? Execute(request, isCommand: mayWrite) : op.RequestCase switch
            {
                RequestOneofCase.Compaction => Compact(op.Compaction),
                RequestOneofCase.LeaseGrant => Grant(op.LeaseGrant),
                RequestOneofCase.LeaseRevoke => Revoke(op.LeaseRevoke.ID),
                RequestOneofCase.LeaseKeepAlive => KeepAlive(op.LeaseKeepAlive),
                RequestOneofCase.LeaseExpiry => Expire(op.LeaseExpiry),
                RequestOneofCase.LeaseCheckpoints => Checkpoint(op.LeaseCheckpoints),
                RequestOneofCase.Alarm => Alarm(op.Alarm),
                RequestOneofCase.Events => Events(op.Events),
                RequestOneofCase.Hash => Hash(op.Hash),
                RequestOneofCase.Size => Size(),
                RequestOneofCase.LeaseTimeToLive => TimeToLive(op.LeaseTimeToLive),
                RequestOneofCase.Leases => Leases(),
                RequestOneofCase.LeaseChanges => LeaseChanges(op.LeaseChanges),
                _ => _access.Execute(op, Header()),
            };
            if (_wrote) _revision++;
            return result;
        }
        finally
        {
            _wrote = false;
        }
    }

    /// <summary>Why an operation is refused without a look at the keys; null where it is not.</summary>
    private Error? Refusal(Operation op, RequestOp? request)
    {
        if (request is not null)
        {
            if (KvRules.Check(request, Math.Max(op.MaxTxnOps, KvRules.MaxTxnOps)) is { } invalid) return invalid;
            // An operation with rules 0 is executed as by a release that has no leases.
            if (op.Rules == 0 && KvRules.Puts(request, put => put.Lease != 0)) return KvErrors.LeaseNotFound();
        }
        return _access.Denied(op, request, _leases) ?? Alarmed(op, request);
    }

    private static Result Refused(Error error) => new() { Error = error };

    /// <summary>The header of a response: its revision is that of the request's writes, once the request has written.</summary>
    private ResponseHeader Header() => new() { Revision = Now };

    private long Now => _wrote ? _revision + 1 : _revision;

    // Ranges, puts, deletions and transactions ---------------------------------------------------------------------------

    private Result Execute(RequestOp op, bool isCommand)
    {
        var planned = IsTxn(op) ? Plan(op.RequestTxn) : null;
        if ((planned is null ? CheckLease(op) ?? CheckPut(op) ?? (op.RequestRange is { Revision: < 0 } ? null : CheckRange(op))
            : Check(planned, CheckPut) ?? Check(planned, CheckRange)) is { } refused)
            return Refused(refused);
        if (KvRules.Writes(op) && AnswerBound(op, planned) is var bound && bound > KvRules.MaxWriteAnswerBytes)
            return Refused(KvErrors.WriteAnswerTooLarge(bound, KvRules.MaxWriteAnswerBytes));
        // A command is never answered with a shorter page: replicas of all releases must have the same result.
        if (!isCommand && op.RequestRange is { } range && RangePages.MayBeShortened(range))
            return new() { ResponseRange = Range(range, isPage: true) };
        Result result = op.RequestCase switch
        {
            RequestOp.RequestOneofCase.RequestRange => new() { ResponseRange = Range(op.RequestRange) },
            RequestOp.RequestOneofCase.RequestPut => new() { ResponsePut = Put(op.RequestPut) },
            RequestOp.RequestOneofCase.RequestDeleteRange => new() { ResponseDeleteRange = DeleteRange(op.RequestDeleteRange) },
            _ => new() { ResponseTxn = Txn(planned!) },
        };
        // Only the outermost transaction's header has a revision, as with etcd.
        if (result.ResponseTxn is { } txn) txn.Header = Header();
        return _answerBytes > AnswerLimit ? Refused(KvErrors.AnswerTooLarge(_answerBytes, AnswerLimit)) : result;
    }

    // A shared answer costs little as long as it is no larger than the store. Only a transaction that reads keys repeatedly can be.
    private long AnswerLimit => _sharedSize <= _keys.Size ? KvRules.MaxSharedAnswerBytes : KvRules.MaxAnswerBytes;

    private RangeResponse Range(RangeRequest range, bool isPage = false)
    {
        var keys = new KeyRange(range.Key, range.RangeEnd);
        var response = new RangeResponse
        {
            Header = Header(),
            Count = IsOfPast(range) ? Cancellable(_keys.At(keys, range.Revision)).Count() : _keys.CountIn(keys)
        };
        if (range.CountOnly) return response;

        var kvs = Matching(range, keys);
        // As with etcd, a range with a limit and no order takes the first keys, and sorts only these.
        if (range is { Limit: > 0, SortOrder: SortOrder.None } && !IsFiltered(range))
            kvs = kvs.Take((int)Math.Min(range.Limit, int.MaxValue - 1) + 1);
        var added = 0;
        foreach (var found in Sort(kvs, range.SortTarget, range.SortOrder))
        {
            var kv = range.KeysOnly ? WithoutValue(found) : found;
            var bytes = _answerBytes + VersionedKey.InAnswer(kv);
            if ((range.Limit > 0 && added == range.Limit) || (isPage && added > 0 && bytes > KvRules.MaxAnswerBytes))
            {
                response.More = true;
                break;
            }
            _answerBytes = bytes;
            _sharedSize += Keyspace.SizeOf(kv);
            added++;
            if (isPage || _answerBytes <= AnswerLimit) response.Kvs.Add(kv);
        }
        return response;
    }

    private bool IsOfPast(RangeRequest range) => range.Revision > 0 && range.Revision < Now;

    private static bool IsFiltered(RangeRequest range) =>
        range is not { MinModRevision: 0, MaxModRevision: 0, MinCreateRevision: 0, MaxCreateRevision: 0 };

    /// <summary>The keys that a range asks for, ascending or descending.</summary>
    private IEnumerable<KeyValue> Matching(RangeRequest range, KeyRange keys)
    {
        var isDown = range is { SortTarget: SortTarget.Key, SortOrder: SortOrder.Descend };
        var kvs = IsOfPast(range) ? _keys.At(keys, range.Revision) : isDown ? _keys.InDown(keys) : _keys.In(keys);
        if (isDown && IsOfPast(range)) kvs = Cancellable(kvs).Reverse();
        if (range.MinModRevision != 0) kvs = kvs.Where(kv => kv.ModRevision >= range.MinModRevision);
        if (range.MaxModRevision != 0) kvs = kvs.Where(kv => kv.ModRevision <= range.MaxModRevision);
        if (range.MinCreateRevision != 0) kvs = kvs.Where(kv => kv.CreateRevision >= range.MinCreateRevision);
        if (range.MaxCreateRevision != 0) kvs = kvs.Where(kv => kv.CreateRevision <= range.MaxCreateRevision);
        return Cancellable(kvs);
    }

    private static IEnumerable<KeyValue> Sort(IEnumerable<KeyValue> kvs, SortTarget target, SortOrder order)
    {
        // The keys come in order, and the sort is stable: so keys with equal targets stay in order.
        if (target == SortTarget.Key) return kvs;
        if (target == SortTarget.Value)
            return order == SortOrder.Descend
                ? kvs.OrderByDescending(kv => kv.Value, ByteComparer.Instance) : kvs.OrderBy(kv => kv.Value, ByteComparer.Instance);
        Func<KeyValue, long> number = target switch
        {
            SortTarget.Version => kv => kv.Version,
            SortTarget.Create => kv => kv.CreateRevision,
            SortTarget.Mod => kv => kv.ModRevision,
            _ => _ => 0, // a target of a newer version leaves the order as it is, as with etcd
        };
        return order == SortOrder.Descend ? kvs.OrderByDescending(number) : kvs.OrderBy(number);
    }

    private static KeyValue WithoutValue(KeyValue kv) =>
        new() { Key = kv.Key, CreateRevision = kv.CreateRevision, ModRevision = kv.ModRevision, Version = kv.Version, Lease = kv.Lease };

    private PutResponse Put(PutRequest put)
    {
        var old = _keys.Find(put.Key);
        var lease = put.IgnoreLease ? old!.Lease : put.Lease;
        _wrote = true;
        _leases.Attach(put.Key, old?.Lease ?? 0, lease);
        _keys.Put(new KeyValue
        {
            Key = old?.Key ?? put.Key,
            Value = put.IgnoreValue ? old!.Value : put.Value,
            CreateRevision = old?.CreateRevision ?? Now,
            ModRevision = Now,
            Version = (old?.Version ?? 0) + 1,
            Lease = lease,
        });
        return new PutResponse { Header = Header(), PrevKv = put.PrevKv ? old : null };
    }

    private DeleteRangeResponse DeleteRange(DeleteRangeRequest delete)
    {
        var removed = Delete(new KeyRange(delete.Key, delete.RangeEnd));
        var response = new DeleteRangeResponse { Header = Header(), Deleted = removed.Count };
        if (delete.PrevKv) response.PrevKvs.Add(removed);
        return response;
    }

    private List<KeyValue> Delete(KeyRange range)
    {
        var removed = _keys.Delete(range, _revision + 1);
        foreach (var kv in removed) _leases.Attach(kv.Key, kv.Lease, 0);
        _wrote |= removed.Count > 0;
        return removed;
    }

    /// <summary>
    /// The branch that a transaction takes once its compares are made, and the branches of the transactions nested in it.
    /// </summary>
    private sealed record Planned(bool Succeeded, RepeatedField<RequestOp> Ops, List<Planned> Inner);

    /// <summary>Makes all compares before the first write, also those of nested transactions.</summary>
    private Planned Plan(TxnRequest txn)
    {
        var succeeded = txn.Compare.All(Holds);
        var ops = succeeded ? txn.Success : txn.Failure;
        return new Planned(succeeded, ops, [.. ops.Where(IsTxn).Select(op => Plan(op.RequestTxn))]);
    }

    private static bool IsTxn(RequestOp op) => op.RequestCase == RequestOp.RequestOneofCase.RequestTxn;

    private TxnResponse Txn(Planned planned)
    {
        var response = new TxnResponse { Header = new(), Succeeded = planned.Succeeded };
        var inner = 0;
        foreach (var op in planned.Ops)
            response.Responses.Add(op.RequestCase switch
            {
                RequestOp.RequestOneofCase.RequestRange => new ResponseOp { ResponseRange = Range(op.RequestRange) },
                RequestOp.RequestOneofCase.RequestPut => new ResponseOp { ResponsePut = Put(op.RequestPut) },
                RequestOp.RequestOneofCase.RequestDeleteRange =>
                    new ResponseOp { ResponseDeleteRange = DeleteRange(op.RequestDeleteRange) },
                _ => new ResponseOp { ResponseTxn = Txn(planned.Inner[inner++]) },
            });
        return response;
    }

    private bool Holds(Compare compare)
    {
        var any = false;
        foreach (var kv in _keys.In(new KeyRange(compare.Key, compare.RangeEnd)))
        {
            if (!compare.Holds(kv)) return false;
            any = true;
        }
        // A key that does not exist has version 0 and revisions 0, and no value to compare.
        return any || (compare.Target != CompareTarget.Value && compare.Holds(NoKey));
    }

    private static readonly KeyValue NoKey = new();

    /// <summary>
    /// Checks all operations of the branches that will be taken before the first write, so that a transaction happens as a whole or not at
    /// all. Every put is checked before any range, as with etcd.
    /// </summary>
    private static Error? Check(Planned planned, Func<RequestOp, Error?> check)
    {
        var inner = 0;
        foreach (var op in planned.Ops)
            if ((IsTxn(op) ? Check(planned.Inner[inner++], check) : check(op)) is { } error)
                return error;
        return null;
    }

    private Error? CheckPut(RequestOp op) =>
        op.RequestPut is { } put && (put.IgnoreValue || put.IgnoreLease) && _keys.Find(put.Key) is null
            ? KvErrors.KeyNotFound() : CheckLease(op);

    private Error? CheckLease(RequestOp op) =>
        op.RequestPut is { Lease: not 0 } put && _leases.Find(put.Lease) is null ? KvErrors.LeaseNotFound() : null;

    // As with etcd, a revision below 0 is the latest one for a range by itself, but is compared like any other in a transaction.
    private Error? CheckRange(RequestOp op) =>
        op.RequestRange is not { Revision: not 0 } range ? null
        : range.Revision > _revision ? KvErrors.FutureRevision()
        : range.Revision < _readable ? KvErrors.Compacted()
        : null;

    // The size of answers ------------------------------------------------------------------------------------------------

    /// <summary>
    /// The most bytes of keys and values that the answer of a writing request can have, known before anything is written.
    /// </summary>
    private long AnswerBound(RequestOp op, Planned? planned)
    {
        var (bytes, ranges, written) = (0L, 0, 0L);
        if (planned is null) Add(op);
        else AddAll(planned);
        // A range in a transaction may return each key that the transaction wrote before it.
        return bytes + (ranges * written);

        void AddAll(Planned branch)
        {
            foreach (var each in branch.Ops) Add(each);
            foreach (var inner in branch.Inner) AddAll(inner);
        }

        void Add(RequestOp each)
        {
            switch (each.RequestCase)
            {
                case RequestOp.RequestOneofCase.RequestPut:
                    var old = each.RequestPut.PrevKv || each.RequestPut.IgnoreValue ? _keys.Find(each.RequestPut.Key) : null;
                    var size = old is null ? 0 : VersionedKey.InAnswer(old);
                    written += each.RequestPut.CalculateSize() + (each.RequestPut.IgnoreValue ? size : 0);
                    if (each.RequestPut.PrevKv) bytes += size;
                    break;
                case RequestOp.RequestOneofCase.RequestDeleteRange when each.RequestDeleteRange.PrevKv:
                    bytes += _keys.In(new KeyRange(each.RequestDeleteRange.Key, each.RequestDeleteRange.RangeEnd))
                        .Sum(kv => (long)VersionedKey.InAnswer(kv));
                    break;
                case RequestOp.RequestOneofCase.RequestRange:
                    ranges += each.RequestRange.CountOnly ? 0 : 1;
                    bytes += SizeBound(each.RequestRange);
                    break;
            }
        }
    }

    private long SizeBound(RangeRequest range)
    {
        if (range.CountOnly) return 0;
        var (sum, largest) = (0L, 0L);
        var kvs = Matching(range, new KeyRange(range.Key, range.RangeEnd));
        foreach (var kv in StopsAtLimit(range) ? kvs.Take((int)Math.Min(range.Limit, int.MaxValue)) : kvs)
        {
            var size = VersionedKey.InAnswer(range.KeysOnly ? WithoutValue(kv) : kv);
            (sum, largest) = (sum + size, Math.Max(largest, size));
        }
        return range.Limit > 0 ? (long)Math.Min(sum, (double)range.Limit * largest) : sum;
    }

    // Reads beside the log -----------------------------------------------------------------------------------------------

    /// <inheritdoc/>
    /// <remarks>A long read uses a frozen copy of the keys, so the replica keeps applying the log.</remarks>
    public Func<CancellationToken, ReadOnlyMemory<byte>>? LongQuery(ReadOnlyMemory<byte> query) => AsWork(query, TryParse(query));

    private Func<CancellationToken, ReadOnlyMemory<byte>>? AsWork(ReadOnlyMemory<byte> query, Operation? op)
    {
        if (op?.ToRequestOp() is not { } request
            || KvRules.Writes(request) || Refusal(op, request) is not null || KeysToLookAt(request) <= KeysAtOnce) return null;
        var (keys, revision, hasHistory) = (_keys.Freeze(), _revision, _hasHistory);
        (op.User, op.AuthRevision) = ("", 0); // the rights are checked, and the copy has no users
        return cancel => new KvStateMachine(keys, revision, hasHistory, cancel).Execute(query, mayWrite: false, op);
    }

    /// <summary>An estimate of a read's cost.</summary>
    private long KeysToLookAt(RequestOp op) => op.RequestCase switch
    {
        RequestOp.RequestOneofCase.RequestRange => KeysToLookAt(op.RequestRange),
        RequestOp.RequestOneofCase.RequestTxn =>
            op.RequestTxn.Compare.Sum(c => (long)_keys.CountIn(new KeyRange(c.Key, c.RangeEnd)))
            + Math.Max(op.RequestTxn.Success.Sum(KeysToLookAt), op.RequestTxn.Failure.Sum(KeysToLookAt)),
        _ => 0,
    };

    private long KeysToLookAt(RangeRequest range)
    {
        var keys = new KeyRange(range.Key, range.RangeEnd);
        if (IsOfPast(range)) return _keys.CountEver(keys);
        if (range.CountOnly) return 0;
        var count = _keys.CountIn(keys);
        return StopsAtLimit(range) ? Math.Min(count, range.Limit) : count;
    }

    private static bool StopsAtLimit(RangeRequest range) => range is { Limit: > 0, SortTarget: SortTarget.Key } && !IsFiltered(range);

    private IEnumerable<KeyValue> Cancellable(IEnumerable<KeyValue> kvs)
    {
        if (!_cancel.CanBeCanceled) return kvs;
        return kvs.Select(kv =>
        {
            _cancel.ThrowIfCancellationRequested();
            return kv;
        });
    }

    // History: compaction, changes and hashes ----------------------------------------------------------------------------

    // Twice as high there would be no room for as many revisions again.
    private const long HighestToGoOnAt = long.MaxValue / 2;

    private Result Compact(CompactionRequest compaction)
    {
        if (compaction.GoOn && compaction.Revision > _revision && compaction.Revision <= HighestToGoOnAt)
        {
            GoOnAbove(compaction.Revision - _revision);
            return new() { Compaction = new() { Header = Header() } };
        }
        // Without history, the keyspace's own mark depends on when this node took or restored a snapshot.
        if (compaction.Revision <= (_hasHistory ? _keys.Compacted : _revision)) return Refused(KvErrors.Compacted());
        if (compaction.Revision > _revision) return Refused(KvErrors.FutureRevision());
        _keys.Compact(compaction.Revision);
        _keys.Tidy(ChangesTidiedAtOnce);
        return new() { Compaction = new() { Header = Header() } };
    }

    /// <summary>The lowest revision that can be read, and watched from; 0 where all can.</summary>
    private long Compacted => Math.Max(0, HistoryStart);

    // As with etcd, it is -1 from the start until the first compaction.
    private long HistoryStart => _hasHistory ? _keys.Compacted : _revision == 1 ? -1 : _revision + 1;

    private Result Events(EventsRequest asked)
    {
        var response = new EventsResponse
        {
            Header = Header(),
            CompactRevision = Compacted,
            NextRevision = Math.Max(asked.StartRevision, _revision + 1)
        };
        if (asked.StartRevision < response.CompactRevision) response.NextRevision = response.CompactRevision;
        else Add(response, asked);
        return new() { Events = response };
    }

    /// <inheritdoc/>
    /// <remarks>A read of changes waits for some, and resumes after each response, so watches get each change once.</remarks>
    public Func<bool, ReadOnlyMemory<byte>?>? HeldQuery(ReadOnlyMemory<byte> query)
    {
        if (TryParse(query) is not { } op) return null;
        return op.Events is not { } asked ? null : isLate =>
        {
            if (asked.StartRevision > _revision && !isLate) return null;
            var result = Execute(op, mayWrite: false);
            var isNews = result.Events is not { } changes
                || changes.Events.Count > 0 || changes.CompactRevision > asked.StartRevision || changes.NextRevision <= _revision;
            asked.StartRevision = result.Events?.NextRevision ?? asked.StartRevision;
            if (isNews || isLate) return EncodeRead(op, result);
            return null;
        };
    }

    private void Add(EventsResponse response, EventsRequest asked)
    {
        var range = new KeyRange(asked.Key, asked.RangeEnd);
        var (revision, bytes, looked) = (0L, 0L, 0);
        foreach (var kv in _keys.ChangesFrom(asked.StartRevision))
        {
            // An answer ends between two revisions, as a watch gets all changes of a revision together.
            if (kv.ModRevision != revision && (bytes >= asked.MaxBytes || looked >= ChangesAtOnce) && looked > 0)
            {
                response.NextRevision = kv.ModRevision;
                return;
            }
            revision = kv.ModRevision;
            looked++;
            if (!asked.Key.IsEmpty && !range.Contains(kv.Key)) continue;
            var change = new Event
            {
                Type = VersionedKey.IsDeletion(kv) ? Event.Types.EventType.Delete : Event.Types.EventType.Put,
                Kv = kv
            };
            if (asked.PrevKv) change.PrevKv = _keys.At(kv.Key, kv.ModRevision - 1);
            response.Events.Add(change);
            bytes += VersionedKey.InAnswer(kv) + (change.PrevKv is { } before ? VersionedKey.InAnswer(before) : 0);
        }
    }

    private Result Hash(HashKVRequest asked)
    {
        var revision = asked.Revision <= 0 ? _revision : asked.Revision;
        if (revision > _revision) return Refused(KvErrors.FutureRevision());
        if (revision < _readable) return Refused(KvErrors.Compacted());
        var digest = _keys.DigestOfChangesAt(revision);
        return new()
        {
            Hash = new()
            {
                Header = Header(),
                Hash = (uint)(digest ^ (digest >> 32)),
                CompactRevision = Compacted,
                HashRevision = revision
            }
        };
    }

    private Result Size()
    {
        _keys.Tidy(ChangesTidiedAtOnce); // SpaceKeeper asks each second
        return new()
        {
            Size = new()
            {
                Header = Header(),
                Keys = _keys.Count,
                Bytes = _keys.Size,
                BytesInUse = _keys.SizeOfPresent,
                CompactRevision = Compacted,
                HasNoSpace = IsOn(AlarmType.Nospace),
                IsTidy = _keys.IsTidy,
            },
        };
    }

    // Leases -------------------------------------------------------------------------------------------------------------

    private Result Grant(LeaseGrantRequest grant)
    {
        if (grant.ID == 0) return Refused(KvErrors.LeaseNotFound());
        if (grant.TTL > KvRules.MaxLeaseTtl) return Refused(KvErrors.LeaseTtlTooLarge());
        if (_leases.Find(grant.ID) is not null) return Refused(KvErrors.LeaseExists());
        var ttl = Math.Max(grant.TTL, KvRules.MinLeaseTtl);
        _leases.Renew(grant.ID, ttl);
        return new() { LeaseGrant = new() { Header = Header(), ID = grant.ID, TTL = ttl } };
    }

    private Result KeepAlive(LeaseKeepAliveRequest renewal)
    {
        var lease = _leases.Find(renewal.ID);
        if (lease is not null)
        {
            _leases.Renew(lease.ID, lease.TTL);
            _leases.Checkpoint(new() { ID = lease.ID, Change = _leases.Changes, Remaining = renewal.Remaining });
        }
        return new() { LeaseKeepAlive = new() { Header = Header(), ID = renewal.ID, TTL = lease?.TTL ?? 0 } };
    }

    private Result Checkpoint(LeaseCheckpoints checkpoints)
    {
        foreach (var lease in checkpoints.Leases) _leases.Checkpoint(lease);
        return new() { LeaseCheckpoints = new() { Header = Header() } };
    }

    /// <summary>Ends a lease that <see cref="LeaseExpirer"/> has seen run out, unless it was renewed since.</summary>
    private Result Expire(LeaseExpiry expiry) =>
        _leases.Find(expiry.ID)?.Change == expiry.Change ? Revoke(expiry.ID) : Refused(KvErrors.LeaseNotFound());

    /// <summary>Ends a lease, and deletes its keys in one revision.</summary>
    private Result Revoke(long id)
    {
        if (_leases.Find(id) is null) return Refused(KvErrors.LeaseNotFound());
        foreach (var key in _leases.KeysOf(id).ToList()) Delete(new KeyRange(key, ByteString.Empty));
        _leases.Remove(id);
        return new() { LeaseRevoke = new() { Header = Header() } };
    }

    private Result TimeToLive(LeaseTimeToLiveRequest asked)
    {
        var response = new LeaseTimeToLiveResponse { Header = Header(), ID = asked.ID, TTL = -1 };
        if (_leases.Find(asked.ID) is { } lease)
        {
            (response.TTL, response.GrantedTTL, response.Change) = (lease.TTL, lease.TTL, lease.Change);
            if (asked.Keys) response.Keys.Add(_leases.KeysOf(lease.ID));
        }
        return new() { LeaseTimeToLive = response };
    }

    private Result Leases() =>
        new() { Leases = new() { Header = Header(), Leases = { _leases.All.Select(lease => new LeaseStatus { ID = lease.ID }) } } };

    private Result LeaseChanges(LeaseChangesRequest asked) => new()
    {
        LeaseChanges = new()
        {
            Leases = { _leases.After(asked.After) },
            Gone = { asked.IDs.Where(id => _leases.Find(id) is null) },
            Count = _leases.Count
        },
    };

    // Alarms -------------------------------------------------------------------------------------------------------------

    private Result Alarm(AlarmRequest asked)
    {
        var (alarm, response) = ((asked.Alarm, asked.MemberID), new AlarmResponse()); // etcd's has no header either
        switch (asked.Action)
        {
            case AlarmRequest.Types.AlarmAction.Get:
                response.Alarms.Add(Alarms.Where(a => asked.Alarm == AlarmType.None || a.Alarm == asked.Alarm));
                break;
            case AlarmRequest.Types.AlarmAction.Activate:
                _alarms.Add(alarm);
                response.Alarms.Add(new AlarmMember { Alarm = asked.Alarm, MemberID = asked.MemberID });
                break;
            case AlarmRequest.Types.AlarmAction.Deactivate:
                if (_alarms.Remove(alarm)) response.Alarms.Add(new AlarmMember { Alarm = asked.Alarm, MemberID = asked.MemberID });
                break;
        }
        return new() { Alarm = response };
    }

    private IEnumerable<AlarmMember> Alarms => _alarms.Select(a => new AlarmMember { Alarm = a.Type, MemberID = a.Member });

    private ulong AlarmsDigest
    {
        get
        {
            var sum = 0UL;
            foreach (var (type, member) in _alarms) sum += (((ulong)type << 32) ^ (member + 1)) * 0x94D049BB133111EB;
            return sum;
        }
    }

    /// <summary>Why an alarm forbids an operation; null where none does.</summary>
    private Error? Alarmed(Operation op, RequestOp? request)
    {
        if (_alarms.Count == 0) return null;
        if (IsOn(AlarmType.Corrupt) && ((request is not null && KvRules.Writes(request))
            || op.RequestCase is RequestOneofCase.Compaction or RequestOneofCase.LeaseGrant
            or RequestOneofCase.LeaseRevoke or RequestOneofCase.LeaseExpiry))
            return KvErrors.Corrupt();
        return IsOn(AlarmType.Nospace) && (op.RequestCase == RequestOneofCase.LeaseGrant
            || (request is not null && KvRules.Puts(request, _ => true))) ? KvErrors.NoSpace() : null;
    }

    private bool IsOn(AlarmType type) => _alarms.Any(a => a.Type == type);

    // Snapshots ----------------------------------------------------------------------------------------------------------

    /// <inheritdoc/>
    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        if (!_hasHistory) _keys.BeginHistory(_revision + 1); // nobody reads the history, and nodes may have more or less of it
        var keys = _keys.Freeze();
        var first = new Snapshot
        {
            Revision = _revision,
            HasHistory = _hasHistory,
            LeaseChanges = _leases.Changes,
            Beginning = new() { Compacted = _keys.Compacted, Digest = _keys.DigestBefore },
        };
        List<LeaseState> leases = [.. _leases.All];
        first.Alarms.Add(Alarms);
        if (_access.Digest != 0) first.Authority = _access.ToProto().Clone();
        return () => StoreSnapshot.Write(keys, leases, first);
    }

    /// <inheritdoc/>
    public void Restore(ReadOnlyMemory<byte> part)
    {
        var parsed = StoreSnapshot.Read(part);
        (_revision, _hasHistory) = (parsed.Revision, parsed.HasHistory);
        if (!_hasHistory) _keys.RestoreBeginning(_revision + 1, 0);
        else if (parsed.Beginning is { } beginning) _keys.RestoreBeginning(beginning.Compacted, beginning.Digest);
        if (parsed.Authority is not null) _access.Restore(parsed.Authority);
        foreach (var alarm in parsed.Alarms) _alarms.Add((alarm.Alarm, alarm.MemberID));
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
    public void GoOnAbove(long by)
    {
        _revision = checked(_revision + by);
        _keys.BeginHistory(_revision);
    }

    /// <summary>Runs <see cref="StoreUpkeep"/> beside each node with this store: it ends leases, compacts, and watches the quota.</summary>
    IAsyncDisposable IWithUpkeep.KeepUp(Paxos paxos, Config config, Action<Exception> failed) =>
        new StoreUpkeep(new PaxosUpkeepNode(paxos), new UpkeepSettings(config), failed);
}
