using System.Net.Sockets;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>An instance of a placed sample at its own address. It keeps its number, directory and log if its address changes.</summary>
internal sealed class SampleNode(int number, LocalHost host, string folder, string program) : IDisposable
{
    private const int AkkaPort = 4053;
    private const int HttpPort = 8080;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Timeout.InfiniteTimeSpan };
    private ChildProcess? _child;

    public LocalNode Local { get; private set; } = At(number, host, Directory.CreateDirectory(folder).FullName);

    /// <summary>The exit code if the process has exited by itself; otherwise null.</summary>
    public int? UnexpectedExitCode => _child?.Process is { HasExited: true } process ? process.ExitCode : null;

    /// <summary>The assembly that the next start runs.</summary>
    public string Release { get; set; } = program;

    /// <summary>Further arguments of the next start.</summary>
    public string[] Settings { get; set; } = [];

    public string TokenFile => Path.Combine(Data, "admin.token");

    private string Data => Path.Combine(Local.Folder, "data");

    private string[] HostSettings =>
        [$"--AkkaPaxos:DataDirectory={Data}", $"--contentRoot={Path.GetDirectoryName(Release)}", $"--urls=http://{Local.Endpoint}"];

    /// <summary>Builds a sample, and returns its assembly.</summary>
    public static async Task<string> BuildAsync(string name, string parent = "samples")
    {
        var (code, output) = await Programs.Run(Repository.Folder, ["scripts/build", $"{parent}/{name}/{name}.csproj"]);
        Assert.True(code == 0, output);
        return Repository.PathOf(parent, name, "bin", "Release", "net11.0", $"{name}.dll");
    }

    public void Start(IEnumerable<SampleNode> seeds, TimeSpan repairAfter) => Start(
    [
        .. CommandLine([], seeds), "--AkkaPaxos:Placement:Bootstrap=true", $"--AkkaPaxos:Placement:RepairAfter={repairAfter.TotalSeconds}s",
    ]);

    /// <summary>Starts a sample that configures its own actor system through Akka.Hosting. A new cluster needs <c>init</c>.</summary>
    public void StartInOwnSystem(string system, IEnumerable<SampleNode> seeds) => Start(
    [
        .. InOwnSystem([]),
        .. seeds.Select((seed, i) => $"--Cluster:SeedNodes:{i}=akka.tcp://{system}@{seed.Local.Host.Address}:{AkkaPort}"),
    ]);

    public Task RestoreAsync(string backup, IEnumerable<SampleNode> seeds) => RunAsync(CommandLine(["paxos", "restore", backup], seeds));

    public Task RestoreInOwnSystemAsync(string backup) => RunAsync(InOwnSystem(["paxos", "restore", backup]));

    /// <summary>Sends SIGKILL or SIGTERM, and waits for the process to exit.</summary>
    public async Task StopAsync(string signal, TimeSpan timeout)
    {
        Assert.True(UnexpectedExitCode is null, $"Node {this} exited by itself with code {UnexpectedExitCode}.");
        _child!.Timeout = timeout;
        _child.Signal(signal);
        await _child.WaitForExitAsync();
        EndProcess();
    }

    public Task KillAsync() => StopAsync("KILL", TimeSpan.FromSeconds(60));

    public void Wipe() => Directory.Delete(Data, recursive: true);

    public void MoveTo(LocalHost newHost)
    {
        using var old = Local;
        Local = At(old.Id, newHost, old.Folder);
    }

    /// <summary>Sends one request with the admin token. If it gets no response, the body is the reason.</summary>
    public async Task<(bool IsSuccess, string Body)> SendAsync(HttpMethod method, string path, TimeSpan? timeout = null)
    {
        try
        {
            // HttpClient may resend a request whose pooled connection has closed, which would look like a duplicated deposit.
            using var request = new HttpRequestMessage(method, $"http://{Local.Endpoint}{path}") { Headers = { ConnectionClose = true } };
            if (method == HttpMethod.Post) request.Content = new StringContent("");
            if (File.Exists(TokenFile)) request.Headers.Authorization = new("Bearer", await File.ReadAllTextAsync(TokenFile));
            using var deadline = new CancellationTokenSource(timeout ?? TimeSpan.FromSeconds(15));
            using var response = await _http.SendAsync(request, deadline.Token);
            return (response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException or IOException or SocketException)
        {
            return (false, e.Message);
        }
    }

    public override string ToString() => $"{Local.Id}";

    public void Dispose()
    {
        EndProcess();
        Local.Dispose();
        _http.Dispose();
    }

    private static LocalNode At(int number, LocalHost host, string folder) => new(number, host, AkkaPort, HttpPort, folder, new());

    private string[] CommandLine(string[] command, IEnumerable<SampleNode> seeds) =>
    [
        .. Local.Host.CommandPrefix, "dotnet", Release, .. command, .. HostSettings,
        $"--Akka:Remote:DotNetty:Tcp:Hostname={Local.Host.Address}",
        $"--Akka:Remote:DotNetty:Tcp:Port={AkkaPort}", .. seeds.Select((seed, i) => $"--Akka:Cluster:SeedNodes:{i}={seed.Local.Address}"),
        "--AkkaPaxos:JournalLog:SegmentBytes=4MiB", .. Settings,
    ];

    private string[] InOwnSystem(string[] command) =>
    [
        .. Local.Host.CommandPrefix, "dotnet", Release, .. command, .. HostSettings, $"--Remoting:HostName={Local.Host.Address}",
        $"--Remoting:Port={AkkaPort}", .. Settings,
    ];

    private async Task RunAsync(string[] line)
    {
        var (code, output) = await Programs.Run(Local.Folder, line);
        Assert.True(code == 0, output);
    }

    private void Start(string[] line)
    {
        EndProcess(); // it may have exited by itself
        _child = Programs.StartLogged(Local.LogFile, ".", line);
    }

    private void EndProcess() => Interlocked.Exchange(ref _child, null)?.Dispose();
}
