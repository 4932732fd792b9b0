using System.IO.Hashing;
using System.Text.RegularExpressions;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Simulation;
using Google.Protobuf;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>
/// Checks the invariants of a <see cref="PlacedCluster"/>. Each log has a <see cref="ClusterObserver"/>, and a group has one log for each
/// attempt to create it. A node's disk records show which log its messages and writes belong to.
/// </summary>
internal sealed partial class PlacementObserver(PlacedCluster cluster, ClusterObserver? all = null)
{
    // A leader counts on a silent member for five seconds, and may meanwhile promote it or remove another voter.
    private static readonly TimeSpan TimeBetweenLosses = TimeSpan.FromSeconds(6);

    private readonly Dictionary<(string Group, ulong Identity), ClusterObserver> _logs = [];
    private readonly Dictionary<(string Group, long Attempt), ulong> _bootstrapped = [];
    private readonly Dictionary<(Machine, string Group), (DiskMemory Records, ClusterObserver? Log)> _disks = [];
    private readonly Dictionary<string, (string Group, string Role)> _persistenceIds = [];
    private readonly Dictionary<long, ulong> _mapHashes = []; // by version
    private readonly Dictionary<string, TimeSpan> _lastLoss = [];

    /// <summary>Collects the violations and the counts of all logs, also of another deployment.</summary>
    public ClusterObserver All { get; } =
        all ?? new(() => cluster.Now, MultiPaxosNode.Founding(1), _ => DiskId.None, false, null) { RunsChangedRelease = _ => false };

    /// <summary>The first violation; null if every invariant has held.</summary>
    public Violation? Violation => All.Violations.Count > 0 ? All.Violations[0] : null;

    /// <inheritdoc cref="ClusterObserver.Checks"/>
    public IReadOnlyDictionary<string, long> Checks => All.Checks;

    /// <summary>The latest map that any node has learned from the placement group.</summary>
    public ClusterMap Map { get; private set; } = ClusterMap.Empty;

    /// <summary>The groups that have lost more disks than they tolerate. They must stay safe, but need not serve.</summary>
    public HashSet<string> Destroyed { get; } = [];

    /// <summary>The sets that were never written to, or that an operator has dropped. Their groups may be given up.</summary>
    public HashSet<string> Disposable { get; } = [];

    public bool IsDisposable(string group) => Disposable.Contains(GroupRange.SetOf(group) ?? group);

    public void Check(string invariant, bool holds, Func<string> what) => All.Check(invariant, holds, what);

    public void Violated(string invariant, string what) => All.Violated(invariant, what);

    /// <summary>The log of an established group; null before that.</summary>
    public ClusterObserver? LogOf(string group) =>
        Map.Groups.GetValueOrDefault(group) is { Stage: GroupStage.Established } record ? _logs[(group, record.Identity)] : null;

    public DiskMemory DiskOf(Machine machine, string group) => _disks.GetValueOrDefault((machine, group)).Records ?? DiskMemory.Empty;

    /// <summary>The group and the role of a persistence id.</summary>
    public (string Group, string Role) OwnerOf(string persistenceId)
    {
        if (_persistenceIds.TryGetValue(persistenceId, out var owner)) return owner;
        var parts = PersistenceId().Match(persistenceId).Groups;
        return _persistenceIds[persistenceId] = (parts[1].Value, parts[2].Value);
    }

    public ClusterObserver? LogOn(Machine machine, string? group) => group is null ? null : _disks.GetValueOrDefault((machine, group)).Log;

    [GeneratedRegex(@"^paxos-(.+)-\d+-([a-z].*)$")]
    private static partial Regex PersistenceId();

    // ---- writes ----

    public void OnSynced(Machine machine, string persistenceId, object payload)
    {
        var (group, role) = OwnerOf(persistenceId);
        if (role != "disk")
        {
            LogOn(machine, group)?.Synced(machine.Node.Name, payload);
            return;
        }
        var records = DiskOf(machine, group).With(payload);
        _disks[(machine, group)] = (records, LogOn(machine, group) ?? (records.Founding is { } founding ? LogOf(group, founding) : null));
        if (payload is ClusterFounded) CheckBootstrap(machine, group, records.Founding!);
    }

    private ClusterObserver LogOf(string group, Configuration founding)
    {
        var key = (group, PlacedGroup.IdentityOf(founding));
        return _logs.GetValueOrDefault(key) ?? (_logs[key] = new ClusterObserver(() => cluster.Now, founding,
            node => DiskOf(cluster[node], group).Own?.Disk ?? DiskId.None, false, null)
        {
            RunsChangedRelease = node => cluster.ApplicationOf(group, node).Running is ApplicationFaults.Changed,
            HasReusedAddress = node => cluster[node].HasReusedAddress,
            Beside = (group, All),
        });
    }

