using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Placed;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>A rollout that does not continue.</summary>
/// <param name="Machine">The machine that does not get ready.</param>
/// <param name="Reason">Its health check.</param>
internal sealed record Stall(Machine Machine, string Reason)
{
    public bool Names(string text) => Reason.Contains(text, StringComparison.Ordinal);

    public override string ToString() => $"{Machine} is not ready: {Reason}";
}

/// <summary>
/// Deploys a cluster with default settings, and knows only its <see cref="Placed.Fleet"/>. No group loses its majority, no second state
/// serves, and a rollout either finishes, or stalls with its reason in the health check.
/// </summary>
internal sealed class Orchestrator : Step
{
    /// <summary>The check that the disks which are left have a majority of every group.</summary>
    public const string KeepsMajority = "majority";

    private const int MaxNodes = 10;

    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan JustifiedStall = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan QuickStop = TimeSpan.FromSeconds(10);

    public Orchestrator(SwarmRun run) : base(run)
    {
        Fleet = new(Cluster, Random);
        Release = run.FirstRelease;
        Deployments =
        [
            ("rolling restart", RestartAll), ("replacement", ReplaceAll), ("replacement", ReplaceAll), ("scaling in", ScaleIn),
            ("scaling in", ScaleIn), ("full stop", StopAll),
        ];
    }

    public Fleet Fleet { get; }

    public List<Machine> Members => Fleet.Members;

    /// <summary>What it may do next. Each ends with one release on all machines.</summary>
    public List<(string Name, Action Deploy)> Deployments { get; }

    /// <summary>What the machines get that it starts; null without the bank.</summary>
    public BankRelease? Release { get; set; }

    /// <summary>Whether the rules allow a stall. Any other one is a violation.</summary>
    public Func<Stall, bool> IsJustified { get; set; } = _ => false;

    /// <summary>Whether it has ever removed a machine that no new one has replaced.</summary>
    public bool HasScaledIn { get; private set; }

    public int MinNodes => Math.Max(Cluster.Shape.Replicas, Cluster.Shape.PlacementReplicas);

    /// <summary>Whether enough unused machines are left to replace all members, and for what may follow.</summary>
    public bool HasNewDisks => Fleet.Unused >= Members.Count + 2 * MinNodes + 2;

    private Random Random => Run.Random;

    private bool HasAllVoters => Map.Groups.Values.All(group => !group.Voters.Any(node => Cluster[node].IsDead));

    private Storm? ComingStorm => Run.Find<Storm>() is { HasStruck: false } storm ? storm : null;

    public override void Install()
    {
        Cluster.Faults.Count(Feature.Orchestrator.Name);
        Cluster.MayBootstrap = false;
        Cluster.Site.Seeds = [];
        var size = Random.Next(Release is null ? 4 : 20) == 0 ? MaxNodes : MinNodes + Random.Next(3);
        var first = Fleet.Add(null, Release);
        Run.RunFor(TimeSpan.FromSeconds(3 * Random.NextDouble()));
        first.Process!.RequestBootstrap();
        while (Members.Count < size) Fleet.Add(null, Release);
        AwaitReady(Members);
    }

    public override void Act()
    {
        Run.RunFor(TimeSpan.FromSeconds(5 * Random.NextDouble()));
        for (var left = Release is null ? Random.Next(2, 4) : Random.Pick(1, 1, 2); left > 0; left--) Deploy();
        if (ComingStorm is { } storm) Weather(storm);
    }

    /// <summary>Carries out one of the <see cref="Deployments"/>.</summary>
    public void Deploy()
    {
        var (name, deploy) = HasNewDisks ? Random.Pick(Deployments) : Deployments[0];
        Cluster.Note($"the orchestrator begins: {name}");
        Cluster.Faults.Count(name);
        deploy();
        AwaitReady(Members);
    }

    // ---- rollouts ----

    /// <summary>Restarts machines one by one with their disks and the <see cref="Release"/>.</summary>
    /// <returns>Null if the rollout has finished.</returns>
    public Stall? TryRestart(IReadOnlyList<Machine> machines)
    {
        var keepsAddresses = Random.Next(2) == 0;
        foreach (var machine in machines.Where(Members.Contains))
        {
            Restart(machine, keepsAddresses);
            if ((AwaitReady([machine]) ?? WeatherPerhaps()) is { } stall) return stall;
        }
        return null;
    }

