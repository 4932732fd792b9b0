using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>
/// The bank's payment system. It is slow, deduplicates by <see cref="EffectContext.Id"/>, refuses a key that is still
/// in flight, and is not restored with the cluster. It checks X3 against its own books.
/// </summary>
/// <param name="approves">Whether it performs an effect. For the others the application's fake must throw.</param>
internal sealed class PaymentProvider(Func<object, bool> approves)
{
    private readonly Dictionary<Guid, Payment> _payments = [];

    private sealed record Payment(object Effect, TimeSpan DoneAt, bool IsCaptured);

    /// <summary>The first violation; null if there is none.</summary>
    public string? Problem { get; private set; }

    /// <summary>The number of requests that were refused because their key was in flight.</summary>
    public int Conflicts { get; private set; }

    /// <summary>The effects that it has performed, once for each key. Effects must be records.</summary>
    public IEnumerable<object> Captured => _payments.Values.Where(payment => payment.IsCaptured).Select(payment => payment.Effect);

    /// <summary>Starts a payment, which continues even if its caller crashes, and waits for it. A known key gets its old result.</summary>
    /// <param name="effect">The payment.</param>
    /// <param name="id">Its idempotency key.</param>
    /// <param name="duration">How long it takes; zero after a restore, when none is in flight.</param>
    /// <param name="waiter">The caller's time.</param>
    public Task RequestAsync(object effect, Guid id, TimeSpan duration, Waiter waiter)
    {
        if (!_payments.TryGetValue(id, out var known))
        {
            _payments[id] = new(effect, waiter.Now + duration, approves(effect));
            return waiter.Delay(duration, CancellationToken.None);
        }
        if (!known.Effect.Equals(effect)) Problem ??= $"{effect} has the id of {known.Effect}";
        if (duration == TimeSpan.Zero || known.DoneAt <= waiter.Now) return Task.CompletedTask;
        Conflicts++;
        throw new InvalidOperationException("a request with this idempotency key is in progress");
    }
}
