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
        foreach (var group in groups.Where(group => !_erasing.ContainsKey(group.Name)))
        {
            var record = saved?.Groups.GetValueOrDefault(group.Name);
            var departure = record?.Departures.GetValueOrDefault(self.Id);
            if (_erased.TryGetValue(group.Name, out var erased) && erased == departure) continue;
            _erased.Remove(group.Name);

            if (departure is not null && IsDispensable(record!, departure))
            {
                if (MayErase(isConfirmed)) Erase(group, departure, agent);
                else Stop(group);
            }
            else if (record?.HasMember(self.Id) == true || (departure is not null && _stored.Contains(group.Name))) Start(group, saved);
            else if (IsUnmanaged(group, saved)) Start(group, null);
            else Stop(group);
        }
    }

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
        host.Start(group, record?.Members.Add(self.Id).Select(node =>
            new Member(node, node == self.Id ? self.Address : map!.Nodes[node].Address, Votes: record.Voters.Contains(node))).ToList());
    }

    private void Stop(PlacedGroup group)
    {
        if (_running.Remove(group.Name)) host.Stop(group);
    }

    private void Erase(PlacedGroup group, Departure departure, IActorRef agent)
    {
        _running.Remove(group.Name);
        _erasing[group.Name] = departure;
        host.Erase(group, agent);
    }
}
