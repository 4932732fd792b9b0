using System.Diagnostics;
using System.Globalization;
using System.Net.Http.Json;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Benchmarks.Service;

/// <summary>One process of <see cref="ServiceProgram"/> on the loopback interface. It keeps its ports and data across restarts.</summary>
internal sealed class ServiceNode : IDisposable
{
    private readonly int _akkaPort = LocalPorts.Claim();
    private readonly string _folder;
    private readonly HttpClient _http;
    private Process? _process;

    public ServiceNode(int number, string folder)
    {
        Number = number;
        _folder = Directory.CreateDirectory(Path.Combine(folder, $"node{number}")).FullName;
        _http = new HttpClient(new SocketsHttpHandler { UseProxy = false })
        {
            BaseAddress = new Uri($"http://127.0.0.1:{LocalPorts.Claim()}"),
            Timeout = TimeSpan.FromMinutes(30),
        };
    }

    public int Number { get; }

    public string Address => $"127.0.0.1:{_akkaPort}";

    public Uri Url => _http.BaseAddress!;

    public string LogFile => Path.Combine(_folder, "node.log");

    public TimeSpan CpuTime => ProcessClock.Read(Process);

    public long ResidentBytes
    {
        get
        {
            Process.Refresh();
            return Process.WorkingSet64;
        }
    }

    /// <summary>What the process has written to block devices; 0 except on Linux.</summary>
    public long WrittenBytes => !OperatingSystem.IsLinux() ? 0 : long.Parse(
        File.ReadLines($"/proc/{Process.Id}/io").First(line => line.StartsWith("write_bytes:", StringComparison.Ordinal)).Split(' ')[1],
        CultureInfo.InvariantCulture);

    public long DiskBytes => SizeOf(new DirectoryInfo(Data));

    public Process Process
    {
        get
        {
            ThrowIfExited();
            return _process ?? throw new InvalidOperationException($"node {Number} is not running");
        }
    }

    private string Data => Path.Combine(_folder, "data");

    /// <param name="heapBytes">The limit of the managed heap; null for none.</param>
    public void Start(string program, IEnumerable<ServiceNode> seeds, IEnumerable<string> arguments, long? heapBytes) =>
        _process = Started.Start(LogFile, "dotnet",
        [
            program, $"--contentRoot={Path.GetDirectoryName(program)}", $"--urls={_http.BaseAddress}", $"--AkkaPaxos:DataDirectory={Data}",
            "--Akka:Remote:DotNetty:Tcp:Hostname=127.0.0.1", $"--Akka:Remote:DotNetty:Tcp:Port={_akkaPort}",
            "--AkkaPaxos:Placement:Bootstrap=true",
            .. seeds.Select((seed, i) => $"--Akka:Cluster:SeedNodes:{i}=akka.tcp://akkapaxos@{seed.Address}"), .. arguments,
        ], heapBytes is null ? null : new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"{heapBytes:x}" });

    public void Kill()
    {
        if (_process is not null) Started.Kill(_process);
        _process = null;
    }

    /// <exception cref="InvalidOperationException">The process has exited by itself.</exception>
    public void ThrowIfExited()
    {
        if (_process is { HasExited: true })
            throw new InvalidOperationException($"node {Number} exited with code {_process.ExitCode}: see {LogFile}");
    }

    public Task<bool> IsReadyAsync(CancellationToken cancel) => SucceedsAsync(_http.GetAsync("/paxos/readyz", cancel));

    public Task<bool> TryPostAsync(string path, CancellationToken cancel) => SucceedsAsync(_http.PostAsync(path, null, cancel));

    public async Task<LoadResult> LoadAsync(LoadPlan plan, CancellationToken cancel) =>
        await ReadAsync<LoadResult>(await SendAsync(HttpMethod.Post, "/load", JsonContent.Create(plan), cancel), cancel);

    public async Task<T> GetAsync<T>(string path, CancellationToken cancel) =>
        await ReadAsync<T>(await SendAsync(HttpMethod.Get, path, null, cancel), cancel);

    public async Task PostAsync(string path, CancellationToken cancel) => (await SendAsync(HttpMethod.Post, path, null, cancel)).Dispose();

    public void Dispose()
    {
        Kill();
        _http.Dispose();
    }

    private async Task<HttpResponseMessage> SendAsync(HttpMethod method, string path, HttpContent? body, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(method, path) { Content = body };
        string reason;
        try
        {
            var response = await _http.SendAsync(request, cancel);
            if (response.IsSuccessStatusCode) return response;
            using (response) reason = $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync(cancel)}";
        }
        catch (HttpRequestException e)
        {
            var hasExited = _process?.WaitForExit(TimeSpan.FromSeconds(2)) == true;
            reason = hasExited ? $"it exited with code {_process!.ExitCode}" : e.GetBaseException().Message;
        }
        throw new InvalidOperationException($"{path} failed at node {Number}: {reason}; {LogFile} ends with:\n"
            + string.Join('\n', File.ReadLines(LogFile).TakeLast(10)));
    }

    private static async Task<bool> SucceedsAsync(Task<HttpResponseMessage> request)
    {
        try
        {
            using var response = await request;
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false; // it does not listen
        }
    }

    private static async Task<T> ReadAsync<T>(HttpResponseMessage response, CancellationToken cancel)
    {
        using (response) return (await response.Content.ReadFromJsonAsync<T>(cancel))!;
    }

    // The node deletes files and directories meanwhile.
    private static long SizeOf(FileSystemInfo entry)
    {
        try
        {
            return entry is DirectoryInfo directory ? directory.EnumerateFileSystemInfos().Sum(SizeOf) : ((FileInfo)entry).Length;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return 0;
        }
    }
}
