using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.TestKit.Swarm;
using Google.Protobuf;
using Xunit.Abstractions;
using Change = AkkaPaxos.Placement.Proto.Change;
using Changes = AkkaPaxos.Placement.Proto.Changes;

namespace AkkaPaxos.TestKit.Tests;

public sealed class PlacementSimulationTests(ITestOutputHelper output)
{
    private static readonly RecordedSeeds Seeds = new("tests", "AkkaPaxos.TestKit.Tests", "placement.seeds");

    public static TheoryData<string> Mutants => [.. PlacementMutant.All.Select(mutant => mutant.Name)];

    [Fact, Trait("Cost", "slow")]
    public void A_seed_passes_and_replays_identically()
    {
        var run = new SwarmCase(Profile.Placement, 1)
        {
            Nodes = 9,
            Groups = 4,
            Time = TimeSpan.FromSeconds(10),
            Without = ["destroyed-group"],
        };

        var (first, second) = (run.Run(), run.Run());

        Assert.Null(first.Violation);
        Assert.All((string[])["new voter", "erasure", "convergence", "history"], check => Assert.Contains(check, first.Checks));
        Assert.Equal(first.Events, second.Events);
        Assert.Equal(first.TraceHash, second.TraceHash);
    }

    [Fact, Trait("Cost", "slow")]
    public void A_seed_with_the_orchestrator_passes_and_replays_identically()
    {
        var run = new SwarmCase(Profile.Placement, 46);

        var (first, second) = (run.Run(), run.Run());

        Assert.Null(first.Violation);
        Assert.All((string[])[Orchestrator.KeepsMajority, "rollout", "history"], check => Assert.Contains(check, first.Checks));
        Assert.Equal(first.TraceHash, second.TraceHash);
    }

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Cost", "slow"), Trait("Guards", "protocol")]
    public void A_seed_catches_the_mutant(string name)
    {
        var mutant = PlacementMutant.All.Single(mutant => mutant.Name == name);
        Seeds.AssertFound(name, seed =>
            new SwarmCase(Profile.Placement, seed) { Nodes = 9, Mutant = mutant }.Run().Violation?.Invariant == mutant.Invariant, output);
    }

    [Fact]
    [Trait("Cost", "full")]
    public void Many_seeds_pass_with_every_kind_of_fault_during_moves()
    {
        HashSet<string> unseen =
        [
            .. PlacementFaults.Kinds, .. ((string[])["crash", "partition", "lost-disk", "kill"]).Select(kind => $"{kind} during a move"),
            "rolling restart", "surge of 0", "surge of 1", "surge of 3", "scaling in", "two-clusters", "ordered start",
            "parallel start", "reused address", "all disks lost",
        ];
        // Any change of the protocol changes what a seed draws, so a rare kind may need more than the first 60.
        for (var first = 1; first <= 60 || (first <= 180 && unseen.Count > 0); first += 10)
        {
            var campaign = SwarmCampaign.Run(new SwarmCase(Profile.Placement, first), runs: 10, Environment.ProcessorCount);
            Assert.True(campaign.Failed is null, $"{campaign.Failed?.Case}: {campaign.Failed?.Violation}");
            unseen.ExceptWith(campaign.Faults.Keys);
        }
        Assert.Empty(unseen);
    }

    [Fact]
    [Trait("Cost", "full")]
    public void Groups_serve_and_restart_while_the_placement_group_has_no_majority()
    {
        using var cluster = StartCluster();
        var map = cluster.Observer.Map;
        var down = map.Groups["paxos-placement"].Voters.Take(2).ToList();
        var groups = map.GroupsOf(cluster.Shape.Entities).Where(group => group.Voters.Intersect(down).Count < 2).ToList();

        foreach (var machine in cluster.Machines) cluster.Crash(machine);
        foreach (var machine in cluster.Machines.ExceptBy(down, machine => machine.Id)) cluster.Start(machine);
        cluster.RunFor(TimeSpan.Zero);
        foreach (var node in cluster.Running)
            foreach (var group in groups) cluster.Clients.Write(node, group.Name, key: 0);
        cluster.RunFor(TimeSpan.FromSeconds(10));

        Assert.Null(cluster.Observer.Violation);
        Assert.NotEmpty(groups);
        Assert.Equal(4 * groups.Count, cluster.Clients.Answered);
        Assert.Equal(map.Version, cluster.Observer.Map.Version);
    }

