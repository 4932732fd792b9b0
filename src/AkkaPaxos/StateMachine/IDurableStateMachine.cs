namespace AkkaPaxos.StateMachine;

/// <summary>
/// A state machine that keeps its state in files of its own, as the state is larger than the memory or takes long to read. A node that
/// starts goes on from these files, and executes only what was decided after the last checkpoint.
/// </summary>
/// <remarks>
/// <para>
/// The replica has a small state beside the application's: how far it is, the clients' sessions with their latest answers, and the members.
/// Both must be of the same slot. Were the files ahead of it, commands would be executed twice; were they behind, some would be left out.
/// So the files hold the replica's state, too, and <see cref="Checkpoint"/> writes both at once: a crash leaves the latest checkpoint or
/// the one before it, and nothing of what was applied behind it. A database's transaction from one checkpoint to the next does that.
/// </para>
/// <para>
/// Another node that has missed too much gets the parts of <see cref="IStateMachine.Snapshot"/>, which read the files while the state
/// machine goes on. <c>Snapshot</c> is called directly after a checkpoint, and may count on it.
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
    /// <summary>Opens the files, or begins with none. Called once, before anything else.</summary>
    /// <param name="folder">The folder for them, which may not be there yet. Nobody else has files in it.</param>
    /// <returns>
    /// What <see cref="Checkpoint"/> was given last, with the state of that moment; null where there was no checkpoint, and the state is
    /// empty.
    /// </returns>
    ReadOnlyMemory<byte>? Open(string folder);

    /// <summary>
    /// Empties the state, as that of another node follows by <see cref="IStateMachine.Restore"/>. Until the next checkpoint the files still
    /// count as they were at the last one.
    /// </summary>
    void Clear();

    /// <summary>Has the files hold the state as it is now, in the place of the last checkpoint. The replica waits for this.</summary>
    /// <param name="replica">What <see cref="Open"/> is to give back; it belongs to this state.</param>
    /// <returns>
    /// Returns when the checkpoint outlives a failure of the machine. Until then it need only outlive the process. Called at most once, on
    /// another thread, while operations are applied, another checkpoint is made or the state machine is disposed of.
    /// </returns>
    Action Checkpoint(ReadOnlyMemory<byte> replica);
}
