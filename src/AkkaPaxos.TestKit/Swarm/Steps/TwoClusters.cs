using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Placed;
using Kind = AkkaPaxos.Placement.Proto.Lineage.Types.Kind;
using Proto = AkkaPaxos.Placement.Proto;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>
/// A run in which two clusters meet (P3). The second is a stranger at a reused address, a trial restore or recovery of the first, or its
/// successor. The agents are real; a restored or recovered cluster gets only its lineage, and starts with empty groups.
/// </summary>
internal sealed class TwoClusters(SwarmRun run) : Step(run)
{
    /// <summary>The first five machines are the first cluster, and three more are the second.</summary>
    public const int Machines = 8;

    private static readonly TimeSpan TimeToServe = TimeSpan.FromSeconds(90);
    // Long enough for a probe and its answer, even if some are lost.
    private static readonly TimeSpan TimeToMeet = TimeSpan.FromSeconds(5);

    private readonly List<Machine> _first = [.. run.Cluster.Machines.Take(5)];
    private readonly List<Machine> _second = [.. run.Cluster.Machines.Skip(5)];

    private Random Random => Run.Random;

    private Site First => Cluster.Site;

    private Site Second => _second[0].Site;

    private bool IsSound => First.Observer.Violation is null;

    public override void Act()
    {
        Cluster.Faults.Count(Feature.TwoClusters.Name);
        Cluster.ScheduleFaults();
        First.Seeds = [.. _first.Take(2).Select(machine => machine.Address)];
        _first.ForEach(Cluster.Start);
        AwaitServing(First);
        if (!IsSound) return;
        if (Random.Next(3) == 0) ReturnAfterRecovery();
        else MeetStranger();
        foreach (var site in (Site[])[First, Second])
            if (IsSound) site.Clients.CheckHistories();
    }

    // ---- a stranger ----

    private void MeetStranger()
    {
        var (dead, heir) = (_first[Random.Next(_first.Count)], _second[Random.Next(_second.Count)]);
        Cluster.Crash(dead);
        dead.IsDead = true;
        SwapAddresses(dead, heir);
        var copied = _first.First(machine => machine != dead);
        Deploy(Random.Next(4) switch { 0 => OriginOf(Kind.Restore, []), 1 => OriginOf(Kind.Recovery, [copied]), _ => null },
            [.. _second.Take(2).Select(machine => machine.Address)]);
        if (Random.Next(2) == 0) Second.Name = ClusterName.DefaultFor("Service", "Staging");
        _second.ForEach(Cluster.Start);
        CallFor(4 * BootstrapGuard.ListenTime);
        // The first cluster never stops probing a seed node, so a stranger of the same name waits there until it is renamed.
        if (Second.Observer.Map.Cluster == 0)
        {
            Cluster.Note("the operator names the second cluster");
            Second.Name = new("second");
            _second.ForEach(machine => Cluster.Restart(machine, TimeSpan.Zero));
        }
        AwaitServing(Second);
        for (var swaps = 0; swaps < 3 && IsSound; swaps++)
        {
            var (one, other) = (OneOf(_first.FindAll(machine => !machine.IsDead)), OneOf(_second));
            Cluster.Faults.Count("swapped addresses");
            Cluster.Restart(one, TimeSpan.FromSeconds(2 * Random.NextDouble()));
            Cluster.Restart(other, TimeSpan.FromSeconds(2 * Random.NextDouble()));
            SwapAddresses(one, other);
            CallFor(2 * BootstrapGuard.ListenTime);
            AwaitServing(First);
            AwaitServing(Second);
        }
    }

    // ---- a successor ----

    private void ReturnAfterRecovery()
    {
        Cluster.Faults.Count("return after a recovery");
        CallFor(TimeSpan.FromSeconds(1));
        _first.ForEach(Cluster.Crash);
        var shuffled = _first.OrderBy(_ => Random.Next()).ToList();
        var survivors = shuffled[..Random.Next(1, 4)];
        var lost = shuffled[survivors.Count..];
        foreach (var (old, heir) in survivors.Zip(_second))
        {
            old.IsDead = true;
            SwapAddresses(old, heir);
        }
        First.IsReplaced = true;
        Deploy(OriginOf(Kind.Recovery, survivors), First.Seeds!);
        _second.ForEach(Cluster.Start);
        Cluster.RunFor(2 * BootstrapGuard.ListenTime * Random.NextDouble());
        lost.ForEach(Cluster.Start);
        // Lost nodes that are a majority need not wait for any other.
        Cluster.RunFor(2 * lost.Count > _first.Count ? TimeToMeet : TimeSpan.Zero);
        RequireSilence();
        AwaitServing(Second);
        _second.ForEach(Cluster.Crash);
        lost.ForEach(machine => Cluster.Restart(machine, TimeSpan.Zero));
        Cluster.RunFor(TimeSpan.Zero);
        RequireSilence();
    }

    private void RequireSilence()
    {
        foreach (var node in NodesOf(First))
            foreach (var group in Cluster.Shape.Entities.GroupNames)
                First.Clients.Write(node, group, key: 0,
                    () => First.Observer.Violated("P3", $"{node.Machine} has acknowledged a write to {group} after the recovery"));
        Cluster.RunFor(3 * BootstrapGuard.ListenTime);
    }

    // ---- both ----

    private Machine OneOf(List<Machine> machines) => machines[Random.Next(machines.Count)];

    private List<PlacedNode> NodesOf(Site site) => [.. Cluster.Running.Where(node => node.Machine.Site == site)];

    private void SwapAddresses(Machine one, Machine other)
    {
        Cluster.Note($"{one} and {other} swap their addresses");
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
        Cluster.Note($"the second cluster is deployed: {origin?.Lineage.Describe() ?? "empty"}");
        First.Neighbor = new Site(new PlacementObserver(Cluster, First.Observer.All)) { Origin = origin, Seeds = seeds, Neighbor = First };
        _second.ForEach(machine => machine.Site = First.Neighbor);
    }

    private void CallFor(TimeSpan time)
    {
        for (var end = Cluster.Now + time; Cluster.Now < end && IsSound; Cluster.RunFor(TimeSpan.FromMilliseconds(Random.Next(300))))
            if (Cluster.Running.ToList() is var nodes && nodes[Random.Next(nodes.Count)] is var node
                && node.Machine.Site.Clients.Pending.Count() < 20)
                node.Machine.Site.Clients.Write(node, OneOf(Cluster.Shape.Entities.GroupNames), Random.Next(3));

        string OneOf(IEnumerable<string> groups) => groups.ElementAt(Random.Next(Cluster.Shape.Groups));
    }

    private void AwaitServing(Site site)
    {
        if (!IsSound) return;
        Cluster.RunFor(TimeSpan.Zero);
        foreach (var node in NodesOf(site))
            foreach (var group in Cluster.Shape.Entities.GroupNames) site.Clients.Read(node, group, key: 0);
        Cluster.Await("P2", () => site.Clients.Pending.Select(call => $"group {call.Group} has not answered {call.Node.Machine}")
            .FirstOrDefault(), TimeToServe);
    }
}
