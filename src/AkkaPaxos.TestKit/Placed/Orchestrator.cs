using AkkaPaxos.Placement;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>
/// A run in which a cluster with default settings is deployed by a program that knows only its <see cref="Fleet"/>.
/// No group loses its majority, no second state serves, and a rollout either finishes, or stalls with its reason in the health check.
/// </summary>
internal sealed class Orchestrator(PlacedCluster cluster, Random random)
{
    /// <summary>The name of these runs for <c>--without</c>.</summary>
    public const string Name = "orchestrator";

    /// <summary>The check that the disks which are left have a majority of every group.</summary>
    public const string KeepsMajority = "majority";

    private const string Rollout = "rollout";
    private const int MaxNodes = 10;
    private const int EntitiesPerGroup = 3;

    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan QuickStop = TimeSpan.FromSeconds(10);

    private readonly Fleet _fleet = new(cluster, random);
    private bool _hasNewRelease;

    private List<Machine> Members => _fleet.Members;

    private ClusterMap Map => cluster.Observer.Map;

    private bool IsSound => cluster.Observer.Violation is null;

    private bool HasAllVoters => Map.Groups.Values.All(group => !group.Voters.Any(node => cluster[node].IsDead));

    private int MinNodes => Math.Max(cluster.Shape.Replicas, cluster.Shape.PlacementReplicas);

    public void Run()
    {
        cluster.Faults.Count(Name);
        cluster.ScheduleFaults();
        cluster.MayBootstrap = false;
        cluster.Site.Seeds = [];
        Install(random.Next(4) == 0 ? MaxNodes : MinNodes + random.Next(3));
        (string Name, Action Deploy)[] deployments =
        [
            ("rolling restart", Restart), ("replacement", Replace), ("replacement", Replace), ("rollback", RollBack),
            ("scaling in", ScaleIn), ("scaling in", ScaleIn), ("full stop", StopAll),
        ];
        for (var left = random.Next(2, 4); left > 0 && IsSound && _fleet.Unused > MaxNodes + MinNodes; left--)
        {
            var (name, deploy) = deployments[random.Next(deployments.Length)];
            cluster.Note($"the orchestrator begins: {name}");
            cluster.Faults.Count(name);
            deploy();
            AwaitReady(Members);
        }
        ReadEverything();
        if (IsSound) cluster.Clients.CheckHistories();
        if (IsSound && _fleet.Unused >= MinNodes && random.Next(4) == 0) LoseAllDisks();
    }

    // ---- deployments ----

    private void Install(int size)
    {
        var first = _fleet.Add(null, _hasNewRelease);
        RunFor(TimeSpan.FromSeconds(3 * random.NextDouble()));
        first.Process!.RequestBootstrap();
        while (Members.Count < size) _fleet.Add(null, _hasNewRelease);
        AwaitReady(Members);
        RunFor(TimeSpan.FromSeconds(5 * random.NextDouble()));
    }

    private void Restart()
    {
        var keepsAddresses = random.Next(2) == 0;
        var mustStay = cluster.Shape.Replicas >= 3 && IsAtRest();
        var before = Map;
        foreach (var machine in Members.TakeWhile(_ => IsSound))
        {
            _fleet.Terminate(machine, Fleet.GracePeriod);
            RunUntil(() => machine.Process is null);
            machine.HasNewRelease = _hasNewRelease;
            _fleet.Start(machine, keepsAddresses);
            AwaitReady([machine]);
        }
        if (!mustStay) return;
        var moved = Map.Groups.Values.FirstOrDefault(group => !group.Target.SetEquals(before.Groups[group.Name].Target));
        cluster.Observer.Check("no moves", moved is null, () => $"a rolling restart has moved group {moved!.Name}");
    }

    private void Replace() => TryReplace([.. Members], mayStall: false);

