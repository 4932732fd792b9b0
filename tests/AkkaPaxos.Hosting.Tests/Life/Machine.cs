namespace AkkaPaxos.Hosting.Tests.Life;

/// <summary>A machine of the <see cref="SeatService"/>: its addresses, its data directory, and the process that runs on it.</summary>
internal sealed class Machine(int id, string folder)
{
    private readonly int[] _ports = Ports.Free(2);
    private ChildProcess? _process;

    public int Id => id;

    public string Address => $"127.0.0.1:{_ports[0]}";

    public string Url => $"http://127.0.0.1:{_ports[1]}";

    public string DataDirectory => Path.Combine(folder, $"node-{id}-{_ports[0]}");

    private string Log => TestLogs.FileOf($"node-{id}");

    public void Start(int release, IEnumerable<Machine> members)
    {
        TestLogs.Append(Log, $"--- starting release {release}");
        _process = Programs.StartLogged(Log, folder, ["dotnet", .. Arguments(release, [], members)]);
    }

    /// <summary>Runs a command of the service's own executable, which must succeed.</summary>
    public async Task RunAsync(int release, IEnumerable<Machine> members, params string[] command)
    {
        var (code, output) = await Programs.Run(folder, ["dotnet", .. Arguments(release, command, members)]);
        TestLogs.Append(Log, $"--- {string.Join(' ', command)}\n{output}");
        Assert.True(code == 0, output);
    }

    /// <summary>Sends SIGTERM, and expects a clean exit.</summary>
    public async Task StopAsync()
    {
        Assert.Equal(0, await _process!.StopAsync());
        Kill();
    }

    /// <summary>Sends SIGKILL, if the process is running.</summary>
    public void Kill() => _process?.Dispose();

    private string[] Arguments(int release, string[] command, IEnumerable<Machine> members) =>
    [
        typeof(Service).Assembly.Location, SeatService.Command, $"{release}", .. command, $"--urls={Url}", $"--AkkaPaxos:NodeId={id}",
        $"--AkkaPaxos:DataDirectory={DataDirectory}", "--AkkaPaxos:Snapshot:Slots=300", "--AkkaPaxos:Leader:Timeout=1s",
        "--AkkaPaxos:Placement:Bootstrap=true", .. members.Select(member => $"--AkkaPaxos:Members:{member.Id}={member.Address}"),
    ];
}
