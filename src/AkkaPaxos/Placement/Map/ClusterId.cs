namespace AkkaPaxos.Placement;

/// <summary>
/// Identifies a cluster, and orders clusters by age. An even id has the time of the bootstrap in its upper bits. An odd id is random, and
/// was drawn by release 6e401e89.
/// </summary>
internal static class ClusterId
{
    private const int RandomBits = 30;

    public static ulong Create(DateTimeOffset now, ulong random) =>
        ((ulong)Math.Max(1, now.ToUnixTimeSeconds()) << RandomBits) | (random & ((1UL << RandomBits) - 2));

    public static string Format(ulong id) => $"{id:x16}";

    /// <summary>Whether one cluster is known to be older than another.</summary>
    public static bool IsOlder(ulong one, ulong other) => one != 0 && other != 0 && other % 2 == 0 && (one % 2 == 1 || one < other);
}
