using System.Collections.Concurrent;
using System.Diagnostics;

namespace AkkaPaxos.Hosting.Tests.Life;

/// <summary>A machine of the <see cref="SeatService"/>: its addresses, its data directory, and the process that runs on it.</summary>
internal sealed class Machine(int id, string folder)
{
    private readonly int[] _ports = Ports.Free(2);
    private Process? _process;

    public int Id => id;

    public string Address => $"127.0.0.1:{_ports[0]}";

    public string Url => $"http://127.0.0.1:{_ports[1]}";

    public string DataDirectory => Path.Combine(folder, $"node-{id}-{_ports[0]}");

    public ConcurrentQueue<string> Log { get; } = [];

    public void Start(int release, IEnumerable<Machine> members)
    {
        Log.Enqueue($"--- starting release {release}");
        _process = Process.Start(new ProcessStartInfo("dotnet", Arguments(release, [], members))
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        _process.OutputDataReceived += (_, line) => Log.Enqueue(line.Data ?? "--- ended");
        _process.ErrorDataReceived += (_, line) => Log.Enqueue(line.Data ?? "");
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>Runs a command of the service's own executable, which must succeed.</summary>
    public async Task RunAsync(int release, IEnumerable<Machine> members, params string[] command)
    {
        var (code, output) = await Programs.Run(folder, ["dotnet", .. Arguments(release, command, members)]);
        Log.Enqueue($"--- {string.Join(' ', command)}\n{output}");
        Assert.True(code == 0, output);
    }

    /// <summary>Sends SIGTERM, and expects a clean exit.</summary>
    public async Task StopAsync()
    {
        await Programs.Run(folder, ["sh", "-c", $"kill -TERM {_process!.Id}"]);
        await _process.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(0, _process.ExitCode);
        Kill();
    }

    /// <summary>Sends SIGKILL, if the process is running.</summary>
    public void Kill()
    {
        using var process = _process;
        _process = null;
        process?.Kill();
        process?.WaitForExit();
    }

    private string[] Arguments(int release, string[] command, IEnumerable<Machine> members) =>
    [
        typeof(Service).Assembly.Location, SeatService.Command, $"{release}", .. command, $"--urls={Url}", $"--AkkaPaxos:NodeId={id}",
        $"--AkkaPaxos:DataDirectory={DataDirectory}", "--AkkaPaxos:Snapshot:Slots=300", "--AkkaPaxos:Leader:Timeout=1s",
        .. members.Select(member => $"--AkkaPaxos:Members:{member.Id}={member.Address}"),
    ];
}
