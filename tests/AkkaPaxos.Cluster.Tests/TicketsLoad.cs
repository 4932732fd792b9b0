using System.Collections.Concurrent;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>Lets customers at different nodes of the Tickets sample compete for one seat after another, and records the sales.</summary>
internal sealed class TicketsLoad : IAsyncDisposable
{
    private readonly Func<IReadOnlyList<SampleNode>> _nodes;
    private readonly ConcurrentQueue<(int Seat, string Customer)> _sales = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    /// <param name="nodes">Returns the nodes that get calls now.</param>
    public TicketsLoad(Func<IReadOnlyList<SampleNode>> nodes)
    {
        _nodes = nodes;
        _running = Task.Run(RunAsync);
    }

    public IReadOnlyCollection<(int Seat, string Customer)> Sales => _sales;

    /// <returns>Whether the customer has the seat; null if the node did not say.</returns>
    public static async Task<bool?> TryBuyAsync(SampleNode node, int seat, string customer) =>
        await node.SendAsync(HttpMethod.Post, $"/seats/{seat}?customer={customer}", TimeSpan.FromSeconds(12)) is (true, var body)
            ? bool.Parse(body) : null;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
    }

    private async Task RunAsync()
    {
        List<Task> attempts = [];
        for (var seat = 1; !_stop.IsCancellationRequested; seat++)
        {
            var nodes = _nodes();
            foreach (var rival in Enumerable.Range(0, 3))
                attempts.Add(BuyAsync(nodes[(seat + rival) % nodes.Count], seat, $"customer-{((7 * seat) + rival) % 50}"));
            await Task.Delay(500);
        }
        await Task.WhenAll(attempts);
    }

    private async Task BuyAsync(SampleNode node, int seat, string customer)
    {
        if (await TryBuyAsync(node, seat, customer) == true) _sales.Enqueue((seat, customer));
    }
}
