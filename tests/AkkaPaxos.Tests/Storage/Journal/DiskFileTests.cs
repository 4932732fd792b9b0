using System.Buffers;
using System.Numerics;
using AkkaPaxos.Journal;
using AkkaPaxos.Wire;

namespace AkkaPaxos.Tests;

public sealed class DiskFileTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("akkapaxos-disk-file-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData(true, 1 << 20)]
    [InlineData(true, 1_000_000)] // not whole blocks, so it uses the page cache
    [InlineData(false, 1 << 20)]
    public void Appends_of_any_size_keep_all_earlier_bytes_across_reopening(bool sync, int size)
    {
        var expected = new byte[size];
        var random = new Random(size);
        random.NextBytes(expected);
        using var folder = new DiskFolder(_directory.FullName, sync);
        var file = folder.Create("segment", size);
        for (var (at, step) = (0, 0); at < size; step++)
        {
            var length = Math.Min(size - at, (step % 4) switch { 0 => 8, 1 => 4096 - (at % 4096), _ => random.Next(1, 100_000) });
            file.Append(expected.AsSpan(at, length), at);
            at += length;
            if (step % 5 == 0)
            {
                file.Dispose();
                file = folder.Open("segment");
            }
            else if (step % 3 == 0)
            {
                expected[at - 1]++;
                file.Write(expected.AsSpan(at - 1, 1), at - 1);
            }
            Assert.InRange(file.ZerosFrom, at, size);
        }
        file.Dispose();

        Assert.Equal(expected, File.ReadAllBytes(folder.PathOf("segment")));
    }

    [Theory, InlineData((1 << 20) - 4096), InlineData((1 << 20) - 4095), InlineData((3 << 20) + 17)]
    public void A_large_append_is_written_whole_and_followed_by_zeros(int length)
    {
        var expected = new byte[4 << 20];
        new Random(length).NextBytes(expected.AsSpan(4096, length));
        using var folder = new DiskFolder(_directory.FullName, sync: true);

        using (var file = folder.Create("segment", expected.Length)) file.Append(expected.AsSpan(4096, length), 4096);

        Assert.Equal(expected, File.ReadAllBytes(folder.PathOf("segment")));
    }

    [Fact]
    public void Bytes_on_the_device_are_compared_to_their_end()
    {
        var bytes = new byte[(2 << 20) + 17];
        new Random(1).NextBytes(bytes);
        using var folder = new DiskFolder(_directory.FullName, sync: true);
        using var file = folder.Create("segment", 4 << 20);
        file.Append(bytes, 0);
        var bypassesCache = file.IsOnDevice(bytes.AsSpan(0, 1), 0);

        Assert.Equal(bypassesCache, file.IsOnDevice(bytes.AsSpan(100), 100));
        bytes[^1]++;
        Assert.False(file.IsOnDevice(bytes.AsSpan(100), 100));
    }

    [Fact]
    public void A_commit_allocates_no_buffer_after_the_shared_pool_has_dropped_its_arrays()
    {
        var payload = new byte[700 << 10];
        using var log = SegmentedLog.Open(new DiskFolder(_directory.FullName, sync: true), LogSettings.Of(4 << 20));
        log.Commit([new LogEntry("a", 1, 1, 4053, "", "", "w", payload)]);
        for (var i = 0; i < 16; i++) ArrayPool<byte>.Shared.Rent(1 << 20);

        var before = GC.GetAllocatedBytesForCurrentThread();
        log.Commit([new LogEntry("a", 2, 1, 4053, "", "", "w", payload)]);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 64 << 10);
    }

    [Fact]
    public void Bytes_after_a_gap_are_not_taken_for_zeros()
    {
        using var folder = new DiskFolder(_directory.FullName, sync: true);
        using (var created = folder.Create("segment", 8 << 20)) created.Write([1], 6 << 20);

        using var file = folder.Open("segment");

        Assert.InRange(file.ZerosFrom, (6 << 20) + 1, 8 << 20);
    }

    [Theory]
    [InlineData(9)]
    [InlineData(3071)]
    [InlineData(3072)]
    [InlineData(100_003)]
    public void A_record_checksum_equals_the_bytewise_CRC(int length)
    {
        var bytes = new byte[length];
        new Random(length).NextBytes(bytes);

        Assert.Equal(bytes.Aggregate(uint.MaxValue, BitOperations.Crc32C), Crc32C.Append(uint.MaxValue, bytes));
    }
}
