namespace AkkaPaxos.Node;

/// <summary>Reads one group of a running cluster for a backup. Its methods throw <see cref="BackupException"/>.</summary>
internal interface IGroupReader
{
    BackupHeader.Entry Group { get; }

    /// <summary>Waits until a replica has executed everything that the backup must include.</summary>
    Task PassBarrierAsync();

    /// <summary>Captures the state, after <see cref="PassBarrierAsync"/>, and writes its stream.</summary>
    /// <returns>The first slot that the state does not include.</returns>
    Task<long> CopyAsync(Func<ReadOnlyMemory<byte>, Task> write);
}
