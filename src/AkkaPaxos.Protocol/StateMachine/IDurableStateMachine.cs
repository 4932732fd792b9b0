namespace AkkaPaxos.StateMachine;

/// <summary>
/// A state machine that keeps its state in its own files, for state that exceeds memory or is slow to load. At startup the node resumes
/// from these files, and executes only the slots after the last checkpoint.
/// </summary>
/// <remarks>
/// <para>
/// The replica has a small state of its own: its slot, the client sessions with their latest results, and the membership. It must be at the
/// same slot as the application's state, or commands would be repeated or skipped. <see cref="Checkpoint"/> therefore writes both
/// atomically: a crash must leave the latest checkpoint or the previous one, and no later changes. One database transaction per checkpoint
/// achieves this.
/// </para>
/// <para>
/// A node that lags too far receives the parts of <see cref="IStateMachine.Snapshot"/>, which read the files while operations continue.
/// <c>Snapshot</c> is always called directly after a checkpoint.
/// </para>
/// <para>
/// Any method may throw an <see cref="IOException"/> if the disk refuses an operation: the node disposes of this instance and continues
/// from the last checkpoint with a new one. An <see cref="InvalidDataException"/> whose message names the file reports damage: the node
/// rebuilds the files from its peers. An <see cref="InvalidDataException"/> or <see cref="EndOfStreamException"/> that names no file, as
/// from parsing a malformed operation, counts as a bug in the state machine.
/// </para>
/// </remarks>
public interface IDurableStateMachine : IStateMachine, IDisposable
{
    /// <summary>Opens or creates the files. Called once, before any other method.</summary>
    /// <param name="folder">A directory for this state machine alone. It may not exist yet.</param>
    /// <returns>
    /// The bytes last passed to <see cref="Checkpoint"/>, whose state is now current; null if there is no checkpoint and the state is
    /// empty.
    /// </returns>
    ReadOnlyMemory<byte>? Open(string folder);

    /// <summary>
    /// Empties the state before another node's snapshot is loaded with <see cref="IStateMachine.Restore"/>. The last checkpoint must remain
    /// valid until the next one.
    /// </summary>
    void Clear();

    /// <summary>Writes the current state to the files, replacing the last checkpoint. The replica waits for this call.</summary>
    /// <param name="replica">The bytes to store with this state, for <see cref="Open"/> to return.</param>
    /// <returns>
    /// An action that blocks until the checkpoint survives a machine failure; until then it need only survive a process crash. It is called
    /// at most once, on another thread, possibly during operations, another checkpoint or disposal.
    /// </returns>
    Action Checkpoint(ReadOnlyMemory<byte> replica);
}
