using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>Starts, stops and erases the groups of one node, as its saved <see cref="ClusterMap"/> says.</summary>
/// <remarks>
/// A node erases a group only after the group's own leader has reported that it was removed, and that the remaining voters need nothing
/// from it. The map must be saved, so that a crash does not restart a half-erased replica, and confirmed, because an older one may
/// describe an earlier departure. A replica from before its group's recovery never runs again.
/// </remarks>
internal class HeldGroups(NodeRecord self, IReadOnlyList<PlacedGroup> groups, IPlacementHost host)
{
    private IReadOnlyList<PlacedGroup> _groups = groups;
    private readonly SortedSet<string> _stored = new(StringComparer.Ordinal);
    private readonly HashSet<string> _running = [];
    private readonly Dictionary<string, Departure> _erasing = [];
    private readonly Dictionary<string, Departure> _erased = []; // until the map has dropped the departure
    private readonly Dictionary<string, long> _epochs = []; // see StoredGroups
    private readonly SortedDictionary<string, long> _replacing = new(StringComparer.Ordinal); // the epoch of the recovery
    private readonly HashSet<string> _suspended = [];
    private readonly HashSet<string> _unscanned = []; // a node that has lost its map may have data of a group that is new to it
    private readonly SortedSet<string> _kept = new(StringComparer.Ordinal);

    /// <summary>The groups that may have data here; null until the disk has been read.</summary>
    public IReadOnlySet<string>? Stored { get; private set; }

    /// <summary>What the placement group has yet to learn.</summary>
    public IEnumerable<Proto.Erased> Erased => _erased.OrderBy(erased => erased.Key, StringComparer.Ordinal)
        .Select(erased => new Proto.Erased { Group = erased.Key, Node = self.Id.Value, RecordedAt = erased.Value.RecordedAt });

    /// <summary>The groups whose fenced replica this node keeps, because it may have writes that their recovery lacks.</summary>
    public IReadOnlyCollection<string> Kept => _kept;

    /// <summary>The recovered groups whose earlier replica this node is erasing, or replacing with the recovered state.</summary>
    public IEnumerable<string> Replacing =>
        _replacing.Where(group => _epochs.GetValueOrDefault(group.Key) < group.Value).Select(group => group.Key);

    public void OnStored(IReadOnlyDictionary<string, long> epochs)
    {
        _stored.UnionWith(epochs.Keys);
        foreach (var (name, epoch) in epochs) _epochs[name] = epoch;
        Stored = _stored;
    }

    /// <summary>The disk has been read for groups that <see cref="OnGroupsChanged"/> has added.</summary>
    public void OnAddedScanned(StoredGroups scan)
    {
        _unscanned.ExceptWith(scan.Scanned);
        foreach (var (name, epoch) in scan.Epochs.IntersectBy(_groups.Select(group => group.Name), found => found.Key))
            OnReplaced(name, epoch);
    }

    public void OnReplaced(string name, long epoch)
    {
        _stored.Add(name);
        _epochs[name] = epoch;
    }

    /// <summary>Takes effect at the next <see cref="Follow"/>.</summary>
    public void SetSuspended(string name, bool isSuspended) => _ = isSuspended ? _suspended.Add(name) : _suspended.Remove(name);

    /// <summary>A regrouping has added or removed groups. The data of a removed one stays until its departure is saved.</summary>
    public void OnGroupsChanged(IReadOnlyList<PlacedGroup> current)
    {
        foreach (var removed in _groups.Except(current)) Stop(removed);
        _unscanned.UnionWith(current.Except(_groups).Select(group => group.Name));
        _groups = current;
    }

    public void StopAll()
    {
        foreach (var group in _groups) Stop(group);
    }

    public void OnErased(string name)
    {
        _stored.Remove(name);
        _replacing.Remove(name);
        if (_erasing.Remove(name, out var departure)) _erased[name] = departure;
    }

    /// <summary>Whether a group has data here from before placement, or from a restore, and is not in the map yet.</summary>
    public bool IsUnmanaged(PlacedGroup group, ClusterMap? map) => _stored.Contains(group.Name)
        && (map?.Groups.GetValueOrDefault(group.Name) is { } record
            ? record.Stage == GroupStage.Unplaced && map.OriginOf(record) != SetOrigin.Created
            : map?.Sets.ContainsKey(group.Set.Name) != true);

