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

    [DllImport("libc", ExactSpelling = true)]
    private static extern int clock_getcpuclockid(int process, out int clock);

    [DllImport("libc", ExactSpelling = true)]
    private static extern int clock_gettime(int clock, out Timespec time);

    private readonly record struct Timespec(nint Seconds, nint Nanoseconds);
}