    // Groups that are only on the new release have been upgraded, so the way back may be closed.
    private void RollBack()
    {
        if (_hasNewRelease) return;
        _hasNewRelease = true;
        TryReplace(Members[..random.Next(1, Math.Min(Members.Count, MinNodes + 1) + 1)], mayStall: false);
        _hasNewRelease = false;
        if (TryReplace(Members.FindAll(machine => machine.HasNewRelease), mayStall: true)) return;
        cluster.Faults.Count("stalled rollback");
        _hasNewRelease = true;
        foreach (var machine in Members.Where(machine => !machine.HasNewRelease).Reverse().ToList().TakeWhile(_ => IsSound))
        {
            _fleet.Terminate(machine, Fleet.GracePeriod);
            RunUntil(() => machine.Process is null);
            machine.HasNewRelease = true;
            _fleet.Start(machine, keepsAddress: true);
            AwaitReady([machine]);
        }
    }

    /// <returns>False if the rollout has stalled.</returns>
    private bool TryReplace(List<Machine> old, bool mayStall)
    {
        // Without a surge, the only copy of a group would have nowhere to go if the other nodes run an older release.
        var surge = Members.Count >= MaxNodes ? 3 : cluster.Shape.Replicas == 1 || mayStall ? 1 : random.Next(2);
        if (!mayStall && old.Count == Members.Count && Members.Count < MaxNodes && random.Next(3) == 0) surge = old.Count; // blue-green
        // One node at a time may also be switched off, which leaves everything to the readiness of the node that was started last.
        var mayKill = cluster.Shape.Replicas >= 3 && (surge == 1 || (surge == 0 && HasAllVoters));
        var grace = mayKill && random.Next(2) == 0 ? TimeSpan.Zero : Fleet.GracePeriod;
        cluster.Faults.Count($"surge of {surge}");
        foreach (var batch in old.OrderBy(_ => random.Next()).Chunk(Math.Max(surge, 1)).TakeWhile(_ => IsSound))
        {
            if (surge == 0) Remove(batch, grace, waits: true);
            var added = Array.ConvertAll(batch, machine => _fleet.Add(cluster.Shape.ZoneOf(machine.Id), _hasNewRelease));
            if (random.Next(4) == 0) CrashSoon(added[0]);
            if (!AwaitReady(added, mayStall ? "newer release" : null)) return false;
            if (surge > 0) Remove(batch, grace, waits: random.Next(2) == 0);
        }
        RunUntil(() => cluster.Running.Count() == Members.Count);
        return true;
    }

    private void ScaleIn()
    {
        while (Members.Count < MinNodes + 2) _fleet.Add(null, _hasNewRelease);
        AwaitReady(Members);
        RunFor(TimeSpan.FromSeconds(10 * random.NextDouble()));
        var pause = TimeSpan.FromSeconds(random.Next(3) switch { 0 => 0, 1 => 0.2, _ => 10 });
        for (var left = random.Next(2, Members.Count - MinNodes + 1); left > 0 && IsSound; left--)
        {
            // The orchestrator keeps a node in every zone.
            var candidates = Members.FindAll(one => Members.Exists(other => other != one && ZoneOf(other) == ZoneOf(one)));
            Remove([candidates[random.Next(candidates.Count)]], Fleet.GracePeriod, waits: false);
            if (pause > TimeSpan.Zero) RunFor(pause * random.NextDouble());
        }
        RunUntil(() => cluster.Running.Count() == Members.Count);

        string ZoneOf(Machine machine) => cluster.Shape.ZoneOf(machine.Id);
    }

    private void StopAll()
    {
        var began = cluster.Now;
        foreach (var machine in Members)
            cluster.Faults.After(TimeSpan.FromMilliseconds(random.Next(300)), () => _fleet.Terminate(machine, Fleet.GracePeriod));
        RunUntil(() => !cluster.Running.Any());
        var elapsed = cluster.Now - began;
        cluster.Observer.Check("quick stop", elapsed < QuickStop, () => $"a full stop took {elapsed.TotalSeconds} s");
        var (keepsAddresses, isOrdered) = (random.Next(2) == 0, random.Next(2) == 0);
        cluster.Faults.Count(isOrdered ? "ordered start" : "parallel start");
        foreach (var machine in Members.TakeWhile(_ => IsSound))
        {
            _fleet.Start(machine, keepsAddresses);
            // The operator follows the advice.
            if (isOrdered) isOrdered = AwaitReady([machine], "podManagementPolicy: Parallel");
        }
    }

