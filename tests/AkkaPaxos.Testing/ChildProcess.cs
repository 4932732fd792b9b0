using System.Diagnostics;
using System.Text;
using System.Threading.Channels;

namespace AkkaPaxos.Testing;

/// <summary>A process that <see cref="Programs"/> has started. Disposing it kills the process and its descendants.</summary>
/// <remarks>Its output is buffered, so it never blocks on a full pipe. Each line is returned once, to one reader at a time.</remarks>
public sealed class ChildProcess : IDisposable
{
    private readonly Channel<(string Text, bool IsError)> _lines = Channel.CreateUnbounded<(string, bool)>();
    private readonly StringBuilder _errors = new();
    private readonly string _command;
    private int _openPipes = 2;
    private bool _isDisposed;

    internal ChildProcess(string folder, string[] line, params (string Name, string Value)[] environment)
    {
        var program = Path.GetFileName(line[0]) == line[0] ? line[0] : Path.GetFullPath(Path.Combine(folder, line[0]));
        var start = new ProcessStartInfo(program, line[1..])
        {
            WorkingDirectory = folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (var (name, value) in environment) start.Environment[name] = value;
        _command = string.Join(' ', line);
        Process = Process.Start(start)!;
        StartBuffering(Process.StandardOutput, isError: false);
        StartBuffering(Process.StandardError, isError: true);
    }

    /// <summary>For the id, the state and the resource usage. Do not read its streams.</summary>
    public Process Process { get; }

    /// <summary>The standard input, which stays open until the caller closes it.</summary>
    public StreamWriter Input => Process.StandardInput;

    /// <summary>How long each asynchronous method waits before it throws a <see cref="TimeoutException"/>.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>Returns the next line of standard output.</summary>
    /// <exception cref="IOException">The output has ended.</exception>
    public Task<string> ReadLineAsync() => ReadUntilAsync(_ => true);

    /// <summary>Skips lines of standard output until one matches, and returns that.</summary>
    /// <exception cref="IOException">The output has ended.</exception>
    public async Task<string> ReadUntilAsync(Func<string, bool> matches)
    {
        var skipped = new StringBuilder();
        return await FindLineAsync(matches, skipped).ConfigureAwait(false)
            ?? throw new IOException($"{_command} ended before the expected line:\n{skipped}{_errors}");
    }

    /// <summary>Waits for the exit. Returns its code, the standard output that has not been read yet, and the standard error.</summary>
    public async Task<(int Code, string Output, string Error)> ReadToEndAsync()
    {
        var output = new StringBuilder();
        await FindLineAsync(_ => false, output).ConfigureAwait(false);
        return (await WaitForExitAsync().ConfigureAwait(false), output.ToString(), _errors.ToString());
    }

    /// <summary>Returns the lines of both output streams in the order of arrival, without a timeout.</summary>
    public IAsyncEnumerable<string> ReadAllLinesAsync() => _lines.Reader.ReadAllAsync().Select(line => WithoutLineBreak(line.Text));

    /// <summary>Returns the exit code.</summary>
    public async Task<int> WaitForExitAsync()
    {
        await Process.WaitForExitAsync().WaitAsync(Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Process.HasExited ? Process.ExitCode : throw new TimeoutException($"{_command} did not exit within {Timeout}");
    }

    /// <summary>Sends a signal, such as <c>HUP</c>, unless the process has exited.</summary>
    public void Signal(string signal)
    {
        if (!Process.HasExited) Programs.Signal(signal, Process.Id);
    }

    /// <summary>Sends SIGTERM, and returns the exit code.</summary>
    public Task<int> StopAsync()
    {
        Signal("TERM");
        return WaitForExitAsync();
    }

    /// <summary>Kills the process, but not its descendants, and waits until it has exited.</summary>
    public void Kill()
    {
        Process.Kill();
        Process.WaitForExit();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, true)) return;
        if (!Process.HasExited) Process.Kill(entireProcessTree: true);
        Process.WaitForExit();
        Process.Dispose();
    }

    private static string WithoutLineBreak(string line) => line.TrimEnd('\r', '\n');

    private async Task<string?> FindLineAsync(Func<string, bool> matches, StringBuilder skipped)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        try
        {
            await foreach (var (text, isError) in _lines.Reader.ReadAllAsync(deadline.Token).ConfigureAwait(false))
            {
                if (isError) _errors.Append(text);
                else if (matches(WithoutLineBreak(text))) return WithoutLineBreak(text);
                else skipped.Append(text);
            }
            return null;
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"waited {Timeout} for {_command}, which printed:\n{skipped}{_errors}");
        }
    }

    // Lines keep their line breaks, because tests compare output exactly.
    private void StartBuffering(StreamReader pipe, bool isError)
    {
        new Thread(Copy) { IsBackground = true }.Start();

        void Copy()
        {
            var line = new StringBuilder();
            while (pipe.Read() is >= 0 and var character)
            {
                line.Append((char)character);
                if (character != '\n') continue;
                _lines.Writer.TryWrite((line.ToString(), isError));
                line.Clear();
            }
            pipe.Dispose();
            if (line.Length > 0) _lines.Writer.TryWrite((line.ToString(), isError));
            if (Interlocked.Decrement(ref _openPipes) == 0) _lines.Writer.Complete();
        }
    }
}
