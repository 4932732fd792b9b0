using System.Collections.Concurrent;
using System.Diagnostics;

namespace AkkaPaxos.Benchmarks.Service;

/// <summary>Starts requests at random times (a Poisson process), whether or not earlier ones have been answered.</summary>
internal static class OpenLoop
{
    // A saturated service gets no more than this, so its latency is that of a bounded queue.
    private const int MaxInFlight = 96;
    private static readonly TimeSpan MaxBacklog = TimeSpan.FromMilliseconds(250);

    /// <param name="request">Returns whether the request has succeeded.</param>
    /// <param name="arrivals">The source of the times between requests.</param>
    /// <returns>The latencies of the successful requests in ascending order, and the number of the others.</returns>
    public static Task<(TimeSpan[] Latencies, int Failed)> RunAsync(
        Func<Task<bool>> request, double perSecond, TimeSpan duration, Random arrivals, CancellationToken cancel) =>
        Task.Factory.StartNew(() => Run(request, perSecond, duration, arrivals, cancel), cancel, TaskCreationOptions.LongRunning,
            TaskScheduler.Default);

    private static (TimeSpan[], int) Run(
        Func<Task<bool>> request, double perSecond, TimeSpan duration, Random arrivals, CancellationToken cancel)
    {
        var (room, latencies, started) = (new SemaphoreSlim(MaxInFlight), new ConcurrentQueue<TimeSpan>(), 0);
        var (clock, due) = (Stopwatch.StartNew(), TimeSpan.Zero);
        while (true)
        {
            if (due < clock.Elapsed - MaxBacklog) due = clock.Elapsed - MaxBacklog;
            due += TimeSpan.FromSeconds(-Math.Log(1 - arrivals.NextDouble()) / perSecond);
            if (due - clock.Elapsed is { Ticks: > 0 } pause) Thread.Sleep((int)Math.Ceiling(pause.TotalMilliseconds));
            if (clock.Elapsed >= duration) break;
            room.Wait(cancel);
            started++;
            _ = TimeAsync();
        }
        for (var i = 0; i < MaxInFlight; i++) room.Wait(cancel);
        return ([.. latencies.Order()], started - latencies.Count);

        async Task TimeAsync()
        {
            var sentAt = clock.Elapsed;
            try
            {
                if (await request()) latencies.Enqueue(clock.Elapsed - sentAt);
            }
            finally
            {
                room.Release();
            }
        }
    }
}