    /// <param name="saved">The map on this node's disk; null if there is none.</param>
    /// <param name="isConfirmed">Whether the node may erase by it, which takes a linearizable read that this process has made.</param>
    /// <param name="agent">Receives <see cref="GroupErased"/>.</param>
    public void Follow(ClusterMap? saved, bool isConfirmed, IActorRef agent)
    {
        _kept.Clear();
        foreach (var (name, epoch) in _replacing.ToList())
            if (saved?.Groups.GetValueOrDefault(name)?.Recovery?.Epoch != epoch) _replacing.Remove(name);
        foreach (var group in _groups)
        {
            var record = saved?.Groups.GetValueOrDefault(group.Name);
            if (_suspended.Contains(group.Name) || _unscanned.Contains(group.Name) || (record?.Recovery is not null && Stored is null))
                Stop(group);
            else if (record?.Recovery is { } recovery && !_erasing.ContainsKey(group.Name) && IsBehind(record, recovery))
            {
                Stop(group);
                if (recovery.Node == self.Id && record.HasMember(self.Id)) Replace(group.Name, recovery, agent);
                else if (recovery.Absent.Contains(self.Id)) _kept.Add(group.Name);
                else if (TryErase(group.Name, record, isConfirmed, agent)) _replacing[group.Name] = recovery.Epoch;
            }
            else if (!TryErase(group.Name, record, isConfirmed, agent)) StartOrStop(group, saved);
        }
        // This release lacks these groups, or a regrouping has removed them, so they never run here.
        foreach (var record in saved?.Groups.Values.Where(record => record.Departures.ContainsKey(self.Id))
            .ExceptBy(_groups.Select(group => group.Name), record => record.Name) ?? [])
            TryErase(record.Name, record, isConfirmed, agent);
    }

    /// <summary>The condition of the replicas that run.</summary>
    public IEnumerable<Proto.ReplicaCondition> Conditions =>
        _groups.Where(group => _running.Contains(group.Name)).Select(group => group.Condition).OfType<Proto.ReplicaCondition>();

    /// <summary>Whether the group needs nothing from this node any more.</summary>
    protected virtual bool IsDispensable(GroupRecord record, Departure departure) => record.Settled >= departure.RemovedIn;

    /// <summary>Whether the map is new enough to delete data by it.</summary>
    protected virtual bool MayErase(bool isConfirmed) => isConfirmed;

    /// <summary>Whether this node has a replica from before a recovery, or has yet to store the recovered state.</summary>
    private bool IsBehind(GroupRecord record, GroupRecovery recovery) => _stored.Contains(record.Name)
        ? _epochs.GetValueOrDefault(record.Name) < recovery.Epoch : recovery.Node == self.Id && record.Epoch == recovery.Epoch;

    private void Replace(string name, GroupRecovery recovery, IActorRef agent)
    {
        if (_replacing.GetValueOrDefault(name) != recovery.Epoch) host.Replace(name, recovery, agent);
        _replacing[name] = recovery.Epoch;
    }

    private void StartOrStop(PlacedGroup group, ClusterMap? saved)
    {
        var record = saved?.Groups.GetValueOrDefault(group.Name);
        var isNeeded = record?.Departures.GetValueOrDefault(self.Id) is { } departure
            ? !IsDispensable(record, departure) && _stored.Contains(group.Name) : record?.HasMember(self.Id) == true;
        if (isNeeded) Start(group, saved);
        else if (IsUnmanaged(group, saved)) Start(group, null);
        else Stop(group);
    }

    private void Start(PlacedGroup group, ClusterMap? map)
    {
        if (!_running.Add(group.Name)) return;
        var record = map?.Groups[group.Name];
        if (_stored.Add(group.Name)) _epochs[group.Name] = record?.Recovery?.Epoch ?? 0;
        group.Reset(record?.Attempt ?? 0);
        List<Member> members = [];
        foreach (var node in record?.Members.Add(self.Id) ?? [])
            members.Add(new Member(node, PlacedGroup.UniqueAddress(map!.Nodes[node], members), Votes: record!.Voters.Contains(node)));
        host.Start(group, record is null ? null : members);
    }

    private void Stop(PlacedGroup group)
    {
        if (_running.Remove(group.Name)) host.Stop(group);
    }

    /// <returns>Whether the group is being erased, or has just been.</returns>
    private bool TryErase(string name, GroupRecord? record, bool isConfirmed, IActorRef agent)
    {
        var departure = record?.Departures.GetValueOrDefault(self.Id);
        if (_erasing.ContainsKey(name) || (_erased.TryGetValue(name, out var erased) && erased == departure)) return true;
        _erased.Remove(name);
        if (departure is null || !IsDispensable(record!, departure) || !MayErase(isConfirmed)) return false;
        _running.Remove(name);
        _erasing[name] = departure;
        host.Erase(name, agent);
        return true;
    }
}
