using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Placed;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>
/// A team deploys releases that add, rename and omit types or raise the version, with canaries, and goes back at any point. If the
/// <see cref="Orchestrator"/> stalls, an operator does what the health check says, and that must end the stall.
/// </summary>
internal sealed class Rollouts : BankStep
{
    private const int MaxRunbooks = 3;

    private static readonly TimeSpan TimeToUpgrade = TimeSpan.FromSeconds(30);
    // The cluster learns of a type's first write within about a second.
    private static readonly TimeSpan TimeToNoticeData = TimeSpan.FromSeconds(3);

    private readonly Orchestrator _orchestrator;
    private readonly RolloutRules _rules;

    public Rollouts(SwarmRun run) : base(run)
    {
        _orchestrator = run.Find<Orchestrator>()!;
        _rules = new(Cluster, Bank, _orchestrator.Members) { HoldsUpgrades = run.Has(Feature.HeldUpgrades) };
        _orchestrator.IsJustified = _rules.Justifies;
        Aim(run.Has(Feature.Types) && (Random.Next(2) == 0 || FavorsDrops) ? Current.With(Card.Name) : Current);
        // Most deployments of a long life are cheap ones.
        if (run.Has(Feature.Versions) || run.Has(Feature.Types))
            _orchestrator.Deployments.AddRange(Enumerable.Repeat(("new release", (Action)Deploy), run.Has(Feature.LongLife) ? 2 : 18));
    }

    private BankRelease Current => _orchestrator.Release!;

    // An erasure must also find what a dropped type has left in the others.
    private bool FavorsDrops => Run.Has(Feature.Erasures);

    private List<Machine> Members => _orchestrator.Members;

    public override void Begin() => WriteFirstPerhaps();

    private void Deploy()
    {
        var size = Members.Count;
        var stall = RollForwardAndBack(Current, DrawRelease());
        // A rollback on kept disks has left a type's data without a node that runs it. The next rollout may not keep the disks.
        if (stall is null && _rules.Omitted(Current).Count > 0 && _orchestrator.HasNewDisks && Random.Next(2) == 0)
            stall = _orchestrator.TryReplace([.. Members]);
        for (var runbooks = 0; stall is not null || _rules.Omitted(Current).Count > 0; runbooks++)
        {
            Run.Require("runbook", runbooks < MaxRunbooks ? null : $"the operator has followed each health check, but {stall}");
            stall = stall is not null && _rules.IsAboutVersion(stall) ? RollForward() : ResolveOmittedTypes();
        }
        CheckService();
        // A crash in a rollout on new disks looks like a restart, so the last old node is awaited like one that was scaled in.
        if (_orchestrator.HasScaledIn || Run.Find<Storm>() is { HasStruck: true }) DrainRemovedNodes();
        if (_rules.HoldsUpgrades) FinalizeUpgrades();
        AwaitUpgrades();
        _rules.OnFinished(Current);
        _orchestrator.ScaleTo(size);
    }

    private BankRelease DrawRelease()
    {
        var next = Current;
        if (Run.Has(Feature.Versions) && next.Version < Bank.MaxVersion && (!Run.Has(Feature.Types) || Random.Next(2) == 0))
            next = next with { Version = next.Version + 1 };
        if (!Run.Has(Feature.Types) || (next != Current && Random.Next(2) == 0)) return next;
        var (present, absent) = (Bank.OptionalTypes.Where(next.Has).ToList(), Bank.OptionalTypes.Except(next.Types).ToList());
        var change = present is [] ? "added type" : absent is [] ? "omitted type"
            : Random.Pick("added type", "omitted type", "renamed type");
        Cluster.Faults.Count(change);
        if (change != "omitted type") next = next.With(Random.Pick(absent));
        return change == "added type" ? next : next.Without(Random.Pick(present));
    }

