using System.Runtime.Serialization;
using Akka.Pattern;
using AkkaPaxos.Consensus;
using AkkaPaxos.Journal;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>Decides what a role's exception means. A bug in user code, or data of a newer release, is never a disk fault (U2).</summary>
internal sealed class FailureClassifier(StoresSetup stores)
{
    /// <summary>The outermost exception that has a known meaning, or else the innermost one.</summary>
    public Exception CauseOf(Exception failure)
    {
        while (!IsFinal(failure) && failure is not StateFilesException && failure.InnerException is { } inner) failure = inner;
        return failure;
    }

    /// <summary>How the runtimes may explain a failure; null if they cannot. The disk is then intact, and must be kept.</summary>
    public static string? BlameRuntimes(Exception cause, Runtimes runtimes) => cause switch
    {
        StateDivergedException when runtimes.Difference is { } difference => $"{difference}, so it keeps its data: restart it on the "
            + "runtime of the others, and replace what the analyzer reports as PAXOS012",
        ReplayMismatchException => runtimes.OfLog,
        _ => null,
    };

    public AfterEnd RemedyFor(Exception cause, bool inWrite) =>
        cause is StateFilesException files ? (files.IsDamage ? AfterEnd.NeedsRebuild : AfterEnd.StartsAgain)
        : IsOfDisk(cause) ? AfterEnd.NeedsEmptyDisk
        : IsFinal(cause) ? AfterEnd.StaysStopped
        : inWrite ? AfterEnd.StartsUnwritten : AfterEnd.StartsAgain;

    /// <summary>Whether a restart would only repeat the failure.</summary>
    public bool IsFinal(Exception cause) => IsOfDisk(cause)
        || cause is InvariantViolationException or StateMachineException or SerializationException or UnsupportedVersionException;

    /// <summary>The cause if the disk is intact but another release wrote it. Neither a retry nor an empty disk helps then.</summary>
    public Exception? UnknownFormat(Exception? failure) => failure is null or StateFilesException || IsOfDisk(failure) ? null
        : failure is FormatException or SerializationException ? failure : UnknownFormat(failure.InnerException);

    // The journal's replay filter reports entries from two writers as an illegal state.
    private bool IsOfDisk(Exception cause) => stores.IsCorrupt(cause)
        || cause is CorruptRecordException or LogCorruptException { IsNewer: false } or IllegalStateException or StateDivergedException;
}
