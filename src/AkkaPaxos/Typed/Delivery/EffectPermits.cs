namespace AkkaPaxos.Typed;

/// <summary>Limits the handlers of one type of effect on a node. Effects get permits in order of arrival. It is thread-safe.</summary>
/// <remarks>It calls back instead of completing tasks, because the simulator must stay on one thread.</remarks>
/// <param name="maxRunning">See <see cref="EffectPolicy.MaxConcurrencyPerNode"/>.</param>
internal sealed class EffectPermits(int maxRunning)
{
    /// <summary>The number of handlers that may be before their first await, each on a thread of its own.</summary>
    public const int MaxThreads = 256;

    private readonly Queue<Action<Permit>> _waiting = []; // also the lock
    private int _running;
    private int _threads;

    private bool HasRoom => _running < maxRunning && _threads < MaxThreads;

    /// <summary>Returns a permit, or null if <paramref name="granted"/> gets it later.</summary>
    public Permit? Request(Action<Permit> granted)
    {
        lock (_waiting)
        {
            if (HasRoom) return Issue();
            _waiting.Enqueue(granted);
            return null;
        }
    }

    private Permit Issue()
    {
        _running++;
        _threads++;
        return new(this);
    }

    private void Release(int running, int threads)
    {
        Action<Permit>? granted;
        Permit permit;
        lock (_waiting)
        {
            _running -= running;
            _threads -= threads;
            if (!HasRoom || !_waiting.TryDequeue(out granted)) return;
            permit = Issue();
        }
        granted(permit);
    }

    /// <summary>The right to run one handler. Its owner releases it exactly once.</summary>
    internal sealed class Permit(EffectPermits permits)
    {
        private int _threads = 1;

        /// <summary>The handler continues asynchronously.</summary>
        public void ReleaseThread() => permits.Release(running: 0, Interlocked.Exchange(ref _threads, 0));

        public void Release() => permits.Release(running: 1, _threads);
    }
}
