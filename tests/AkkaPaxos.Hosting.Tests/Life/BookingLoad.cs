using System.Collections.Concurrent;
using System.Net.Http.Json;

namespace AkkaPaxos.Hosting.Tests.Life;

/// <summary>
/// Clients that book seats continuously, and retry each request through any machine until it is acknowledged. Odd seats are holds that
/// expire. Each booking is also added to a guest's list.
/// </summary>
internal sealed class BookingLoad(Func<IReadOnlyList<Machine>> machines) : IDisposable
{
    private const int Clients = 4;
    private const int Guests = 5;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(15) };
    private readonly ConcurrentDictionary<int, long> _acknowledged = []; // booking numbers by seat
    private readonly ConcurrentDictionary<int, bool> _listed = [];
    private Task _running = Task.CompletedTask;
    private volatile bool _isPaused;
    private int _lastSeat;

    public HttpClient Http => _http;

    /// <summary>The seats whose two requests have been acknowledged.</summary>
    public HashSet<int> Completed => [.. _listed.Keys];

    public void Resume()
    {
        _isPaused = false;
        _running = Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => Task.Run(BookAsync)));
    }

    public Task PauseAsync()
    {
        _isPaused = true;
        return _running;
    }

    /// <summary>Returns once more bookings have been acknowledged.</summary>
    public async Task ProgressAsync()
    {
        var goal = _listed.Count + 40;
        await Eventually.Holds(() => _listed.Count >= goal || _running.IsFaulted, () => "no bookings are acknowledged");
        if (_running.IsFaulted) await _running;
    }

    /// <summary>
    /// After a restore, expects only the bookings that were complete before the backup, and those that it happens to have. The load must be
    /// paused.
    /// </summary>
    public async Task ForgetAfterBackupAsync(HashSet<int> beforeBackup, Machine machine)
    {
        var (report, listed) = (await ReportAsync(machine), await ListedAsync(machine));
        foreach (var seat in _acknowledged.Keys.Except(beforeBackup))
        {
            if (!report.Sold.ContainsKey($"{seat}") && !report.Expiries.ContainsKey($"{seat}")) _acknowledged.TryRemove(seat, out _);
            if (!listed.Contains(seat)) _listed.TryRemove(seat, out _);
        }
    }

    /// <summary>Pauses, and checks on every machine that each booking took effect once, and each hold expired once.</summary>
    public async Task<Report> VerifyAsync()
    {
        await PauseAsync();
        var (holds, report) = (_acknowledged.Keys.Where(IsHold).ToList(), default(Report)!);
        foreach (var machine in machines())
        {
            await Eventually.Holds(async () => (report = await ReportAsync(machine)).Expiries.Count >= holds.Count,
                () => $"{report.Expiries.Count} of {holds.Count} holds have expired");
            Assert.Equal(holds.ToDictionary(seat => $"{seat}", _ => 1), report.Expiries);
            Assert.Equal(_acknowledged.Where(b => !IsHold(b.Key)).ToDictionary(b => $"{b.Key}", b => b.Value), report.Sold);
            Assert.Equal(Enumerable.Range(1, (int)report.LastNumber).Select(number => (long)number), _acknowledged.Values.Order());
            Assert.Equal(_listed.Keys.Order(), (await ListedAsync(machine)).Order());
        }
        return report;
    }

    public async Task<Report> ReportAsync(Machine machine) =>
        (await (await RetryAsync(HttpMethod.Get, "report", () => machine)).ReadFromJsonAsync<Report>())!;

    public async Task<List<int>> ListedAsync(Machine machine)
    {
        List<int> seats = [];
        for (var guest = 0; guest < Guests; guest++)
            seats.AddRange((await (await RetryAsync(HttpMethod.Get, $"guests/{guest}", () => machine)).ReadFromJsonAsync<int[]>())!);
        return seats;
    }

    public void Dispose()
    {
        _isPaused = true;
        _http.Dispose();
    }

    private static bool IsHold(int seat) => seat % 2 == 1;

    private Machine AnyMachine() => Random.Shared.GetItems<Machine>([.. machines()], 1)[0];

    private async Task BookAsync()
    {
        while (!_isPaused)
        {
            var seat = Interlocked.Increment(ref _lastSeat);
            var path = $"seats/{seat}{(IsHold(seat) ? "?hold=00:00:02" : "")}";
            async Task<long> Book() => await (await RetryAsync(HttpMethod.Post, path, AnyMachine)).ReadFromJsonAsync<long>();
            _acknowledged[seat] = await Book();
            if (seat % 7 == 0) Assert.Equal(_acknowledged[seat], await Book()); // as if the response had been lost
            await RetryAsync(HttpMethod.Post, $"guests/{seat % Guests}/{seat}", AnyMachine);
            _listed[seat] = true;
            await Task.Delay(20); // leaves processor time for nodes that are starting
        }
    }

    private async Task<HttpContent> RetryAsync(HttpMethod method, string path, Func<Machine> machine)
    {
        var (content, problem) = (default(HttpContent), "");
        await Eventually.Holds(async () =>
        {
            try
            {
                var response = await _http.SendAsync(new HttpRequestMessage(method, $"{machine().Url}/{path}"));
                if (response.IsSuccessStatusCode) content = response.Content;
                else problem = $"{response.StatusCode} {await response.Content.ReadAsStringAsync()}";
            }
            catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
            {
                problem = e.Message;
            }
            return content is not null;
        }, () => $"{method} {path} still fails: {problem}");
        return content!;
    }
}
