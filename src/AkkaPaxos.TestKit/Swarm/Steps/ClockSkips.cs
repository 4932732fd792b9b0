namespace AkkaPaxos.TestKit.Swarm;

/// <summary>All clocks jump ahead by months now and then, which no accepted work may notice (X2).</summary>
internal sealed class ClockSkips(SwarmRun run) : BankStep(run)
{
    public override void Begin() =>
        Run.Every(TimeSpan.FromSeconds(4), Random, () => Cluster.SkippedTime += TimeSpan.FromDays(Random.Next(31, 180)));
}
