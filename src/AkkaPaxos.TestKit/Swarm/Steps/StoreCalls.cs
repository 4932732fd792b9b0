using AkkaPaxos.TestKit.Placed;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>Clients read and write the simulator's low-level store through any node, and its histories must be linearizable.</summary>
internal sealed class StoreCalls(SwarmRun run) : Step(run)
{
    private const int EntitiesPerGroup = 3;
    private const int MaxPendingPerGroup = 10;

    private static readonly TimeSpan TimeToAnswer = TimeSpan.FromSeconds(60);

    private readonly Random _random = PlacedCluster.RandomFor(run.Cluster.Seed, "clients");

    public override void Begin() => Run.Every(TimeSpan.FromMilliseconds(75), _random, Call);

    public override void Check()
    {
        AwaitAnswers();
        var nodes = Cluster.Running.ToList();
        foreach (var group in Cluster.Shape.StoreGroups)
            for (var entity = 0; entity < EntitiesPerGroup; entity++) Cluster.Clients.Read(_random.Pick(nodes), group, entity);
        AwaitAnswers();
        Cluster.Clients.CheckHistories();
    }

    // The state machine gets a quarter of the calls. The last entity groups get few, so that idle groups move too.
    private void Call()
    {
        var group = _random.Next(4) == 0 ? Cluster.Shape.StoreGroups.Last()
            : Cluster.Shape.Entities.GroupNames.ElementAt((int)(Cluster.Shape.Groups * Math.Pow(_random.NextDouble(), 3)));
        if (Cluster.Running.ToList() is not { Count: > 0 } nodes
            || Cluster.Clients.Pending.Count(call => call.Group == group) >= MaxPendingPerGroup) return;
        var (node, entity) = (_random.Pick(nodes), _random.Next(EntitiesPerGroup));
        if (_random.Next(3) == 0) Cluster.Clients.Read(node, group, entity);
        else Cluster.Clients.Write(node, group, entity);
    }

    // An orchestrator destroys no group, whatever the observer fears.
    private void AwaitAnswers() => Run.Await("P2", () => Cluster.Clients.Pending
        .Where(call => Run.Has(Feature.Orchestrator) || !Observer.Destroyed.Contains(call.Group))
        .Select(call => $"group {call.Group} has not answered {call.Node.Machine}").FirstOrDefault(), TimeToAnswer);
}
