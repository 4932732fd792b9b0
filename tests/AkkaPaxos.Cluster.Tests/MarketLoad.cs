namespace AkkaPaxos.Cluster.Tests;

/// <summary>Customers of the Market sample, who transfer money and place orders through random nodes until they are disposed.</summary>
internal sealed class MarketLoad : IAsyncDisposable
{
    public static readonly string[] Customers = [.. Enumerable.Range(0, 16).Select(i => $"customer-{i}")];

    private readonly MarketCluster _cluster;
    private readonly Task _running;
    private volatile bool _isStopped;
    private int _transfers, _payments;

    public MarketLoad(MarketCluster cluster)
    {
        _cluster = cluster;
        _running = Task.WhenAll(Enumerable.Range(0, 3).SelectMany(_ => new[] { TransferAsync(), OrderAsync() }));
    }

    public Task WaitForProgressAsync()
    {
        var (transfers, payments) = (_transfers + 20, _payments + 5);
        return _cluster.WaitAsync(() => Task.FromResult(
            _transfers < transfers ? "transfers have stalled" : _payments < payments ? "payments have stalled" : null));
    }

    public async ValueTask DisposeAsync()
    {
        _isStopped = true;
        await _running;
    }

    private static string AnyCustomer() => Customers[Random.Shared.Next(Customers.Length)];

    // The amounts differ, so that a lost credit and a repeated one do not cancel out.
    private async Task TransferAsync()
    {
        while (!_isStopped)
        {
            if (await IsAcceptedAsync($"/wallets/{AnyCustomer()}/send/{Random.Shared.Next(1, 1000)}/{AnyCustomer()}"))
                Interlocked.Increment(ref _transfers);
            await Task.Delay(30);
        }
    }

    // Of eight orders, one is sold out, one is declined, and one expires.
    private async Task OrderAsync()
    {
        for (var kind = 0; !_isStopped; kind = (kind + 1) % 8)
        {
            await Task.Delay(100);
            var (order, product, customer) = (Guid.NewGuid(), kind == 0 ? "coffee" : "tea", kind == 1 ? "penniless" : AnyCustomer());
            if (!await IsAcceptedAsync($"/orders/{order}/{product}/for/{customer}") || kind is 0 or 2) continue;
            for (var attempt = 0; attempt < 20 && !_isStopped; attempt++)
            {
                await Task.Delay(100);
                if (!await IsAcceptedAsync($"/orders/{order}/pay")) continue;
                Interlocked.Increment(ref _payments);
                break;
            }
        }
    }

    private async Task<bool> IsAcceptedAsync(string path) => await _cluster.TryPostAsync(path) is (true, "true");
}
