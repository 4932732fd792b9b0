namespace AkkaPaxos.Released.Tests;

/// <summary>
/// Posts the numbers 1, 2, 3 and so on to each of some entities, which must answer with their count of numbers. Each attempt goes to the
/// next node, so nodes of both releases route to replicas of both.
/// </summary>
internal sealed class NumberedLoad : IAsyncDisposable
{
    private readonly int[] _counts;
    private readonly Task _running;
    private volatile bool _isStopping;

    public NumberedLoad(int entities, TimeSpan pause, ServiceNodes nodes, int nodeCount, Func<int, int, string> pathOf)
    {
        _counts = new int[entities];
        _running = Task.WhenAll(Enumerable.Range(0, entities).Select(async entity =>
        {
            for (var attempt = entity; !_isStopping; await Task.Delay(pause))
            {
                var number = _counts[entity] + 1;
                Assert.Equal(number, await nodes.Call<int>(HttpMethod.Post, () => 1 + attempt++ % nodeCount, pathOf(entity, number)));
                Volatile.Write(ref _counts[entity], number);
            }
        }));
    }

    /// <summary>Waits until every entity has taken four more numbers.</summary>
    public async Task WaitForProgress()
    {
        int[] before = [.. _counts];
        await Eventually.Holds(() => _running.IsFaulted || _counts.Zip(before, (now, then) => now - then).Min() >= 4,
            () => $"some entities take no calls: {string.Join(' ', _counts)}");
        if (_running.IsFaulted) await _running;
    }

    /// <summary>Waits for the calls in flight, and returns the last number of each entity.</summary>
    public async Task<int[]> Stop()
    {
        _isStopping = true;
        await _running;
        return _counts;
    }

    // A failure of the load must not hide the one that has ended the test.
    public async ValueTask DisposeAsync() => await Record.ExceptionAsync(Stop);
}
