using AkkaPaxos.Threads;

namespace AkkaPaxos.Tests;

public sealed class BlockedTurnsTests
{
    [Theory]
    [InlineData(5, 0, 9, 0, 10)] // slow turns occupy every thread
    [InlineData(5, 1, 9, 0, 4)] // the pool is only busy
    [InlineData(5, 0, 0, 0, 4)] // nothing waits for a thread
    [InlineData(5, 0, 9, 200, 4)] // a collection has paused all threads
    [InlineData(1, 1, 9, 0, 2)]
    [InlineData(0, 0, 9, 0, 0)]
    public void Threads_are_added_only_to_a_stalled_pool_and_only_while_turns_are_blocked(
        int blocked, int completed, int pending, int gcPauseMs, int expected) => Assert.Equal(expected,
        BlockedTurns.ThreadsToAdd(added: 4, blocked, default(BlockedTurns.PoolSample)
            .Next(completed, pending, TimeSpan.FromMilliseconds(gcPauseMs))));

    [Theory, InlineData(4, 16), InlineData(5, 36)]
    public void Many_threads_are_added_only_after_a_long_stall(int stalls, int expected) =>
        Assert.Equal(expected, BlockedTurns.ThreadsToAdd(added: 16, blocked: 18, new(0, default, stalls)));

    [Fact]
    public void A_turn_is_blocked_from_its_second_sample_until_it_ends()
    {
        BlockedTurns.Counter counter = new();
        counter.BeginTurn();
        counter.Sample();
        Assert.True(counter.Sample());
        counter.EndTurn();
        Assert.Null(counter.Sample());
    }
}
