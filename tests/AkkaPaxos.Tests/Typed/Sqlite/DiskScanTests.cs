using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using AkkaPaxos.Typed;
using Microsoft.Data.Sqlite;

namespace AkkaPaxos.Tests.Typed;

/// <summary>Scans of rows on disk, which keep a cursor between their steps. Rows in memory are the oracle.</summary>
public sealed class DiskScanTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private readonly Random _random = new(Suite.Seed);
    private readonly StateStore _memory = new(new MemoryRows());
    private StateStore _disk = new(new DiskRows());

    public DiskScanTests() => _disk.Open(_folder);

    public void Dispose()
    {
        _disk.Close();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    public void Interleaved_scans_see_every_write(int scans)
    {
        for (var i = 0; i < 100; i++) Write(KeyOf(i), RandomValue());
        var positions = new int[scans];
        var isDescending = new bool[scans];
        for (var step = 1; step <= 5000; step++)
        {
            var scan = _random.Next(scans);
            var key = KeyOf(positions[scan]);
            var near = KeyOf(Math.Max(0, positions[scan] + _random.Next(-2, 3)));
            switch (_random.Next(20))
            {
                case 0: Write(near, RandomValue()); break;
                case 1: Write(near, []); break;
                case 2 or 3: Assert.Equal(_memory.Find(near).Span, _disk.Find(near).Span); break;
                case 4: isDescending[scan] = !isDescending[scan]; break;
                default:
                    var expected = isDescending[scan] ? _memory.Before(key, "c"u8) : _memory.After(key, "c"u8);
                    AssertSame(expected, isDescending[scan] ? _disk.Before(key, "c"u8) : _disk.After(key, "c"u8));
                    positions[scan] = expected is { } row ? int.Parse(row.Key.Span[1..]) : _random.Next(100);
                    break;
            }
            if (step % 500 == 0) _disk.Checkpoint(default);
            if (step % 1300 == 0) _disk.ScrubStep();
        }
    }

    [Fact]
    public void Pages_of_entities_see_the_writes_between_them()
    {
        string[] ids = [.. Enumerable.Range(0, 12).SelectMany(i => new[] { $"{i}", $"{i}\0", $"{i}\u0002", $"{i}é" })];
        var rows = ids.ToDictionary(id => id, _ => new List<byte[]>());
        foreach (var id in ids) Rewrite(id);
        for (var page = 0; page < 100; page++)
        {
            var prefix = _random.Next(3) == 0 ? "1" : "";
            var remaining = ids.Where(id => id.StartsWith(prefix, StringComparison.Ordinal)).Order(StringComparer.Ordinal).ToList();
            var start = _random.Next(remaining.Count);
            var scan = new AkkaPaxos.Typed.Proto.Scan { Prefix = prefix, After = start == 0 ? "" : remaining[start - 1] };
            var expected = remaining.Skip(start).Where(id => rows[id].Count > 0).Take(5).ToList();

            Assert.Equal(expected, EntityScan.Ids(_memory, scan).Take(5));
            Assert.Equal(expected, EntityScan.Ids(_disk, scan).Take(5));
            Rewrite(remaining[Math.Min(start + _random.Next(7), remaining.Count - 1)]);
        }

        // An entity has no values, a few, or more than a scan steps over.
        void Rewrite(string id)
        {
            rows[id].ForEach(key => Write(key, []));
            var values = _random.GetItems([0, 0, 1, 2, 8, 9, 20], 1)[0];
            rows[id] = [.. Enumerable.Range(0, values).Select(i => Keys.Join(Keys.Collections, Keys.Text(id), Keys.Text($"{i}")))];
            if (_random.Next(3) == 0) rows[id].Add(Keys.Join(Keys.TimersByName, Keys.Text(id), Keys.Text("timer")));
            rows[id].ForEach(key => Write(key, RandomValue()));
        }
    }

    [Fact]
    public void Scan_neither_reads_ahead_nor_retains_large_values()
    {
        const int Large = 1 << 20;
        for (var i = 1; i <= 5; i++) Write(KeyOf(i), i is 3 or 4 ? new byte[Large] : [1]);

        var allocated = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(2, _disk.Below([.. "c"u8]).Take(2).Count());
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - allocated, 0, Large / 2);

        var value = ValueAfter(KeyOf(2));
        GC.Collect();
        Assert.False(value.IsAlive);
        AssertSame(_memory.After(KeyOf(3), []), _disk.After(KeyOf(3), []));
    }

    [Fact]
    public void Unfinished_scan_neither_blocks_a_vacuum_nor_survives_a_clear()
    {
        for (var i = 1; i <= 4; i++) Write(KeyOf(i), [1]);
        _disk.Checkpoint(default);

        Assert.NotNull(_disk.After(KeyOf(1), []));
        Assert.Null(_disk.Vacuum());
        AssertSame(_memory.After(KeyOf(2), []), _disk.After(KeyOf(2), []));

        _disk.Clear();
        Assert.True(_disk.Find(KeyOf(3)).IsEmpty);
        Assert.Null(_disk.After(KeyOf(3), []));
    }

    [Theory]
    [InlineData("DELETE FROM entity WHERE id = 'c003'", false)]
    [InlineData("DELETE FROM entity WHERE id = 'c003'", true)]
    [InlineData("DELETE FROM entity WHERE id > 'c003'", false)]
    [InlineData("DELETE FROM entity WHERE id < 'c003'", true)]
    [InlineData("UPDATE entity SET state = x'02' WHERE id = 'c003'", false)]
    [InlineData("UPDATE entity SET state = x'02' WHERE id = 'c003'", true)]
    public void Scan_reports_a_missing_or_changed_row(string damage, bool isDescending)
    {
        for (var i = 1; i <= 5; i++) Write(KeyOf(i), [1]);
        _disk.Checkpoint(default);
        _disk.Close();
        using (var connection = new SqliteConnection($"Data Source={Path.Combine(_folder, "state.db")};Pooling=false"))
        {
            connection.Open();
            using var command = new SqliteCommand(damage, connection);
            command.ExecuteNonQuery();
        }
        _disk = new(new DiskRows());

        Assert.Throws<InvalidDataException>(() =>
        {
            _disk.Open(_folder);
            for (var i = 0; i < 5; i++) _ = isDescending ? _disk.Before(KeyOf(6 - i), []) : _disk.After(KeyOf(i), []);
        });
    }

    private static byte[] KeyOf(int number) => Encoding.UTF8.GetBytes($"c{number:000}");

    private static void AssertSame(Row? expected, Row? actual)
    {
        Assert.Equal(expected?.Key.ToArray(), actual?.Key.ToArray());
        Assert.Equal(expected?.Value.ToArray(), actual?.Value.ToArray());
    }

    private byte[] RandomValue()
    {
        var value = new byte[_random.Next(20) == 0 ? 10_000 : 8];
        _random.NextBytes(value);
        return value;
    }

    private void Write(byte[] key, byte[] value) => Assert.Equal(_memory.Replace(key, value).Span, _disk.Replace(key, value).Span);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference ValueAfter(byte[] key)
    {
        Assert.True(MemoryMarshal.TryGetArray(_disk.After(key, [])!.Value.Value, out var value));
        return new(value.Array);
    }
}
