using AkkaPaxos.Node;

namespace AkkaPaxos.Typed;

/// <summary>Polls a group's <see cref="Courier"/> and <see cref="EffectRunner"/> while this node leads it and it has work.</summary>
/// <remarks>The replica pushes each change, so a group with an empty outbox can stay idle.</remarks>
internal sealed class OutboxService(Paxos group, BackgroundLoops loops)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly WakeUp _messages = new();
    private readonly WakeUp _effects = new();
    private volatile OutboxWork _work;
    private volatile bool _isLeader;
    private long _leadershipKnownUntil;

    public void Start(IOutboxHost host, Contract contract, EffectSetup handlers)
    {
        var courier = new Courier(host, _messages.Signal) { AllowsRenamedReceivers = group.Settings.Protocol.AllowRenamedReceivers };
        var runner = new EffectRunner(host, contract, Handle, _effects.Signal) { VerifiesValues = group.Settings.Protocol.VerifyValues };
        loops.Repeat(WatchAsync);
        loops.Repeat(() => PollAsync(OutboxWork.Messages, _messages, courier.PollAsync));
        loops.Repeat(() => PollAsync(OutboxWork.Effects, _effects, () => runner.PollAsync(loops.Stopping)));

        Task<ICommand?> Handle(object effect, EffectContext context, CancellationToken cancellationToken) =>
            HandlerThreads.Shared.RunAsync(() => handlers.RunAsync(effect, context, cancellationToken), cancellationToken).Unwrap();
    }

    // The subscription ends whenever the replica replaces its state.
    private async Task WatchAsync()
    {
        await foreach (var answer in group.Subscribe(Outbox.WorkQuery, loops.Stopping).ConfigureAwait(false))
        {
            if ((_work = (OutboxWork)answer.Span[0]) == OutboxWork.None) continue;
            if (_work.HasFlag(OutboxWork.Messages)) _messages.Signal();
            if (_work.HasFlag(OutboxWork.Effects)) _effects.Signal();
            // Under load every slot is a change. The replica sends nothing while a follower waits here.
            if (!await IsLeaderAsync().ConfigureAwait(false)) await Task.Delay(PollInterval, loops.Stopping).ConfigureAwait(false);
        }
        _work = OutboxWork.None; // the group may have moved away
    }

    private async Task PollAsync(OutboxWork kind, WakeUp wakeUp, Func<Task> poll)
    {
        await wakeUp.SleepAsync(_work.HasFlag(kind) ? PollInterval : Timeout.InfiniteTimeSpan, loops.Stopping).ConfigureAwait(false);
        if (_work.HasFlag(kind) && await IsLeaderAsync().ConfigureAwait(false)) await poll().ConfigureAwait(false);
    }

    private async ValueTask<bool> IsLeaderAsync()
    {
        if (Environment.TickCount64 < Volatile.Read(ref _leadershipKnownUntil)) return _isLeader;
        _isLeader = await loops.IsLeaderAsync().ConfigureAwait(false);
        Volatile.Write(ref _leadershipKnownUntil, Environment.TickCount64 + (long)PollInterval.TotalMilliseconds / 2);
        return _isLeader;
    }
}
