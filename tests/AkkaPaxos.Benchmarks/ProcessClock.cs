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
        return clock_getcpuclockid(process.Id, out var clock) == 0 && clock_gettime(clock, out var time) == 0
            ? TimeSpan.FromTicks((time.Seconds * TimeSpan.TicksPerSecond) + (time.Nanoseconds / TimeSpan.NanosecondsPerTick))
            : throw new InvalidOperationException($"the node with process id {process.Id} has exited");
    }

    /// <summary>The total of several processes.</summary>
    public static TimeSpan Read(IEnumerable<Process> processes) => processes.Aggregate(TimeSpan.Zero, (sum, p) => sum + Read(p));

    /// <summary>The mean share of a core that the processes take from now on.</summary>
    public static async Task<double> ShareAsync(IReadOnlyList<Process> processes, TimeSpan length, CancellationToken cancel)
    {
        var before = Read(processes);
        var clock = Stopwatch.StartNew();
        await Task.Delay(length, cancel);
        return (Read(processes) - before) / clock.Elapsed / processes.Count;
    }

    /// <summary>Waits until the processes are idle, or until <paramref name="deadline"/>.</summary>
    public static async Task SettleAsync(IReadOnlyList<Process> processes, TimeSpan deadline, CancellationToken cancel)
    {
        const double Quiet = 0.05;
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < deadline;)
            if (await ShareAsync(processes, TimeSpan.FromMilliseconds(100), cancel) < Quiet) return;
    }

    [DllImport("libc", ExactSpelling = true)]
    private static extern int clock_getcpuclockid(int process, out int clock);

    [DllImport("libc", ExactSpelling = true)]
    private static extern int clock_gettime(int clock, out Timespec time);

    private readonly record struct Timespec(nint Seconds, nint Nanoseconds);
}
