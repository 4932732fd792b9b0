using Google.Protobuf;
using static AkkaPaxos.Kv.RangeRequest.Types;
using static AkkaPaxos.Kv.Tests.Store;

namespace AkkaPaxos.Kv.Tests;

/// <summary>Reads at earlier revisions, the changes that watches read, and compaction.</summary>
public sealed class HistoryTests
{
    private const string CompactedText = "etcdserver: mvcc: required revision has been compacted";
    private const string FutureText = "etcdserver: mvcc: required revision is a future revision";

    private readonly Store _store = new Store().With("a=1", "b=1", "a=2"); // 2, 3, 4

    public HistoryTests()
    {
        _store.Apply(Del("a")); // 5
        _store.With("c=1", "a=3"); // 6, 7
    }

    [Theory]
    [InlineData(1, "")]
    [InlineData(2, "a=1")]
    [InlineData(3, "a=1 b=1")]
    [InlineData(4, "a=2 b=1")]
    [InlineData(5, "b=1")]
    [InlineData(6, "b=1 c=1")]
    [InlineData(7, "a=3 b=1 c=1")]
    public void Every_revision_can_be_read_until_it_is_compacted(long revision, string pairs)
    {
        Assert.Equal(pairs, At(revision));
        if (revision > 1) _store.Compact(revision - 1);
        Assert.Equal(pairs, At(revision));
        _store.Compact(revision);
        Assert.Equal(pairs, At(revision));
        if (revision == 7) return;
        _store.Compact(revision + 1);
        Assert.Equal(CompactedText, _store.Execute(new Operation { Range = Range(revision) }).Error.Message);
    }

    [Fact]
    public void A_revision_to_come_and_a_compacted_one_are_refused_with_etcds_texts()
    {
        Assert.Equal((KvErrors.OutOfRange, FutureText), Of(_store.Refusal(Op(Range(8)))));
        Assert.Equal((KvErrors.OutOfRange, FutureText), Of(Compaction(8)));
        _store.Compact(4);
        Assert.Equal((KvErrors.OutOfRange, CompactedText), Of(_store.Refusal(Op(Range(3)))));
        Assert.Equal((KvErrors.OutOfRange, CompactedText), Of(Compaction(4)));
        Assert.Equal((KvErrors.OutOfRange, CompactedText), Of(Compaction(-1)));
        Assert.Equal((KvErrors.OutOfRange, CompactedText),
            Of(_store.Refusal(Op(new TxnRequest { Success = { Put("x", "1"), Op(Range(3)) } }))));

        static (int, string) Of(Error error) => (error.Code, error.Message);
        Error Compaction(long revision) => _store.Execute(new Operation { Compaction = new() { Revision = revision } }).Error;
    }

    [Fact]
    public void A_deletion_is_still_told_after_a_compaction_at_its_revision_and_not_after_a_later_one()
    {
        _store.Compact(5);
        var events = Events(5);
        Assert.Equal((Event.Types.EventType.Delete, "a", 5),
            (events.Events[0].Type, events.Events[0].Kv.Key.ToStringUtf8(), events.Events[0].Kv.ModRevision));
        Assert.Null(events.Events[0].PrevKv); // the previous version is compacted
        Assert.Equal([5, 6, 7], events.Events.Select(e => e.Kv.ModRevision));
        Assert.Equal((8, 5), (events.NextRevision, events.CompactRevision));
        _store.Compact(6);
        events = Events(5);
        Assert.Empty(events.Events);
        Assert.Equal((6, 6), (events.NextRevision, events.CompactRevision));
    }

    /// <summary>
    /// A cluster that starts from a backup, or with the keys of an etcd: clients have seen later revisions of the earlier cluster.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_store_that_goes_on_above_tells_who_watches_that_the_past_is_compacted(bool byCommand)
    {
        if (!byCommand) _store.Machine.GoOnAbove(100);
        else Assert.Equal(107,
            _store.Execute(new Operation { Compaction = new() { Revision = 107, GoOn = true } }).Compaction.Header.Revision);
        var other = new Store();
        foreach (var part in _store.Parts()) other.Machine.Restore(part);
        foreach (var store in (Store[])[_store, other])
        {
            Assert.Equal((107, "a=3 b=1 c=1"),
                (store.Machine.Revision,
                    string.Join(' ',
                        store.Ask(new() { Key = Bytes("a"), RangeEnd = Bytes("z") }).Kvs.Select(
                            kv => $"{kv.Key.ToStringUtf8()}={kv.Value.ToStringUtf8()}"))));
            foreach (var seen in (long[])[1, 8, 50, 106])
            {
                var events = store.Execute(new Operation { Events = new() { StartRevision = seen, MaxBytes = 100 } }).Events;
                Assert.Empty(events.Events);
                Assert.Equal(107, events.CompactRevision);
            }
            store.With("d=1");
            Assert.Equal(108,
                Assert.Single(store.Execute(new Operation
                {
                    Events = new() { StartRevision = 107, MaxBytes = 100 }
                }).Events.Events).Kv.ModRevision);
        }
        Assert.Equal(_store.Machine.Checksum, other.Machine.Checksum);
    }

