using Google.Protobuf;

namespace AkkaPaxos.Kv.Tests;

public sealed class KeyIndexTests
{
    private KeyIndex _index = new();
    private ulong _digests;
    private readonly SortedDictionary<string, (KeyValue Kv, ulong Digest)> _model = new(StringComparer.Ordinal);

    [Theory]
    [InlineData(1, 100, true)]
    [InlineData(2, 5_000, true)]
    [InlineData(3, 200_000, true)]
    [InlineData(4, 5_000, false)]
    public void It_agrees_with_a_sorted_dictionary(int seed, int keys, bool isHashed)
    {
        _index = new(isHashed);
        var random = new Random(seed);
        string Key() => random.Next(keys).ToString("x");
        for (var round = 0; round < 200; round++)
        {
            for (var i = 0; i < 100; i++) Set(Key());
            Remove(Key(), "");
            var (low, high) = (Key(), Key());
            // Most ranges are narrow, some empty, some wide.
            Remove(low, random.Next(20) == 0 ? high : low + "8");
            if (random.Next(60) == 0) Remove(low, "\0");
            Agrees(Key(), Key());
            Agrees(low, "\0");
            Agrees(low, "");
        }
        Agrees("", "\0");
    }

    [Fact]
    public void The_remaining_keys_are_found_after_most_are_removed()
    {
        for (var i = 0; i < 1_000; i++) Set($"{i:000}");
        Remove("010", "990");
        for (var i = 0; i < 1_000; i++) Agrees($"{i:000}", "");
    }

    [Fact]
    public void Growing_keys_and_falling_keys_stay_in_order()
    {
        for (var i = 0; i < 3_000; i++) Set($"up{i:00000}");
        for (var i = 3_000; i > 0; i--) Set($"down{i:00000}");
        Agrees("", "\0");
        for (var i = 0; i < 3_000; i++) Remove($"up{i:00000}", "");
        Agrees("", "\0");
        Remove("", "\0");
        Agrees("", "\0");
        Set("again");
        Agrees("", "\0");
    }

    [Fact]
    public void A_frozen_copy_stays_as_it_was_whatever_happens_to_the_index_and_goes_down_as_it_goes_up()
    {
        var random = new Random(5);
        var all = new KeyRange(ByteString.Empty, ByteString.CopyFrom(0));
        List<(KeyIndex Copy, List<KeyValue> Then)> frozen = [];
        for (var round = 0; round < 40; round++)
        {
            for (var i = 0; i < 300; i++) Set(random.Next(5_000).ToString("x"));
            Remove(random.Next(5_000).ToString("x"), random.Next(3) == 0 ? "\0" : "");
            frozen.Add((_index.Freeze(), [.. _index.All().Select(i => i.Kv)]));
            foreach (var (copy, then) in frozen)
            {
                Assert.Equal(then, Kvs(copy.All()), ReferenceEqualityComparer.Instance);
                Assert.Equal(then, Kvs(copy.RangeDown(all).Reverse()), ReferenceEqualityComparer.Instance);
                Assert.Equal(then.Count, copy.Count);
                var any = then[random.Next(then.Count)];
                Assert.Same(any, copy.Find(any.Key)?.Kv);
            }
            Agrees("", "\0");
        }
    }

    [Fact]
    public void Deferred_ordering_sorts_keys_with_long_common_prefixes_and_trailing_zeros()
    {
        var random = new Random(6);
        string[] parts = ["\0", "a", "/registry/pods/", "/registry/pods/default/"];
        string Key() => "k" + string.Concat(random.GetItems(parts, random.Next(7)));
        _index.DeferOrder();
        for (var i = 0; i < 3_000; i++) Set(Key());
        for (var i = 1; i < 100; i++) Set("z" + new string('\0', i));
        for (var i = 0; i < 100; i++) Remove(Key(), "");
        Assert.Equal(_model.Count, _index.Freeze().All().Count());
        Agrees("", "\0");
        for (var i = 0; i < 1_000; i++) Set(Key());
        Agrees("", "\0");
    }

    [Fact]
    public void Keys_stay_in_order_while_the_common_prefixes_of_leaves_grow_and_shrink()
    {
        var random = new Random(7);
        string[] parts = ["\0", "a", "b", "/registry/", "/registry/pods/default/"];
        string Key() => "k" + string.Concat(random.GetItems(parts, random.Next(8)));
        for (var round = 0; round < 100; round++)
        {
            for (var i = 0; i < 200; i++) Set(Key());
            _index.Freeze();
            var prefix = Key() + parts[round % parts.Length];
            Remove(prefix, prefix + "z");
            Agrees(Key(), Key());
            Agrees("", "\0");
        }
    }

    [Fact]
    public void A_frozen_copy_does_not_change()
    {
        Set("a");
        var frozen = _index.Freeze();
        Assert.Throws<InvalidOperationException>(() => frozen.Add(new(new KeyValue { Key = ByteString.CopyFromUtf8("b") }, 1)));
        Assert.Throws<InvalidOperationException>(() => frozen.Remove(Range("a", "b"), _ => { }));
        Assert.Throws<InvalidOperationException>(() => frozen.Remove(ByteString.CopyFromUtf8("a")));
        Assert.Single(frozen.All());
    }

    private void Set(string key)
    {
        var (kv, digest) = (new KeyValue { Key = ByteString.CopyFromUtf8(key) }, ++_digests);
        if (_index.Find(kv.Key) is not { } known) _index.Add(new(kv, digest));
        else
        {
            Assert.Equal(_model[key].Digest, known.Digest);
            _index[_index.IdOf(kv.Key)] = known.Append(kv, digest);
        }
        _model[key] = (kv, digest);
    }

    private void Remove(string key, string end)
    {
        var expected = In(key, end).ToList();
        List<VersionedKey> removed = [];
        if (end != "") Assert.Equal(expected.Count, _index.Remove(Range(key, end), items => removed.AddRange(items)));
        else if (_index.Remove(ByteString.CopyFromUtf8(key)) is { } item) removed.Add(item);
        Assert.Equal(expected, Kvs(removed), ReferenceEqualityComparer.Instance);
        foreach (var kv in expected) _model.Remove(kv.Key.ToStringUtf8());
    }

    private void Agrees(string key, string end)
    {
        var expected = In(key, end).ToList();
        Assert.Equal(expected, Kvs(_index.Range(Range(key, end))), ReferenceEqualityComparer.Instance);
        Assert.Equal(expected.Count, _index.CountIn(Range(key, end)));
        Assert.Equal(_model.Count, _index.Count);
        Assert.Same(_model.GetValueOrDefault(key).Kv, _index.Find(ByteString.CopyFromUtf8(key))?.Kv);
    }

    private static IEnumerable<KeyValue> Kvs(IEnumerable<VersionedKey> items) => items.Select(i => i.Kv);

    private IEnumerable<KeyValue> In(string key, string end) => _model
        .Where(p => end == "" ? p.Key == key
            : string.CompareOrdinal(p.Key, key) >= 0 && (end == "\0" || string.CompareOrdinal(p.Key, end) < 0))
        .Select(p => p.Value.Kv);

    private static KeyRange Range(string key, string end) => new(ByteString.CopyFromUtf8(key), ByteString.CopyFromUtf8(end));
}
