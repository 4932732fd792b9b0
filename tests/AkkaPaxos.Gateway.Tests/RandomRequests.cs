using AkkaPaxos.Kv;
using Google.Protobuf;
using static AkkaPaxos.Kv.Compare.Types;
using static AkkaPaxos.Kv.RangeRequest.Types;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>Random requests, valid and invalid ones, for a few keys, so that many concern the same key.</summary>
internal sealed class RandomRequests(int seed)
{
    private static readonly string[] Keys = ["a", "b", "c", "aa", "ab", "b\0"];
    private static readonly string[] Ends = ["", "", "b", "c", "d", "\0", "a"];
    private static readonly string[] Values = ["", "1", "2", "10", "value"];

    private const int LongTtl = 10_000; // seconds: more than a test takes

    private readonly Random _random = new(seed);
    private long _compacted;

    /// <summary>The store's revision, as far as the test knows.</summary>
    public long Revision { get; set; } = 1;

    /// <summary>Whether requests may compact.</summary>
    public bool MayCompact { get; set; } = true;

    /// <summary>True for a rare choice.</summary>
    public bool Is(int percent) => _random.Next(100) < percent;

    /// <summary>The next request.</summary>
    public IMessage Next() => _random.Next(106) switch
    {
        100 or 101 => new LeaseGrantRequest { ID = Lease(), TTL = LongTtl },
        102 => new LeaseRevokeRequest { ID = Lease() },
        103 => new LeaseTimeToLiveRequest { ID = Lease() },
        104 => new LeaseLeasesRequest(),
        105 => new AlarmRequest(),
        < 30 => Put(),
        < 55 => Range(),
        < 67 => Delete(),
        < 97 => Txn(depth: 0),
        _ => MayCompact ? Compaction() : Range(),
    };

    private CompactionRequest Compaction()
    {
        var revision = Is(80) ? Math.Max(0, Revision - _random.Next(30)) : SomeRevision();
        if (revision <= Revision) _compacted = Math.Max(_compacted, revision);
        return new() { Revision = revision, Physical = Is(50) };
    }

    /// <summary>A watch.</summary>
    public WatchCreateRequest Watch()
    {
        var watch = new WatchCreateRequest
        {
            Key = Key(),
            RangeEnd = Text(Ends),
            PrevKv = Is(50),
            StartRevision = Is(50) ? 0 : Math.Max(0, Revision - 50 + _random.Next(60)),
            WatchId = Is(20) ? _random.Next(5) : 0,
        };
        // etcd 3.4.23 omits a deletion at the revision that it has compacted to.
        if (_compacted > 0 && watch.StartRevision == _compacted) watch.StartRevision++;
        if (Is(20)) watch.Filters.Add((WatchCreateRequest.Types.FilterType)_random.Next(2));
        return watch;
    }

    // Neighbours that are the same number as doubles.
    private long Lease() => (1L << 53) + _random.Next(4);

    private ByteString Key() => Is(1) ? ByteString.Empty : Text(Keys);

    private ByteString Text(string[] of) => ByteString.CopyFromUtf8(of[_random.Next(of.Length)]);

    private long SomeRevision() => Is(70) ? 0 : Revision - 12 + _random.Next(16);

    private PutRequest Put()
    {
        var put = new PutRequest { Key = Key(), Value = Text(Values), PrevKv = Is(30), IgnoreValue = Is(8), IgnoreLease = Is(8) };
        if (put.IgnoreValue && Is(80)) put.Value = ByteString.Empty;
        if (Is(10)) put.Lease = Lease();
        return put;
    }

    private RangeRequest Range()
    {
        var range = new RangeRequest
        {
            Key = Key(),
            RangeEnd = Text(Ends),
            Revision = SomeRevision(),
            Serializable = Is(30),
            KeysOnly = Is(10),
            CountOnly = Is(10)
        };
        if (Is(40)) range.Limit = _random.Next(4);
        if (Is(50)) (range.SortOrder, range.SortTarget) = ((SortOrder)_random.Next(3), (SortTarget)_random.Next(5));
        if (Is(10)) range.MinModRevision = SomeRevision();
        if (Is(10)) range.MaxModRevision = SomeRevision();
        if (Is(10)) range.MinCreateRevision = SomeRevision();
        if (Is(10)) range.MaxCreateRevision = SomeRevision();
        return range;
    }

    private DeleteRangeRequest Delete() => new() { Key = Key(), RangeEnd = Text(Ends), PrevKv = Is(50) };

    // etcd does not notice that a deletion without an end covers a put.
    private DeleteRangeRequest DeleteInTxn() => Delete() is var delete && delete.RangeEnd == KvOperations.FromKey ? DeleteInTxn() : delete;

    private TxnRequest Txn(int depth)
    {
        var txn = new TxnRequest();
        for (var i = _random.Next(3); i > 0; i--) txn.Compare.Add(Compare());
        for (var i = _random.Next(4); i > 0; i--) txn.Success.Add(Op(depth));
        for (var i = _random.Next(3); i > 0; i--) txn.Failure.Add(Op(depth));
        return txn;
    }

    private RequestOp Op(int depth) => _random.Next(100) switch
    {
        < 45 => new() { RequestPut = Put() },
        < 75 => new() { RequestRange = Range() },
        < 90 => new() { RequestDeleteRange = DeleteInTxn() },
        < 99 when depth < 2 => new() { RequestTxn = Txn(depth + 1) },
        _ => Is(20) ? new() : new() { RequestPut = Put() },
    };

    private Compare Compare()
    {
        var compare = new Compare { Key = Key(), Result = (CompareResult)_random.Next(4), Target = (CompareTarget)_random.Next(5) };
        if (Is(20)) compare.RangeEnd = Text(Ends);
        switch (compare.Target)
        {
            case CompareTarget.Version: compare.Version = _random.Next(4); break;
            case CompareTarget.Create: compare.CreateRevision = SomeRevision(); break;
            case CompareTarget.Mod: compare.ModRevision = SomeRevision(); break;
            case CompareTarget.Value: compare.Value = Text(Values); break;
            default: compare.Lease = Is(50) ? 0 : Lease(); break;
        }
        return compare;
    }
}
