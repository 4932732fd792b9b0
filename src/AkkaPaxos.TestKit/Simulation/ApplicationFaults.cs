namespace AkkaPaxos.TestKit.Simulation;

/// <summary>The calls of a state machine that a fault can hit.</summary>
internal enum StoreCall
{
    Apply,
    Query,
    Snapshot,

    /// <summary>The function that <c>Snapshot</c> returns.</summary>
    Encode,

    /// <summary>Runs no user code, so only storage errors hit it.</summary>
    Checkpoint,
}

internal sealed class PoisonException() : Exception("no release can apply this operation");

/// <summary>The entry of a group that throws on every node, in every release.</summary>
internal sealed class PoisonedEntry
{
    private ulong? _entry;

    public bool IsArmed { get; set; }

    public bool HasStruck => _entry is not null;

    public long Slot { get; private set; }

    public bool Contains(ulong entry) => entry == _entry;

    public void ThrowIfPoisoned(ulong entry, long slot, bool isFirstExecution)
    {
        if (IsArmed && !HasStruck && isFirstExecution) (_entry, Slot) = (entry, slot);
        if (Contains(entry)) throw new PoisonException();
    }
}

/// <summary>The faults of one group's <see cref="SimulatedStore"/> on one node. They outlive restarts of the node.</summary>
/// <param name="injected">Is told of each exception before it is thrown: the call, and whether it is a storage error.</param>
/// <param name="poison">Shared by the group's nodes.</param>
internal sealed class ApplicationFaults(Action<StoreCall, bool> injected, PoisonedEntry? poison = null)
{
    private const string BugMessage = "the simulated release has a bug";
    private const string StorageMessage = "the simulated disk failed";

    // Parsers throw most of these for a malformed operation, and disks throw some of them too. IOException comes last because a durable
    // state machine reserves it for storage errors.
    private static readonly Func<Exception>[] Exceptions =
    [
        () => new InvalidOperationException(BugMessage), () => new FormatException(BugMessage), () => new InvalidDataException(BugMessage),
        () => new EndOfStreamException(BugMessage), () => new IOException(BugMessage),
    ];

    /// <summary>How a faulty release differs from the correct one.</summary>
    internal abstract class Release;

    /// <summary>A release that throws in one call.</summary>
    internal sealed class Throwing(StoreCall call, Func<Exception> exception) : Release
    {
        public StoreCall Call => call;

        public Exception NewException() => exception();

        public static Throwing Draw(ref SeededChance chance, bool hasFiles) =>
            new((StoreCall)chance.Next((int)StoreCall.Checkpoint), Exceptions[chance.Next(Exceptions.Length - (hasFiles ? 1 : 0))]);
    }

    /// <summary>A release that executes the slots below one differently: to another state, or only with other answers.</summary>
    internal sealed class Changed(long belowSlot, bool changesState) : Release
    {
        public long BelowSlot => belowSlot;

        public bool ChangesState => changesState;
    }

    public PoisonedEntry? Poison => poison;

    /// <summary>The faulty release that the node runs; null if it runs the correct one.</summary>
    public Release? Running { get; set; }

    /// <summary>The call that gets a storage error the next time; null for none.</summary>
    public StoreCall? FailingCall { get; set; }

    /// <summary>Is called for each query that runs, to make it take time.</summary>
    public Action? OnQuery { get; set; }

    /// <summary>The number of queries that threw and whose callers have not been told.</summary>
    public int UnreportedQueries { get; set; }

    /// <summary>Whether an exception is, or was caused by, a bug that the simulation injected.</summary>
    public static bool IsBug(Exception failure) => failure.GetBaseException().Message == BugMessage;

    /// <summary>Whether an exception is, or was caused by, a storage error that the simulation injected.</summary>
    public static bool IsStorageError(Exception failure) => failure.GetBaseException().Message == StorageMessage;

    /// <summary>The exception for a storage error outside <see cref="StoreCall"/>.</summary>
    public static IOException NewStorageError() => new(StorageMessage);

    /// <summary>Throws if the running release has a bug in this call.</summary>
    public void ThrowIfBuggy(StoreCall call)
    {
        if (Running is not Throwing release || release.Call != call) return;
        injected(call, false);
        throw release.NewException();
    }

    /// <summary>Returns whether this call gets a storage error, which happens once.</summary>
    public bool TakeStorageError(StoreCall call)
    {
        if (FailingCall != call) return false;
        FailingCall = null;
        injected(call, true);
        return true;
    }
}
