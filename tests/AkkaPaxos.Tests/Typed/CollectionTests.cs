using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests.Typed;

public sealed class CollectionTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private readonly List<IDisposable> _opened = [];

    public void Dispose()
    {
        _opened.ForEach(machine => machine.Dispose());
        Directory.Delete(_folder, recursive: true);
    }

    private Driver<Open> Start(bool onDisk = false)
    {
        if (!onDisk) return new(new Open());
        var machine = new OpenOnDisk();
        ((IDurableStateMachine)machine).Open(_folder);
        _opened.Add(machine);
        return new(machine);
    }

    private static void Checkpoint(Driver<Open> driver) => (driver.Raw as IDurableStateMachine)?.Checkpoint("replica"u8.ToArray());

    [Theory]
    [InlineData(false, 40_000)]
    [InlineData(true, 3_000)]
    public void A_map_matches_a_model_through_rollbacks_and_snapshots(bool onDisk, int steps)
    {
        var (driver, random, model) = (Start(onDisk), new Random(1), new SortedDictionary<int, string>());
        var map = driver.Machine.Map<int, string>("map");
        List<(Func<IEnumerable<ReadOnlyMemory<byte>>> Parts, ulong Checksum, KeyValuePair<int, string>[] Entries)> snapshots = [];
        for (var step = 0; step < steps; step++)
        {
            // The map grows in the first half and shrinks in the second, so that leaves split and merge.
            var (key, removes, fails) = (random.Next(-1500, 1500), random.Next(10) < (step < steps / 2 ? 2 : 9), random.Next(50) == 0);
            var failure = Record.Exception(() => driver.Run(_ =>
            {
                if (removes) Assert.Equal(model.ContainsKey(key), map.Remove(key));
                else map[key] = $"{step}";
                if (fails) throw new InvalidOperationException();
            }));
            Assert.Equal(fails ? typeof(InvalidOperationException) : null, failure?.GetType());
            if (!fails && removes) model.Remove(key);
            if (!fails && !removes) model[key] = $"{step}";
            if (step % (steps / 8) != 0) continue;
            driver.Look(_ => Assert.Equal(model.Where(e => e.Key >= key && e.Key < key + 99), map.Range(key, key + 99)));
            Checkpoint(driver);
            snapshots.Add((driver.Raw.Snapshot(), driver.Raw.Checksum, [.. model]));
        }
        foreach (var (parts, checksum, entries) in snapshots)
        {
            var copy = Start();
            var copied = copy.Machine.Map<int, string>("map");
            foreach (var part in parts()) copy.Raw.Restore(part);
            Assert.Equal(checksum, copy.Raw.Checksum);
            copy.Look(_ => Assert.Equal(entries, copied.ToArray()));
            copy.Look(_ => Assert.Equal(entries.Length, copied.Count));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Keys_keep_their_order_and_their_values(bool onDisk)
    {
        var driver = Start(onDisk);
        List<Action> checks = [];
        Check("", "\0", "\0a", "\u0001", "\u0002", "\u0003", "B", "a", "a\0", "a\u0001b", "ab", "é", "😀");
        Check(long.MinValue, -1, 0, 15, 16, long.MaxValue);
        Check(0UL, 1UL << 63, ulong.MaxValue);
        Check(DayOfWeek.Sunday, DayOfWeek.Saturday);
        Check(Guid.Empty, Guid.Parse("0a000000-0000-0000-0000-000000000001"), Guid.AllBitsSet);
        Check(DateTimeOffset.MinValue, DateTimeOffset.UnixEpoch, DateTimeOffset.MaxValue);
        Check(DateOnly.MinValue, new DateOnly(2030, 1, 1));
        Check(("a", -1), ("a", 2), ("a\0", 0), ("ab", -5));
        driver.Run(_ => checks.ForEach(check => check()));

        void Check<TKey>(params TKey[] ascending) where TKey : notnull
        {
            var map = driver.Machine.Map<TKey, int>($"{typeof(TKey)}");
            checks.Add(() =>
            {
                foreach (var key in Enumerable.Reverse(ascending)) Assert.True(map.TryAdd(key, 0));
                Assert.Equal(ascending, map.Keys);
                Assert.Equal(ascending[1..], map.From(ascending[1]).Select(entry => entry.Key));
            });
        }
    }

    [Fact]
    public void An_unsupported_key_is_refused_at_declaration() =>
        Assert.Contains("cannot be the key", Assert.Throws<NotSupportedException>(() => new Open().Map<double, int>("map")).Message);

    [Fact]
    public void Emptied_collections_leave_nothing_behind()
    {
        var driver = Start();
        var (map, queue, value) = (driver.Machine.Map<string, int>("a"), driver.Machine.Queue<int>("ab"), driver.Machine.Value<int?>("b"));
        driver.Run(_ =>
        {
            foreach (var n in new[] { 3, 1, 2 }) queue.Enqueue(map[$"{n}"] = n);
            value.Value = null;
        });
        driver.Run(_ =>
        {
            Assert.True(value.HasValue);
            Assert.True(queue.TryDequeue(out var first));
            Assert.Equal((3, 2, "1 2"), (first, queue.Count, string.Join(' ', queue)));
            foreach (var item in queue) queue.Enqueue(item);
            Assert.Equal("1 2 1 2", string.Join(' ', queue));
            foreach (var key in map.Keys) map.Remove(key);
            queue.Clear();
            value.Clear();
            Assert.False(queue.TryDequeue(out first));
        });
        Assert.Null(driver.Machine.Store.After(AkkaPaxos.Typed.Keys.Collections, AkkaPaxos.Typed.Keys.Collections));
    }

    [Fact]
    public void Changing_a_value_that_was_read_does_not_change_the_state()
    {
        var driver = Start();
        var list = driver.Machine.Value<List<int>>("list");
        driver.Run(_ => list.Value = [1]);
        driver.Run(_ =>
        {
            list.Value!.Add(2);
            list.DiscardCopies();
        });
        driver.Look(_ => Assert.Equal([1], list.Value!));
    }

    [Fact]
    public void Only_a_command_on_its_own_thread_changes_a_collection()
    {
        var driver = Start();
        var value = driver.Machine.Value<int>("value");
        Assert.Contains("only inside a handler", Assert.Throws<InvalidOperationException>(() => value.Value).Message);
        Assert.Contains("a query must not", Assert.Throws<InvalidOperationException>(() => driver.Look(_ => value.Value = 1)).Message);
        driver.Run(_ =>
        {
            Exception? refusal = null;
            var other = new Thread(() => refusal = Record.Exception(() => value.Value = 1));
            other.Start();
            other.Join();
            Assert.IsType<InvalidOperationException>(refusal);
        });
        Assert.Equal(0UL, driver.Raw.Checksum);
    }

    [Fact]
    public void State_on_disk_resumes_from_its_last_checkpoint()
    {
        var driver = Start(onDisk: true);
        var value = driver.Machine.Value<string>("value");
        driver.Run(_ => value.Value = "committed");
        var checksum = driver.Raw.Checksum;
        Checkpoint(driver);
        driver.Run(_ => value.Value = "lost");
        _opened[0].Dispose();

        driver = Start(onDisk: true);
        value = driver.Machine.Value<string>("value");
        Assert.Equal(checksum, driver.Raw.Checksum);
        driver.Look(_ => Assert.Equal("committed", value.Value));
    }

    [Fact]
    public void A_storage_fault_escapes_even_if_the_handler_catches_it()
    {
        var driver = Start(onDisk: true);
        var value = driver.Machine.Value<int>("value");
        driver.Machine.OnRun = _ =>
        {
            _opened[0].Dispose();
            Assert.IsType<IOException>(Record.Exception(() => value.Value = 1));
        };
        Assert.Throws<IOException>(() => driver.Apply(driver.Encode(new Open.Run())));
    }

    [Theory]
    [InlineData("")]
    [InlineData("a low-level snapshot")]
    [InlineData("APT1\0\0\0\0\u0009\0\0\0cut")]
    public void A_foreign_or_truncated_snapshot_is_refused(string part) =>
        Assert.Throws<FormatException>(() => Start().Raw.Restore(System.Text.Encoding.UTF8.GetBytes(part)));
}