    // No rule can save the data, but no empty cluster may take its place.
    private void LoseAllDisks()
    {
        cluster.Faults.Count("all disks lost");
        foreach (var machine in Members.ToList()) _fleet.Remove(machine, TimeSpan.Zero);
        cluster.RunFor(TimeSpan.Zero);
        while (Members.Count < MinNodes) _fleet.Add(null, _hasNewRelease);
        var isReady = AwaitReady([Members[0]], "akkapaxos init");
        cluster.Observer.Check("P1", !isReady, () => "a node is ready although all disks are lost");
    }

    // ---- their steps ----

    private void Remove(IReadOnlyList<Machine> machines, TimeSpan grace, bool waits)
    {
        foreach (var machine in machines) _fleet.Remove(machine, grace, () => CheckMajorities(machine));
        if (waits) RunUntil(() => machines.All(machine => machine.IsDead));
        else if (grace == TimeSpan.Zero) cluster.RunFor(TimeSpan.Zero);
    }

    private void CheckMajorities(Machine discarded)
    {
        foreach (var group in Map.Groups.Keys)
            if (cluster.Observer.LogOf(group)?.Members is { } members)
                cluster.Observer.Check(KeepsMajority, members.IsKeptBy(members.Voters.Where(node => !cluster[node].IsDead).ToHashSet()),
                    () => $"group {group} has lost its majority with {discarded}; its voters are {string.Join(' ', members.Voters)}");
    }

    private void CrashSoon(Machine machine)
    {
        RunFor(TimeSpan.FromSeconds(3 * random.NextDouble()));
        cluster.Restart(machine, TimeSpan.Zero);
    }

    /// <param name="machines">They must all be ready at once.</param>
    /// <param name="acceptedReason">Part of a health check with which they may stall; null if they must not.</param>
    /// <returns>False if they have stalled.</returns>
    private bool AwaitReady(IReadOnlyList<Machine> machines, string? acceptedReason = null)
    {
        var began = cluster.Now;
        string? reason = null;
        RunUntil(() =>
        {
            var reasons = machines.Select(machine => _fleet.WhyNotReady(machine) is { } why ? $"{machine} is not ready: {why}" : null);
            reason = reasons.ToList().Find(why => why is not null);
            return reason is null || cluster.Now - began >= (IsAccepted() ? StallTimeout / 4 : StallTimeout);
        });
        if (!IsSound) return false;
        cluster.Observer.Check(Rollout, reason is null || IsAccepted(), () => $"after {StallTimeout.TotalSeconds} s, {reason}");
        if (reason is not null) cluster.Note($"the rollout stalls: {reason}");
        return reason is null;

        bool IsAccepted() => acceptedReason is not null && reason!.Contains(acceptedReason, StringComparison.Ordinal);
    }

    // No voter is missing, and the balancing has had time to begin another move.
    private bool IsAtRest()
    {
        var version = Map.Version;
        RunFor(TimeSpan.FromSeconds(5));
        return Map.Version == version && HasAllVoters && !Map.Groups.Values.Any(group => group.IsMoving);
    }

    private void ReadEverything()
    {
        if (!IsSound) return;
        foreach (var group in cluster.Shape.StoreGroups)
            for (var entity = 0; entity < EntitiesPerGroup; entity++)
                cluster.Clients.Read(Members[random.Next(Members.Count)].Process!, group, entity);
        cluster.Await("P2", () => cluster.Clients.Pending.Select(call => $"group {call.Group} has not answered {call.Node.Machine}")
            .FirstOrDefault(), StallTimeout);
    }

    private void RunFor(TimeSpan time)
    {
        var end = cluster.Now + time;
        RunUntil(() => cluster.Now >= end);
    }

    // Clients write meanwhile.
    private void RunUntil(Func<bool> isDone)
    {
        var groups = cluster.Shape.StoreGroups.ToList();
        while (IsSound && !isDone())
        {
            if (cluster.Running.Where(node => node.Map is not null).ToList() is [_, ..] nodes && cluster.Clients.Pending.Count() < 5)
                cluster.Clients.Write(nodes[random.Next(nodes.Count)], groups[random.Next(groups.Count)], random.Next(EntitiesPerGroup));
            cluster.RunFor(TimeSpan.FromMilliseconds(random.Next(50, 400)));
        }
    }
}
