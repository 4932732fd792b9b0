using AkkaPaxos.Node;

namespace AkkaPaxos.Kv.Upkeep;

/// <summary>
/// The store's work that depends on time, on every node: <see cref="LeaseExpirer"/> ends leases, and <see cref="SpaceKeeper"/> compacts and
/// watches the quota. The store itself knows no clock, so that all replicas execute alike.
/// </summary>
public sealed class StoreUpkeep : IAsyncDisposable
{
    // A look without an answer is given up after this time, and the next one reads anew.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stop = new();
    private readonly Action<Exception> _failed;
    private readonly TimeProvider _time;
    private readonly IUpkeepNode _node;
    private volatile SpaceKeeper _space;
    private readonly Task _running;

    /// <summary>Starts the upkeep.</summary>
    /// <param name="node">The node that it runs beside.</param>
    /// <param name="settings">How much history is kept, and the quota.</param>
    /// <param name="failed">Is given each failure; the upkeep tries again.</param>
    /// <param name="time">The clock; null: the system's.</param>
    public StoreUpkeep(IUpkeepNode node, UpkeepSettings settings, Action<Exception> failed, TimeProvider? time = null)
    {
        (_node, _failed, _time) = (node, failed, time ?? TimeProvider.System);
        Leases = new LeaseExpirer(node, _time);
        _space = new SpaceKeeper(node, settings, _time);
        _running = Task.WhenAll(Repeat(Leases.Look, LeaseExpirer.Interval), Repeat(cancel => _space.Look(cancel), SpaceKeeper.Interval));
    }

    /// <summary>Ends leases, and knows how long each has left.</summary>
    public LeaseExpirer Leases { get; }

    /// <summary>Changes how much history is kept, and the quota.</summary>
    public void Keep(UpkeepSettings settings) => _space = new SpaceKeeper(_node, settings, _time);

    private async Task Repeat(Func<CancellationToken, Task> look, TimeSpan interval)
    {
        using var timer = new PeriodicTimer(interval, _time);
        try
        {
            while (await timer.WaitForNextTickAsync(_stop.Token).ConfigureAwait(false)) await Try(look).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The upkeep was stopped.
        }
    }

    private async Task Try(Func<CancellationToken, Task> look)
    {
        using var limit = new CancellationTokenSource(Patience, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, _stop.Token);
        try
        {
            await look(either.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException
            or OverloadedException or OutcomeUnknownException or SessionsForgottenException or NodeFailedException)
        {
            // The upkeep is stopped, or the cluster does not answer, which the node itself reports.
        }
        catch (Exception e)
        {
            _failed(e);
        }
    }

    /// <summary>Stops the upkeep, and waits for its end.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stop.Dispose();
    }
}
