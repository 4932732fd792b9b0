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
    public void Blocked_turns_that_are_awake_get_threads_only_if_the_pool_is_stalled(
        int blocked, int completed, int pending, int gcPauseMs, int expected) => Assert.Equal(expected,
        BlockedTurns.ThreadsToAdd(added: 4, new(blocked, blocked, Sleeping: 0), default(BlockedTurns.PoolSample)
            .Next(completed, pending, TimeSpan.FromMilliseconds(gcPauseMs))));

    [Theory, InlineData(4, 16), InlineData(5, 36)]
    public void Many_threads_are_added_only_after_a_long_stall(int stalls, int expected) =>
        Assert.Equal(expected, BlockedTurns.ThreadsToAdd(added: 16, new(18, Blocked: 18, Sleeping: 0), new(0, default, stalls)));

    [Theory, InlineData(1), InlineData(2), InlineData(8)]
    public void Every_sleeping_handler_gets_a_thread_without_a_stall(int minimum)
    {
        const int Groups = 64;
        var added = 0;
        for (var sample = 0; sample < Groups / minimum; sample++)
        {
            var sleeping = Math.Min(Groups, minimum + added);
            added = BlockedTurns.ThreadsToAdd(added, new(sleeping, Blocked: 0, sleeping), default);
        }
        Assert.Equal(Groups, added);
    }

    // The application's minimum is 2, so the pool has 42 threads. Those that are awake run, or wait for a processor.
    [Theory, InlineData(2), InlineData(10), InlineData(42)]
    public void The_pool_does_not_grow_while_its_threads_keep_the_processors_busy(int awake) =>
        Assert.Equal(40, BlockedTurns.ThreadsToAdd(added: 40, new(42, Blocked: 42, Sleeping: 42 - awake), default));

    [Theory, InlineData(3), InlineData(0)]
    public void Threads_are_given_back_when_handlers_stop_sleeping(int sleeping) =>
        Assert.Equal(sleeping, BlockedTurns.ThreadsToAdd(added: 64, new(Running: 5, Blocked: 0, sleeping), default));

    [Fact]
    public void A_waiting_thread_counts_as_sleeping_only_during_a_turn()
    {
        using SemaphoreSlim proceed = new(0);
        BlockedTurns.Counter? counter = null;
        Thread thread = new(() =>
        {
            Volatile.Write(ref counter, new());
            proceed.Wait();
            counter.BeginTurn();
            proceed.Wait();
            counter.EndTurn();
        });
        thread.IsBackground = true;
        thread.Start();
        WaitUntil(() => Volatile.Read(ref counter) is not null && thread.ThreadState.HasFlag(ThreadState.WaitSleepJoin));
        Assert.Equal(default, counter!.Sample());

        proceed.Release();
        WaitUntil(() => counter.Sample().Sleeping == 1);
        proceed.Release();
        thread.Join();

        static void WaitUntil(Func<bool> condition) => Assert.True(SpinWait.SpinUntil(condition, TimeSpan.FromMinutes(1)));
    }

    [Fact]
    public void A_turn_is_blocked_from_its_second_sample_until_it_ends()
    {
        BlockedTurns.Counter counter = new();
        counter.BeginTurn();
        counter.Sample();
        Assert.Equal(new(Running: 1, Blocked: 1, Sleeping: 0), counter.Sample());
        counter.EndTurn();
        Assert.Equal(default, counter.Sample());
    }
}
