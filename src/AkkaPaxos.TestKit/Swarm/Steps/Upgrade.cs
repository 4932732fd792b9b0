namespace AkkaPaxos.TestKit.Swarm;

/// <summary>Without an orchestrator, each machine restarts with version 2 at some moment of the <see cref="Storm"/>.</summary>
internal sealed class Upgrade(SwarmRun run) : BankStep(run)
{
    /// <summary>A group that has been used, and is below a version; null if there is none.</summary>
    public static string? FindOutdatedGroup(Bank bank, int version) =>
        bank.Groups.Find(group => group.Replica.At is { Slot: > 0 } at && at.Version < version) is { } outdated
            ? $"group {outdated.Name} has not been upgraded to version {version}" : null;

    public override void Begin()
    {
        var time = Run.Find<Storm>()!.Time;
        var start = time * (0.2 + (0.4 * Random.NextDouble()));
        foreach (var machine in Cluster.Machines)
            Cluster.Faults.After(start + (0.3 * time * Random.NextDouble()), () =>
            {
                Cluster.Note($"{machine} gets version 2");
                machine.Service = Run.FirstRelease! with { Version = 2 };
                if (machine.Process is not null) Cluster.Restart(machine, TimeSpan.Zero);
            });
    }

    public override void Check() => Run.Await("upgrade", () => Bank.WhyNotCreated ?? FindOutdatedGroup(Bank, version: 2));
}
