using AkkaPaxos.TestKit.Placed;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>One period with a random subset of all faults. With an <see cref="Orchestrator"/> it may interrupt a rollout.</summary>
internal sealed class Storm(SwarmRun run) : Step(run)
{
    public PlacementFaults Faults { get; } = new(run.Cluster);

    public TimeSpan Time { get; } = run.Case.Time ?? TimeSpan.FromSeconds(15);

    public bool IsRaging { get; private set; }

    public bool HasStruck { get; private set; }

    /// <inheritdoc cref="SwarmRun.HasLostGroup"/>
    public bool HasDestroyedGroup { get; private set; }

    // One run in four has faults during the bootstrap.
    public override void Act()
    {
        if (!HasStruck) Strike(delay: Run.Random.Next(4) == 0 ? TimeSpan.Zero : Time / 5);
    }

    public void Strike(TimeSpan delay)
    {
        HasStruck = IsRaging = true;
        // The observer's verdict is too cautious for the disks that an orchestrator has discarded.
        Observer.Destroyed.Clear();
        Cluster.Faults.After(delay, () => Faults.Begin(Run.Random));
        Run.RunFor(Time);
        IsRaging = false;
        Faults.End();
        HasDestroyedGroup = Observer.Destroyed.Count > 0;
        if (HasDestroyedGroup) Cluster.Faults.Count("lost group");
        if (Run.Bank is null) return;
        // A clock that had jumped ahead has taken the logs' time with it, which would delay the timers.
        foreach (var machine in Cluster.Machines) machine.Node.ClockOffset = TimeSpan.Zero;
        if (Cluster.Faults.Counts.ContainsKey("clock-jump")) Cluster.SkippedTime += TimeSpan.FromHours(1);
    }
}
