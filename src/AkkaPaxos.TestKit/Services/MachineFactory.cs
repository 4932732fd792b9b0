using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using AkkaPaxos.Typed;

namespace AkkaPaxos.TestKit;

/// <summary>Creates the state machines of one release, and has their contract.</summary>
internal sealed class MachineFactory
{
    private readonly Func<ReplicatedStateMachine> _create;
    private readonly ConditionalWeakTable<ReplicatedStateMachine, object?> _created = [];
    private readonly ConcurrentDictionary<string, bool> _unsavedChanges = [];

    /// <exception cref="ArgumentException">The factory does not return new instances.</exception>
    public MachineFactory(Func<ReplicatedStateMachine> create)
    {
        _create = create ?? throw new ArgumentNullException(nameof(create));
        Contract = Create().Contract;
        IsOnDisk = Create() is IStoredOnDisk; // a second call, so that a shared instance fails here
        Codec = new CallCodec(Contract);
    }

    public Contract Contract { get; }

    public CallCodec Codec { get; }

    public bool IsOnDisk { get; }

    /// <summary>The warning about a handler that has changed a copy without saving it; null if there was none.</summary>
    public string? UnsavedChange => _unsavedChanges.Keys.Min(StringComparer.Ordinal);

    public ReplicatedStateMachine Create()
    {
        if (_create() is not { } machine || !_created.TryAdd(machine, null))
            throw new ArgumentException("the factory must return a new state machine on every call, as in () => new Seats(...)");
        machine.Executor.UnsavedChanges.Warn = problem =>
        {
            if (_unsavedChanges.TryAdd(problem, true)) Console.Error.WriteLine($"warning: {problem}");
        };
        return machine;
    }
}
