using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>
/// A bug fails all timers or all answers of one entity, far beyond the limit of their parked list. A healthy entity of that group must
/// make progress meanwhile, and after the fix the runbook's retries must end the problem (X2).
/// </summary>
internal sealed class LastingBugs(SwarmRun run) : BankStep(run)
{
    private const string Broken = "broken";

    // Shortens the backoff of effects.
    private static readonly TimeSpan SkipPerPoll = TimeSpan.FromSeconds(1);

    public override void Check()
    {
        var @operator = Run.Find<OutboxOperator>()!;
        @operator.AwaitQuiet();
        var healthy = Random.Next(2) == 0 ? Neighbor() : null;
        if (healthy is not null) Submit(healthy, count: 1, periods: 12, Bug.None);
        Submit(Broken, count: Random.Next(25, 40), periods: 2, Random.Pick(Bug.InTimers, Bug.InAnswers));
        Run.RunFor(TimeSpan.FromSeconds(3));
        Cluster.Faults.Count("lasting bug");
        if (healthy is not null)
            Run.Await("progress", () =>
            {
                Cluster.SkippedTime += SkipPerPoll;
                return Bank.State.Entity<Checking>(healthy).Query(new GetBooks()).Scheduled == 0 ? null
                    : $"the healthy entity {healthy} waits for the parked work of another";
            });
        Submit(Broken, count: 0, periods: 0, Bug.None);
        @operator.AwaitQuiet();
    }

    private string Neighbor()
    {
        var groups = Map.Sets[Checking.Name].Count;
        return Enumerable.Range(0, int.MaxValue).Select(number => $"h{number}")
            .First(id => PaxosEntities.GroupIndexOf(id, groups) == PaxosEntities.GroupIndexOf(Broken, groups));
    }

    private void Submit(string entity, int count, int periods, Bug bug)
    {
        Order order = new(Checking.Name, entity, new Subscribe(Ledger.NextId(), count, periods, bug));
        Ledger.Submit(order);
        Run.Await("progress", () => Ledger.Unanswered.Contains(order) ? $"{order} has no answer" : null);
    }
}
