namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>Records a history event by event, in chronological order. Not thread-safe.</summary>
public sealed class HistoryRecorder<TCall, TResult>
{
    private readonly List<Operation<TCall, TResult>?> _operations = [];
    private readonly Dictionary<string, int> _pending = [];
    private long _events;

    /// <summary>The operations recorded so far, in invocation order. Those without a response are pending.</summary>
    public IReadOnlyList<Operation<TCall, TResult>> Operations => [.. _operations.OfType<Operation<TCall, TResult>>()];

    /// <summary>Records that a client invokes an operation.</summary>
    /// <exception cref="InvalidOperationException">The client has a pending operation.</exception>
    public void Invoke(string client, TCall call)
    {
        if (!_pending.TryAdd(client, _operations.Count))
            throw new InvalidOperationException($"client {client} invokes an operation while another is pending");
        _operations.Add(new Operation<TCall, TResult>(client, call, default, _events++, null));
    }

    /// <summary>Records that a client's operation completed.</summary>
    /// <exception cref="InvalidOperationException">The client has no pending operation.</exception>
    public void Ok(string client, TResult result)
    {
        var operation = Ended(client);
        _operations[operation] = _operations[operation]! with { Result = result, Returned = _events++ };
    }

    /// <summary>Records that a client's operation failed and will never take effect. It is removed from the history.</summary>
    /// <exception cref="InvalidOperationException">The client has no pending operation.</exception>
    public void Fail(string client) => _operations[Ended(client)] = null;

    /// <summary>
    /// Records that a client stopped waiting. Its operation may take effect at any later time. The client may then invoke another one,
    /// under the same or another name.
    /// </summary>
    /// <exception cref="InvalidOperationException">The client has no pending operation.</exception>
    public void Info(string client) => Ended(client);

    /// <summary>Finds a client's pending call.</summary>
    /// <returns>Whether the client has a pending call.</returns>
    public bool TryGetPending(string client, out TCall? call)
    {
        var isPending = _pending.TryGetValue(client, out var operation);
        call = isPending ? _operations[operation]!.Call : default;
        return isPending;
    }

    private int Ended(string client) => _pending.Remove(client, out var operation)
        ? operation
        : throw new InvalidOperationException($"client {client} has no pending operation");
}
