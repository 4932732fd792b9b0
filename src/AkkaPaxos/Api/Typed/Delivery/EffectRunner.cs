using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Event;
using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>Runs a group's <see cref="PendingEffects"/>, and records each outcome through the log.</summary>
/// <param name="host">The node.</param>
/// <param name="contract">The contract of the group's class.</param>
/// <param name="handle">Runs the user's handler.</param>
/// <param name="wake">Requests the next <see cref="PollAsync"/>. Any thread may call it.</param>
internal sealed class EffectRunner(
    IOutboxHost host, Contract contract, Func<object, EffectContext, CancellationToken, Task<ICommand?>> handle, Action wake)
{
    // For first attempts and for retries separately, so that neither starves the other.
    private const int MaxRunning = 32;
    private const int MaxErrorLength = 512;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);

    private readonly FailureLog _failures = new(host);
    private readonly List<StoredEffect> _running = [];
    private readonly ConcurrentQueue<long> _finished = [];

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
            Limit = 1,
            RunningEffects = { _running.Select(effect => effect.Sequence) },
        };
        // The local read costs no round trip while effects only wait. The linearizable one keeps a former leader from repeating them.
        if (!(await host.QueryAsync(query, isLocal: true).ConfigureAwait(false)).Effects.Any(HasRoomFor)) return;
        query.Limit = MaxRunning;
        var view = await host.QueryAsync(query, isLocal: false).ConfigureAwait(false);
        foreach (var effect in view.Effects.Where(HasRoomFor))
        {
            _running.Add(effect);
            _ = RunAsync(effect, view.Version, stopping);
        }
    }

    private bool HasRoomFor(StoredEffect effect) => _running.Count(other => (other.Failures > 0) == (effect.Failures > 0)) < MaxRunning;

    private async Task RunAsync(StoredEffect effect, int version, CancellationToken stopping)
    {
        using (var span = OutboxHosts.StartSpan("effect", effect.Name, effect.Entity, effect.TraceParent))
        {
            try
            {
                var answer = await AttemptAsync(effect, stopping).ConfigureAwait(false);
                await RepeatUntilAnsweredAsync(() => CompleteAsync(effect, answer, version, span?.Id ?? effect.TraceParent), stopping)
                    .ConfigureAwait(false);
            }
            catch (Exception e)
            {
                span?.SetStatus(ActivityStatusCode.Error, e.Message);
                if (!stopping.IsCancellationRequested) await PostponeAsync(effect, e).ConfigureAwait(false);
            }
        }
        _finished.Enqueue(effect.Sequence);
        wake();
    }

    private async Task<ICommand?> AttemptAsync(StoredEffect effect, CancellationToken stopping)
    {
        var content = contract.Outbox.Effects.First(type => type.Name == effect.Name).Decode(effect.Content.Span);
        var context = new EffectContext
        {
            Id = new Guid(effect.Id.Span),
            EntityId = effect.Entity,
            Sequence = effect.Sequence,
            EmittedAt = DateTimeOffset.FromUnixTimeMilliseconds(effect.EmittedMs),
            Failures = effect.Failures,
        };
        using var timeout = host.Waiter.CancelAfter(Timeout);
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping);
        try
        {
            return await handle(content, context, cancel.Token).WaitAsync(cancel.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw new TimeoutException($"its handler did not finish within {Timeout.TotalSeconds} s");
        }
    }

    // An effect that has succeeded must not run again only because its group takes no writes for a while.
    private async Task RepeatUntilAnsweredAsync(Func<Task> submit, CancellationToken stopping)
    {
        while (true)
        {
            try
            {
                await submit().ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (e is OverloadedException or DeadlineExceededException or OutcomeUnknownException)
            {
                await host.Waiter.Delay(MinBackoff, stopping).ConfigureAwait(false);
            }
        }
    }

    private async Task CompleteAsync(StoredEffect effect, ICommand? answer, int version, string traceParent)
    {
        if (answer is null)
        {
            await host.ChangeAsync(new() { Effect = new() { Entity = effect.Entity, Sequence = effect.Sequence } }).ConfigureAwait(false);
            return;
        }
        var call = contract.Deferred(answer, effect.Entity, groups: 0, new CodecRules(version, version, Verifies: VerifiesValues));
        (call.AnswerTo, call.Version, call.TraceParent) = (effect.Sequence, version, traceParent);
        var reply = await host.ExecuteAsync("answer", call).ConfigureAwait(false);
        if (reply.IsDeferred) throw new OverloadedException(reply.Message);
        if (reply.Receipt == Receipt.NotTaken) throw Replies.ExceptionOf(reply);
        if (reply.Receipt == Receipt.Failed) _failures.Write($"the answer {call.Name} to effect {effect.Name}", effect.Entity, reply);
    }

    private async Task PostponeAsync(StoredEffect effect, Exception failure)
    {
        // The id's random bits spread the retries of effects that failed together.
        var backoff = MinBackoff * Math.Min(Math.Pow(2, effect.Failures), PendingEffects.MaxBackoff / MinBackoff)
            * (1 - effect.Id.Span[^1] / 1024.0);
        var error = $"{failure.GetType().Name}: {failure.Message}".ReplaceLineEndings(" ");
        if (int.IsPow2(effect.Failures + 1))
            host.Log.Warning(failure, "{0} failed in attempt {1}, and is retried: {2}",
                host.Describe($"effect {effect.Name}", effect.Entity).ReplaceLineEndings(" "), effect.Failures + 1, error);
        Task recording = host.ChangeAsync(new()
        {
            Effect = new()
            {
                Kind = EffectChange.Types.Kind.Fail,
                Entity = effect.Entity,
                Sequence = effect.Sequence,
                Error = error[..Math.Min(error.Length, MaxErrorLength)],
                RetryMs = (host.Now + backoff).ToUnixTimeMilliseconds(),
            },
        });
        await recording.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // The effect is still due then, and must not run in a tight loop.
        if (!recording.IsCompletedSuccessfully) await host.Waiter.Delay(MinBackoff, CancellationToken.None).ConfigureAwait(false);
    }
}
