using Google.Protobuf;
using static AkkaPaxos.Kv.Tests.Store;

namespace AkkaPaxos.Kv.Tests;

/// <summary>
/// Commands and snapshots of commit b0876f8, whose store had no history. Stored logs and snapshots still have them, and a replica that
/// replays them to another checksum stops permanently (R3). So an old command must do the same here as there. Nodes whose snapshots are of
/// different slots have the same history from the first command on that asks for it.
/// </summary>
public sealed class OldLogAndSnapshotTests
{
    private static Result Before(Store store, RequestOp op) => KvOperations.Decode(store.Machine.Apply(op.ToByteArray()));

    private static RangeRequest Range(long revision) => new() { Key = Bytes("a"), RangeEnd = Bytes("z"), Revision = revision };

    [Fact]
    public void A_log_of_b0876f8_replays_to_its_checksum()
    {
        Assert.Equal("d4b1e3f9083fa697", new Store().With("a=1", "b=2", "a=3").Machine.Checksum.ToString("x16"));
        var store = new Store();
        foreach (var op in (RequestOp[])[Put("a", "1"), Put("b", "2"), Put("a", "3")]) Before(store, op);
        Assert.Equal("d4b1e3f9083fa697", store.Machine.Checksum.ToString("x16"));
    }

    [Fact]
    public void Commands_in_a_log_of_b0876f8_see_no_history_even_if_there_is_some()
    {
        var store = new Store().With("a=1", "a=2");
        var writes = Op(new TxnRequest { Success = { Put("b", "1"), Op(Range(2)) } });
        Assert.Equal("etcdserver: mvcc: required revision has been compacted", Before(store, writes).Error.Message);
        Assert.Equal(3, store.Machine.Revision);
        var present = Before(store, Op(new TxnRequest { Success = { Put("b", "1"), Op(Range(3)) } }));
        Assert.Equal(1, present.ResponseTxn.Responses[1].ResponseRange.Count);
    }

    [Fact]
    public void Snapshots_of_b0876f8_from_different_slots_lead_to_the_same_history()
    {
        var (early, late, replayed) = (new Store(), new Store(), new Store());
        // The old release's snapshot has the revision and the keys.
        early.Machine.Restore(new Snapshot { Revision = 3, Kvs = { Kv("a", 2), Kv("b", 3) } }.ToByteArray());
        foreach (var op in (RequestOp[])[Put("a", "2"), Put("b", "2")]) Before(replayed, op);
        foreach (var store in new[] { early, replayed })
        {
            Before(store, Put("a", "4"));
            Before(store, Del("b"));
        }
        late.Machine.Restore(new Snapshot { Revision = 5, Kvs = { early["a"]! } }.ToByteArray());

        Store[] all = [early, late, replayed];
        Assert.Single(all.Select(s => s.Machine.Checksum).Distinct());
        Assert.Single(all.Select(s => Convert.ToHexString(s.Parts().Single())).Distinct());
        Assert.Equal([KvErrors.Compacted().Message],
            all.Select(s => s.Execute(new Operation { Range = Range(4) }).Error.Message).Distinct());
        foreach (var store in all) store.With("c=1"); // the first command of this release
        string Everything(Store store) => string.Join('\n', Enumerable.Range(0, 8).Select(revision =>
            $"{Shown.Text(store.Execute(new Operation { Range = Range(revision) }))} "
                + $"{Shown.Text(store.Execute(new Operation { Events = new() { StartRevision = revision, MaxBytes = 1000 } }))}"));
        Assert.Single(all.Select(Everything).Distinct());
        // The history begins after the last revision without one.
        Assert.Equal((1, 6), (early.Execute(new Operation { Events = new() { StartRevision = 6 } }).Events.Events.Count,
            early.Execute(new Operation { Events = new() }).Events.CompactRevision));
    }

    [Fact]
    public void Snapshots_keep_their_keys_in_the_field_that_b0876f8_used()
    {
        var store = new Store().With("a=1", "b=1", "a=2", "c=1");
        store.Apply(Del("b"));
        store.Compact(3);
        store.With("d=1");
        var read = store.Parts().Select(Snapshot.Parser.ParseFrom).SelectMany(part => part.Kvs);
        Assert.Equal(store.Ask(new RangeRequest { Key = Bytes("a"), RangeEnd = Bytes("z") }).Kvs,
            read.OrderBy(kv => kv.Key.ToStringUtf8(), StringComparer.Ordinal));
    }

    /// <summary>Only a program that does not use <see cref="KvOperations"/> can submit such a command.</summary>
    [Fact]
    public void A_compaction_without_rules_has_the_same_answer_whenever_snapshots_were_taken()
    {
        var (plain, saved, restored) = (new Store(), new Store(), new Store());
        foreach (var store in new[] { plain, saved }) Before(store, Put("a", "1"));
        restored.Machine.Restore(saved.Parts().Single());
        foreach (var revision in (long[])[1, 2, 3])
        {
            var compaction = new Operation { Compaction = new() { Revision = revision } }.ToByteArray();
            Assert.Single(new[] { plain, saved, restored }.Select(s => Convert.ToHexString(s.Machine.Apply(compaction).Span)).Distinct());
        }
    }

    /// <summary>Gateways of commits a534204 and 350cb5b put renewals in the log without a user, also with access control on.</summary>
    [Fact]
    public void A_renewal_in_the_log_is_executed_without_a_check_of_rights()
    {
        var store = new Store();
        store.Execute(new Operation { LeaseGrant = new() { ID = 1, TTL = 60 } });
        store.Apply(new PutRequest { Key = Bytes("a"), Lease = 1 });
        store.Execute(new Operation { UserAdd = new() { Name = "root", HashedPassword = "x" } });
        store.Execute(new Operation { UserGrantRole = new() { User = "root", Role = "root" } });
        Assert.Null(store.Execute(new Operation { AuthEnable = new() }).Error);
        Assert.Equal(new Result { LeaseKeepAlive = new() { Header = new() { Revision = 2 }, ID = 1, TTL = 60 } },
            store.Execute(new Operation { LeaseKeepAlive = new() { ID = 1, Remaining = 5 } }));
        Assert.Equal([new LeaseState { ID = 1, TTL = 60, Change = 2, Remaining = 5 }],
            store.Execute(new Operation { LeaseChanges = new() }).LeaseChanges.Leases);
    }

    private static KeyValue Kv(string key, long revision) =>
        new() { Key = Bytes(key), Value = Bytes("2"), CreateRevision = revision, ModRevision = revision, Version = 1 };
}
