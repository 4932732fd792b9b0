using AkkaPaxos.Threads;

namespace AkkaPaxos.Tests;

public sealed class BlockedTurnsTests
{
    // Far more than the tests that run meanwhile can block.
    private const int Turns = 50;

    [Fact]
    public async Task Threads_are_added_only_while_turns_are_blocked()
    {
        using var release = new SemaphoreSlim(0);
        var thread = new Thread(() =>
        {
            var counters = Enumerable.Range(0, Turns).Select(_ => new BlockedTurns.Counter()).ToList();
            counters.ForEach(counter => counter.BeginTurn());
            release.Wait();
            counters.ForEach(counter => counter.EndTurn());
            release.Wait(); // the counters of a thread that has ended are ignored anyway
        }) { IsBackground = true };
        thread.Start();

        await Eventually.Holds(() => BlockedTurns.Added >= 2 * Turns);
        release.Release();
        await Eventually.Holds(() => BlockedTurns.Added < Turns);
        release.Release();
        thread.Join();
    }
}
