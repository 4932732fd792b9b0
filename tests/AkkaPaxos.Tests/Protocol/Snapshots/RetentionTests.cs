using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>The limits on what the receiver of a state transfer, node 3, can make the sender retain.</summary>
public sealed class RetentionTests
{
    private const long GiB = 1 << 30;
    private static readonly NodeId Receiver = new(3);
    private static readonly SavedSnapshot Transferred = new(100, GiB, 1 << 20, 1, 0);
    private static readonly ProtocolSettings Settings = new(PaxosSettings.DefaultConfig().GetConfig("akkapaxos"));

    private readonly Membership _membership = new(Enumerable.Range(1, 3).Select(id => new Member(new NodeId(id), $"node-{id}")));
    private readonly Retention _retention;

    public RetentionTests()
    {
        _retention = new Retention(new RoleContext(new NodeId(1), "default", _membership, null!, Settings, null!, 1));
        Fetch(offset: 0, minute: 0);
        TakeSnapshot(Transferred, 200, GiB);
    }

    private void Fetch(long offset, int minute) =>
        _retention.OnFetch(new FetchSnapshot(100, offset) { From = Receiver }, Transferred, TimeSpan.FromMinutes(minute));

    private void TakeSnapshot(SavedSnapshot latest, long slotOut, long logBytes)
    {
        _retention.BeginSnapshot(latest);
        _retention.EndSnapshot(latest with { SlotOut = slotOut }, logBytes);
    }

    private bool IsRetainedAt(int minute, long minSlot = 0)
    {
        _retention.Trim(minSlot, TimeSpan.FromMinutes(minute));
        return _retention.HasLogFrom(100);
    }

    [Fact]
    public void Only_a_new_chunk_renews_the_lease()
    {
        Fetch(1 << 20, minute: 4);
        Fetch(1 << 20, minute: 8);
        Assert.True(IsRetainedAt(9));
        Assert.False(IsRetainedAt(10));
        Assert.True(_retention.IsEmpty);
    }

    [Fact]
    public void The_last_chunk_adds_a_second_per_MiB_for_loading()
    {
        Fetch(GiB - (1 << 20), minute: 0);
        Assert.True(IsRetainedAt(22));
        Assert.False(IsRetainedAt(23));
    }

    [Fact]
    public void Reports_renew_the_lease_only_while_the_receiver_advances()
    {
        foreach (var (slotOut, minute) in ((long, int)[])[(110, 0), (120, 10), (120, 20)])
            _retention.OnProgress(new Progress(Receiver, slotOut, 100, 0), caughtUpAt: 200, TimeSpan.FromMinutes(minute));
        Assert.True(IsRetainedAt(32));
        Assert.Null(_retention.Snapshot);
        Assert.False(IsRetainedAt(33));
    }

    [Fact]
    public void The_log_may_grow_to_twice_the_state()
    {
        TakeSnapshot(Transferred with { SlotOut = 200 }, 300, GiB);
        Assert.False(_retention.IsOverLimit);
        TakeSnapshot(Transferred with { SlotOut = 300 }, 400, 1);
        Assert.True(_retention.IsOverLimit);
    }

    [Fact]
    public void Removing_the_receiver_ends_its_lease()
    {
        var without = _membership.Latest.Next(_membership.Members.Where(m => m.Id != Receiver));
        _membership.Learn(_membership.History.Decided(150, without));
        Assert.False(IsRetainedAt(0));
    }

    [Fact]
    public void A_log_that_a_fixed_release_would_replay_differently_is_not_retained()
    {
        Assert.True(IsRetainedAt(0, minSlot: 100));
        Assert.False(IsRetainedAt(0, minSlot: 101));
    }
}
