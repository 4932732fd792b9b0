using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Simulation;
using Google.Protobuf;
using Change = AkkaPaxos.Placement.Proto.Change;
using Changes = AkkaPaxos.Placement.Proto.Changes;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>Injects the faults and the operator's actions of a seeded run. Most hit the master or a node in a move.</summary>
internal sealed class PlacementFaults(PlacedCluster cluster)
{
    private static readonly (string Kind, double MeanSeconds, Func<PlacementFaults, Random, bool> Inject)[] All =
    [
        ("crash", 3, (faults, random) => faults.Crash(random)),
        ("partition", 5, (faults, random) => faults.Partition(random)),
        ("drain", 3, (faults, random) => faults.Drain(random)),
        ("kill", 8, (faults, random) => faults.Kill(random)),
        ("lost-disk", 3, (faults, random) => faults.LoseDisk(random)),
        ("lost-map", 3, (faults, random) => faults.LoseMap(random)),
        ("placement-outage", 15, (faults, random) => faults.StopPlacementMajority(random)),
        ("false-suspicion", 8, (faults, random) => faults.Suspect(random)),
        ("destroyed-group", 40, (faults, random) => faults.DestroyGroup(random)),
        ("new-address", 12, (faults, random) => faults.ChangeAddresses(random)),
        ("split-akka", 12, (faults, random) => faults.SplitAkka(random)),
        ("full-disk", 10, (faults, random) => faults.FillDisk(random)),
        ("changed-contract", 10, (faults, random) => faults.ChangeContract(random)),
        ("mixed-releases", 15, (faults, random) => faults.Upgrade(random)),
        ("resolver", 20, (faults, random) => faults.DownMinority(random)),
    ];

    // The placement changes the members itself, and its clients reconnect with their nodes.
    private static readonly string[] OfMemberLists =
        ["database-failover", "focus", "pause", "reconfiguration", "reconnect", "rolled-back-disk"];

    // Long enough for a restarted node to give up hearing from the others.
    private static readonly TimeSpan IsolatedStart = 1.5 * BootstrapGuard.ListenTime;

    private readonly HashSet<Machine> _drained = [];
    private readonly HashSet<Machine> _moved = [];
    private bool _hasEnded;

    /// <summary>The kinds of faults that a placed cluster can have.</summary>
    public static IEnumerable<string> Kinds =>
        All.Select(fault => fault.Kind).Append("wiped-seeds")
            .Union(Runner.SimulationCase.FaultKinds.Except([.. OfMemberLists, .. Simulation.Outage.Kinds]));

    private ClusterMap Map => cluster.Observer.Map;

    /// <summary>Starts a random subset of the kinds, so that no kind always hides what another would show.</summary>
    public void Begin(Random subset)
    {
        cluster.ScheduleFaults();
        foreach (var (kind, mean, inject) in All.Where(_ => subset.Next(4) > 0))
            cluster.Faults.Every(kind, _ => _hasEnded ? null : TimeSpan.FromSeconds(mean), chance =>
            {
                var isMoving = Map.Groups.Values.Any(IsMoving);
                if (!inject(this, new Random(chance.Next(int.MaxValue)))) return false;
                if (isMoving) cluster.Faults.Count($"{kind} during a move");
                return true;
            });
    }

    /// <summary>Heals the network, rolls releases back, and starts every machine that is not dead.</summary>
    public void End()
    {
        cluster.Note("the faults end");
        _hasEnded = true;
        cluster.AkkaCluster.EndFaults();
        foreach (var machine in cluster.Machines)
        {
            // Without a restart, a node whose disk was full may get no groups for minutes.
            if (machine.HasChangedContract || machine.HasNewRelease || machine.DiskFullUntil > TimeSpan.Zero) cluster.Crash(machine);
            else if (IsStranded(machine)) cluster.Crash(machine);
            (machine.HasChangedContract, machine.HasNewRelease, machine.DiskFullUntil) = (false, false, TimeSpan.Zero);
        }
        cluster.EndFaults();
    }

    // No host knows a router's address. If all hosts have left the addresses that it knows, it needs a restart with new seed nodes.
    private bool IsStranded(Machine machine) => !cluster.Shape.IsHost(machine.Id) && machine.Process?.Map is { } map
        && !cluster.Machines.Any(host => !host.IsDead && map.Nodes.Values.Any(node => node.Address == host.Address));

