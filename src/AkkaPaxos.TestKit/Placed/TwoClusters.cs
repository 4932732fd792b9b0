using AkkaPaxos.Placement;
using Kind = AkkaPaxos.Placement.Proto.Lineage.Types.Kind;
using Proto = AkkaPaxos.Placement.Proto;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>
/// A run in which two clusters meet (P3). The second is a stranger at a reused address, a trial restore or recovery of the first, or its
/// successor. The agents are real; a restored or recovered cluster gets only its lineage, and starts with empty groups.
/// </summary>
internal sealed class TwoClusters(PlacedCluster cluster, Random random)
{
    /// <summary>The first five machines are the first cluster, and three more are the second.</summary>
    public const int Machines = 8;

    /// <summary>The name of these runs for <c>--without</c>.</summary>
    public const string Name = "two-clusters";

    private static readonly TimeSpan TimeToServe = TimeSpan.FromSeconds(90);
    // Long enough for a probe and its answer, even if some are lost.
    private static readonly TimeSpan TimeToMeet = TimeSpan.FromSeconds(5);

    private readonly List<Machine> _first = [.. cluster.Machines.Take(5)];
    private readonly List<Machine> _second = [.. cluster.Machines.Skip(5)];

    private Site First => cluster.Site;

    private Site Second => _second[0].Site;

    private bool IsSound => First.Observer.Violation is null;

    public void Run()
    {
        cluster.Faults.Count(Name);
        cluster.ScheduleFaults();
        First.Seeds = [.. _first.Take(2).Select(machine => machine.Address)];
        _first.ForEach(cluster.Start);
        AwaitServing(First);
        if (!IsSound) return;
        if (random.Next(3) == 0) ReturnAfterRecovery();
        else MeetStranger();
        foreach (var site in (Site[])[First, Second])
            if (IsSound) site.Clients.CheckHistories();
    }

    // ---- a stranger ----

    private void MeetStranger()
    {
        var (dead, heir) = (_first[random.Next(_first.Count)], _second[random.Next(_second.Count)]);
        cluster.Crash(dead);
        dead.IsDead = true;
        SwapAddresses(dead, heir);
        var copied = _first.First(machine => machine != dead);
        Deploy(random.Next(4) switch { 0 => OriginOf(Kind.Restore, []), 1 => OriginOf(Kind.Recovery, [copied]), _ => null },
            [.. _second.Take(2).Select(machine => machine.Address)]);
        if (random.Next(2) == 0) Second.Name = ClusterName.DefaultFor("Service", "Staging");
        _second.ForEach(cluster.Start);
        CallFor(4 * BootstrapGuard.ListenTime);
        // The first cluster never stops probing a seed node, so a stranger of the same name waits there until it is renamed.
        if (Second.Observer.Map.Cluster == 0)
        {
            cluster.Note("the operator names the second cluster");
            Second.Name = new("second");
            _second.ForEach(machine => cluster.Restart(machine, TimeSpan.Zero));
        }
        AwaitServing(Second);
        for (var swaps = 0; swaps < 3 && IsSound; swaps++)
        {
            var (one, other) = (OneOf(_first.FindAll(machine => !machine.IsDead)), OneOf(_second));
            cluster.Faults.Count("swapped addresses");
            cluster.Restart(one, TimeSpan.FromSeconds(2 * random.NextDouble()));
            cluster.Restart(other, TimeSpan.FromSeconds(2 * random.NextDouble()));
            SwapAddresses(one, other);
            CallFor(2 * BootstrapGuard.ListenTime);
            AwaitServing(First);
            AwaitServing(Second);
        }
    }

    // ---- a successor ----

