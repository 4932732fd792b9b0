using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Bank.Demo;

/// <summary>What <c>samples/Bank/run</c> does. It uses the instances only through their processes and HTTP.</summary>
internal sealed class Scenario(string directory, CancellationToken cancellationToken) : IDisposable
{
    private const int Accounts = 1000;
    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(5);

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<Instance> _started = [];
    private readonly List<Instance> _serving = [];
    private readonly List<(TimeSpan Length, string Step)> _gaps = [];

    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync()
    {
        using var stop = new CancellationTokenSource();
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        var directory = Directory.CreateTempSubdirectory("bank-").FullName;
        var hasPassed = false;
        try
        {
            using var scenario = new Scenario(directory, stop.Token);
            hasPassed = await scenario.RunStepsAsync();
        }
        catch (Exception e) when (e is TimeoutException or HttpRequestException or IOException or OperationCanceledException)
        {
            if (!stop.IsCancellationRequested) Console.Error.WriteLine($"samples/Bank/run: {e.Message}");
        }
        if (hasPassed || stop.IsCancellationRequested) Directory.Delete(directory, recursive: true);
        else Console.Error.WriteLine($"samples/Bank/run: failed; the logs and data are in {directory}");
        return hasPassed ? 0 : 1;

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
    }

    public void Dispose() => _started.ForEach(instance => instance.Dispose());

    private async Task<bool> RunStepsAsync()
    {
        Report($"Starting instances 1 to 3, with their logs and data in {directory}");
        await StartAsync(1, 2, 3);
        await WaitUntilBalancedAsync();
        var customers = new Customers(await FindGroupsAsync());
        customers.Use(_serving);
        await customers.StartAsync(cancellationToken);

        await StepAsync($"Depositing into {Accounts} accounts", customers, () => Task.Delay(TimeSpan.FromSeconds(5), cancellationToken));

        var shares = await StepAsync("Starting instances 4 to 6", customers, async () =>
        {
            await StartAsync(4, 5, 6);
            customers.Use(_serving);
        });

        // The first instance is the oldest member of the Akka cluster, and its first seed node.
        await StepAsync("Killing instance 1 permanently", customers, () =>
        {
            _started[0].Kill();
            _serving.Remove(_started[0]);
            customers.Use(_serving);
            return Task.CompletedTask;
        });

        await StepAsync("Draining instance 2, then stopping it", customers, async () =>
        {
            await DrainAsync(_started[1]);
            _serving.Remove(_started[1]);
            customers.Use(_serving);
            await _started[1].StopAsync(cancellationToken);
        });

        await customers.StopAsync();
        _gaps.Add((customers.TakeLongestGap(), _gaps[^1].Step));
        Report("Reading every account");
        return PrintResults(customers, await customers.AuditAsync(cancellationToken), shares);
    }

    /// <returns>Each instance's share of the deposits, once the groups have stopped moving.</returns>
    private async Task<double[]> StepAsync(string step, Customers customers, Func<Task> action)
    {
        Report(step);
        await action();
        var placement = await WaitUntilBalancedAsync();
        _gaps.Add((customers.TakeLongestGap(), step));
        Report($"  groups by instance: {string.Join(", ", _serving.Select(i => $"{i.Number}: {placement.GroupsOn(i).Length}"))}; "
            + $"{customers.Acknowledged} deposits so far; longest gap {_gaps[^1].Length.TotalSeconds:0.00} s");
        return [.. _serving.Select(instance => customers.ShareOf(placement.GroupsOn(instance)))];
    }

    private bool PrintResults(Customers customers, (int Lost, int Duplicated, int WrongBalances) audit, double[] shares)
    {
        var (isExact, isSpread, gap) = (audit == (0, 0, 0), shares.All(share => share is > 0.4 and < 0.6), _gaps.Max());
        Console.WriteLine($"""

            {Verdict(isExact)} Every acknowledged deposit is there exactly once.
                   {customers.Acknowledged} deposits were acknowledged, and {customers.Unknown} had an unknown outcome.
                   {audit.Lost} lost, {audit.Duplicated} duplicated, {audit.WrongBalances} wrong balances.
            {Verdict(isSpread)} With six instances, each holds about half of the data.
                   Their shares of the deposits: {string.Join(", ", shares.Select(share => $"{100 * share:0} %"))}.
            {(gap.Length.TotalSeconds <= 1 ? "ok    " : "slow  ")} No account is unavailable for more than a second.
                   The longest gap was {gap.Length.TotalSeconds:0.00} s, in the step "{gap.Step}".
            """);
        if (customers.Errors.Count > 0)
            Console.WriteLine($"{customers.Errors.Count} deposits failed at running instances, first at {customers.Errors.First()}");
        return isExact && isSpread;

        static string Verdict(bool holds) => holds ? "ok    " : "FAILED";
    }

    private async Task StartAsync(params int[] numbers)
    {
        List<Instance> instances = [.. numbers.Select(number => new Instance(number, directory))];
        _started.AddRange(instances);
        foreach (var instance in instances)
            await WaitUntilAsync($"instance {instance.Number} is not ready", () => instance.IsReadyAsync(cancellationToken));
        _serving.AddRange(instances);
    }

    private async Task DrainAsync(Instance instance)
    {
        using var response = await _serving[^1].AdministerAsync($"/paxos/placement/drain?node={instance.Address}", cancellationToken);
        if (!response.IsSuccessStatusCode) throw new HttpRequestException(await response.Content.ReadAsStringAsync(cancellationToken));
        await WaitUntilAsync($"instance {instance.Number} is not drained",
            async () => (await GetPlacementAsync()).Find(instance)?.State == "Drained");
    }

    private async Task<ILookup<string, string>> FindGroupsAsync()
    {
        List<(string Group, string Account)> found = [];
        foreach (var account in Enumerable.Range(1, Accounts).Select(number => $"account-{number}"))
            found.Add((await _serving[0].Http.GetStringAsync($"/accounts/{account}/group", cancellationToken), account));
        return found.ToLookup(pair => pair.Group, pair => pair.Account);
    }

    private async Task<Placement> WaitUntilBalancedAsync()
    {
        Placement? placement = null;
        await WaitUntilAsync("the groups are not balanced", async () => (placement = await GetPlacementAsync()).IsBalancedOn(_serving));
        return placement!;
    }

    private async Task<Placement> GetPlacementAsync() =>
        (await _serving[^1].Http.GetFromJsonAsync<Placement>("/paxos/placement", cancellationToken))!;

    private async Task WaitUntilAsync(string problem, Func<Task<bool>> condition)
    {
        for (var waiting = Stopwatch.StartNew(); !await condition(); await Task.Delay(500, cancellationToken))
        {
            if (_started.Find(instance => instance.HasCrashed) is { } crashed)
                throw new IOException($"instance {crashed.Number} has exited; see {crashed.Log}");
            if (waiting.Elapsed > StepTimeout) throw new TimeoutException($"{problem} after {StepTimeout.TotalMinutes} minutes");
        }
    }

    private void Report(string text) => Console.WriteLine($"{_clock.Elapsed.TotalSeconds,5:0.0} s  {text}");
}
