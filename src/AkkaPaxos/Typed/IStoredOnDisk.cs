using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;

namespace AkkaPaxos;

/// <summary>
/// Add this interface to a <see cref="ReplicatedStateMachine"/> or <see cref="ReplicatedEntity"/> whose state may exceed memory. Its
/// collections are then stored in SQLite, and a restart loads nothing. There is no member to implement.
/// </summary>
public interface IStoredOnDisk : IDurableStateMachine
{
    private StateStore Store => (this as ReplicatedStateMachine)?.Store
        ?? throw new InvalidOperationException($"{GetType()} must derive from ReplicatedStateMachine to use IStoredOnDisk");

    ReadOnlyMemory<byte>? IDurableStateMachine.Open(string folder) => Store.Open(folder);

    void IDurableStateMachine.Clear() => Store.Clear();

    Action IDurableStateMachine.Checkpoint(ReadOnlyMemory<byte> replica) => Store.Checkpoint(replica);

    void IDisposable.Dispose() => Store.Close();
}