    private Stall? RollForwardAndBack(BankRelease previous, BankRelease next)
    {
        Aim(next);
        if (Random.Next(3) == 0)
        {
            Cluster.Faults.Count("canary");
            if (_orchestrator.AwaitReady([_orchestrator.Fleet.Add(null, next)]) is { } refused) return refused;
        }
        var goesBack = Random.Next(2) == 0;
        var left = goesBack ? Random.Pick(0, 1, 1, Random.Next(Members.Count)) : 0;
        if (Roll(left) is { } stall) return stall;
        WriteFirstPerhaps();
        if (!goesBack) return null;
        if (Random.Next(2) == 0) CheckService();
        Run.RunFor(TimeSpan.FromSeconds(5 * Random.NextDouble()));
        Cluster.Faults.Count(left == 0 ? "rollback from all nodes" : "rollback");
        Aim(previous);
        return Roll(left: 0);
    }

    private void Aim(BankRelease release)
    {
        Cluster.Note($"the team deploys {release}");
        _rules.OnDeploying(release);
        _orchestrator.Release = release;
    }

    /// <param name="left">The number of machines that keep their release.</param>
    private Stall? Roll(int left)
    {
        var old = Outdated().OrderBy(_ => Random.Next()).SkipLast(left).ToList();
        var keepsDisks = !_orchestrator.HasNewDisks || Random.Next(2) == 0;
        Cluster.Faults.Count(keepsDisks ? "rollout on kept disks" : "rollout on new disks");
        return keepsDisks ? _orchestrator.TryRestart(old) : _orchestrator.TryReplace(old);
    }

    private List<Machine> Outdated() => Members.FindAll(machine => !Current.Equals(machine.Service));

    // ---- runbooks ----

    private Stall? RollForward()
    {
        Cluster.Faults.Count("stall for a version");
        return Redeploy(Current with { Version = _rules.HighestAllowedVersion }) ?? _orchestrator.AwaitReady(Members);
    }

    private Stall? ResolveOmittedTypes()
    {
        var omitted = _rules.Omitted(Current);
        if (Random.Next(FavorsDrops ? 8 : 2) == 0)
        {
            Cluster.Faults.Count("restored type");
            return Redeploy(Current.With(omitted)) ?? _orchestrator.AwaitReady(Members);
        }
        // The manual allows the drop as soon as the rollout has stalled, or after one on kept disks.
        var mayBeRenamed = !Current.Types.All(Bank.IsCreated);
        var isRemoving = Members.Exists(machine => Current.Equals(machine.Service));
        if ((!isRemoving || (!mayBeRenamed && Random.Next(2) == 0)) && Redeploy(Current) is { } stall) return stall;
        omitted.ForEach(Drop);
        return Redeploy(Current) ?? _orchestrator.AwaitReady(Members);
    }

    // The machines that are not ready may have to wait for the others.
    private Stall? Redeploy(BankRelease release)
    {
        Aim(release);
        foreach (var stalled in Outdated().Where(machine => machine.IsNewcomer || _rules.MayStall(machine)))
            _orchestrator.Restart(stalled, keepsAddress: true);
        return _orchestrator.TryRestart(Outdated());
    }

    private void Drop(string type)
    {
        Cluster.Note($"the operator drops {type}");
        Cluster.Faults.Count("dropped type");
        Observer.Disposable.Add(type);
        Ledger.Forget(type);
        _rules.OnDeploying(Current);
        Complete("runbook", $"`placement drop {type}`", [], async node =>
        {
            var (state, map) = (node.Placement!, node.Node.Map!);
            var answers = state.Locations.Answers;
            Refuse(OperatorChanges.WhyInUse(map, map.Sets[type], answers, [.. state.Peers, .. answers.Values]));
            Refuse(await node.ChangeAsync(new() { Drop = type }).ConfigureAwait(false));
        });
        Run.Await("runbook", () => Bank.IsCreated(type) ? $"{type} is not dropped" : null);
    }

    // A node that has left without a successor might return with the old release, so the upgrade waits until it is drained.
    private void DrainRemovedNodes()
    {
        foreach (var removed in Map.Nodes.Values.Where(node => Cluster[node.Id].IsDead && !node.IsDraining))
            if (Upgrade.FindOutdatedGroup(Bank, Current.Version) is not null)
                Complete("runbook", $"`placement drain {removed.Id}`", [], async node =>
                {
                    if (Map.Nodes.ContainsKey(removed.Id))
                        Refuse(await node.ChangeAsync(new() { Drain = removed.Id.Value }).ConfigureAwait(false));
                });
    }

