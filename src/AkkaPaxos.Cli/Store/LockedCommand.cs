using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace AkkaPaxos.Cli;

/// <summary>The processes of a command that runs under a lock, and that must not outlive the lock.</summary>
/// <remarks>
/// The command stays in this process group, so that it can use the terminal and gets Ctrl-C. On Linux its processes are found by their
/// parents and, if they have detached, by a variable that they inherit.
/// </remarks>
internal sealed class LockedCommand : IDisposable
{
    private const int SignalKill = 9;
    private const int SignalTerminate = 15;
    private const int NotPermitted = 1;
    private const string Shell = "/bin/sh";
    private const string NewSession = "/usr/bin/setsid"; // so that the watchdog outlives a kill of this process group

    // It reads the command's ID, and then waits. Its input closes if this process is killed or crashes. Later passes find what was
    // forked during the first.
    private const string WatchdogScript = """
        trap '' HUP INT QUIT TERM
        exec >/dev/null 2>&1
        read -r command && read -r _
        kill -KILL "$command"
        for _ in 1 2 3; do kill -KILL $(grep -l "$1" /proc/[0-9]*/environ | cut -d/ -f3); done
        """;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly string _marker = $"AKKAPAXOS_LOCK_{Guid.NewGuid():N}";
    private readonly Process _process;
    private readonly Process? _watchdog;
    private readonly HashSet<(int Id, string StartTime)> _known = []; // a process stays known after its parent has ended

    /// <summary>Starts the command.</summary>
    /// <exception cref="CliException">It cannot be started.</exception>
    public LockedCommand(ProcessStartInfo start)
    {
        start.Environment[_marker] = "1";
        string[] script = ["-c", WatchdogScript, "akkapaxos-lock", _marker];
        var watchdog = File.Exists(NewSession) ? new ProcessStartInfo(NewSession, [Shell, .. script]) : new(Shell, script);
        watchdog.RedirectStandardInput = true;
        try
        {
            if (!OperatingSystem.IsWindows() && File.Exists(Shell)) _watchdog = Process.Start(watchdog);
            _process = Process.Start(start)!;
        }
        catch (Win32Exception e)
        {
            DismissWatchdog();
            throw new CliException($"{start.FileName}: {e.Message}", 2);
        }
        _watchdog?.StandardInput.WriteLine(_process.Id);
    }

    /// <summary>Waits for the command's own process, and returns its exit code.</summary>
    public async Task<int> WaitForExit()
    {
        await _process.WaitForExitAsync();
        return _process.ExitCode;
    }

    /// <summary>Asks all processes to end, and kills those that remain after a grace period.</summary>
    /// <returns>Whether all could be stopped; those of another user cannot.</returns>
    public async Task<bool> Stop(TimeSpan grace)
    {
        if (!OperatingSystem.IsLinux()) return KillTree();
        var began = Stopwatch.GetTimestamp();
        foreach (var id in FindProcesses()) _ = Signal(id, SignalTerminate);
        while (Stopwatch.GetElapsedTime(began) + PollInterval < grace && FindProcesses().Count > 0) await Task.Delay(PollInterval);

        HashSet<int> killed = [];
        var areAllKilled = true;
        while (FindProcesses().Where(killed.Add).ToList() is [_, ..] remaining)
            foreach (var id in remaining) areAllKilled &= Signal(id, SignalKill);
        return areAllKilled;
    }

    /// <summary>Leaves the processes that still run alone, such as a daemon that a completed command has started.</summary>
    public void Dispose()
    {
        DismissWatchdog();
        _process.Dispose();
    }

    private void DismissWatchdog()
    {
        _watchdog?.Kill();
        _watchdog?.Dispose();
    }

    private bool KillTree()
    {
        try
        {
            _process.Kill(entireProcessTree: true);
            return true;
        }
        catch (Exception e) when (e is Win32Exception or AggregateException)
        {
            return false;
        }
    }

    private List<int> FindProcesses()
    {
        var all = Directory.EnumerateDirectories("/proc").Select(Inspect).OfType<Entry>().ToList();
        var own = all.FindAll(entry =>
            entry.IsMarked || _known.Contains((entry.Id, entry.StartTime)) || (entry.Id == _process.Id && !_process.HasExited));
        var children = all.Except(own).ToLookup(entry => entry.Parent);
        for (var i = 0; i < own.Count; i++) own.AddRange(children[own[i].Id]);
        _known.UnionWith(own.Select(entry => (entry.Id, entry.StartTime)));
        return own.ConvertAll(entry => entry.Id);
    }

    private sealed record Entry(int Id, int Parent, string StartTime, bool IsMarked);

    // Null for a folder that is not a running process. The fields are those of proc_pid_stat(5), from the state on.
    private Entry? Inspect(string folder)
    {
        if (!int.TryParse(Path.GetFileName(folder), out var id) || Read($"{folder}/stat") is not { Length: > 0 } stat) return null;
        var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        return fields[0] == "Z" ? null : new Entry(id, int.Parse(fields[1], CultureInfo.InvariantCulture), fields[19],
            Read($"{folder}/environ").Contains(_marker, StringComparison.Ordinal));
    }

    private static string Read(string file)
    {
        try
        {
            return File.ReadAllText(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return ""; // the process has ended, or belongs to another user
        }
    }

    private static bool Signal(int id, int signal) => kill(id, signal) == 0 || Marshal.GetLastPInvokeError() != NotPermitted;

    [DllImport("libc", ExactSpelling = true, SetLastError = true)]
    private static extern int kill(int pid, int signal);
}
