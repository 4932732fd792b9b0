using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

public sealed class HandlerThreadsTests
{
    private readonly HandlerThreads _threads = new();

    [Fact]
    public async Task Threads_are_reused()
    {
        HashSet<Thread> used = [];
        for (var i = 0; i < 200; i++) used.Add(await _threads.RunAsync(() => Thread.CurrentThread));
        Assert.InRange(used.Count, 1, 100);
        Assert.Same(TaskScheduler.Default, await _threads.RunAsync(() => TaskScheduler.Current));
    }

    [Fact]
    public async Task Blocked_handlers_do_not_delay_others()
    {
        using var barrier = new Barrier(20);
        var calls = Enumerable.Range(0, 20).Select(_ => _threads.RunAsync(() => barrier.SignalAndWait(TimeSpan.FromMinutes(1))));
        Assert.DoesNotContain(false, await Task.WhenAll(calls));
    }
}