    /// <summary>Injects one more fault into a cluster that has converged.</summary>
    /// <returns>False if it has injected none.</returns>
    public bool InjectLast(Random random)
    {
        if (random.Next(5) == 0 && cluster.Faults.Has("wiped-seeds")) return WipeSeeds();
        var kind = random.Next(3) == 0 ? "destroyed-group"
            : cluster.Machines.Any(machine => HarmfulCopies(machine).Any()) ? "lost-map" : null;
        if (kind is null || !cluster.Faults.Has(kind) || !All.Single(fault => fault.Kind == kind).Inject(this, random)) return false;
        cluster.Faults.Count(kind);
        if (kind == "lost-map") cluster.RunFor(IsolatedStart); // the check that follows heals the network
        return true;
    }

    private static bool IsMoving(GroupRecord group) => group.IsMoving || !group.Departures.IsEmpty;

    private static TimeSpan Seconds(Random random, double max) => TimeSpan.FromSeconds(max * random.NextDouble());

    // One outage in three is long enough for the node's groups to be rebuilt elsewhere.
    private TimeSpan Outage(Random random) => random.Next(3) == 0 ? cluster.Shape.RepairAfter + Seconds(random, 5) : Seconds(random, 1.5);

    private static T? OneOf<T>(IEnumerable<T> all, Random random) =>
        all.ToList() is { Count: > 0 } list ? list[random.Next(list.Count)] : default;

    private Machine? Victim(Random random, Func<Machine, bool>? condition = null)
    {
        var moving = Map.Groups.Values.Where(IsMoving);
        IEnumerable<NodeId>[] choices =
        [
            moving.SelectMany(group => group.Voters.SymmetricExcept(group.Target).Union(group.Departures.Keys)),
            moving.Select(group => group.Leader),
            Map.Groups.Values.Where(group => group.Name == ClusterMap.PlacementGroup).Select(group => group.Leader),
            Map.Groups.Values.SelectMany(group => group.Members),
            cluster.Shape.Ids,
        ];
        return choices.Where((_, index) => index >= 3 || random.Next(index == 0 ? 2 : 4) == 0)
            .Select(nodes => OneOf(nodes.Where(node => node != NodeId.None).Select(node => cluster[node])
                .Where(machine => machine.Process is not null && condition?.Invoke(machine) != false), random))
            .FirstOrDefault(machine => machine is not null);
    }

    // ---- processes and links ----

    private bool Crash(Random random)
    {
        if (Victim(random) is not { } machine) return false;
        if (Map.Groups.GetValueOrDefault(ClusterMap.PlacementGroup)?.Leader == machine.Id) cluster.Faults.Count("crash of the master");
        cluster.Restart(machine, Outage(random));
        return true;
    }

    private bool StopPlacementMajority(Random random)
    {
        if (Map.Groups.GetValueOrDefault(ClusterMap.PlacementGroup)?.Voters is not { } voters) return false;
        var downtime = Seconds(random, 6);
        foreach (var node in voters.OrderBy(_ => random.Next()).Take((voters.Count + 1) / 2)) cluster.Restart(cluster[node], downtime);
        return true;
    }

    private bool Partition(Random random)
    {
        if (Victim(random) is not { Id: var one } || Victim(random, machine => machine.Id != one) is not { Id: var other }) return false;
        var side = cluster.Shape.Ids.Where(_ => random.Next(2) == 0).ToHashSet();
        (string Name, Func<NodeId, NodeId, bool> Cut) partition = random.Next(6) switch
        {
            0 => ($"the partition of nodes {string.Join(' ', side)}", (from, to) => side.Contains(from) != side.Contains(to)),
            1 => ($"the loss of messages to n{one}", (_, to) => to == one),
            2 => ($"the loss of messages from n{one}", (from, _) => from == one),
            3 => ($"the cut between n{one} and n{other}", (from, to) => (from, to) == (one, other) || (to, from) == (one, other)),
            4 => ($"the cut between n{one} and all but n{other}", (from, to) => (from == one || to == one) && from != other && to != other),
            _ => ($"the isolation of n{one}", (from, to) => from == one || to == one),
        };
        cluster.Cut(partition.Cut, Outage(random), partition.Name);
        return true;
    }

    private bool Suspect(Random random)
    {
        if (Victim(random) is not { } machine) return false;
        cluster.AkkaCluster.Suspect(machine, cluster.Shape.RepairAfter * 3 * random.NextDouble());
        return true;
    }

