using System.Diagnostics;
using System.Runtime.InteropServices;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// The CPU time of another process. On Linux it is the scheduler's count in nanoseconds, as in <c>schedstat</c> but including threads that
/// have ended. <see cref="Process.TotalProcessorTime"/> advances in steps of 10 ms, which is more than an idle node uses in a second.
/// </summary>
internal static class ProcessClock
{
    /// <exception cref="InvalidOperationException">The process has exited.</exception>
    public static TimeSpan Read(Process process)
    {
        if (!OperatingSystem.IsLinux())
        {
            process.Refresh();
            return process.TotalProcessorTime;
        }
        return TryRead(process.Id) ?? throw new InvalidOperationException($"the node with process id {process.Id} has exited");
    }

    /// <summary>Returns null if the process has exited. It needs Linux.</summary>
    public static TimeSpan? TryRead(int process) =>
        clock_getcpuclockid(process, out var clock) == 0 && clock_gettime(clock, out var time) == 0
            ? TimeSpan.FromTicks((time.Seconds * TimeSpan.TicksPerSecond) + (time.Nanoseconds / TimeSpan.NanosecondsPerTick)) : null;

    /// <summary>The total of several processes.</summary>
    public static TimeSpan Read(IEnumerable<Process> processes) => processes.Aggregate(TimeSpan.Zero, (sum, p) => sum + Read(p));

    /// <summary>The share of a core by which a CPU time advances from now on.</summary>
    public static async Task<double> ShareAsync(Func<TimeSpan> cpu, TimeSpan length, CancellationToken cancel)
    {
        var before = cpu();
        var clock = Stopwatch.StartNew();
        await Task.Delay(length, cancel);
        return (cpu() - before) / clock.Elapsed;
    }

    /// <summary>Waits until the processes are idle, or until <paramref name="deadline"/>.</summary>
    public static Task SettleAsync(IReadOnlyList<Process> processes, TimeSpan deadline, CancellationToken cancel) =>
        SettleAsync(() => Read(processes), 0.05 * processes.Count, deadline, cancel);

    /// <summary>Waits until a CPU time advances by less than a share of a core, or until <paramref name="deadline"/>.</summary>
    public static async Task SettleAsync(Func<TimeSpan> cpu, double share, TimeSpan deadline, CancellationToken cancel)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < deadline;)
            if (await ShareAsync(cpu, TimeSpan.FromMilliseconds(100), cancel) < share) return;
    }

    [DllImport("libc", ExactSpelling = true)]
    private static extern int clock_getcpuclockid(int process, out int clock);

    [DllImport("libc", ExactSpelling = true)]
    private static extern int clock_gettime(int clock, out Timespec time);

    private readonly record struct Timespec(nint Seconds, nint Nanoseconds);
}
