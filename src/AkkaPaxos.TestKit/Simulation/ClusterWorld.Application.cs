using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Simulation;

// This part has the faults of the simulation's own state machine, and checks how replicas react to them (U1, U2).
internal sealed partial class ClusterWorld
{
    private static readonly TimeSpan Probation = TimeSpan.FromSeconds(5); // that of GroupSupervisor
    private readonly Dictionary<(SimulatedGroup Group, string Node), ApplicationFaults> _applications = [];

    private ApplicationFaults ApplicationOf(SimulatedGroup group, string node)
    {
        if (_applications.TryGetValue((group, node), out var known)) return known;
        return _applications[(group, node)] = new ApplicationFaults((call, isStorage) => OnInjected(group, node, call, isStorage));
    }

    private bool RunsFaultyRelease(string node) => _groups.Exists(group => ApplicationOf(group, node).Running is not null);

    private void ScheduleApplicationFaults()
    {
        Faults.Every("throwing-code", s => s.ThrowingCode, chance =>
        {
            var release = ApplicationFaults.Throwing.Draw(ref chance, _settings.HasFiles);
            return Deploy(SomeGroup(ref chance), _ => release, chance);
        });
        Faults.Every("changed-release", s => s.ChangedReleases, chance =>
        {
            var (group, changesState) = (SomeGroup(ref chance), chance.Next(2) == 0);
            // A node can verify only what it has journaled. Later slots are new to it, like those that a new release executes first.
            return Deploy(group, node => group.Observer.LastDigestSlot(node) is > 0 and var slot
                ? new ApplicationFaults.Changed(slot, changesState) : null, chance);
        });
        if (_settings.HasFiles)
            Faults.Every("storage-error", s => s.StorageErrors, chance => Always(() =>
                ApplicationOf(SomeGroup(ref chance), Someone(ref chance).Name).FailingCall =
                    (StoreCall)chance.Next(Enum.GetValues<StoreCall>().Length)));
    }

    // Gives one node or all of them a faulty release. After a while each is restarted with the correct one.
    private bool Deploy(SimulatedGroup group, Func<string, ApplicationFaults.Release?> releaseOf, SeededChance chance)
    {
        var isDeployed = false;
        foreach (var node in chance.Next(2) == 0 ? Members : [Someone(ref chance)])
        {
            var application = ApplicationOf(group, node.Name);
            if (node.Current is null || application.Running is not null || releaseOf(node.Name) is not { } release) continue;
            (application.Running, isDeployed) = (release, true);
            // A bug that throws was there all along, and shows from now on.
            if (release is ApplicationFaults.Changed) Redeploy(node);
            Faults.After(_settings.Downtime * (0.5 + chance.NextDouble() / 2), () =>
            {
                if (application.Running != release) return;
                application.Running = null;
                Redeploy(node);
            });
        }
        return isDeployed;
    }

    private void Redeploy(SimulatedNode node)
    {
        if (node.Current is null) return;
        Crash(node.Name);
        Restart(node.Name);
    }

    // Returns whether the node ran a faulty release, and so needs a restart.
    private bool EndApplicationFaults(string node)
    {
        var wasFaulty = RunsFaultyRelease(node);
        foreach (var application in _groups.Select(group => ApplicationOf(group, node)))
            (application.Running, application.FailingCall) = (null, null);
        return wasFaulty;
    }

    private void OnInjected(SimulatedGroup group, string node, StoreCall call, bool isStorage)
    {
        if (isStorage) _failedAt[node] = Now;
        Faults.Count($"{(isStorage ? "failed" : "threw-in")}-{call}".ToLowerInvariant());
        if (isStorage || call != StoreCall.Query) return;
        var application = ApplicationOf(group, node);
        application.UnreportedQueries++;
        Faults.After(TimeSpan.Zero, () =>
            group.Observer.Check("U2", application.UnreportedQueries == 0, () => $"a query threw on {node}, but its caller got no error"));
    }

    private void NoteFailedQueries(Frame frame)
    {
        if (frame.Message is not QueryResponse response) return;
        var application = ApplicationOf(GroupOf(frame.Target), frame.From.Name);
        var failed = response.Results.Count(r => r.Status == QueryStatus.Failed);
        application.UnreportedQueries = Math.Max(0, application.UnreportedQueries - failed);
    }

    /// <summary>Handles a role's failure if an injected fault of the application caused it; returns false otherwise.</summary>
    private bool HandleApplicationFailure(SimulatedNode node, string role, Exception cause)
    {
        var group = GroupOfRole(role);
        var (isBug, isReplica) = (ApplicationFaults.IsBug(cause), role == $"{group.Prefix}replica");
        if (cause is ReplayMismatchException && ApplicationOf(group, node.Name).Running is ApplicationFaults.Changed)
            Faults.Count("refused-replay");
        else if (isBug || ApplicationFaults.IsStorageError(cause))
            group.Observer.Check("U2", isReplica && (isBug ? IsFromApply() : cause is StateFilesException { IsDamage: false }),
                () => $"{node.Name}/{role} stopped with {cause.GetType().Name} after {(isBug ? "a bug in user code" : "a storage error")}: "
                    + cause.Message);
        else return false;
        // As on a real node, the leader hands over while the replica cannot execute, unless no other node can lead.
        var health = group.Health[node.Name];
        health.IsFailing = group.Observer.Members.Voters.Any(v => $"n{v}" != node.Name && ProtocolOf(group, v.Value).LeaderPriority > 0);
        if (cause is StateFilesException) Faults.After(Probation, () => health.IsFailing = false);
        return true;

        // A bug in a query or a snapshot stops no role.
        bool IsFromApply() => cause is StateMachineException
            && ApplicationOf(group, node.Name).Running is ApplicationFaults.Throwing { Call: StoreCall.Apply };
    }
}
