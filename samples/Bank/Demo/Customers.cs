using System.Collections.Concurrent;
using System.Diagnostics;

namespace Bank.Demo;

/// <summary>
/// The load. Each group has a customer who keeps depositing into its accounts, through the instances in turn, so no group can be
/// unavailable unnoticed. A deposit is never retried.
/// </summary>
internal sealed class Customers(ILookup<string, string> accountsByGroup)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<long, string> _acknowledged = []; // the account of each deposit
    private readonly ConcurrentDictionary<long, string> _unknown = [];
    private readonly ConcurrentQueue<string> _errors = [];
    private readonly Lock _lock = new();
    private volatile Instance[] _instances = [];
    private volatile bool _isStopping;
    private Task _running = Task.CompletedTask;
    private TimeSpan _longestGap;
    private long _lastNumber;

    public int Acknowledged => _acknowledged.Count;

    /// <summary>The number of deposits that got no acknowledgement.</summary>
    public int Unknown => _unknown.Count;

    /// <summary>The failures of deposits at instances that were running.</summary>
    public IReadOnlyCollection<string> Errors => _errors;

    /// <summary>Chooses the instances that get deposits, as a load balancer does.</summary>
    public void Use(IEnumerable<Instance> instances) => _instances = [.. instances];

    /// <summary>Returns when every group has acknowledged a deposit.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await Task.WhenAll(accountsByGroup.Select(accounts => TryDepositAsync(_instances[0], accounts.First(), cancellationToken)));
        _running = Task.WhenAll(accountsByGroup.Select((accounts, index) => RunAsync([.. accounts], index, cancellationToken)));
    }

    public Task StopAsync()
    {
        _isStopping = true;
        return _running;
    }

    /// <summary>Returns and resets the longest time that a customer has waited for an acknowledgement, including failed deposits.</summary>
    public TimeSpan TakeLongestGap()
    {
        lock (_lock)
        {
            (var gap, _longestGap) = (_longestGap, TimeSpan.Zero);
            return gap;
        }
    }

    /// <summary>The share of the acknowledged deposits that went to these groups.</summary>
    public double ShareOf(IEnumerable<string> groups)
    {
        var (accounts, deposits) = (groups.SelectMany(group => accountsByGroup[group]).ToHashSet(), _acknowledged.Values);
        return deposits.Count(accounts.Contains) / (double)deposits.Count;
    }

    /// <summary>Compares all statements with the deposits. One without an acknowledgement may appear once, or not at all.</summary>
    /// <returns>The numbers of deposits that are missing, of surplus entries, and of balances that differ from their entries.</returns>
    public async Task<(int Lost, int Duplicated, int WrongBalances)> AuditAsync(CancellationToken cancellationToken)
    {
        var (missing, optional) = (_acknowledged.ToDictionary(), _unknown.ToDictionary());
        var (duplicated, wrongBalances) = (0, 0);
        foreach (var account in accountsByGroup.SelectMany(accounts => accounts))
        {
            var statement = (await _instances[0].Http.GetFromJsonAsync<Statement>($"/accounts/{account}", cancellationToken))!;
            duplicated += statement.Deposits.Count(number => !TryRemove(missing, number) && !TryRemove(optional, number));
            if (statement.Balance != statement.Deposits.Sum(AmountOf)) wrongBalances++;

            bool TryRemove(Dictionary<long, string> deposits, long number) =>
                deposits.GetValueOrDefault(number) == account && deposits.Remove(number);
        }
        return (missing.Count, duplicated, wrongBalances);
    }

    private static long AmountOf(long number) => 1 + number % 100;

    private async Task RunAsync(string[] accounts, int turn, CancellationToken cancellationToken)
    {
        await Task.Delay(Pause * turn / accountsByGroup.Count, cancellationToken); // spreads the customers over time
        while (!_isStopping)
        {
            var (account, waiting) = (accounts[Random.Shared.Next(accounts.Length)], Stopwatch.StartNew());
            while (_instances is var instances && !await TryDepositAsync(instances[turn++ % instances.Length], account, cancellationToken))
                if (_isStopping) break;
            lock (_lock)
                if (waiting.Elapsed > _longestGap) _longestGap = waiting.Elapsed;
            await Task.Delay(Pause, cancellationToken);
        }
    }

    private async Task<bool> TryDepositAsync(Instance instance, string account, CancellationToken cancellationToken)
    {
        var number = Interlocked.Increment(ref _lastNumber);
        try
        {
            using var response = await instance.Http.PostAsync(
                $"/accounts/{account}/deposits?number={number}&amount={AmountOf(number)}", null, cancellationToken);
            if (!response.IsSuccessStatusCode) throw new HttpRequestException(await response.Content.ReadAsStringAsync(cancellationToken));
            _acknowledged[number] = account;
            return true;
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            _unknown[number] = account;
            if (!instance.IsEnding) _errors.Enqueue($"instance {instance.Number}: {e.Message}");
            return false;
        }
    }
}
