namespace AkkaPaxos.Node;

/// <summary>
/// Hands a node's commands for one entity to a session in the order of their submission (R6), although a command may first have to find its
/// group, or be refused and sent again, as during a regrouping. Thread-safe.
/// </summary>
/// <remarks>
/// A session keeps the order of what it gets. So a command need not wait for its predecessor's result, only until that has been handed to
/// the same session.
/// </remarks>
internal sealed class SubmissionOrder
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Place> _last = [];
    private long _attempts;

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
        private PaxosSession? _session; // of the attempt in flight
        private long _attempt; // the number of the latest attempt; 0 before the first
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
            TryTakeAsSent(session) ? session.Execute(call, cancellationToken) : ExecuteInTurnAsync(session, call, cancellationToken);

        /// <summary>Records that the attempt was not executed, so that later commands wait for the next one.</summary>
        public void OnRefused()
        {
            lock (order._lock) _session = null;
        }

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

        // The caller is still in its call then, so no later command can reach the session first.
        private bool TryTakeAsSent(PaxosSession session)
        {
            lock (order._lock)
            {
                if (_isTaken) return false;
                Take();
                if (!MayFollow(session)) return false;
                MarkSent(session);
                return true;
            }
        }

        private async Task<ReadOnlyMemory<byte>> ExecuteInTurnAsync(PaxosSession session, ClientCall call, CancellationToken cancellation)
        {
            while (WaitUnlessInTurn(session) is { } wait) await wait.WaitAsync(cancellation).ConfigureAwait(false);
            var result = session.Execute(call, cancellation);
            lock (order._lock) MarkSent(session);
            return await result.ConfigureAwait(false);
        }

        private Task? WaitUnlessInTurn(PaxosSession session)
        {
            lock (order._lock)
            {
                if (MayFollow(session)) return null;
                _previousChanged = new(TaskCreationOptions.RunContinuationsAsynchronously);
                return _previousChanged.Task;
            }
        }

        // If this command was refused, so was an earlier attempt of its predecessor, even if that has not been noticed yet.
        private bool MayFollow(PaxosSession session) =>
            _previous is null || (_previous._session == session && _previous._attempt > _attempt);

        private void Take()
        {
            if (_isTaken) return;
            _isTaken = true;
            if (order._last.TryGetValue(key, out _previous)) _previous._next = this;
            order._last[key] = this;
        }

        private void MarkSent(PaxosSession session)
        {
            _session = session;
            _attempt = ++order._attempts;
            WakeNext();
        }

        private void WakeNext() => _next?._previousChanged?.TrySetResult();
    }
}
