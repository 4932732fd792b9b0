namespace AkkaPaxos.StateMachine;

/// <summary>
/// A state machine whose behavior can change in a rolling deployment. A group starts at version 1, and stays at its version until every
/// member supports a higher one. Then <see cref="Upgrade"/> runs in one slot on every node.
/// </summary>
/// <remarks>
/// Until then, new code must produce the old results, checksums and snapshots: branch on <see cref="AppliedAt.Version"/>. A node that
/// supports less than the group's version refuses to serve.
/// </remarks>
public interface IVersionedStateMachine : IStateMachine
{
    /// <summary>The highest version that this code supports, from 1. It must be the same for every instance in the process.</summary>
    int Version { get; }

    /// <summary>Converts the state to a higher version. Like <c>Apply</c>, it must be deterministic.</summary>
    /// <param name="fromVersion">The version so far, which may be several below the new one.</param>
    /// <param name="at">The slot of the upgrade, with the new version.</param>
    void Upgrade(int fromVersion, AppliedAt at);
}

/// <summary>An upgrade failed on every node alike and left the state unchanged, so the group continues at its old version.</summary>
/// <param name="message">The step, and what it threw.</param>
/// <param name="cause">What it threw; null if that was before a restart.</param>
internal sealed class UpgradeRolledBackException(string message, Exception? cause) : Exception(message, cause);

/// <summary>A typed state machine. It describes its commands and stored types, so that members detect a change without a version.</summary>
internal interface IHasContract : IVersionedStateMachine
{
    /// <summary>An estimate of the bytes that the state takes on the heap. They count against the node's memory budget.</summary>
    long MemoryBytes { get; }

    /// <summary>The wire names of the classes that any of its versions sends messages to.</summary>
    IEnumerable<string> Receivers { get; }

    /// <summary>The <see cref="GroupVersion.Revision"/> that every member supports, and the highest that this release supports.</summary>
    (int Required, int Latest) Revisions { get; }

    /// <summary>The group's epoch rises to this one, which follows all epochs of the groups that its entities come from.</summary>
    long MinEpoch { get; }

    /// <summary>Whether the state has anything of the application's, and not only the library's own records.</summary>
    bool HasData { get; }

    /// <summary>A hash of the commands, results and collections that exist at a version, up to the supported one.</summary>
    ulong ContractAt(int version);

    /// <summary>Why this release would misread the state that it has just loaded; null if it would not.</summary>
    string? WhyUnreadable();

    /// <summary>The handler that is running, or has run out of memory; otherwise null. Any thread may read it.</summary>
    RunningCall? RunningCall { get; }

    /// <summary>Names the commands among some executed operations, and the collections that they write.</summary>
    IEnumerable<string> Describe(IEnumerable<ReadOnlyMemory<byte>> operations);

    /// <summary>A short form of an operation; null unless it is a command of this entity. Any thread may call it.</summary>
    byte[]? Summarize(ReadOnlySpan<byte> operation, string entity);

    /// <summary>An operator has skipped an operation. If it is a message, it counts as failed, so that it is not delivered again.</summary>
    void OnSkipped(ReadOnlyMemory<byte> operation, AppliedAt at);

    /// <summary>Adapts the state to a log time that was set back (<see cref="ControlKind.TimeReset"/>).</summary>
    void OnTimeReset(AppliedAt at);
}
