namespace AkkaPaxos.Node;

/// <summary>Reads one group of a running cluster for a backup. Its methods throw <see cref="BackupException"/>.</summary>
internal interface IGroupReader
{
    BackupHeader.Entry Group { get; }

    /// <summary>Waits until a replica has executed everything that the backup must include.</summary>
    Task PassBarrierAsync();

    /// <summary>Passes a new barrier and captures the state. <see cref="CopyAsync"/> then writes exactly that state, or fails.</summary>
    Task FreezeAsync();

    /// <summary>Gives up the frozen state, if there is one.</summary>
    void Release();

    /// <summary>Writes the stream of the frozen state, or else captures one, after <see cref="PassBarrierAsync"/>.</summary>
    /// <param name="write">Takes each chunk, which is valid only until its task completes.</param>
    /// <returns>The first slot that the state does not include.</returns>
    Task<long> CopyAsync(Func<ReadOnlyMemory<byte>, Task> write);
}
