using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests.Typed;

public sealed class MapRangeTests : IDisposable
{
    public readonly record struct OrderId(long Value);

    public record Sku(string Value);

    public sealed record SizedSku(string Value, int Size) : Sku(Value);

    public sealed record Point(int X, int Y);

    public sealed class Chain
    {
        public Chain? Next { get; init; }
    }

    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private IDurableStateMachine? _files;

    public void Dispose()
    {
        _files?.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private Driver<Open> Start(bool onDisk = false)
    {
        var machine = onDisk ? new OpenOnDisk() : new Open();
        (_files = machine as IDurableStateMachine)?.Open(_folder);
        return new(machine);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Descending_ranges_mirror_ascending_ones(bool onDisk)
    {
        var driver = Start(onDisk);
        var (before, map, after) = (driver.Machine.Value<int>("a"), driver.Machine.Map<int, int>("b"), driver.Machine.Value<int>("c"));
        driver.Run(_ =>
        {
            Assert.Empty(map.Descending());
            (before.Value, after.Value) = (1, 1);
            Assert.Empty(map.Descending());
            for (var key = -300; key < 300; key += 2) map[key] = key;
            Assert.Equal(map.Reverse(), map.Descending());
            foreach (var key in new[] { -999, -300, -1, 0, 298, 999 })
            {
                Assert.Equal(map.Where(entry => entry.Key <= key).Reverse(), map.FromDescending(key));
                Assert.Equal(map.Range(key, key + 10).Reverse(), map.RangeDescending(key, key + 10));
            }
            foreach (var entry in map.Descending()) map.Remove(entry.Key);
            Assert.Empty(map);
        });
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Enumeration_sees_changes_ahead_of_it_and_no_rolled_back_ones(bool onDisk)
    {
        var driver = Start(onDisk);
        var map = driver.Machine.Map<int, int>("map");
        driver.Run(_ =>
        {
            for (var key = 0; key < 1000; key += 10) map[key] = key;
        });
        List<int> seen = [];

        Assert.ThrowsAny<Exception>(() => driver.Run(_ =>
        {
            foreach (var (key, value) in map)
            {
                seen.Add(value);
                if (key == 10) map[20] = -20;
                if (key == 20) map.Remove(30);
                if (key == 40) map[45] = 45;
                if (key == 50) map.RemoveRange(60, 980);
            }
            throw new InvalidOperationException();
        }));

        Assert.Equal([0, 10, -20, 40, 45, 50, 980, 990], seen);
        driver.Look(_ => Assert.Equal(Enumerable.Range(0, 100).Select(i => i * 10), map.Values));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void A_prefix_is_the_start_of_a_string_or_whole_items_of_a_tuple(bool onDisk)
    {
        var driver = Start(onDisk);
        var (texts, tuples) = (driver.Machine.Map<string, int>("texts"), driver.Machine.Map<(string, long, int), int>("tuples"));
        string[] keys = ["", "a", "a\0", "a\u0001b", "ab", "a\U0010FFFF", "b", "é"];
        driver.Run(_ =>
        {
            foreach (var key in keys) (texts[key], tuples[(key, 1, 0)], tuples[(key, 2, 0)]) = (0, 1, 2);
            foreach (var prefix in keys)
            {
                Assert.Equal(texts.Where(entry => entry.Key.StartsWith(prefix, StringComparison.Ordinal)), texts.WithPrefix(prefix));
                Assert.Equal(texts.WithPrefix(prefix).Reverse(), texts.WithPrefixDescending(prefix));
                Assert.Equal(new[] { 2, 1 }, tuples.WithPrefixDescending(prefix).Select(entry => entry.Value));
                Assert.Equal(2, Assert.Single(tuples.WithPrefix((prefix, 2))).Value);
            }
            Assert.Contains("is not a prefix", Assert.Throws<ArgumentException>(() => tuples.WithPrefix(1)).Message);
        });
    }

    [Fact]
    public void Update_needs_the_key_or_an_initial_value()
    {
        var driver = Start();
        var map = driver.Machine.Map<string, int>("map");
        driver.Run(_ =>
        {
            Assert.Throws<KeyNotFoundException>(() => map.Update("a", n => n + 1));
            Assert.Equal((6, 7, 14), (map.Update("a", 5, n => n + 1), map.Update("a", 5, n => n + 1), map.Update("a", n => n * 2)));
            Assert.Equal((1, 14), (map.Count, map["a"]));
        });
    }

    [Fact]
    public void Ids_read_what_was_stored_under_plain_keys()
    {
        var (driver, next) = (Start(), new Open());
        var (plain, typed) = (driver.Machine.Map<(string, long), int>("map"), next.Map<(Sku, OrderId), int>("map"));
        driver.Run(_ => plain[("a", 10)] = 1);
        driver.RestoredInto(next).Run(_ =>
        {
            var sku = new Sku("a");
            typed[(sku, new OrderId(9))] = 2;
            Assert.Equal(new[] { (sku, new OrderId(9)), (sku, new OrderId(10)) }, typed.WithPrefix(sku).Select(entry => entry.Key));
            Assert.Throws<ArgumentNullException>(() => typed.ContainsKey((new Sku(null!), default)));
            Assert.Throws<NotSupportedException>(() => typed.ContainsKey((new SizedSku("a", 1), default)));
        });
    }

    [Fact]
    public void An_id_must_have_exactly_one_simple_field()
    {
        Assert.Throws<NotSupportedException>(() => new Open().Map<Point, int>("map"));
        Assert.Throws<NotSupportedException>(() => new Open().Map<SizedSku, int>("map"));
        Assert.Throws<NotSupportedException>(() => new Open().Map<Chain, int>("map"));
    }
}
