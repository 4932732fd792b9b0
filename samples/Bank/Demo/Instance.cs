using System.Diagnostics;

namespace Bank.Demo;

/// <summary>A process that runs the service.</summary>
internal sealed class Instance : IDisposable
{
    private readonly Process _process;
    private readonly string _data;
    private volatile bool _isEnding;

    public Instance(int number, string directory)
    {
        (Number, Log, _data) = (number, Path.Combine(directory, $"{number}.log"), Path.Combine(directory, $"{number}"));
        Http = new HttpClient(new SocketsHttpHandler { UseProxy = false })
        {
            BaseAddress = new Uri($"http://127.0.0.1:{6090 + number}"),
            Timeout = TimeSpan.FromSeconds(30),
        };
        // The shell only redirects the output.
        _process = Process.Start(new ProcessStartInfo("/bin/sh",
        [
            "-c", "exec \"$@\" >\"$0\" 2>&1", Log, "dotnet", typeof(Instance).Assembly.Location, $"--urls={Http.BaseAddress}",
            $"--Akka:Remote:DotNetty:Tcp:Port={4090 + number}", $"--AkkaPaxos:DataDirectory={_data}",
            "--AkkaPaxos:Placement:Bootstrap=true",
        ])
        { WorkingDirectory = AppContext.BaseDirectory })!;
    }

    public int Number { get; }

    public string Log { get; }

    public HttpClient Http { get; }

    public string Address => $"127.0.0.1:{4090 + Number}";

    /// <summary>Whether it was killed or told to stop.</summary>
    public bool IsEnding => _isEnding;

    public bool HasCrashed => _process.HasExited && !_isEnding;

    public async Task<bool> IsReadyAsync(CancellationToken cancellationToken)
    {
        try
        {
            using var response = await Http.GetAsync("/paxos/readyz", cancellationToken);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false; // not listening yet
        }
    }

    /// <summary>Posts a change of the cluster, which needs the admin token from the data directory.</summary>
    public async Task<HttpResponseMessage> AdministerAsync(string path, CancellationToken cancellationToken)
    {
        var token = await File.ReadAllTextAsync(Path.Combine(_data, "admin.token"), cancellationToken);
        using var request = new HttpRequestMessage(HttpMethod.Post, path) { Headers = { Authorization = new("Bearer", token) } };
        return await Http.SendAsync(request, cancellationToken);
    }

    /// <summary>Sends SIGTERM, and waits for the process to exit.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        _isEnding = true;
        using var kill = Process.Start("/bin/sh", ["-c", $"kill {_process.Id}"]);
        await _process.WaitForExitAsync(cancellationToken);
    }

    /// <summary>Sends SIGKILL.</summary>
    public void Kill()
    {
        _isEnding = true;
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
        Http.Dispose();
    }
}
