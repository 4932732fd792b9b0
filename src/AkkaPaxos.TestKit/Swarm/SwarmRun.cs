using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.Typed;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>
/// The driver of the swarm. It runs the <see cref="Step"/>s of a seed's features together on one placed cluster, because most faults lie
/// where two features meet. The first violation ends the run.
/// </summary>
internal sealed class SwarmRun : IDisposable
{
    /// <summary>
    /// How long a cluster without faults may take for anything. A creation that a fault has stalled is abandoned only after 30 s, and a
    /// node whose replica has failed gets no groups for a while.
    /// </summary>
    public static readonly TimeSpan TimeToSettle = TimeSpan.FromSeconds(90) + FaultWatch.ProgressTimeout;

    // Deployments take much longer than a storm, and need less traffic.
    private const int CalmFactor = 5;

    private readonly List<Step> _steps = [];
    private bool _isChecking;

    public SwarmRun(SwarmCase @case)
    {
        Case = @case;
        Random = PlacedCluster.RandomFor(@case.Seed, "case");
        Features = @case.Profile.Draw(@case.Seed, @case.Without);
        Cluster = new ClusterDraw(this).Create();
        if (Has(Feature.Bank))
        {
            var tiny = OutboxLimits.Default with { Backlog = Random.Pick(2, 4), ParkedBytes = 300 };
            Bank = new(Cluster, Has(Feature.TinyLimits) ? tiny : OutboxLimits.Default, @case.Flaw);
            Ledger = new(Cluster, Bank);
            FirstRelease = new(Bank, Has(Feature.Versions) ? 1 : 2);
        }
        foreach (var feature in Features)
            if (feature.Create is { } create) _steps.Add(create(this));
    }

    public SwarmCase Case { get; }

    public IReadOnlyList<Feature> Features { get; }

    /// <summary>The chance of the cluster's shape, its faults and its orchestrator.</summary>
    public Random Random { get; }

    public PlacedCluster Cluster { get; }

    /// <summary>Null without that feature, as are the ledger and the first release.</summary>
    public Bank? Bank { get; }

    public Ledger? Ledger { get; }

    public BankRelease? FirstRelease { get; }

    public IReadOnlyList<Step> Steps => _steps;

    /// <summary>Whether a storm has taken more disks of a group than it tolerates. The group must stay safe, but need not serve.</summary>
    public bool HasLostGroup => Find<Storm>()?.HasDestroyedGroup == true;

    public bool Has(Feature feature) => Features.Contains(feature);

    public T? Find<T>() where T : Step => _steps.OfType<T>().FirstOrDefault();

    public void Execute()
    {
        try
        {
            Bank?.Serve();
            _steps.ForEach(step => step.Install());
            _steps.ForEach(step => step.Begin());
            _steps.ForEach(step => step.Act());
            _isChecking = true;
            foreach (var step in _steps.Where(step => step is not BankStep || !HasLostGroup)) step.Check();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (e is not EndedException) Cluster.Observer.Violated("failure", $"{e}");
        }
    }

    public void Dispose()
    {
        Cluster.Dispose();
        Bank?.Dispose();
    }

    /// <summary>Repeats an action in the background until the checks begin.</summary>
    /// <param name="mean">The mean time between two during a storm. It is longer otherwise.</param>
    /// <param name="random">Draws the times.</param>
    /// <param name="action">The action.</param>
    public void Every(TimeSpan mean, Random random, Action action)
    {
        Cluster.Faults.After(2 * mean * random.NextDouble(), () =>
        {
            if (_isChecking) return;
            var slowdown = Find<Storm>() is { IsRaging: true } ? 1 : Has(Feature.LongLife) ? CalmFactor * CalmFactor : CalmFactor;
            if (random.Next(slowdown) == 0) action();
            Every(mean, random, action);
        });
    }

    // These end the run at the first violation, so that no step has to look for one.

    public void RunFor(TimeSpan time)
    {
        Cluster.RunFor(time);
        EndIfViolated();
    }

    /// <summary>Runs until something that must happen has happened.</summary>
    /// <param name="invariant">The name of the violation if it does not.</param>
    /// <param name="missing">Returns what is missing, or null.</param>
    /// <param name="timeout">Null for <see cref="TimeToSettle"/>.</param>
    public void Await(string invariant, Func<string?> missing, TimeSpan? timeout = null)
    {
        Cluster.Await(invariant, missing, timeout ?? TimeToSettle);
        EndIfViolated();
    }

    /// <param name="invariant">The name of the check.</param>
    /// <param name="problem">How it is violated; null if it holds.</param>
    public void Require(string invariant, string? problem)
    {
        Cluster.Observer.Check(invariant, problem is null, () => problem!);
        EndIfViolated();
    }

    /// <summary>Ends the run without the remaining phases.</summary>
    public void End()
    {
        _isChecking = true;
        throw new EndedException();
    }

    private void EndIfViolated()
    {
        if (Cluster.Observer.Violation is not null) End();
    }

    private sealed class EndedException : Exception;
}
