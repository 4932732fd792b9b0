using System.Runtime.CompilerServices;
using AkkaPaxos.StateMachine;
using Google.Protobuf;
using static AkkaPaxos.Kv.Tests.Store;

namespace AkkaPaxos.Kv.Tests;

public sealed class SharedValuesTests
{
    private static readonly string Value = new('v', 300);
    private readonly Store _store = new();

    [Theory]
    [InlineData("k01", true)]
    [InlineData("k20", false)]
    [InlineData("l", false)]
    public void A_slot_stays_in_memory_only_while_the_store_uses_nearly_all_of_it(string deletedBelow, bool isKept)
    {
        var slot = ApplySlot(Puts(100));
        _store.Apply(Del("k", deletedBelow));
        _store.Compact(_store.Machine.Revision);

        Assert.Equal(isKept, IsAlive(slot));
        Assert.Equal(deletedBelow == "l" ? null : Value, _store["k99"]?.Value.ToStringUtf8());
    }

    [Fact]
    public void A_slot_that_is_mostly_other_commands_is_released_at_the_next_slot()
    {
        var slot = ApplySlot([Put("a", Value), Del(new string('x', 1000))]);
        ApplySlot(Puts(2));

        Assert.False(IsAlive(slot));
        Assert.Equal(Value, _store["a"]!.Value.ToStringUtf8());
    }

    [Theory]
    [InlineData(600)]
    [InlineData(1200)] // is read from a frozen copy
    public void A_large_response_keeps_its_values_but_not_their_slot(int keys)
    {
        var value = new string('v', 2000);
        var slot = ApplySlot([.. Enumerable.Range(0, keys).Select(i => Put($"k{i}", value))]);
        var response = ReadShared(new() { Key = Bytes("k"), RangeEnd = Bytes("l") });
        GC.Collect();
        _store.Apply(Del("k", "l"));
        _store.Compact(_store.Machine.Revision);

        Assert.False(IsAlive(slot));
        Assert.Equal(Enumerable.Repeat(value, keys), response.Kvs.Select(kv => kv.Value.ToStringUtf8()));
    }

    [Fact]
    public void A_wrapper_may_reuse_the_buffer_that_it_has_passed()
    {
        var buffer = KvOperations.Encode(Put("a", Value)).ToArray();
        ((IStateMachine)_store.Machine).Apply(buffer, default);
        Array.Clear(buffer);

        Assert.Equal(Value, _store["a"]!.Value.ToStringUtf8());
    }

    [Fact]
    public void A_detached_event_is_equal_and_does_not_refer_to_the_slot()
    {
        var slot = new byte[1000];
        var kv = new KeyValue { Value = UnsafeByteOperations.UnsafeWrap(slot.AsMemory(0, 200)) };
        var change = new Event { Kv = kv, PrevKv = kv };

        var detached = change.Clone();
        SharedValues.Detach(detached);

        Assert.Equal(change, detached);
        Assert.False(detached.Kv.Value.Span.Overlaps(slot) || detached.PrevKv.Value.Span.Overlaps(slot));
    }

    [Fact]
    public void Snapshots_equal_those_of_a_store_that_copies_even_if_slabs_are_evacuated_meanwhile()
    {
        var (random, copying) = (new Random(1), new Store());
        string Key() => $"k{random.Next(300)}";
        for (var round = 0; round < 300; round++)
        {
            var (snapshot, expected) = (_store.Machine.Snapshot(), copying.Parts());
            RequestOp[] ops = [.. Enumerable.Range(0, random.Next(1, 40)).Select(_ => random.Next(20) switch
            {
                0 => Del(Key()),
                1 => Op(new PutRequest { Key = Bytes(Key()), IgnoreValue = true }),
                2 => Op(new TxnRequest { Success = { Put(Key(), random.GetHexString(500)) } }),
                _ => Put(Key(), random.GetHexString(random.Next(100, 900))),
            })];
            ApplySlot(ops);
            foreach (var op in ops) copying.Apply(op);
            if (round % 10 == 9)
                foreach (var store in (Store[])[_store, copying]) store.Compact(store.Machine.Revision - (round % 7));

            Assert.Equal(expected.Select(Convert.ToBase64String), snapshot().Select(part => Convert.ToBase64String(part.Span)).ToList());
        }
    }

    private static RequestOp[] Puts(int count) => [.. Enumerable.Range(0, count).Select(i => Put($"k{i:00}", Value))];

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference ApplySlot(RequestOp[] ops)
    {
        var encoded = ops.Select(op => KvOperations.Encode(op).ToArray()).ToList();
        var (slot, at) = (encoded.SelectMany(bytes => bytes).ToArray(), 0);
        foreach (var bytes in encoded)
        {
            ((IRetainsOperations)_store.Machine).ApplyAndRetain(slot.AsMemory(at, bytes.Length));
            at += bytes.Length;
        }
        return new(slot);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private RangeResponse ReadShared(RangeRequest range)
    {
        var query = KvOperations.Encode(new Operation { Range = range, InProcess = true });
        var answer = _store.Machine.LongQuery(query)?.Invoke(CancellationToken.None) ?? _store.Machine.Query(query);
        return SharedAnswer.ResultIn(answer)!.ResponseRange;
    }

    private static bool IsAlive(WeakReference slot)
    {
        GC.Collect();
        return slot.IsAlive;
    }
}
