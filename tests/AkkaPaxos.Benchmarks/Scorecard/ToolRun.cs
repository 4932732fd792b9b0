namespace AkkaPaxos.Benchmarks;

/// <summary>A finished run of an external program.</summary>
/// <param name="Output">Its standard output and standard error.</param>
/// <param name="LastLine">The last line of that output.</param>
internal sealed record ToolRun(int ExitCode, string Output, string LastLine)
{
    /// <summary>Runs a program until it exits.</summary>
    /// <exception cref="TimeoutException">It was killed at the deadline.</exception>
    public static async Task<ToolRun> Of(string program, string[] arguments, IReadOnlyDictionary<string, string>? environment,
        TimeSpan deadline, CancellationToken cancel)
    {
        var log = Path.GetTempFileName();
        using var process = Started.Start(log, program, arguments, environment);
        try
        {
            await process.WaitForExitAsync(cancel).WaitAsync(deadline, cancel);
            return new ToolRun(process.ExitCode, await File.ReadAllTextAsync(log, cancel), Started.LastLine(log));
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"{Path.GetFileName(program)} did not finish within {deadline.TotalSeconds:0} s");
        }
        finally
        {
            Started.Kill(process);
            File.Delete(log);
        }
    }
}