    /// <summary>Replaces machines by empty ones with the <see cref="Release"/>, and discards their disks.</summary>
    /// <returns>Null if the rollout has finished.</returns>
    public Stall? TryReplace(IReadOnlyList<Machine> old)
    {
        // Without a surge, the only copy of a group may have nowhere to go.
        var surge = Members.Count >= MaxNodes ? 3 : Cluster.Shape.Replicas == 1 ? 1 : Random.Next(2);
        if (old.Count == Members.Count && Members.Count < MaxNodes && Random.Next(3) == 0) surge = old.Count; // blue-green
        // One node at a time may also be switched off, which leaves everything to the readiness of the node that was started last.
        var mayKill = Cluster.Shape.Replicas >= 3 && (surge == 1 || (surge == 0 && HasAllVoters));
        var grace = mayKill && Random.Next(2) == 0 ? TimeSpan.Zero : Fleet.GracePeriod;
        Cluster.Faults.Count($"surge of {surge}");
        Stall? stall = null;
        foreach (var batch in old.OrderBy(_ => Random.Next()).Where(Members.Contains).Chunk(Math.Max(surge, 1)))
        {
            if (surge == 0) Remove(batch, grace, waits: true);
            var added = Array.ConvertAll(batch, machine => Fleet.Add(Cluster.Shape.ZoneOf(machine.Id), Release));
            if (Random.Next(4) == 0) CrashSoon(added[0]);
            if ((stall = AwaitReady(added)) is not null) break;
            if (surge > 0) Remove(batch, grace, waits: Random.Next(2) == 0);
            if ((stall = WeatherPerhaps()) is not null) break;
        }
        AwaitExits();
        return stall;
    }

    /// <summary>Restarts a machine with its disk and the <see cref="Release"/>, and does not wait until it is ready.</summary>
    public void Restart(Machine machine, bool keepsAddress)
    {
        Fleet.Terminate(machine, Fleet.GracePeriod);
        RunUntil(() => machine.Process is null);
        machine.Service = Release;
        Fleet.Start(machine, keepsAddress);
    }

    /// <summary>Removes machines, newest first, until a number is left.</summary>
    public void ScaleTo(int size)
    {
        HasScaledIn |= Members.Count > size;
        while (Members.Count > size && Removable() is [.., var newest]) Remove([newest], Fleet.GracePeriod, waits: true);
    }

    /// <param name="machines">They must all be ready at once.</param>
    /// <param name="isJustified">Null for <see cref="IsJustified"/>.</param>
    /// <returns>Null if they are ready.</returns>
    public Stall? AwaitReady(IReadOnlyList<Machine> machines, Func<Stall, bool>? isJustified = null)
    {
        isJustified ??= IsJustified;
        var timeout = Run.Find<Storm>() is { HasStruck: true } ? SwarmRun.TimeToSettle : StallTimeout;
        var (began, justifiedSince) = (Cluster.Now, Cluster.Now);
        Stall? stall = null;
        RunUntil(() =>
        {
            List<Stall> stalls = [.. from machine in machines let why = Fleet.WhyNotReady(machine) where why is not null
                                     select new Stall(machine, why)];
            var justified = stalls.Find(each => isJustified(each));
            if (justified is null) justifiedSince = Cluster.Now;
            stall = justified ?? stalls.FirstOrDefault();
            return stall is null || Cluster.Now - justifiedSince >= JustifiedStall || Cluster.Now - began >= timeout;
        });
        Run.Require("rollout", stall is null || isJustified(stall) ? null : $"after {timeout.TotalSeconds} s, {stall}");
        if (stall is not null) Cluster.Note($"the rollout stalls: {stall}");
        return stall;
    }

    // ---- deployments of the same release ----

    private void RestartAll()
    {
        var mustStay = Cluster.Shape.Replicas >= 3 && ComingStorm is null && !Run.Has(Feature.Regroupings) && IsAtRest()
            && Map.Nodes.Values.All(node => node.Standing != NodeStanding.Extra);
        var before = Map;
        TryRestart([.. Members]);
        if (!mustStay) return;
        var moved = Map.Groups.Values.FirstOrDefault(group => !group.Target.SetEquals(before.Groups[group.Name].Target));
        Run.Require("no moves", moved is null ? null : $"a rolling restart has moved group {moved.Name}");
    }

    private void ReplaceAll() => TryReplace([.. Members]);

    private void ScaleIn()
    {
        HasScaledIn = true;
        while (Members.Count < MinNodes + 2) Fleet.Add(null, Release);
        AwaitReady(Members);
        Run.RunFor(TimeSpan.FromSeconds(10 * Random.NextDouble()));
        var pause = TimeSpan.FromSeconds(Random.Next(3) switch { 0 => 0, 1 => 0.2, _ => 10 });
        for (var left = Random.Next(2, Members.Count - MinNodes + 1); left > 0; left--)
        {
            Remove([Random.Pick(Removable())], Fleet.GracePeriod, waits: false);
            if (pause > TimeSpan.Zero) Run.RunFor(pause * Random.NextDouble());
        }
        AwaitExits();
    }

