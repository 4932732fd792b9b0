namespace AkkaPaxos.Node;

/// <summary>
/// Hands a node's commands for one entity to a session in the order of their submission (R6), although a command may first have to find its
/// group, or be refused and sent again, as during a regrouping. Thread-safe.
/// </summary>
/// <remarks>
/// A session keeps the order of what it gets. So a command need not wait for its predecessor's result, only until that has been handed to
/// the same session. Such commands form a <see cref="Run"/>, and if one of them is refused, so are all later ones.
/// </remarks>
internal sealed class SubmissionOrder
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Place> _last = [];

    /// <summary>Attempts of commands with one key that follow each other through one session.</summary>
    internal sealed class Run(PaxosSession session)
    {
        private volatile byte[]? _refusal;

        public PaxosSession Session => session;

        /// <summary>The answer that refused one of them; null if none was. The session gives it to those that it has not sent.</summary>
        public byte[]? Refusal { get => _refusal; set => _refusal = value; }
    }

    /// <summary>One command's place among those with its key, until it is disposed of.</summary>
    /// <param name="order">The order.</param>
    /// <param name="key">The <see cref="ClientCall.OrderKey"/>.</param>
    /// <remarks>
    /// It is taken when the command is sent or has to wait, whichever is first. Both precede the return to the caller, and concurrent
    /// callers do not wait for each other's serialization.
    /// </remarks>
    internal sealed class Place(SubmissionOrder order, string key) : IDisposable
    {
        private Place? _previous;
        private Place? _next;
        private bool _isTaken;
        private Run? _run; // of the latest attempt
        private TaskCompletionSource? _previousChanged;

        /// <summary>Takes the place if a step before sending has not completed synchronously.</summary>
        public ValueTask<T> KeepDuring<T>(ValueTask<T> step)
        {
            if (step.IsCompleted) return step;
            lock (order._lock) Take();
            return step;
        }

        /// <summary>Executes an attempt of the command, after the earlier commands.</summary>
        public Task<ReadOnlyMemory<byte>> ExecuteAsync(PaxosSession session, ClientCall call, CancellationToken cancellationToken) =>
            TryExecute(session, call, cancellationToken) ?? ExecuteInTurnAsync(session, call, cancellationToken);

        /// <summary>Executes an attempt of the command; returns null if an earlier command has yet to reach this session.</summary>
        public Task<ReadOnlyMemory<byte>>? TryExecute(PaxosSession session, ClientCall call, CancellationToken cancellationToken)
        {
            bool isInCall; // the caller has not got its task yet, so no later command can reach the session first
            lock (order._lock)
            {
                isInCall = !_isTaken;
                Take();
                if (!MayFollow(session))
                {
                    _previousChanged = new(TaskCreationOptions.RunContinuationsAsynchronously);
                    return null;
                }
                call.Run = _previous?._run ?? new(session);
                if (isInCall) _run = call.Run;
            }
            var result = session.Execute(call, cancellationToken);
            if (isInCall) return result;
            lock (order._lock)
            {
                _run = call.Run;
                WakeNext();
            }
            return result;
        }

        /// <summary>Records that the attempt was refused, so that later commands wait for the next one.</summary>
        public void OnRefused(byte[] refusal) => _run?.Refusal ??= refusal;

        public void Dispose()
        {
            if (!_isTaken) return;
            lock (order._lock)
            {
                _previous?._next = _next;
                if (_next is not null) _next._previous = _previous;
                else if (_previous is not null) order._last[key] = _previous;
                else order._last.Remove(key);
                WakeNext();
            }
        }

        private async Task<ReadOnlyMemory<byte>> ExecuteInTurnAsync(PaxosSession session, ClientCall call, CancellationToken cancellation)
        {
            while (true)
            {
                await _previousChanged!.Task.WaitAsync(cancellation).ConfigureAwait(false);
                if (TryExecute(session, call, cancellation) is { } result) return await result.ConfigureAwait(false);
            }
        }

        private bool MayFollow(PaxosSession session) =>
            _previous is null || (_previous._run is { Refusal: null } run && run.Session == session);

        private void Take()
        {
            if (_isTaken) return;
            _isTaken = true;
            if (order._last.TryGetValue(key, out _previous)) _previous._next = this;
            order._last[key] = this;
        }

        private void WakeNext() => _next?._previousChanged?.TrySetResult();
    }
}
