namespace AkkaPaxos.Typed;

/// <summary>Polls a group's <see cref="Courier"/> and <see cref="EffectRunner"/> while this node leads it and it has work.</summary>
/// <remarks>The replica pushes each change, so a group with an empty outbox can stay idle.</remarks>
internal sealed class OutboxService(IOutboxHost host, BackgroundLoops loops)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly WakeUp _messages = new(loops);
    private readonly WakeUp _effects = new(loops);
    private volatile OutboxWork _work;
    private volatile bool _isLeader;
    private long _leadershipKnownUntil;

    /// <inheritdoc cref="Courier.AllowsRenamedReceivers"/>
    public bool AllowsRenamedReceivers { get; init; }

    /// <inheritdoc cref="EffectRunner.VerifiesValues"/>
    public bool VerifiesValues { get; init; } = true;

    public void Start(Contract contract, Func<object, EffectContext, CancellationToken, Task<ICommand?>> handle)
    {
        var courier = new Courier(host, _messages.Signal) { AllowsRenamedReceivers = AllowsRenamedReceivers };
        var runner = new EffectRunner(host, contract, handle, _effects.Signal) { VerifiesValues = VerifiesValues };
        loops.ReportDueWork(() => _work != OutboxWork.None);
        loops.Repeat(WatchAsync);
        loops.Repeat(() => PollAsync(OutboxWork.Messages, _messages, courier.PollAsync));
        loops.Repeat(() => PollAsync(OutboxWork.Effects, _effects, () => runner.PollAsync(loops.Stopping)));
    }

    private async Task WatchAsync()
    {
        await foreach (var answer in loops.Subscribe(Outbox.WorkQuery).ConfigureAwait(false))
        {
            if ((_work = (OutboxWork)answer.Span[0]) == OutboxWork.None) continue;
            if (_work.HasFlag(OutboxWork.Messages)) _messages.Signal();
            if (_work.HasFlag(OutboxWork.Effects)) _effects.Signal();
            // Under load every slot is a change. The replica sends nothing while a follower waits here.
            if (!await IsLeaderAsync().ConfigureAwait(false)) await loops.Waiter.Delay(PollInterval, loops.Stopping).ConfigureAwait(false);
        }
        _work = OutboxWork.None; // the group may have moved away
    }

    private async Task PollAsync(OutboxWork kind, WakeUp wakeUp, Func<Task> poll)
    {
        await wakeUp.SleepAsync(_work.HasFlag(kind) ? PollInterval : Timeout.InfiniteTimeSpan).ConfigureAwait(false);
        if (_work.HasFlag(kind) && await IsLeaderAsync().ConfigureAwait(false)) await poll().ConfigureAwait(false);
    }

    private async ValueTask<bool> IsLeaderAsync()
    {
        if (loops.Waiter.Now.Ticks < Volatile.Read(ref _leadershipKnownUntil)) return _isLeader;
        _isLeader = await loops.IsLeaderAsync().ConfigureAwait(false);
        Volatile.Write(ref _leadershipKnownUntil, (loops.Waiter.Now + PollInterval / 2).Ticks);
        return _isLeader;
    }
}
