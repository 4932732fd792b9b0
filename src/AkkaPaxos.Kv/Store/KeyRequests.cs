using Google.Protobuf.Collections;
using static AkkaPaxos.Kv.Compare.Types;
using static AkkaPaxos.Kv.RangeRequest.Types;

namespace AkkaPaxos.Kv;

/// <summary>Executes ranges, puts, deletions and transactions. A refused request writes nothing.</summary>
internal sealed class KeyRequests(Keyspace keyspace, LeaseTable leases, StoreHistory history, CancellationToken cancellationToken)
{
    // The bytes of keys and values in the current response. Counting continues above the limit, so that the error has the size.
    private long _answerBytes;
    // For a read with in_process, the answer's size counted as the keyspace counts its own; null for any other operation.
    private long? _sharedSize;
    private long _writeLimit;
    private bool _isCommand;

    public Result Execute(RequestOp op, Operation envelope, bool isCommand)
    {
        (_answerBytes, _sharedSize) = (0, !isCommand && envelope.InProcess ? 0 : null);
        _isCommand = isCommand;
        _writeLimit = Math.Clamp(isCommand ? envelope.MaxAnswerBytes : 0, KvRules.MaxWriteAnswerBytes, KvRules.MaxSharedAnswerBytes);
        var planned = IsTxn(op) ? Plan(op.RequestTxn) : null;
        if ((planned is null ? CheckLease(op) ?? CheckPut(op) ?? (op.RequestRange is { Revision: < 0 } ? null : CheckRange(op))
            : Check(planned, CheckPut) ?? Check(planned, CheckRange)) is { } refused)
            return new() { Error = refused };
        if (KvRules.Writes(op) && AnswerBound(op, planned) is var bound && bound > _writeLimit)
            return new() { Error = KvErrors.WriteAnswerTooLarge(bound, _writeLimit) };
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
        if (result.ResponseTxn is { } txn) txn.Header = history.Header();
        return _answerBytes > AnswerLimit ? new() { Error = KvErrors.AnswerTooLarge(_answerBytes, AnswerLimit) } : result;
    }

    // A shared answer costs little as long as it is no larger than the store. Only a transaction that reads keys repeatedly can be.
    private long AnswerLimit => _sharedSize <= keyspace.Size ? KvRules.MaxSharedAnswerBytes : Math.Max(KvRules.MaxAnswerBytes, _writeLimit);