    // The application's split brain resolver stops the smaller side of a partition, whichever groups it holds.
    private bool DownMinority(Random random)
    {
        var side = cluster.Running.Select(node => node.Id).OrderBy(_ => random.Next()).Take((cluster.Running.Count() - 1) / 2).ToList();
        var (stableAfter, downtime) = (Seconds(random, 2), Outage(random));
        cluster.Cut((from, to) => side.Contains(from) != side.Contains(to), stableAfter + downtime,
            $"the resolved partition of nodes {string.Join(' ', side)}");
        cluster.Faults.After(stableAfter, () =>
        {
            if (!_hasEnded) side.ForEach(node => cluster.Restart(cluster[node], downtime));
        });
        return side.Count > 0;
    }

    // As after a resolver's decision, or a restart of the seed nodes. It outlasts the other faults.
    private bool SplitAkka(Random random)
    {
        var machines = cluster.Running.Where(node => node.Map is { Version: > 0 } && random.Next(2) == 0)
            .Select(node => node.Machine).ToList();
        // Empty nodes that cannot reach the others would rightly bootstrap.
        if (machines.Count == 0 || cluster.Running.Any(node => node.Map is null)) return false;
        cluster.MayBootstrap = false;
        cluster.AkkaCluster.Split(machines);
        return true;
    }

    // One, a few or all of the nodes restart at new addresses, or at each other's.
    private bool ChangeAddresses(Random random)
    {
        var machines = cluster.Running.Select(node => node.Machine).Where(machine => machine.SavedMaps is [.., { Version: > 0 }])
            .OrderBy(_ => random.Next()).Take(random.Next(3) == 0 ? int.MaxValue : random.Next(1, 4)).ToList();
        machines.ForEach(cluster.Crash);
        var swaps = machines.Count > 1 && random.Next(2) == 0;
        var addresses = swaps ? machines.Skip(1).Append(machines[0]).Select(m => m.Address).ToList()
            : machines.ConvertAll(machine => $"akka://{machine}-{machine.Node.Starts}");
        foreach (var (machine, address) in machines.Zip(addresses))
        {
            cluster.Note($"{machine} gets the address {machine.Address = address}");
            machine.HasReusedAddress = swaps;
            _moved.Add(machine);
            cluster.Restart(machine, Seconds(random, 1));
        }
        return machines.Count > 0;
    }

    // Only its saved map lets a node claim its id at a new address.
    private bool NeedsMap(Machine machine) => (_moved.Contains(machine) && !_hasEnded)
        || (Map.Nodes.GetValueOrDefault(machine.Id) is { } known && known.Address != machine.Address);

    // The handshake would refuse a host with such a release, so only a router gets it.
    private bool ChangeContract(Random random)
    {
        if (OneOf(cluster.Machines.Where(machine => !cluster.Shape.IsHost(machine.Id)), random) is not { } router) return false;
        cluster.Note($"{router} gets a release with a changed contract");
        router.HasChangedContract = true;
        cluster.Restart(router, TimeSpan.Zero);
        return true;
    }

    // The group can then move only to nodes that have the new release too.
    private bool Upgrade(Random random)
    {
        if (OneOf(Map.Groups.Values, random) is not { Members.IsEmpty: false } group) return false;
        foreach (var machine in group.Members.Select(node => cluster[node]))
            cluster.Faults.After(Seconds(random, 2), () =>
            {
                if (_hasEnded) return;
                cluster.Note($"{machine} gets a new release");
                machine.HasNewRelease = true;
                cluster.Restart(machine, TimeSpan.Zero);
            });
        return true;
    }

    // ---- nodes that leave ----

    // The nodes that remain once all have joined must be able to hold every group.
    private bool MayRetire(Machine leaving)
    {
        var shape = cluster.Shape;
        var hosts = cluster.Machines.Where(machine => shape.IsHost(machine.Id) && machine != leaving && !machine.IsDead)
            .Except(_drained).ToList();
        return hosts.Count >= Math.Max(shape.Replicas, shape.PlacementReplicas)
            && hosts.DistinctBy(machine => shape.ZoneOf(machine.Id)).Count() >= shape.Zones;
    }

    private bool Drain(Random random)
    {
        if (Victim(random, machine => MayRetire(machine) && !_drained.Contains(machine)) is not { } machine) return false;
        _drained.Add(machine);
        var takenBackAfter = random.Next(3) > 0 ? Seconds(random, 5) : (TimeSpan?)null;
        Submit(new Change { Drain = machine.Id.Value }, $"drains {machine}", random, () =>
        {
            if (takenBackAfter is { } time)
                cluster.Faults.After(time, () => Submit(new Change { Undrain = machine.Id.Value }, $"undrains {machine}", random,
                    () => _drained.Remove(machine)));
        });
        return true;
    }

