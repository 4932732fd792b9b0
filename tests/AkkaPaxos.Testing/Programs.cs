using System.Diagnostics;
using System.Text;

namespace AkkaPaxos.Testing;

/// <summary>
/// Starts the processes of tests and benchmarks. A test that uses more than <see cref="RunUtility"/> and <see cref="Signal"/> needs
/// <c>[Trait("Cost", "process")]</c>, unless only the full suite runs it.
/// </summary>
public static class Programs
{
    /// <summary>Starts a program, without a shell.</summary>
    /// <param name="folder">The working directory.</param>
    /// <param name="line">The program and its arguments. A program with a relative path is found from <paramref name="folder"/>.</param>
    /// <param name="environment">Variables that the program has in addition to those of this process.</param>
    public static ChildProcess Start(string folder, string[] line, params (string Name, string Value)[] environment)
    {
        ProcessTrait.Require(line);
        return new ChildProcess(folder, line, environment);
    }

    /// <summary>Starts a program that has no input, and appends both output streams to the file <paramref name="log"/>.</summary>
    public static ChildProcess StartLogged(string log, string folder, string[] line, params (string Name, string Value)[] environment)
    {
        File.AppendAllText(log, ""); // the caller may read it before the shell has opened it
        return Start(folder, ["/bin/sh", "-c", "exec \"$@\" </dev/null >>\"$0\" 2>&1", Path.GetFullPath(log), .. line], environment);
    }

    /// <summary>Runs a program to its end; returns its exit code, and the lines of both output streams in the order of arrival.</summary>
    /// <inheritdoc cref="Start"/>
    public static async Task<(int Code, string Output)> Run(string folder, string[] line, params (string Name, string Value)[] environment)
    {
        using var child = Start(folder, line, environment);
        child.Input.Close();
        var output = new StringBuilder();
        await foreach (var printed in child.ReadAllLinesAsync()) output.Append(printed).Append('\n');
        await child.Process.WaitForExitAsync();
        return (child.Process.ExitCode, output.ToString());
    }

    /// <summary>Runs a program to its end; returns its exit code, and each output stream exactly as it was written.</summary>
    /// <inheritdoc cref="Start"/>
    public static async Task<(int Code, string Output, string Error)> Capture(
        string folder, string[] line, params (string Name, string Value)[] environment)
    {
        using var child = Start(folder, line, environment);
        child.Input.Close();
        child.Timeout = Timeout.InfiniteTimeSpan;
        return await child.ReadToEndAsync().ConfigureAwait(false);
    }

    /// <summary>Runs a short system command, such as <c>mount</c>, and returns its standard output.</summary>
    /// <exception cref="InvalidOperationException">It has failed.</exception>
    public static string RunUtility(params string[] line)
    {
        var run = Process.RunAndCaptureText(line[0], line[1..], TimeSpan.FromMinutes(1));
        return run.ExitStatus.ExitCode == 0 ? run.StandardOutput
            : throw new InvalidOperationException($"{string.Join(' ', line)}: {run.StandardError.Trim()}");
    }

    /// <summary>Sends a signal, such as <c>STOP</c>, to those of the processes that still exist.</summary>
    public static void Signal(string signal, params IEnumerable<int> processIds)
    {
        using var kill = new ChildProcess(".", ["/bin/sh", "-c", $"kill -s {signal} {string.Join(' ', processIds)}"]);
        kill.Process.WaitForExit();
    }
}