    // An abandoned attempt may finish its bootstrap late, but no attempt bootstraps twice.
    private void CheckBootstrap(Machine machine, string group, Configuration founding)
    {
        if (machine.Process?.FindHeld(group)?.Settings.Placed is not { Local.Attempt: var attempt }) return;
        var identity = PlacedGroup.IdentityOf(founding);
        // An only voter may lose its disk before the group is established. No call has been routed to it then.
        if (Map.Groups.GetValueOrDefault(group) is { Stage: GroupStage.Creating, Voters.Count: 1 }) _bootstrapped.Remove((group, attempt));
        _bootstrapped.TryAdd((group, attempt), identity);
        Check("P1", _bootstrapped[(group, attempt)] == identity, () => $"{machine} has bootstrapped group {group} a second time, empty");
    }

    // ---- the map ----

    public void OnMap(Machine machine, ClusterMap map)
    {
        if (machine.Site.Neighbor is { } neighbor)
            Check("P3", map.Cluster != neighbor.Observer.Map.Cluster, () => $"{machine} has joined the other cluster");
        Check("P1", Map.Cluster == 0 || map.Cluster == Map.Cluster, () => $"{machine} belongs to a second cluster");
        if (map.Version == 0) return;
        var hash = XxHash3.HashToUInt64(map.ToProto().ToByteArray());
        _mapHashes.TryAdd(map.Version, hash);
        Check("map", _mapHashes[map.Version] == hash, () => $"version {map.Version} of the map differs between {machine} and another node");
        if (map.Version <= Map.Version) return;
        foreach (var group in map.Groups.Values.Where(group => group.ChangedAt > Map.Version))
        {
            cluster.Note(Describe(group));
            if (Map.Groups.GetValueOrDefault(group.Name) is not { Stage: GroupStage.Established } before || IsRemoved(map, group.Name)
                || IsDisposable(group.Name)) continue;
            Check("P1", (group.Stage, group.Identity) == (before.Stage, before.Identity), () => $"group {group.Name} was created again");
            Check("map", !group.Departures.Keys.Any(group.HasMember), () => $"a member has a departure: {Describe(group)}");
            Check("map", group.Configuration >= before.Configuration, () => $"the configuration of group {group.Name} went back");
            if (!group.Voters.IsSubsetOf(before.Voters)) All.Count("new voter");
        }
        Map = map;
    }

    /// <summary>Whether a regrouping has removed a group, so that its data is no longer needed.</summary>
    public static bool IsRemoved(ClusterMap map, string group) => !map.Sets[map.Groups[group].Set].AllGroupNames.Contains(group);

    public static string Describe(GroupRecord group) =>
        $"{group.Name} in map {group.ChangedAt}: {group.Stage}, configuration {group.Configuration} (settled {group.Settled}), voters "
        + $"[{string.Join(' ', group.Voters)}], learners [{string.Join(' ', group.Learners)}], target [{string.Join(' ', group.Target)}], "
        + $"departures [{string.Join(' ', group.Departures.Keys)}], leader {group.Leader}"
        + (group.NextLeader == NodeId.None ? "" : $", next {group.NextLeader}");

    // ---- data that goes away ----

    public void OnErasing(Machine machine, string group)
    {
        cluster.Note($"{machine} erases {group}");
        if (LogOn(machine, group) is { } log && log == LogOf(group))
            log.Check("erasure", log.Disks.IsDispensable(machine.Node.Name), () => $"{machine} erases its replica, but " + (
                log.IsMember(machine.Node.Name) ? "is a member" : "no majority of the new voters has saved what it voted for"));
    }

    public void OnDeleted(Machine machine, string persistenceId)
    {
        if (OwnerOf(persistenceId) is (var group, "disk")) Forget(machine, group);
    }

    public void OnDiskLost(Machine machine)
    {
        Destroyed.UnionWith(GroupsThatNeed(machine));
        foreach (var group in Map.Groups.Keys.Where(group => LogOn(machine, group) is not null)) _lastLoss[group] = cluster.Now;
        foreach (var (_, group) in _disks.Keys.Where(key => key.Item1 == machine).ToList()) Forget(machine, group);
    }

    private void Forget(Machine machine, string group)
    {
        if (_disks.Remove((machine, group), out var disk)) disk.Log?.DiskLost(machine.Node.Name);
    }

    /// <summary>The groups that might never serve again if a machine lost its disk now.</summary>
    public IEnumerable<string> GroupsThatNeed(Machine machine) => LogOf(ClusterMap.PlacementGroup) is null ? [ClusterMap.PlacementGroup]
        : Map.Groups.Keys.Where(group => LogOn(machine, group) is { } log && (LogOf(group) ?? log) == log
            && !IsRemoved(Map, group) && !IsDisposable(group) && !Tolerates(log, group, machine));

    private bool Tolerates(ClusterObserver log, string group, Machine machine)
    {
        var informed = log.Members.Voters.Where(node => node != machine.Id && DiskOf(cluster[node], group) is { IsMember: true } disk
            && (disk.Configurations?.Latest.Version ?? 0) >= log.Members.Version);
        return (log.Disks.IsDispensable(machine.Node.Name) || log.Disks.ToleratesLoss(machine.Node.Name))
            && log.Members.IsKeptBy(informed.ToHashSet())
            && !(_lastLoss.TryGetValue(group, out var at) && cluster.Now - at < TimeBetweenLosses);
    }
}
