namespace AkkaPaxos.MultiPaxos;

/// <summary>The managed heap of this process.</summary>
internal static class Heap
{
    /// <summary>The bytes that it may grow to: the configured limit, 75 % of a container's memory limit, or the machine's memory.</summary>
    public static long Limit { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>Whether an allocation failed, however the exception was wrapped. That is no fault of user code or of a disk (U2).</summary>
    public static bool IsOutOfMemory(this Exception? failure) => failure switch
    {
        null => false,
        OutOfMemoryException => true,
        AggregateException many => many.InnerExceptions.Any(IsOutOfMemory),
        _ => failure.InnerException.IsOutOfMemory(),
    };
}
