using System.Diagnostics;
using System.Threading.Channels;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting;

/// <summary>Runs an <see cref="IMasterService"/> while this node is the master. One loop starts all runs, so none overlap.</summary>
/// <param name="service">The service.</param>
/// <param name="findMaster">Returns the master, and for entities a task that completes when a regrouping has replaced its group.</param>
/// <param name="services">The host's services.</param>
internal sealed class MasterRunner(Type service, Func<(PaxosMaster Master, Task? Replaced)> findMaster, IServiceProvider services)
{
    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan StopWarningDelay = TimeSpan.FromSeconds(5);
    private readonly ILogger _log = services.GetRequiredService<ILogger<IMasterService>>();
    private (PaxosMaster Master, Task? Replaced) _current = findMaster();

    /// <summary>Completes after <paramref name="stopping"/> is cancelled and the last run has ended.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        for (; !stopping.IsCancellationRequested; _current = findMaster())
        {
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            var following = FollowAsync(_current.Master, ended.Token);
            await Task.WhenAny(following, _current.Replaced ?? following).ConfigureAwait(false);
            await ended.CancelAsync().ConfigureAwait(false);
            await following.ConfigureAwait(false);
        }
    }

    private async Task FollowAsync(PaxosMaster master, CancellationToken stopping)
    {
        // Only the latest term matters: the earlier ones are over.
        var terms = Channel.CreateBounded<(long Epoch, CancellationToken Lost)>(
            new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest });
        CancellationTokenSource? held = null;
        using var subscription = master.Subscribe(
            gained: epoch => terms.Writer.TryWrite((epoch, (held = new()).Token)),
            lost: epoch => _ = held!.CancelAsync()); // the job's callbacks must not delay the next notification
        using var end = stopping.Register(() => terms.Writer.TryComplete());
        await foreach (var (epoch, lost) in terms.Reader.ReadAllAsync(CancellationToken.None).ConfigureAwait(false))
        {
            using var term = CancellationTokenSource.CreateLinkedTokenSource(lost, stopping);
            await RunTermAsync(epoch, term.Token).ConfigureAwait(false);
        }
    }

    private async Task RunTermAsync(long epoch, CancellationToken ended)
    {
        var backoff = MinBackoff;
        while (!ended.IsCancellationRequested)
        {
            var started = Stopwatch.GetTimestamp();
            try
            {
                _log.LogInformation("{Service} is starting as the master in epoch {Epoch}", service.Name, epoch);
                await RunOnceAsync(epoch, ended).ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (ended.IsCancellationRequested)
            {
                if (e is not (OperationCanceledException or EpochOverException))
                    _log.LogError(e, "{Service} failed while stopping", service.Name);
            }
            catch (Exception e)
            {
                if (Stopwatch.GetElapsedTime(started) > MaxBackoff) backoff = MinBackoff;
                _log.LogError(e, "{Service} failed, and restarts in {Seconds} s", service.Name, backoff.TotalSeconds);
                await Task.Delay(backoff, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                backoff = backoff * 2 < MaxBackoff ? backoff * 2 : MaxBackoff;
            }
        }
    }

    private async Task RunOnceAsync(long epoch, CancellationToken ended)
    {
        var run = Task.Run(async () =>
        {
            var scope = services.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
                await ((IMasterService)scope.ServiceProvider.GetRequiredService(service)).RunAsync(epoch, ended).ConfigureAwait(false);
        }, ended);
        await run.WaitAsync(ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await run.WaitAsync(StopWarningDelay, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!run.IsCompleted)
            _log.LogWarning("{Service} is still running {Seconds} s after its cancellation, and may overlap with the next master's run; "
                + "make it observe its cancellation token", service.Name, StopWarningDelay.TotalSeconds);
        await run.ConfigureAwait(false);
    }
}
