using System.Runtime.CompilerServices;
using AkkaPaxos.Typed;

namespace AkkaPaxos.TestKit;

/// <summary>Creates the state machines of one release, and has their contract.</summary>
internal sealed class MachineFactory
{
    private readonly Func<ReplicatedStateMachine> _create;
    private readonly ConditionalWeakTable<ReplicatedStateMachine, object?> _created = [];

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

    public ReplicatedStateMachine Create()
    {
        if (_create() is not { } machine || !_created.TryAdd(machine, null))
            throw new ArgumentException("the factory must return a new state machine on every call, as in () => new Seats(...)");
        return machine;
    }
}
