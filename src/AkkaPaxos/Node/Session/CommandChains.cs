namespace AkkaPaxos.Node;

/// <summary>Links a session's commands with the same <see cref="ClientCall.OrderKey"/>, from their arrival to their end (R6).</summary>
internal sealed class CommandChains
{
    private readonly Dictionary<string, ClientCall> _last = [];

    public void Add(ClientCall call)
    {
        if (call.OrderKey is not { } key) return;
        if (_last.TryGetValue(key, out var previous))
        {
            previous.Next = call;
            call.Previous = previous;
        }
        _last[key] = call;
    }

    public void Remove(ClientCall call)
    {
        if (call.OrderKey is not { } key) return;
        call.Previous?.Next = call.Next;
        if (call.Next is { } next) next.Previous = call.Previous;
        else if (call.Previous is { } previous) _last[key] = previous;
        else _last.Remove(key);
        call.Previous = call.Next = null;
    }

    public void Clear() => _last.Clear();
}
