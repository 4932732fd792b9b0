using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

/// <summary>Proposals wait for a snapshot only while it advances and they are far ahead of it.</summary>
public sealed class SnapshotPaceTests
{
    private const long MiB = 1 << 20;

    private readonly SnapshotPace _pace = new(heapLimit: 2048 * MiB);

    [Fact]
    public void Proposals_advance_with_the_snapshot_and_are_free_after_it()
    {
        var parts = _pace.Count(Enumerable.Repeat<ReadOnlyMemory<byte>>(new byte[4 * MiB], 10)).GetEnumerator();
        Assert.Equal((false, true), (_pace.MustWait(64 * MiB), _pace.MustWait(65 * MiB)));
        parts.MoveNext();
        Assert.Equal((false, true), (_pace.MustWait(65 * MiB), _pace.MustWait(66 * MiB)));
        parts.Dispose();
        Assert.False(_pace.MustWait(1000 * MiB));
    }

    [Fact]
    public void A_new_leader_does_not_wait_for_all_that_it_executed_as_a_follower()
    {
        using var parts = _pace.Count([new byte[16 * MiB]]).GetEnumerator();
        _pace.Tick(TimeSpan.FromSeconds(1), 1000 * MiB);
        parts.MoveNext();
        Assert.False(_pace.MustWait(1000 * MiB));
    }

    [Fact]
    public void A_stalled_snapshot_does_not_block_writes()
    {
        _pace.Tick(TimeSpan.FromSeconds(2), 1000 * MiB);
        Assert.True(_pace.MustWait(1000 * MiB));
        _pace.Tick(TimeSpan.FromSeconds(1), 1000 * MiB);
        Assert.False(_pace.MustWait(1000 * MiB));
    }
}