    [Fact]
    public void A_store_goes_on_at_no_revision_that_it_has_had_or_that_leaves_no_room()
    {
        foreach (var (revision, why) in ((long, Error)[])[(3, KvErrors.Compacted()), (long.MaxValue, KvErrors.FutureRevision())])
        {
            _store.Execute(new Operation { Compaction = new() { Revision = 5 } });
            Assert.Equal(why, _store.Execute(new Operation { Compaction = new() { Revision = revision, GoOn = true } }).Error);
            Assert.Equal(7, _store.Machine.Revision);
        }
    }

    [Fact]
    public void Changes_come_in_their_order_and_those_of_a_revision_together()
    {
        _store.Apply(new TxnRequest { Success = { Put("z", "1"), Put("y", "1"), Del("a", "c"), Put("x", "1") } }); // 8
        var events = Events(7, maxBytes: 1);
        Assert.Equal(["a"], Keys(events));
        Assert.Equal("a=3", $"{events.Events[0].Kv.Key.ToStringUtf8()}={events.Events[0].Kv.Value.ToStringUtf8()}");
        events = Events(events.NextRevision, maxBytes: 1);
        Assert.Equal(["z", "y", "a", "b", "x"], Keys(events));
        Assert.Equal("3", events.Events[2].PrevKv.Value.ToStringUtf8());
        Assert.Equal(9, events.NextRevision);
        Assert.Empty(Events(9).Events);
        Assert.Equal(12, Events(12).NextRevision); // a revision to come: the watch gets no earlier change
        Assert.Equal(["y"], Keys(Execute(new EventsRequest { StartRevision = 1, Key = Bytes("y"), MaxBytes = 100 })));
    }

    [Fact]
    public void A_held_read_of_changes_goes_on_behind_each_answer()
    {
        var held = _store.Machine.HeldQuery(KvOperations.Encode(new Operation { Events = new() { StartRevision = 6, MaxBytes = 1 } }))!;
        string? Told() => held(false) is { } answer ? string.Join(' ', Keys(KvOperations.Decode(answer).Events)) : null;

        Assert.Equal(("c", "a", null), (Told(), Told(), Told()));
        _store.Apply(Put("d", "1"));
        Assert.Equal(("d", null), (Told(), Told()));
    }

    [Theory]
    [InlineData("x", "", 1, 1)]
    [InlineData("w", "y", 1, 1)]
    [InlineData("k", "", 7900, 2)]
    [InlineData("many", "manz", 1100, 3)]
    public void A_read_of_changes_takes_some_thousand_steps_and_skips_other_keys_if_it_has_few(
        string key, string end, int changes, int reads)
    {
        var store = new Store();
        for (var i = 0; i < 9_000; i++) store.Apply(Put(i < 1100 ? $"many{i}" : "k", ""));
        store.Apply(Put("x", ""));
        var request = new EventsRequest { StartRevision = 1, Key = Bytes(key), RangeEnd = Bytes(end), MaxBytes = 1 << 20 };
        var (found, asked) = (0, 0);
        for (; request.StartRevision <= store.Machine.Revision; asked++)
        {
            var events = store.Execute(new Operation { Events = request }).Events;
            found += events.Events.Count;
            request.StartRevision = events.NextRevision;
        }
        Assert.Equal((changes, reads), (found, asked));
    }

