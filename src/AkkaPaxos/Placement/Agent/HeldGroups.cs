using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>Starts, stops and erases the groups of one node, as its saved <see cref="ClusterMap"/> says.</summary>
/// <remarks>
/// A node erases a group only after the group's own leader has reported that it was removed, and that the remaining voters need nothing
/// from it. The map must be saved, so that a crash does not restart a half-erased replica, and confirmed, because an older one may
/// describe an earlier departure.
/// </remarks>
internal class HeldGroups(NodeRecord self, IReadOnlyList<PlacedGroup> groups, IPlacementHost host)
{
    private readonly SortedSet<string> _stored = new(StringComparer.Ordinal);
    private readonly HashSet<string> _running = [];
    private readonly Dictionary<string, Departure> _erasing = [];
    private readonly Dictionary<string, Departure> _erased = []; // until the map has dropped the departure

    /// <summary>The groups that may have data here; null until the disk has been read.</summary>
    public IReadOnlySet<string>? Stored { get; private set; }

    /// <summary>What the placement group has yet to learn.</summary>
    public IEnumerable<Proto.Erased> Erased => _erased.OrderBy(erased => erased.Key, StringComparer.Ordinal)
        .Select(erased => new Proto.Erased { Group = erased.Key, Node = self.Id.Value, RecordedAt = erased.Value.RecordedAt });

    public void OnStored(IEnumerable<string> names)
    {
        _stored.UnionWith(names);
        Stored = _stored;
    }

    public void OnErased(string name)
    {
        _stored.Remove(name);
        if (_erasing.Remove(name, out var departure)) _erased[name] = departure;
    }

    /// <summary>Whether a group has data here from before placement, or from a restore, and is not in the map yet.</summary>
    public bool IsUnmanaged(PlacedGroup group, ClusterMap? map) => _stored.Contains(group.Name)
        && map?.Groups.GetValueOrDefault(group.Name) is null or { Stage: GroupStage.Unplaced }
        && map?.Sets.GetValueOrDefault(group.Set.Name)?.Origin != SetOrigin.Created;

    /// <param name="saved">The map on this node's disk; null if there is none.</param>
    /// <param name="isConfirmed">Whether it is at least as new as a linearizable read that this process has made.</param>
    /// <param name="agent">Receives <see cref="GroupErased"/>.</param>
    public void Follow(ClusterMap? saved, bool isConfirmed, IActorRef agent)
    {
        foreach (var group in groups)
        {
            var record = saved?.Groups.GetValueOrDefault(group.Name);
            if (TryErase(group.Name, record, isConfirmed, agent)) continue;
            var isNeeded = record?.Departures.GetValueOrDefault(self.Id) is { } departure
                ? !IsDispensable(record, departure) && _stored.Contains(group.Name) : record?.HasMember(self.Id) == true;
            if (isNeeded) Start(group, saved);
            else if (IsUnmanaged(group, saved)) Start(group, null);
            else Stop(group);
        }
        // This release lacks these groups, so they never run here.
        foreach (var record in saved?.Groups.Values.Where(record => !self.Sets.Contains(record.Set)) ?? [])
            TryErase(record.Name, record, isConfirmed, agent);
    }

    /// <summary>The condition of the replicas that run.</summary>
    public IEnumerable<Proto.ReplicaCondition> Conditions =>
        groups.Where(group => _running.Contains(group.Name)).Select(group => group.Condition).OfType<Proto.ReplicaCondition>();

    /// <summary>Whether the group needs nothing from this node any more.</summary>
    protected virtual bool IsDispensable(GroupRecord record, Departure departure) => record.Settled >= departure.RemovedIn;

    /// <summary>Whether the map is new enough to delete data by it.</summary>
    protected virtual bool MayErase(bool isConfirmed) => isConfirmed;

    private void Start(PlacedGroup group, ClusterMap? map)
    {
        if (!_running.Add(group.Name)) return;
        var record = map?.Groups[group.Name];
        _stored.Add(group.Name);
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
