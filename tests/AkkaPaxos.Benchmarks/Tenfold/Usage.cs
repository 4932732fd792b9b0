using System.Diagnostics;

namespace AkkaPaxos.Benchmarks.Tenfold;

/// <summary>CPU time and peak resident memory.</summary>
internal readonly record struct Usage(double CpuSeconds, double MiB)
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromMilliseconds(5);

    public static Usage operator -(Usage a, Usage b) => new(a.CpuSeconds - b.CpuSeconds, a.MiB - b.MiB);

    /// <summary>What a process has used since its start.</summary>
    /// <exception cref="InvalidOperationException">It has exited.</exception>
    public static Usage Of(Process process)
    {
        process.Refresh();
        return new(ProcessClock.Read(process).TotalSeconds, process.PeakWorkingSet64 / (double)(1 << 20));
    }

    /// <summary>Runs the akkapaxos program to its end.</summary>
    /// <param name="folder">For its output.</param>
    /// <exception cref="InvalidOperationException">It has failed.</exception>
    public static async Task<Usage> OfToolAsync(string folder, string[] arguments, CancellationToken cancel)
    {
        var log = Path.Combine(folder, "tool.log");
        File.Delete(log);
        var command = Cli.LocalNodeProcess.CommandOf(Environment.GetEnvironmentVariable("AKKAPAXOS_PROGRAM") ?? AppContext.BaseDirectory);
        using var process = Started.Start(log, command[0], [.. command[1..], .. arguments]);
        Usage used = default;
        try
        {
            for (; !process.HasExited; await Task.Delay(SampleInterval, cancel))
                if (Sample(process) is { MiB: > 0 } sample) used = sample;
            return process.ExitCode == 0 ? used
                : throw new InvalidOperationException($"akkapaxos {arguments[0]} exited with {process.ExitCode}: {Started.LastLine(log)}");
        }
        finally
        {
            Started.Kill(process);
        }
    }

    private static Usage? Sample(Process process)
    {
        try
        {
            return Of(process);
        }
        catch (InvalidOperationException)
        {
            return null; // it has just exited
        }
    }
}