    [Fact]
    [Trait("Cost", "full")]
    public void A_cluster_whose_nodes_have_all_lost_their_maps_keeps_its_identity_and_its_data()
    {
        using var cluster = StartCluster();
        var before = cluster.Observer.Map;
        cluster.Clients.Write(cluster.Running.First(), "entities-1", key: 0);
        cluster.RunFor(TimeSpan.FromSeconds(1));

        foreach (var machine in cluster.Machines)
        {
            cluster.Restart(machine, TimeSpan.Zero);
            machine.SavedMaps.Clear();
        }
        cluster.Await("convergence", () => Convergence.Missing(cluster), TimeSpan.FromSeconds(30));
        cluster.Clients.Read(cluster.Running.Last(), "entities-1", key: 0);
        cluster.RunFor(TimeSpan.FromSeconds(3));

        Assert.Null(cluster.Observer.Violation);
        Assert.Equal(2, cluster.Clients.Answered);
        Assert.All(cluster.Running, node => Assert.Equal(before.Cluster, node.Map?.Cluster));
    }

    [Fact, Trait("Cost", "slow")]
    public void A_replica_that_an_outdated_map_starts_after_the_registration_is_erased()
    {
        using var cluster = StartCluster();
        var machine = cluster.Machines.Last();
        var outdated = machine.SavedMaps.Count;
        Submit(new() { Drain = machine.Id.Value });
        cluster.Await("the drain", () => machine.Process!.Held.FirstOrDefault() ?? Convergence.Missing(cluster), TimeSpan.FromSeconds(30));
        Submit(new() { Moves = Placement.Proto.Moves.Pause }); // or the node would get the same groups again

        cluster.Restart(machine, TimeSpan.Zero);
        machine.SavedMaps.RemoveRange(outdated, machine.SavedMaps.Count - outdated);
        cluster.Cut((from, to) => from == machine.Id || to == machine.Id, 1.1 * BootstrapGuard.ListenTime, "the isolation");
        cluster.RunFor(1.09 * BootstrapGuard.ListenTime);
        Assert.NotNull(Leftover());
        cluster.RunFor(TimeSpan.FromSeconds(15));

        Assert.Null(cluster.Observer.Violation);
        Assert.Null(Leftover());

        void Submit(Change change) => cluster.Running.First()[ClusterMap.PlacementGroup].Session.Send(
            new Changes { Cluster = cluster.Observer.Map.Cluster, Changes_ = { change } }.ToByteArray(), CallKind.Command, _ => { });

        string? Leftover() => machine.Node.Disk.IdsWithData.FirstOrDefault(id =>
            cluster.Observer.Map.Groups.GetValueOrDefault(cluster.Observer.OwnerOf(id).Group)?.HasMember(machine.Id) == false);
    }

    [Fact]
    public void A_returning_group_waits_while_the_disk_is_replaced()
    {
        using var cluster = StartCluster();
        var node = cluster.Running.First(node => node.Held.Contains("entities-1"));
        var (group, state) = (node["entities-1"], node.States["entities-1"]);
        Tell(new Node.ReleaseGroup("entities-1", null), new Node.DetachDisk(), new Node.HoldGroup("entities-1", null));
        Assert.DoesNotContain(state.DiskUsers, role => role.IsRunning);

        Tell(new Node.AttachDisk(node.Stores));
        Assert.True(state.Disk.IsRunning);

        void Tell(params object[] messages)
        {
            foreach (var message in messages) group.Resolve().Tell(message, Akka.Actor.ActorRefs.Nobody);
            cluster.Driver.RunReady();
        }
    }

    private static PlacedCluster StartCluster()
    {
        var cluster = new PlacedCluster(1, new ClusterShape(Nodes: 6, Groups: 4, Protocol: ""), new SimulationSettings());
        foreach (var machine in cluster.Machines) cluster.Start(machine);
        cluster.Await("convergence", () => Convergence.Missing(cluster), TimeSpan.FromSeconds(30));
        return cluster;
    }
}
