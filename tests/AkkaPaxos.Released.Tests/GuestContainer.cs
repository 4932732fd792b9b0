using System.Net.Http.Json;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// A process of <see cref="GuestOf9942fe50"/> on the current code. A host in the test's process could not have its own working directory.
/// </summary>
internal sealed class GuestContainer : IDisposable
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly string _url = $"http://127.0.0.1:{Ports.Free(1)[0]}";
    private readonly string _log;
    private readonly ChildProcess _process;

    /// <param name="directory">The working directory. Its parent has the database.</param>
    /// <param name="settings">Further arguments.</param>
    public GuestContainer(string directory, string[] settings)
    {
        Directory.CreateDirectory(directory);
        _log = $"{directory}-{DateTime.UtcNow.Ticks}.log";
        _process = Programs.StartLogged(_log, directory,
        [
            "dotnet", typeof(GuestContainer).Assembly.Location, "--applicationName=service", $"--urls={_url}",
            "--Database=../application.db", "--AkkaPaxos:Placement:Bootstrap=true", .. settings,
        ]);
    }

    public string Log => File.ReadAllText(_log);

    public static Task Main(string[] arguments) => GuestOf9942fe50.Build(arguments).RunAsync();

    public Task<int[]> GetOrders() => Call<int[]>(HttpMethod.Get, "/orders");

    public Task AddOrder(int number) => Call<int>(HttpMethod.Post, $"/orders/{number}");

    public Task SaveSnapshot() => Call<long>(HttpMethod.Post, "/snapshot");

    /// <summary>Whether the node reports that it is ready; null if it does not listen.</summary>
    public async Task<bool?> IsReady()
    {
        using var response = await Send(HttpMethod.Get, "/paxos/readyz");
        return response?.IsSuccessStatusCode;
    }

    public async Task Stop() => Assert.Equal(0, await _process.StopAsync());

    public async Task AssertRefused(string reason)
    {
        Assert.NotEqual(0, await _process.WaitForExitAsync());
        Assert.True(Log.Contains(reason), Log);
    }

    public void Dispose() => _process.Dispose();

    private async Task<T> Call<T>(HttpMethod method, string path)
    {
        var result = default(T);
        await Eventually.Holds(async () =>
        {
            Assert.False(_process.Process.HasExited, Log);
            using var response = await Send(method, path);
            if (response is not { IsSuccessStatusCode: true }) return false;
            result = await response.Content.ReadFromJsonAsync<T>();
            return true;
        }, () => $"{method} {path} fails: {Log}");
        return result!;
    }

    private async Task<HttpResponseMessage?> Send(HttpMethod method, string path)
    {
        try
        {
            using var request = new HttpRequestMessage(method, $"{_url}{path}");
            return await Http.SendAsync(request);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }
}