    private void Submit(Change change, string action, Random random, Action done)
    {
        if (_hasEnded || OneOf(cluster.Running.Where(node => node.Map is not null), random) is not { } node) return;
        cluster.Note($"the operator {action}");
        node[ClusterMap.PlacementGroup].Session.Send(new Changes { Cluster = node.Map!.Cluster, Changes_ = { change } }.ToByteArray(),
            CallKind.Command, answer =>
            {
                if (node.IsAlive && answer is not null) done();
            });
    }

    private bool Kill(Random random)
    {
        if (Victim(random, machine => MayRetire(machine) && cluster.IsExpendable(machine)) is not { } machine) return false;
        cluster.LoseDisk(machine);
        cluster.Note($"{machine} is dead");
        machine.IsDead = true;
        return true;
    }

    // ---- disks ----

    private bool LoseDisk(Random random)
    {
        if (Victim(random, cluster.IsExpendable) is not { } machine) return false;
        ReplaceDisk(machine, random);
        return true;
    }

    // A node that replaces a damaged disk itself keeps its map.
    private void ReplaceDisk(Machine machine, Random random)
    {
        cluster.LoseDisk(machine);
        if (random.Next(2) == 0 && !NeedsMap(machine)) machine.SavedMaps.Clear();
        cluster.Restart(machine, Outage(random));
    }

    private bool FillDisk(Random random)
    {
        if (Victim(random, machine => machine.DiskFullUntil < cluster.Now) is not { } machine) return false;
        cluster.Note($"the disk of {machine} is full");
        machine.DiskFullUntil = cluster.Now + Seconds(random, 14);
        return true;
    }

    // The seed nodes return empty, and form an Akka cluster that is large enough to bootstrap.
    private bool WipeSeeds()
    {
        var seeds = cluster.Seeds.ToList();
        cluster.MayBootstrap = true;
        cluster.Faults.Count("wiped-seeds");
        foreach (var seed in seeds)
        {
            cluster.LoseDisk(seed);
            seed.SavedMaps.Clear();
        }
        seeds.ForEach(cluster.Start);
        cluster.AkkaCluster.Split(seeds);
        cluster.RunFor(1.5 * BootstrapGuard.ListenTime);
        return true;
    }

    private bool DestroyGroup(Random random)
    {
        if (cluster.Observer.LogOf(ClusterMap.PlacementGroup) is not { } placement) return false;
        var group = OneOf(Map.Groups.Values.Where(group => group.Stage == GroupStage.Established
            && group.Members.Count(node => placement.IsMember(ClusterShape.NameOf(node))) <= 1
            && !group.Members.Any(node => cluster.Observer.GroupsThatNeed(cluster[node]).Contains(ClusterMap.PlacementGroup))), random);
        if (group is null || group.Name == ClusterMap.PlacementGroup) return false;
        foreach (var node in group.Members) ReplaceDisk(cluster[node], random);
        return true;
    }

    // The most harmful older copy tells the node to erase a group that it holds again. The node acts on it only if it hears of no newer.
    private bool LoseMap(Random random)
    {
        var machine = Victim(random, machine => HarmfulCopies(machine).Any()) ?? Victim(random, machine => machine.SavedMaps.Count > 0);
        if (machine is null || NeedsMap(machine)) return false;
        // Without seed nodes, only a saved map says which nodes have the placement group.
        if (machine.Site.Seeds is [] && cluster.Machines.Count(other => !other.IsDead && other.SavedMaps.Count > 0) < 3) return false;
        var (maps, harmful) = (machine.SavedMaps, OneOf(HarmfulCopies(machine), random));
        var kept = harmful is not null ? maps.LastIndexOf(harmful) + 1 : random.Next(2) * random.Next(maps.Count);
        cluster.Restart(machine, Seconds(random, 1));
        if (harmful is not null)
            cluster.Cut((from, to) => from == machine.Id || to == machine.Id, IsolatedStart, $"the isolation of {machine}");
        maps.RemoveRange(kept, maps.Count - kept);
        machine.HasLostMap = true;
        cluster.Note(kept == 0 ? $"{machine} loses its map" : $"{machine} gets back version {maps[^1].Version} of its map");
        return true;
    }

    private IEnumerable<ClusterMap> HarmfulCopies(Machine machine) => machine.SavedMaps.Where(saved => saved.Groups.Values.Any(group =>
        group.Settled >= group.Departures.GetValueOrDefault(machine.Id)?.RemovedIn && Map.Groups[group.Name].HasMember(machine.Id)));
}