    [Fact]
    public void Changes_and_counts_of_a_range_match_a_scan_at_every_revision()
    {
        var (store, random) = (new Store(), new Random(1));
        string Key() => $"{(char)('a' + random.Next(26))}";
        for (var round = 0; round < 3; round++)
        {
            for (var i = 0; i < 60; i++)
                store.Apply(Op(new TxnRequest { Success = { Put(Key(), ""), i % 3 == 0 ? Del(Key(), Key()) : Put(Key(), "") } }));
            store.Apply(new TxnRequest { Success = { Nested(Put("c", "")), Nested(Del("c")) } }); // two versions in one revision
            var compacted = store.Machine.Revision;
            for (var i = 0; i < 60; i++) store.Apply(i % 4 == 0 ? Del(Key()) : Put(Key(), ""));
            if (round > 0) store.Compact(compacted);
            for (var revision = round > 0 ? compacted : 1; revision <= store.Machine.Revision; revision++)
                foreach (var (key, end) in ((string, string)[])[("c", ""), ("b", "f"), ("a", "\0")])
                    Check(Bytes(key), Bytes(end), revision);
        }

        static RequestOp Nested(RequestOp op) => Op(new TxnRequest { Success = { op } });

        void Check(ByteString key, ByteString end, long revision)
        {
            var all = store.Execute(new Operation { Events = new() { StartRevision = revision, MaxBytes = 1 << 20 } }).Events;
            var own = store.Execute(new Operation
            {
                Events = new() { StartRevision = revision, MaxBytes = 1 << 20, Key = key, RangeEnd = end }
            }).Events;
            Assert.Equal(all.Events.Where(change => new KeyRange(key, end).Contains(change.Kv.Key)), own.Events);
            var up = store.Ask(new() { Key = key, RangeEnd = end, Revision = revision });
            var down = store.Ask(new() { Key = key, RangeEnd = end, Revision = revision, SortOrder = SortOrder.Descend });
            Assert.Equal(up.Kvs.Count, up.Count);
            Assert.Equal(up.Kvs.Reverse(), down.Kvs);
        }
    }

    [Theory]
    [InlineData(1500, 2, false)]
    [InlineData(1500, 1200, true)]
    [InlineData(20, 1200, false)]
    public void A_page_of_the_past_costs_the_lesser_of_the_later_changes_and_the_keys(int keys, int laterChanges, bool isLong)
    {
        var store = new Store();
        for (var i = 0; i < keys; i++) store.Apply(Put($"k{i}", ""));
        var page = new RangeRequest { Key = Bytes("k"), RangeEnd = Bytes("l"), Limit = 10, Revision = store.Machine.Revision };
        for (var i = 0; i < laterChanges; i++) store.Apply(Put($"other{i}", ""));
        Assert.Equal(isLong, store.Machine.LongQuery(KvOperations.Encode(page)) is not null);
        Assert.Equal(keys, store.Ask(page).Count);
    }

    [Fact]
    public void Limit_without_an_order_cuts_by_key_before_it_sorts()
    {
        var store = new Store().With("a=5", "b=4", "c=3", "d=2");
        string Sorted(SortTarget target, SortOrder order, Action<RangeRequest>? with = null)
        {
            var range = new RangeRequest { Key = Bytes("a"), RangeEnd = Bytes("z"), Limit = 2, SortTarget = target, SortOrder = order };
            with?.Invoke(range);
            return store.Keys(range);
        }
        Assert.Equal("c b", Sorted(SortTarget.Value, SortOrder.None));
        Assert.Equal("d c", Sorted(SortTarget.Value, SortOrder.Ascend));
        Assert.Equal("d c", Sorted(SortTarget.Value, SortOrder.None, range => range.MinModRevision = 1));
    }

    [Fact]
    public void A_range_shows_the_revision_of_what_its_transaction_wrote_before()
    {
        var txn = _store.Apply(new TxnRequest
        {
            Success = { Op(Range(0)), Put("x", "1"), Op(Range(7)), Op(Range(0)), Op(new TxnRequest()) }
        });
        Assert.Equal([7, 8, 8], new[] { 0, 2, 3 }.Select(i => txn.Responses[i].ResponseRange.Header.Revision));
        Assert.Equal([3, 3, 4], new[] { 0, 2, 3 }.Select(i => txn.Responses[i].ResponseRange.Count));
        Assert.Equal((8, 0), (txn.Header.Revision, txn.Responses[4].ResponseTxn.Header.Revision));
    }

    [Fact]
    public void Hashes_are_equal_at_a_revision_whatever_came_later()
    {
        var other = new Store().With("a=1", "b=1", "a=2");
        uint Hash(Store store, long revision) => store.Execute(new Operation { Hash = new() { Revision = revision } }).Hash.Hash;
        Assert.Equal(Hash(other, 0), Hash(_store, 4));
        Assert.NotEqual(Hash(_store, 5), Hash(_store, 4));
        Assert.Equal(Hash(_store, 0), Hash(_store, 7));
        Assert.Equal(FutureText, _store.Execute(new Operation { Hash = new() { Revision = 8 } }).Error.Message);
    }