    private void ReturnAfterRecovery()
    {
        cluster.Faults.Count("return after a recovery");
        CallFor(TimeSpan.FromSeconds(1));
        _first.ForEach(cluster.Crash);
        var shuffled = _first.OrderBy(_ => random.Next()).ToList();
        var survivors = shuffled[..random.Next(1, 4)];
        var lost = shuffled[survivors.Count..];
        foreach (var (old, heir) in survivors.Zip(_second))
        {
            old.IsDead = true;
            SwapAddresses(old, heir);
        }
        First.IsReplaced = true;
        Deploy(OriginOf(Kind.Recovery, survivors), First.Seeds!);
        _second.ForEach(cluster.Start);
        cluster.RunFor(2 * BootstrapGuard.ListenTime * random.NextDouble());
        lost.ForEach(cluster.Start);
        // Lost nodes that are a majority need not wait for any other.
        cluster.RunFor(2 * lost.Count > _first.Count ? TimeToMeet : TimeSpan.Zero);
        RequireSilence();
        AwaitServing(Second);
        _second.ForEach(cluster.Crash);
        lost.ForEach(machine => cluster.Restart(machine, TimeSpan.Zero));
        cluster.RunFor(TimeSpan.Zero);
        RequireSilence();
    }

    private void RequireSilence()
    {
        foreach (var node in NodesOf(First))
            foreach (var group in cluster.Shape.Entities.GroupNames)
                First.Clients.Write(node, group, key: 0,
                    () => First.Observer.Violated("P3", $"{node.Machine} has acknowledged a write to {group} after the recovery"));
        cluster.RunFor(3 * BootstrapGuard.ListenTime);
    }

    // ---- both ----

    private Machine OneOf(List<Machine> machines) => machines[random.Next(machines.Count)];

    private List<PlacedNode> NodesOf(Site site) => [.. cluster.Running.Where(node => node.Machine.Site == site)];

    private void SwapAddresses(Machine one, Machine other)
    {
        cluster.Note($"{one} and {other} swap their addresses");
        (one.Address, other.Address, one.HasReusedAddress, other.HasReusedAddress) = (other.Address, one.Address, true, true);
    }

    private Proto.Origin OriginOf(Kind kind, List<Machine> survivors)
    {
        var (parent, lineage) = (First.Observer.Map.Cluster, new Proto.Lineage { Kind = kind, Source = 1 });
        lineage.Ancestors.Add(parent);
        if (survivors.Count > 0)
            lineage.Predecessors.Add(new Proto.Predecessor { Cluster = parent, Survivors = { survivors.Select(old => old.Id.Value) } });
        return new() { Lineage = lineage, Members = { _second.Select(machine => machine.Address) } };
    }

    private void Deploy(Proto.Origin? origin, IReadOnlyList<string> seeds)
    {
        cluster.Note($"the second cluster is deployed: {origin?.Lineage.Describe() ?? "empty"}");
        First.Neighbor = new Site(new PlacementObserver(cluster, First.Observer.All)) { Origin = origin, Seeds = seeds, Neighbor = First };
        _second.ForEach(machine => machine.Site = First.Neighbor);
    }

    private void CallFor(TimeSpan time)
    {
        for (var end = cluster.Now + time; cluster.Now < end && IsSound; cluster.RunFor(TimeSpan.FromMilliseconds(random.Next(300))))
            if (cluster.Running.ToList() is var nodes && nodes[random.Next(nodes.Count)] is var node
                && node.Machine.Site.Clients.Pending.Count() < 20)
                node.Machine.Site.Clients.Write(node, OneOf(cluster.Shape.Entities.GroupNames), random.Next(3));

        string OneOf(IEnumerable<string> groups) => groups.ElementAt(random.Next(cluster.Shape.Groups));
    }

    private void AwaitServing(Site site)
    {
        if (!IsSound) return;
        cluster.RunFor(TimeSpan.Zero);
        foreach (var node in NodesOf(site))
            foreach (var group in cluster.Shape.Entities.GroupNames) site.Clients.Read(node, group, key: 0);
        cluster.Await("P2", () => site.Clients.Pending.Select(call => $"group {call.Group} has not answered {call.Node.Machine}")
            .FirstOrDefault(), TimeToServe);
    }
}
