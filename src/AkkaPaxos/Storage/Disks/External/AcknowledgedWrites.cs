using Akka.Persistence;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

internal enum StoreKind
{
    Journal,
    Snapshots,
}

internal readonly record struct StoreKey(StoreKind Store, string PersistenceId);

/// <summary>
/// The sequence numbers that a store must have under one persistence id. If a journal's entries are all deleted, <see cref="First"/>
/// exceeds <see cref="Last"/>, which remains its highest number. The default value requires nothing.
/// </summary>
internal readonly record struct SequenceRange(long First, long Last)
{
    public bool Requires(long number) => number == Last || (number >= First && number < Last);

    /// <summary>This range continued by later numbers. A rejected write leaves a gap, after which a new range begins.</summary>
    public SequenceRange Extend(SequenceRange later)
    {
        if (later.Last <= Last) return this;
        return Last > 0 && later.First <= Last + 1 ? this with { Last = later.Last } : later;
    }
}

/// <summary>Keeps <see cref="AcknowledgedWrites"/> across restarts, apart from the stores that they describe.</summary>
internal interface IAcknowledgementLog : IDisposable
{
    IReadOnlyDictionary<StoreKey, SequenceRange> Ranges { get; }

    /// <summary>Returns once the changes are durable.</summary>
    void Save(IReadOnlyDictionary<StoreKey, SequenceRange> changes);
}

/// <summary>What the stores have confirmed to a node's roles, less what the roles have asked them to delete.</summary>
/// <remarks>
/// Invariant: a correct store has all of it. So a write whose outcome is unknown counts only once a role has read it back, and a deletion
/// counts from its request. Of the snapshots, only the latest disk mark and the latest state with its chunks are tracked.
/// </remarks>
internal sealed class AcknowledgedWrites(IAcknowledgementLog? log)
{
    private readonly Dictionary<StoreKey, SequenceRange> _ranges = log?.Ranges.ToDictionary() ?? [];
    private readonly Dictionary<StoreKey, SequenceRange> _unsaved = [];
    private readonly HashSet<StoreKey> _inherited = [.. log?.Ranges.Keys ?? []]; // from an earlier start, and not read since

    /// <summary>Raised for each successful write, with the number from which reading it back would reveal a gap.</summary>
    public event Action<StoreKey, long>? Written;

    public SequenceRange this[StoreKey key] => _ranges.GetValueOrDefault(key);

    /// <summary>Stops requiring what a request may delete.</summary>
    /// <returns>Whether that must be saved before the request is sent.</returns>
    public bool Release(StoreRequest request)
    {
        var range = this[request.Key];
        return range.Last > 0 && Set(request.Key, request.Message switch
        {
            DeleteMessagesTo m => range with { First = Math.Max(range.First, Math.Min(m.ToSequenceNr, range.Last) + 1) },
            DeleteSnapshots m when m.Criteria.MaxSequenceNr >= range.First => default,
            DeleteSnapshot m when range.Requires(m.Metadata.SequenceNr) => default,
            // If this save fails, Akka.Persistence deletes the snapshot that has its number.
            SaveSnapshot m when range.Requires(m.Metadata.SequenceNr) => default,
            _ => range,
        });
    }

    /// <summary>Requires what a role is about to learn from a call's replies.</summary>
    public void Add(StoreResult result)
    {
        var key = result.Request.Key;
        var before = this[key];
        if (result.ShowsOtherRun) ForgetInherited();
        if (result.Failure is not null) return;
        _inherited.Remove(key);
        switch (result.Request.Message)
        {
            case ReplayMessages: Set(key, this[key].Extend(result.Entries)); break;
            case WriteMessages:
                if (Set(key, before.Extend(result.Entries))) Written?.Invoke(key, before.Last);
                break;
            case SaveSnapshot { Snapshot: SavedSnapshot or DiskMark, Metadata.SequenceNr: var number } save when number > before.Last:
                if (save.Snapshot is SavedSnapshot { Size: > 0, Place: > 0 } state)
                    AddSnapshots(key with { PersistenceId = state.ChunksOf(key.PersistenceId) },
                        new(state.FirstChunk, state.NumberOf(state.Size - 1)));
                AddSnapshots(key, new(number, number));
                break;
            // A later record than the known one comes from a failed save, so it may still be deleted.
            case LoadSnapshot when before.Last == 0 && result.Loaded is { Snapshot: SavedSnapshot or DiskMark, Metadata: var found }:
                Set(key, new(found.SequenceNr, found.SequenceNr));
                break;
        }
    }

    /// <summary>Makes the changes durable.</summary>
    public void Save()
    {
        if (_unsaved.Count > 0) log?.Save(_unsaved);
        _unsaved.Clear();
    }

    private void AddSnapshots(StoreKey key, SequenceRange range)
    {
        _inherited.Remove(key);
        if (Set(key, range)) Written?.Invoke(key, range.First);
    }

    // The node has since run with another data directory or an earlier release, which may have deleted any of it.
    private void ForgetInherited()
    {
        foreach (var key in _inherited) Set(key, default);
        _inherited.Clear();
    }

    private bool Set(StoreKey key, SequenceRange range)
    {
        if (this[key] == range) return false;
        _ranges[key] = range;
        _unsaved[key] = range;
        return true;
    }
}
