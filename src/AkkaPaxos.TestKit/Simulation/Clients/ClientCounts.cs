using AkkaPaxos.TestKit.Linearizability;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>The counts and the history of a simulation's clients.</summary>
internal sealed class ClientCounts
{
    public long Begun { get; set; }

    public long Written { get; set; }

    public long Read { get; set; }

    /// <summary>The clients' operations and their answers.</summary>
    public HistoryRecorder<KvCall, KvResult> History { get; } = new();

    /// <summary>The entries of the calls in the history that write.</summary>
    public Dictionary<KvCall, ulong> Entries { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>For each read in the history, the number of entries in its sequence that were executed before its answer.</summary>
    public Dictionary<KvCall, long> ReadAfter { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>The number of answers that each client waits for, also to its request for a session.</summary>
    public SortedDictionary<string, int> Open { get; } = new(StringComparer.Ordinal);

    /// <summary>The nodes that have answered a read or a write.</summary>
    public HashSet<(string Node, bool IsRead)> Served { get; } = [];

    /// <summary>The nodes that pinned clients may leave.</summary>
    public HashSet<int> Unpinned { get; } = [];

    /// <summary>Whether clients begin no more operations.</summary>
    public bool Stopped { get; set; }
}
