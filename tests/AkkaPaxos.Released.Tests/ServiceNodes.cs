using System.Collections.Concurrent;
using System.Net.Http.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Released.Tests;

/// <summary>Nodes of a service: processes of a release, or hosts of the current code in this process.</summary>
/// <param name="build">Builds a host of the current code; by default, of <see cref="ServiceOf6e401e89"/>.</param>
internal sealed class ServiceNodes(Func<string[], Action<ILoggingBuilder>, WebApplication>? build = null) : IAsyncDisposable
{
    /// <summary>The setting with which the first nodes of a placed service create their cluster.</summary>
    public const string Bootstrap = "--AkkaPaxos:Placement:Bootstrap=true";

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly int[] _httpPorts = Ports.Free(5);
    private readonly ConcurrentDictionary<int, WebApplication> _current = [];
    private readonly Dictionary<int, ChildProcess> _released = [];

    /// <summary>The parent of the data directories, <c>node-1</c> and so on.</summary>
    public string Folder { get; } = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    /// <summary>The settings of a node of the bank.</summary>
    public static string[] Bank(int node, int[] ports) => ["--Service=bank", .. Placed(node, ports)];

    /// <summary>The addresses of a placed node. The first port is that of node 1; the first three nodes are the seed nodes.</summary>
    public static string[] Placed(int node, int[] ports) =>
    [
        $"--Akka:Remote:DotNetty:Tcp:Port={ports[node - 1]}",
        .. ports[..3].Select((port, index) => $"--Akka:Cluster:SeedNodes:{index}=akka.tcp://akkapaxos@127.0.0.1:{port}"),
    ];

    public Task Start(int node, params string[] settings) => Task.Run(() => (_current[node] = (build ?? ServiceOf6e401e89.Build)(
        Arguments(node, settings), logging => logging.ClearProviders().AddProvider(new TestLogProvider($"node-{node}")))).StartAsync());

    /// <summary>Starts the service that <see cref="Releases.Build"/> has built.</summary>
    public void StartReleased(int node, string service, params string[] settings) => _released[node] = Programs.StartLogged(
        Path.Combine(Folder, $"released-{node}.log"), Folder, ["dotnet", $"{service}/service.dll", .. Arguments(node, settings)]);

    /// <summary>Stops a node gracefully.</summary>
    public async Task Stop(int node)
    {
        if (_current.TryRemove(node, out var app))
        {
            await app.StopAsync();
            await app.DisposeAsync();
            return;
        }
        Assert.Equal(0, await _released[node].StopAsync());
    }

    /// <summary>The services of a running host of the current code.</summary>
    public IServiceProvider Services(int node) => _current[node].Services;

    public string Url(int node) => $"http://127.0.0.1:{_httpPorts[node - 1]}";

    public Task<T> Get<T>(int node, string path) => Call<T>(HttpMethod.Get, () => node, path);

    public Task<T> Post<T>(int node, string path) => Call<T>(HttpMethod.Post, () => node, path);

    /// <summary>Repeats a request until it succeeds, each time at the node that <paramref name="next"/> returns.</summary>
    public async Task<T> Call<T>(HttpMethod method, Func<int> next, string path)
    {
        var (result, problem) = (default(T), "");
        await Eventually.Holds(async () =>
        {
            try
            {
                using var request = new HttpRequestMessage(method, $"{Url(next())}{path}");
                using var response = await Http.SendAsync(request);
                if (response.IsSuccessStatusCode) result = await response.Content.ReadFromJsonAsync<T>();
                else problem = await response.Content.ReadAsStringAsync();
                return response.IsSuccessStatusCode;
            }
            catch (HttpRequestException e)
            {
                problem = e.Message;
                return false;
            }
        }, () => $"{method} {path}: {problem}");
        return result!;
    }

    public Task WaitUntilReady(int node) => Eventually.Holds(
        async () => await Record.ExceptionAsync(() => Http.GetStringAsync($"{Url(node)}/paxos/readyz")) is null,
        () => $"node {node} is not ready");

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_current.Keys.Select(Stop));
        foreach (var process in _released.Values) process.Dispose();
        TestLogs.KeepAndDelete(Folder);
    }

    // Since 0efa1ac4, a new node joins only a cluster of its own application, so hosts in this process take the released service's name.
    private string[] Arguments(int node, string[] settings) =>
    [
        "--applicationName=service", $"--urls={Url(node)}", $"--AkkaPaxos:DataDirectory={Path.Combine(Folder, $"node-{node}")}",
        .. Directory.Exists(Path.Combine(Folder, $"node-{node}")) ? [] : (string[])["--AkkaPaxos:Bootstrap=true"],
        .. settings,
    ];
}
