using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Event;
using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>Runs a group's <see cref="PendingEffects"/>, and records each attempt and its outcome through the log.</summary>
/// <param name="host">The node.</param>
/// <param name="contract">The contract of the group's class.</param>
/// <param name="handle">Runs the user's handler.</param>
/// <param name="wake">Requests the next <see cref="PollAsync"/>. Any thread may call it.</param>
internal sealed class EffectRunner(
    IOutboxHost host, Contract contract, Func<object, EffectContext, CancellationToken, Task<ICommand?>> handle, Action wake)
{
    private const int MaxErrorLength = 512;
    private const int MaxStartBytes = 32 << 10;
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly FailureLog _failures = new(host);
    private readonly List<StoredEffect> _running = [];
    private readonly ConcurrentQueue<long> _finished = [];

    // Two runners with the same id would only fail to count an interruption.
    private readonly ulong _id = (ulong)(host.Now.UtcTicks + host.Waiter.Now.Ticks) | 1;

    /// <summary>The setting <c>akkapaxos.verify-values</c>, for the answers.</summary>
    public bool VerifiesValues { get; init; } = true;

    /// <summary>Starts the effects that are due. Call it regularly while there is work, one call at a time.</summary>
    /// <param name="stopping">Cancels the handlers. That does not count as their failure.</param>
    public async Task PollAsync(CancellationToken stopping)
    {
        while (_finished.TryDequeue(out var sequence)) _running.RemoveAll(effect => effect.Sequence == sequence);
        var query = new OutboxQuery
        {
            Kind = OutboxQuery.Types.Kind.DueEffects,
            NowMs = host.Now.ToUnixTimeMilliseconds(),
            Limit = EffectPolicy.Default.MaxConcurrency,
            RunningEffects = { _running.Select(effect => effect.Sequence) },
            Rooms = { contract.Outbox.Effects.Select(RoomOf) },
        };
        // The local read costs no round trip while effects only wait. The round trip keeps a former leader from repeating them.
        var view = await host.QueryAsync(query, isLocal: true).ConfigureAwait(false);
        if (!view.Effects.Any(HasRoomFor)) return;
        if (!view.KeepsWork) view = await host.QueryAsync(query, isLocal: false).ConfigureAwait(false);
        if (view.KeepsWork) view = await RecordStartsAsync(view.Effects).ConfigureAwait(false);
        foreach (var effect in view.Effects.Where(HasRoomFor))
        {
            _running.Add(effect);
            _ = RunAsync(effect, view.Version, stopping);
        }
    }

    private EffectType TypeOf(StoredEffect effect) => contract.Outbox.Effects.First(type => type.Name == effect.Name);

    // First attempts and retries have separate places, so that neither starves the other.
    private int FreePlaces(EffectType type, bool forRetries, IEnumerable<StoredEffect> running) =>
        type.Policy.MaxConcurrency - running.Count(effect => effect.Name == type.Name && PendingEffects.IsFailing(effect) == forRetries);

    private bool HasRoomFor(StoredEffect effect) => FreePlaces(TypeOf(effect), PendingEffects.IsFailing(effect), _running) > 0;

    private EffectRoom RoomOf(EffectType type) => new()
    {
        Name = type.Name,
        FirstAttempts = FreePlaces(type, forRetries: false, _running),
        Retries = FreePlaces(type, forRetries: true, _running),
        MaxBackoffMs = (long)type.Policy.MaxBackoff.TotalMilliseconds,
    };

    /// <returns>The effects that may start, and the group's version.</returns>
    private async Task<OutboxView> RecordStartsAsync(IEnumerable<StoredEffect> due)
    {
        var (start, bytes) = (new EffectStart { Runner = _id, NowMs = host.Now.ToUnixTimeMilliseconds() }, 0);
        List<StoredEffect> wanted = [];
        foreach (var effect in due.TakeWhile(_ => bytes < MaxStartBytes))
        {
            if (FreePlaces(TypeOf(effect), PendingEffects.IsFailing(effect), _running.Concat(wanted)) <= 0) continue;
            wanted.Add(effect);
            start.Effects.Add(new StoredEffect { Entity = effect.Entity, Sequence = effect.Sequence, RetryMs = effect.RetryMs });
            bytes += start.Effects[^1].CalculateSize();
        }
        var view = (await host.SubmitChangeAsync(new() { Start = start }).ConfigureAwait(false)).Outbox;
        foreach (var effect in wanted)
            if (view.Started.Contains(effect.Sequence)) view.Effects.Add(effect);
            else if (effect is { Runner: not 0, Interruptions: > 0 })
                host.Log.Warning("{0} was interrupted {1} times in a row, so its handler may crash its node; see "
                    + "`akkapaxos outbox effects` and `parked`",
                    host.Describe($"effect {effect.Name}", effect.Entity), effect.Interruptions + 1);
        return view;
    }

    private async Task RunAsync(StoredEffect effect, int version, CancellationToken stopping)
    {
        using (var span = OutboxHosts.StartSpan("effect", effect.Name, effect.Entity, effect.TraceParent))
        {
            effect.TraceParent = span?.Id ?? effect.TraceParent;
            var hasSucceeded = false;
            try
            {
                var answer = await AttemptAsync(effect, stopping).ConfigureAwait(false);
                hasSucceeded = true;
                await CompleteAsync(effect, answer, failure: null, version, stopping).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                span?.SetStatus(ActivityStatusCode.Error, e.Message);
                if (!stopping.IsCancellationRequested)
                    await OnFailureAsync(effect, e, hasSucceeded, version, stopping).ConfigureAwait(false);
            }
        }
        _finished.Enqueue(effect.Sequence);
        wake();
    }

    private async Task<ICommand?> AttemptAsync(StoredEffect effect, CancellationToken stopping)
    {
        var type = TypeOf(effect);
        var context = new EffectContext
        {
            Id = new Guid(effect.Id.Span),
            EntityId = effect.Entity,
            Sequence = effect.FirstSequence > 0 ? effect.FirstSequence : effect.Sequence,
            EmittedAt = DateTimeOffset.FromUnixTimeMilliseconds(effect.EmittedMs),
            Failures = effect.Failures,
        };
        using var timeout = host.Waiter.CancelAfter(type.Policy.Timeout);
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping);
        try
        {
            return await handle(type.Decode(effect.Content.Span), context, cancel.Token).WaitAsync(cancel.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw new TimeoutException($"its handler did not finish within {type.Policy.Timeout.TotalSeconds} s");
        }
    }

    // An effect that has succeeded must not run again only because its group takes no writes for a while.
    private async Task CompleteAsync(StoredEffect effect, ICommand? answer, Failure? failure, int version, CancellationToken stopping)
    {
        while (true)
        {
            try
            {
                if (answer is null) await ChangeAsync(effect, new()).ConfigureAwait(false);
                else await AnswerAsync(effect, answer, failure, version).ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (e is OverloadedException or DeadlineExceededException or OutcomeUnknownException)
            {
                await host.Waiter.Delay(RetryInterval, stopping).ConfigureAwait(false);
            }
        }
    }

    private async Task AnswerAsync(StoredEffect effect, ICommand answer, Failure? failure, int version)
    {
        var call = contract.Deferred(answer, effect.Entity, groups: 0, new CodecRules(version, version, Verifies: VerifiesValues));
        (call.AnswerTo, call.Version, call.TraceParent, call.Lineage) = (effect.Sequence, version, effect.TraceParent, effect.Id);
        if (failure is not null) call.Outcome = new() { Failure = failure };
        var reply = await host.ExecuteAsync("answer", call).ConfigureAwait(false);
        if (reply.IsDeferred) throw new OverloadedException(reply.Message);
        if (reply.Receipt == Receipt.NotTaken)
        {
            // The group may have been upgraded while the effect ran.
            var view = await host.QueryAsync(new() { Kind = OutboxQuery.Types.Kind.DueEffects }, isLocal: false).ConfigureAwait(false);
            if (view.Version <= version || view.Version > contract.Version) throw Replies.ExceptionOf(reply);
            await AnswerAsync(effect, answer, failure, view.Version).ConfigureAwait(false);
        }
        else if (reply is { Receipt: Receipt.Failed, IsPaused: false })
            _failures.Error($"the answer {call.Name} to effect {effect.Name}", effect.Entity, reply, reply.IsParked);
    }

    private async Task OnFailureAsync(StoredEffect effect, Exception failure, bool hasSucceeded, int version, CancellationToken stopping)
    {
        // A group with members of release 9942fe50 cannot park the effect. One whose answer is faulty must not be compensated.
        var type = TypeOf(effect);
        var recording = effect.IsByType && effect.Failures + 1 >= type.Policy.MaxAttempts
            ? GiveUpAsync(effect, failure, hasSucceeded ? null : type.OnFailure, version, stopping) : PostponeAsync(effect, failure);
        await recording.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // The effect is still due then, and must not run in a tight loop.
        if (!recording.IsCompletedSuccessfully) await host.Waiter.Delay(RetryInterval, CancellationToken.None).ConfigureAwait(false);
    }

    private Task PostponeAsync(StoredEffect effect, Exception failure)
    {
        var policy = TypeOf(effect).Policy;
        // The id's random bits spread the retries of effects that failed together.
        var backoff = policy.MinBackoff * Math.Min(Math.Pow(2, effect.Failures), policy.MaxBackoff / policy.MinBackoff)
            * (1 - effect.Id.Span[^1] / 1024.0);
        if (int.IsPow2(effect.Failures + 1))
            host.Log.Warning(failure, "{0} failed in attempt {1}, and is retried: {2}",
                host.Describe($"effect {effect.Name}", effect.Entity), effect.Failures + 1, ErrorOf(failure));
        var retryMs = (host.Now + backoff).ToUnixTimeMilliseconds();
        return ChangeAsync(effect, new() { Kind = EffectChange.Types.Kind.Fail, Error = ErrorOf(failure), RetryMs = retryMs });
    }

    private async Task GiveUpAsync(
        StoredEffect effect, Exception failure, Func<object, ICommand>? onFailure, int version, CancellationToken stopping)
    {
        var reply = Replies.Failure(failure);
        try
        {
            if (onFailure is not null)
            {
                var command = onFailure(TypeOf(effect).Decode(effect.Content.Span))
                    ?? throw new InvalidOperationException($"the onFailure function of effect {effect.Name} returned null");
                await CompleteAsync(effect, command, Replies.ReasonOf(reply), version, stopping).ConfigureAwait(false);
                _failures.Warning($"effect {effect.Name}", effect.Entity, reply, $"its entity executes {command.GetType().Name}");
                return;
            }
        }
        catch (Exception e) when (!stopping.IsCancellationRequested)
        {
            reply = Replies.Failure(failure = e);
        }
        if (await ChangeAsync(effect, new() { Kind = EffectChange.Types.Kind.Park, Error = ErrorOf(failure) }).ConfigureAwait(false))
            _failures.Error($"effect {effect.Name}", effect.Entity, reply, isParked: true);
    }

    private Task<bool> ChangeAsync(StoredEffect effect, EffectChange change)
    {
        (change.Entity, change.Sequence) = (effect.Entity, effect.Sequence);
        return host.ChangeAsync(new() { Effect = change });
    }

    private static string ErrorOf(Exception failure) =>
        $"{failure.GetType().Name}: {failure.Message}".ReplaceLineEndings(" ") is var error && error.Length > MaxErrorLength
            ? error[..MaxErrorLength] : error;
}
