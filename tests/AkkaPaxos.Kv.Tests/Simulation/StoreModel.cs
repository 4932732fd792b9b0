using AkkaPaxos.TestKit.Simulation;
using Google.Protobuf;

namespace AkkaPaxos.Kv.Tests.Simulation;

/// <summary>An independent model of keys and leases that follows the log, and judges what replicas and clients see.</summary>
/// <param name="observer">Collects the violations.</param>
/// <param name="clockDrift">The share by which a node's timers may be early.</param>
internal sealed class StoreModel(Func<ClusterObserver> observer, double clockDrift)
{
    private readonly List<Result> _results = [];
    private readonly List<KeyValue> _changes = []; // a deletion has version 0
    private readonly Dictionary<long, (TimeSpan RenewedAt, long Ttl)> _leases = [];

    public long Revision { get; private set; } = 1;

    /// <summary>The highest revision that any client has seen.</summary>
    public long Acknowledged { get; private set; }

    public int Leases => _leases.Count;

    public void OnExecuted(long number, Operation operation, Result result, long revision)
    {
        if (number <= _results.Count)
        {
            var first = _results[(int)number - 1];
            Check("R3", first.Equals(result), () => $"{operation} returned {result}, but first {first}");
            return;
        }
        _results.Add(result);
        Execute(operation, result);
        Revision = _changes.LastOrDefault()?.ModRevision ?? Revision;
        Check("store", revision == Revision, () => $"after {operation} the revision is {revision}, not {Revision}");
    }

    private void Execute(Operation operation, Result result)
    {
        if (operation.ToRequestOp() is { } request) Execute(request);
        else if (operation.LeaseGrant is { } grant) _leases.Add(grant.ID, (observer().Now, result.LeaseGrant.TTL));
        else if (operation.LeaseRevoke is { } revocation) Revoke(revocation.ID);
        else if (operation.LeaseKeepAlive is { } renewal)
        {
            if (_leases.TryGetValue(renewal.ID, out var lease)) _leases[renewal.ID] = lease with { RenewedAt = observer().Now };
            Check("renewal", result.LeaseKeepAlive.TTL == lease.Ttl, () => $"{operation} returned {result}");
        }
        else if (operation.LeaseExpiry is { } expiry && result.Error is null)
        {
            var (renewedAt, ttl) = _leases[expiry.ID];
            var age = (observer().Now - renewedAt).TotalSeconds;
            Check("expiry", age >= ttl * (1 - clockDrift), () => $"lease {expiry.ID} of {ttl} s expired {age} s after its renewal");
            Revoke(expiry.ID);
        }
        else if (result.Compaction is not null) observer().Count("compaction");
    }

    private void Execute(RequestOp request)
    {
        if (request.RequestPut is { } put) Put(put);
        else if (request.RequestDeleteRange is { } delete) Delete(delete.Key);
        else if (request.RequestTxn is { } txn)
            foreach (var inner in txn.Compare.All(Holds) ? txn.Success : txn.Failure) Execute(inner);
    }

    // The clients compare only creation revisions, for equality.
    private bool Holds(Compare compare) => (Find(compare.Key, Revision)?.CreateRevision ?? 0) == compare.CreateRevision;

    private void Put(PutRequest put)
    {
        if (put.Lease != 0 && !_leases.ContainsKey(put.Lease)) return;
        if (!put.Value.IsEmpty) Check("R5", !_changes.Exists(change => change.Value == put.Value), () => $"{put} was executed twice");
        var old = Find(put.Key, Revision);
        _changes.Add(new KeyValue
        {
            Key = put.Key,
            Value = put.Value,
            Lease = put.Lease,
            CreateRevision = old?.CreateRevision ?? Revision + 1,
            ModRevision = Revision + 1,
            Version = (old?.Version ?? 0) + 1,
        });
    }

    private void Delete(ByteString key)
    {
        if (Find(key, Revision) is not null) _changes.Add(new KeyValue { Key = key, ModRevision = Revision + 1 });
    }

    private void Revoke(long lease)
    {
        _leases.Remove(lease);
        foreach (var key in KeysAt(Revision).Where(key => key.Lease == lease)) Delete(key.Key);
    }

    private KeyValue? Find(ByteString key, long revision) =>
        _changes.FindLast(change => change.ModRevision <= revision && change.Key == key) is { Version: > 0 } found ? found : null;

    private List<KeyValue> KeysAt(long revision) =>
    [
        .. _changes.TakeWhile(change => change.ModRevision <= revision).Reverse().DistinctBy(change => change.Key)
            .Where(change => change.Version > 0).OrderBy(change => change.Key.ToStringUtf8(), StringComparer.Ordinal),
    ];

    /// <summary>Checks the response to a call that began when <see cref="Acknowledged"/> was <paramref name="floor"/>.</summary>
    public void CheckResponse(Operation operation, Result result, long floor)
    {
        var header = result.ResponseRange?.Header ?? result.ResponsePut?.Header ?? result.ResponseTxn?.Header
            ?? result.ResponseDeleteRange?.Header;
        if (header is not { Revision: var revision }) return;
        var isCorrect = operation switch
        {
            { Put: { } put } => revision > floor && Find(put.Key, revision)?.Value == put.Value,
            { DeleteRange: { } delete } => Find(delete.Key, revision) is null,
            { Range: { RangeEnd.IsEmpty: true } get } => Equals(Find(get.Key, revision), result.ResponseRange!.Kvs.SingleOrDefault()),
            { Range.Limit: 0 } => KeysAt(revision).SequenceEqual(result.ResponseRange!.Kvs),
            _ => true,
        };
        Check("linearizability", isCorrect && revision >= floor && revision <= Revision,
            () => $"{operation} returned {result}, after revision {floor} had been observed");
        Acknowledged = Math.Max(Acknowledged, revision);
    }

    public void CheckHolder(ByteString prefix, ByteString key, long revision)
    {
        var first = KeysAt(revision).Where(waiter => waiter.Key.Span.StartsWith(prefix.Span)).MinBy(waiter => waiter.CreateRevision);
        Check("lock", first?.Key == key, () => $"{key.ToStringUtf8()} got the lock at revision {revision}, but the holder is {first}");
    }

    /// <summary>Checks that a watch got every change once and in order, unless it was notified of a compaction.</summary>
    public void CheckEvents(EventsRequest request, EventsResponse response)
    {
        if (response.CompactRevision > request.StartRevision) return;
        var expected = _changes.Where(change => change.ModRevision >= request.StartRevision && change.ModRevision < response.NextRevision
            && (request.Key.IsEmpty || change.Key == request.Key));
        Check("watch", expected.SequenceEqual(response.Events.Select(change => change.Kv)),
            () => $"{request} returned {response}, not {string.Join(", ", expected)}");
    }

    private void Check(string invariant, bool holds, Func<string> what) => observer().Check(invariant, holds, what);
}
