namespace AkkaPaxos.Kv.Upkeep;

/// <summary>How much heap a store needs in the worst case. src/AkkaPaxos/Node/Memory/README.md derives the formula.</summary>
internal static class StoreMemory
{
    /// <summary>The largest default quota.</summary>
    public const long MaxDefaultQuota = 2048 * MiB;

    private const long MiB = 1 << 20;
    private const long MinDefaultQuota = 32 * MiB; // a heap that is too small for any quota still serves a small store
    private const long Copies = 4;
    private const long Fixed = 256 * MiB;

    /// <summary>The heap, in MiB, that holds a full store while all keys are rewritten during a snapshot and a backup.</summary>
    public static long HeapMiBFor(long quota, long maxHistory) => (Copies * ((quota / MiB) + (maxHistory / MiB))) + (Fixed / MiB);

    /// <summary>The default quota for a heap, in whole MiB.</summary>
    public static long DefaultQuota(long heapLimit, long maxHistory) =>
        Math.Clamp(LargestQuota(heapLimit, maxHistory), MinDefaultQuota, MaxDefaultQuota);

    /// <summary>Why a full store may not fit in the heap, and what to set; null if it fits.</summary>
    public static string? Shortage(UpkeepSettings settings)
    {
        var (needed, largest) = (HeapMiBFor(settings.Quota, settings.MaxHistory), LargestQuota(settings.HeapLimit, settings.MaxHistory));
        if (needed <= settings.HeapLimit / MiB) return null;
        return $"a full store may run out of memory: a quota of {settings.Quota / MiB} MiB with {settings.MaxHistory / MiB} MiB of history "
            + $"needs a heap of {needed} MiB, and the heap limit is {settings.HeapLimit / MiB} MiB; give the node {needed} MiB "
            + $"(a container limit of {((needed * 4) + 2) / 3} MiB), or "
            + (largest >= MiB ? $"set akkapaxos.kv.quota to {largest / MiB} MiB" : "lower akkapaxos.kv.quota and akkapaxos.kv.max-history");
    }

    private static long LargestQuota(long heapLimit, long maxHistory) => (((heapLimit - Fixed) / Copies / MiB) - (maxHistory / MiB)) * MiB;
}