    private void StopAll()
    {
        var began = Cluster.Now;
        foreach (var machine in Members)
            Cluster.Faults.After(TimeSpan.FromMilliseconds(Random.Next(300)), () => Fleet.Terminate(machine, Fleet.GracePeriod));
        RunUntil(() => !Cluster.Running.Any());
        var elapsed = Cluster.Now - began;
        Run.Require("quick stop", elapsed < QuickStop ? null : $"a full stop took {elapsed.TotalSeconds} s");
        var (keepsAddresses, isOrdered) = (Random.Next(2) == 0, Random.Next(2) == 0);
        Cluster.Faults.Count(isOrdered ? "ordered start" : "parallel start");
        foreach (var machine in Members)
        {
            Fleet.Start(machine, keepsAddresses);
            // The operator follows the advice.
            if (isOrdered) isOrdered = AwaitReady([machine], stall => stall.Names("podManagementPolicy: Parallel")) is null;
        }
    }

    // ---- their steps ----

    private Stall? WeatherPerhaps() => ComingStorm is { } storm && Random.Next(4) == 0 ? Weather(storm) : null;

    // No rule protects a disk that is discarded while others fail, so the orchestrator waits. It then replaces the dead machines.
    private Stall? Weather(Storm storm)
    {
        AwaitExits();
        storm.Strike(delay: TimeSpan.Zero);
        if (Run.HasLostGroup) Run.End();
        foreach (var dead in Members.FindAll(machine => machine.IsDead))
        {
            Members.Remove(dead);
            Cluster.AkkaCluster.Remove(dead);
            Fleet.Add(Cluster.Shape.ZoneOf(dead.Id), Release);
        }
        var stall = AwaitReady(Members, each => IsExpected(each) || NamesSplit(each));
        if (stall is not null && NamesSplit(stall))
        {
            Cluster.AkkaCluster.Merge();
            stall = AwaitReady(Members, IsExpected);
        }
        if (stall is not null && NamesLostGroup(stall)) Run.End();
        return stall;

        bool IsExpected(Stall each) => IsJustified(each) || NamesLostGroup(each);
    }

    // Without seed nodes, only the Akka cluster shows a node without a map where it belongs.
    private static bool NamesSplit(Stall stall) => stall.Names("end the split of its Akka cluster");

    // A group without data is created again only if its voters were replaced. One that is merely gone may have the first write.
    private bool NamesLostGroup(Stall stall) => Map.Groups.Values.Any(group => Observer.IsDisposable(group.Name)
        && stall.Names($"group {group.Name} has no majority")
        && group.Voters.Any(node => Cluster[node].IsDead && Map.Nodes[node].Standing != NodeStanding.Replaced));

    // The orchestrator keeps a node in every zone.
    private List<Machine> Removable() =>
        Members.FindAll(one => Members.Exists(other => other != one && Cluster.Shape.ZoneOf(other.Id) == Cluster.Shape.ZoneOf(one.Id)));

    private void Remove(IReadOnlyList<Machine> machines, TimeSpan grace, bool waits)
    {
        foreach (var machine in machines) Fleet.Remove(machine, grace, () => CheckMajorities(machine));
        if (waits) RunUntil(() => machines.All(machine => machine.IsDead));
        else if (grace == TimeSpan.Zero) Run.RunFor(TimeSpan.Zero);
    }

    private void CheckMajorities(Machine discarded)
    {
        foreach (var group in Map.Groups.Keys.Where(group => !Observer.IsDisposable(group)))
            if (Observer.LogOf(group)?.Members is { } members)
                Observer.Check(KeepsMajority, members.IsKeptBy(members.Voters.Where(node => !Cluster[node].IsDead).ToHashSet()),
                    () => $"group {group} has lost its majority with {discarded}; its voters are {string.Join(' ', members.Voters)}");
    }

    private void CrashSoon(Machine machine)
    {
        Run.RunFor(TimeSpan.FromSeconds(3 * Random.NextDouble()));
        Cluster.Restart(machine, TimeSpan.Zero);
    }

    // No voter is missing, and the balancing has had time to begin another move.
    private bool IsAtRest()
    {
        var version = Map.Version;
        Run.RunFor(TimeSpan.FromSeconds(5));
        return Map.Version == version && HasAllVoters && !Map.Groups.Values.Any(group => group.IsMoving);
    }

    private void AwaitExits() => RunUntil(() => Cluster.Running.All(node => Members.Contains(node.Machine)));

    private void RunUntil(Func<bool> isDone)
    {
        while (!isDone()) Run.RunFor(TimeSpan.FromMilliseconds(Random.Next(50, 400)));
    }
}