    [Fact]
    public void Compaction_gives_room_back_and_changes_nothing_else()
    {
        var (store, other) = (new Store(), new Store());
        for (var i = 0; i < 5_000; i++) store.Apply(Put($"k{i % 10}", new string('v', 1000)));
        store.Apply(Del("k0", "k5"));
        var before = store.Execute(new Operation { Size = new() }).Size;
        Assert.InRange(before.Bytes, 5_000_000, 7_000_000);
        Assert.InRange(before.BytesInUse, 5_000, 7_000);
        foreach (var part in store.Parts()) other.Machine.Restore(part);
        Assert.Equal(store.Machine.Checksum, other.Machine.Checksum);
        store.Compact(5_001);
        Assert.Equal(store.Machine.Checksum, other.Machine.Checksum);
        var after = store.Execute(new Operation { Size = new() }).Size;
        Assert.Equal((5, before.BytesInUse, 5_001), (after.Keys, after.BytesInUse, after.CompactRevision));
        Assert.InRange(after.Bytes, 12_000, 15_000); // the versions at revision 5001, and the deletions since
        store.Apply(Put("x", ""));
        store.Compact(store.Machine.Revision);
        after = store.Execute(new Operation { Size = new() }).Size;
        Assert.Equal(after.BytesInUse, after.Bytes);
    }

    [Fact]
    public void A_question_about_the_past_that_takes_long_sees_it_whatever_is_compacted_meanwhile()
    {
        var store = new Store();
        for (var i = 0; i < 3000; i++) store.Apply(Put($"k{i:0000}", "old"));
        var then = store.Machine.Revision;
        store.Apply(Del("k0", "k1"));
        for (var i = 0; i < 3000; i += 2) store.Apply(Put($"k{i:0000}", "new"));
        var question = KvOperations.Encode(new RangeRequest
        {
            Key = Bytes("k"),
            RangeEnd = Bytes("l"),
            Revision = then,
            SortOrder = SortOrder.Descend
        });
        var (now, later) = (store.Machine.Query(question), store.Machine.LongQuery(question)!);
        store.Compact(store.Machine.Revision);
        Assert.Equal(now.ToArray(), later(CancellationToken.None).ToArray());
        var answer = KvOperations.DecodeRange(now);
        Assert.Equal((3000, "k2999"), (answer.Kvs.Count, answer.Kvs[0].Key.ToStringUtf8()));
        Assert.All(answer.Kvs, kv => Assert.Equal("old", kv.Value.ToStringUtf8()));
    }

    private static RangeRequest Range(long revision) => new() { Key = Bytes("a"), RangeEnd = Bytes("z"), Revision = revision };

    private string At(long revision) =>
        string.Join(' ', _store.Ask(Range(revision)).Kvs.Select(kv => $"{kv.Key.ToStringUtf8()}={kv.Value.ToStringUtf8()}"));

    private EventsResponse Events(long start, long maxBytes = 1 << 20) =>
        Execute(new EventsRequest { StartRevision = start, MaxBytes = maxBytes, PrevKv = true });

    private EventsResponse Execute(EventsRequest asked) => _store.Execute(new Operation { Events = asked }).Events;

    private static IEnumerable<string> Keys(EventsResponse events) => events.Events.Select(e => e.Kv.Key.ToStringUtf8());

    [Theory]
    [InlineData(-1, 0, null)]
    [InlineData(-1, 99, FutureText)]
    [InlineData(-2, 99, CompactedText)]
    [InlineData(99, -2, FutureText)]
    public void A_transaction_checks_revisions_alike_before_and_after_the_first_command(long first, long second, string? error)
    {
        var read = KvOperations.Encode(Op(new TxnRequest { Success = { Op(Range(first)), Op(Range(second)) } }));
        var restored = new Store();
        restored.Machine.Restore(new Store().Parts().Single());
        foreach (var store in (Store[])[new(), restored, _store])
        {
            Assert.Equal(error, KvOperations.Decode(store.Machine.Query(read)).Error?.Message);
            Assert.Equal(error, KvOperations.Decode(store.Machine.Apply(read)).Error?.Message);
        }
    }
}