    // One group goes first, as a canary.
    private void FinalizeUpgrades()
    {
        if (Upgrade.FindOutdatedGroup(Bank, Current.Version) is not null && !Run.Has(Feature.Regroupings) && Random.Next(2) == 0)
        {
            Cluster.Faults.Count("finalized group");
            var canary = Random.Pick(Bank.GroupsOf(Checking.Name));
            Finalize(Checking.Name, canary.Name);
            Run.Await("upgrade", () => canary.Replica.At.Version < Current.Version ? $"group {canary.Name} has not been upgraded" : null);
            CheckService();
        }
        foreach (var type in Current.Types.Where(Bank.IsCreated).OrderBy(_ => Random.Next()).ToList())
        {
            Finalize(type, group: "");
            Run.RunFor(TimeSpan.FromSeconds(Random.NextDouble()));
        }
    }

    /// <param name="type">A type.</param>
    /// <param name="group">One of its groups; empty for all.</param>
    private void Finalize(string type, string group)
    {
        Cluster.Note($"the operator finalizes {(group.Length > 0 ? group : type)}");
        _rules.OnFinalizing(type, group, Current.Version);
        Complete("runbook", $"`finalize {type}`", [], async node =>
        {
            var survey = await node.Node.SurveyAsync().ConfigureAwait(false);
            var upgrade = new SetUpgrade(node.Node.Map!, node.Node.Map!.Sets[type], survey.Answers);
            if (upgrade.Finalize(group) is not { } change) return;
            Refuse(upgrade.Obstacle);
            Refuse(await node.ChangeAsync(change).ConfigureAwait(false));
        });
    }

    private static void Refuse(string? reason)
    {
        if (!string.IsNullOrEmpty(reason)) throw new CommandRefusedException(reason);
    }

    // ---- the users ----

    // Some types are never written to, and must then block nothing.
    private void WriteFirstPerhaps()
    {
        foreach (var type in Current.Types.Except(Bank.TypesWithData).Where(_ => Random.Next(4) > 0).ToList())
        {
            var hosts = Members.FindAll(machine => machine.Service is BankRelease release && release.Has(type));
            if (hosts.Count < Members.Count)
            {
                Run.RunFor(TimeSpan.FromSeconds(2));
                if (!Bank.IsCreated(type) || !Map.GroupsOf(Map.Sets[type]).All(group => group.Voters.All(IsHost))) continue;
            }
            Run.Await("progress", () => Bank.IsCreated(type) ? null : $"{type} is not created");
            _rules.CheckCreations();
            Cluster.Note($"{type} gets its first write");
            Run.Find<Clients>()!.WriteToEachGroup(type);
            Observer.Disposable.Remove(type);
            Run.RunFor(TimeToNoticeData);

            bool IsHost(NodeId node) => hosts.Contains(Cluster[node]);
        }
    }

    // Without faults, a ready node has no reason not to serve a type that all nodes run.
    private void CheckService()
    {
        _rules.CheckCreations();
        if (_orchestrator.AwaitReady(Members) is not null) return;
        Run.Find<Clients>()!.CheckService([.. Bank.TypesWithData.Where(type =>
            Members.TrueForAll(machine => ((BankRelease)machine.Service!).Has(type)))]);
    }

    private void AwaitUpgrades() => Run.Await("upgrade",
        () => Upgrade.FindOutdatedGroup(Bank, Current.Version) is { } outdated ? $"{outdated}; it waits for {FindObstacle()}" : null,
        Run.Find<Storm>() is { HasStruck: true } ? null : TimeToUpgrade);

    private string FindObstacle() => Cluster.Running.Select(node => node.Agent).Where(agent => agent is { IsMaster: true })
        .SelectMany(master => SetUpgrade.All(master!.Map!, master.Locations.Answers))
        .Select(upgrade => upgrade.Obstacle).FirstOrDefault(obstacle => obstacle is not null) ?? "nothing";
}
