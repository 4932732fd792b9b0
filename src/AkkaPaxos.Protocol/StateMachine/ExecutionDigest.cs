namespace AkkaPaxos.StateMachine;

/// <summary>
/// What executing the log up to some slot has produced. Replicas compare it with each other (R3) and, after a restart, with the one in
/// their journal (U1). The answers reveal a difference even if the application's checksum is weak.
/// </summary>
/// <param name="State">The checksum of the state, without the unused parts of a composite.</param>
/// <param name="Answers">A running hash of the application's answers.</param>
/// <param name="AnswersFrom">The first slot that the hash covers; 0 if there is no digest, as from release 350cb5b and earlier.</param>
internal readonly record struct ExecutionDigest(ulong State, ulong Answers, long AnswersFrom)
{
    /// <summary>
    /// The hash of answers restarts after this many slots. Snapshots of earlier releases have none, so upgraded replicas start theirs at
    /// different slots; they can compare them from the next restart on.
    /// </summary>
    public const long AnswersPeriod = 1 << 16;

    /// <summary>Whether this is a digest at all.</summary>
    public bool IsKnown => AnswersFrom > 0;

    /// <summary>Whether both can come from the same execution up to the same slot.</summary>
    public bool Matches(ExecutionDigest other) => State == other.State && (AnswersFrom != other.AnswersFrom || Answers == other.Answers);
}

/// <summary>The digest of the local replica's execution, as the acceptor journals it.</summary>
/// <param name="SlotOut">Every slot below was executed.</param>
/// <param name="Digest">What that produced.</param>
internal sealed record RecordedDigest(long SlotOut, ExecutionDigest Digest);

/// <summary>A state machine to which a later release may add parts that start empty.</summary>
internal interface IExtensibleState
{
    /// <summary>A checksum that does not change when an empty part is added.</summary>
    ulong StableChecksum { get; }

    /// <summary>The <see cref="IStateMachine.Checksum"/> of a state machine that has only the parts that were restored.</summary>
    ulong RestoredChecksum { get; }
}