    private RangeResponse Range(RangeRequest range, bool isPage = false)
    {
        var keys = new KeyRange(range.Key, range.RangeEnd);
        var count = IsHistorical(range) ? CountAt(keys, range) : keyspace.CountIn(keys);
        var response = new RangeResponse { Header = history.Header(), Count = count };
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

    // A command's result depends on the log alone, and not on what this node has read before.
    private int CountAt(KeyRange keys, RangeRequest range) => _isCommand
        ? PastCounts.CountDirectly(keyspace, keys, range.Revision, Cancellable)
        : keyspace.PastCounts.CountAndRemember(keyspace, range, Cancellable);

    private bool IsHistorical(RangeRequest range) => range.Revision > 0 && range.Revision < history.Now;

    private static bool IsFiltered(RangeRequest range) =>
        range is not { MinModRevision: 0, MaxModRevision: 0, MinCreateRevision: 0, MaxCreateRevision: 0 };

    /// <summary>The keys that a range asks for, ascending or descending.</summary>
    private IEnumerable<KeyValue> Matching(RangeRequest range, KeyRange keys)
    {
        var isDown = range is { SortTarget: SortTarget.Key, SortOrder: SortOrder.Descend };
        var kvs = (IsHistorical(range), isDown) switch
        {
            (true, true) => keyspace.AtDown(keys, range.Revision),
            (true, false) => keyspace.At(keys, range.Revision),
            (false, true) => keyspace.InDown(keys),
            (false, false) => keyspace.In(keys),
        };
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
        var old = keyspace.Find(put.Key);
        var lease = put.IgnoreLease ? old!.Lease : put.Lease;
        history.HasWritten = true;
        leases.Attach(put.Key, old?.Lease ?? 0, lease);
        keyspace.Put(new KeyValue
        {
            Key = old?.Key ?? put.Key,
            Value = put.IgnoreValue ? SharedValues.Detached(old!.Value) : put.Value,
            CreateRevision = old?.CreateRevision ?? history.Now,
            ModRevision = history.Now,
            Version = (old?.Version ?? 0) + 1,
            Lease = lease,
        });
        return new PutResponse { Header = history.Header(), PrevKv = put.PrevKv ? old : null };
    }

    private DeleteRangeResponse DeleteRange(DeleteRangeRequest delete)
    {
        var response = new DeleteRangeResponse();
        response.Deleted = keyspace.Delete(new KeyRange(delete.Key, delete.RangeEnd), history.Revision + 1, kv =>
        {
            leases.Attach(kv.Key, kv.Lease, 0);
            if (delete.PrevKv) response.PrevKvs.Add(kv);
        });
        history.HasWritten |= response.Deleted > 0;
        response.Header = history.Header();
        return response;
    }

    /// <summary>The branch that a transaction takes, and the branches of its nested transactions.</summary>
    private sealed record Planned(bool Succeeded, RepeatedField<RequestOp> Ops, List<Planned> Inner);

    /// <summary>Makes all compares before the first write, also those of nested transactions.</summary>
    private Planned Plan(TxnRequest txn)
    {
        var succeeded = true;
        for (var i = 0; succeeded && i < txn.Compare.Count; i++) succeeded = Holds(txn.Compare[i]);
        var planned = new Planned(succeeded, succeeded ? txn.Success : txn.Failure, []);
        for (var i = 0; i < planned.Ops.Count; i++)
            if (planned.Ops[i].RequestTxn is { } inner) planned.Inner.Add(Plan(inner));
        return planned;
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
        if (compare.RangeEnd.IsEmpty) return keyspace.Find(compare.Key) is { } only ? compare.Holds(only) : HoldsWithoutKey(compare);
        var any = false;
        foreach (var kv in keyspace.In(new KeyRange(compare.Key, compare.RangeEnd)))
        {
            if (!compare.Holds(kv)) return false;
            any = true;
        }
        return any || HoldsWithoutKey(compare);
    }

    // A key that does not exist has version 0 and revisions 0, and no value to compare.
    private static bool HoldsWithoutKey(Compare compare) => compare.Target != CompareTarget.Value && compare.Holds(NoKey);

    private static readonly KeyValue NoKey = new();

    /// <summary>
    /// Checks all operations of the branches that will be taken before the first write, so that a transaction happens as a whole or not at
    /// all. Every put is checked before any range, as with etcd.
    /// </summary>
    private static Error? Check(Planned planned, Func<RequestOp, Error?> check)
    {
        var inner = 0;
        for (var i = 0; i < planned.Ops.Count; i++)
            if ((IsTxn(planned.Ops[i]) ? Check(planned.Inner[inner++], check) : check(planned.Ops[i])) is { } error)
                return error;
        return null;
    }

    private Error? CheckPut(RequestOp op) =>
        op.RequestPut is { } put && (put.IgnoreValue || put.IgnoreLease) && keyspace.Find(put.Key) is null
            ? KvErrors.KeyNotFound() : CheckLease(op);

    private Error? CheckLease(RequestOp op) =>
        op.RequestPut is { Lease: not 0 } put && leases.Find(put.Lease) is null ? KvErrors.LeaseNotFound() : null;

    // As with etcd, a revision below 0 is the latest one for a range by itself, but is compared like any other in a transaction.
    private Error? CheckRange(RequestOp op) =>
        op.RequestRange is not { Revision: not 0 } range ? null
        : range.Revision > history.Revision ? KvErrors.FutureRevision()
        : range.Revision < history.MinReadable ? KvErrors.Compacted()
        : null;

    /// <summary>An upper bound, known before any write, on the bytes of keys and values in the response to a write.</summary>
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
                    var old = each.RequestPut.PrevKv || each.RequestPut.IgnoreValue ? keyspace.Find(each.RequestPut.Key) : null;
                    var size = old is null ? 0 : VersionedKey.InAnswer(old);
                    written += each.RequestPut.CalculateSize() + (each.RequestPut.IgnoreValue ? size : 0);
                    if (each.RequestPut.PrevKv) bytes += size;
                    break;
                case RequestOp.RequestOneofCase.RequestDeleteRange when each.RequestDeleteRange.PrevKv:
                    bytes += keyspace.In(new KeyRange(each.RequestDeleteRange.Key, each.RequestDeleteRange.RangeEnd))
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

    /// <summary>An estimate of a read's cost.</summary>
    public long KeysToLookAt(RequestOp op) => op.RequestCase switch
    {
        RequestOp.RequestOneofCase.RequestRange => KeysToLookAt(op.RequestRange),
        RequestOp.RequestOneofCase.RequestTxn =>
            op.RequestTxn.Compare.Sum(c => (long)keyspace.CountIn(new KeyRange(c.Key, c.RangeEnd)))
            + Math.Max(op.RequestTxn.Success.Sum(KeysToLookAt), op.RequestTxn.Failure.Sum(KeysToLookAt)),
        _ => 0,
    };

    private long KeysToLookAt(RangeRequest range)
    {
        var keys = new KeyRange(range.Key, range.RangeEnd);
        if (range.CountOnly && !IsHistorical(range)) return 0;
        var present = keyspace.CountIn(keys);
        var returned = StopsAtLimit(range) ? Math.Min(present, range.Limit) : present;
        if (!IsHistorical(range)) return returned;
        // A read of the past also passes the deleted keys, and those that were created later.
        var (deleted, later) = (keyspace.CountDeletedIn(keys), keyspace.CountChangesFrom(range.Revision + 1));
        return Math.Min(present + deleted, range.CountOnly ? later : later + deleted + returned);
    }

    private static bool StopsAtLimit(RangeRequest range) => range is { Limit: > 0, SortTarget: SortTarget.Key } && !IsFiltered(range);

    private IEnumerable<KeyValue> Cancellable(IEnumerable<KeyValue> kvs) => !cancellationToken.CanBeCanceled ? kvs : kvs.Select(kv =>
    {
        cancellationToken.ThrowIfCancellationRequested();
        return kv;
    });
}
