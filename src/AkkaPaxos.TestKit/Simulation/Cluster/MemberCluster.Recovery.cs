using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Simulation;

// This part checks what a recovery from a single disk would keep (D1).
internal sealed partial class MemberCluster
{
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(3);

    private bool IsSound => Observer.Violations.Count == 0;

    /// <summary>Checks that each member's disk soon has all that its replica has executed. Call it after the replicas converged.</summary>
    public void CheckEachDisk()
    {
        if (!IsSound || !HasStandardRoles || !_groups.TrueForAll(group => group.Observer.Disks.CanDecide)) return;
        var converged = Now;
        foreach (var group in _groups)
            foreach (var node in Members.Where(n => group.Observer.IsMember(n.Name) && !group.Observer.Disks.IsRolledBack(n.Name)))
            {
                if (StatusOf(group, node) is not { SlotOut: var executed }) continue;
                var deadline = (RolesRestartedBy(node) is { } back && back > converged ? back : converged) + Moment;
                var kept = RecoveredBelow(group, node);
                for (; kept < executed && Now < deadline && IsSound; kept = RecoveredBelow(group, node)) RunTo(Now + (Moment / 8));
                if (IsSound)
                    group.Observer.Check("D1", kept >= executed,
                        () => $"{node.Name} has executed slot {kept}, but a recovery from its disk would not have that slot's value");
            }
    }

    // Reads the disk as SurvivingDisk does, and returns the first slot in which GroupRestorer would not execute the chosen value.
    private static long RecoveredBelow(SimulatedGroup group, SimulatedNode node)
    {
        if (node.Current is not { } life) return long.MaxValue; // it has not finished a restart, which the liveness check covers
        var id = new NodeId(group.Nodes.First(number => $"n{number}" == node.Name));
        var journal = new DurableAcceptorState(id);
        foreach (var (number, stored) in node.Disk.Journal(RoleContext.PersistenceId(group.Name, id, "acceptor")).Events)
            journal.Replay(stored.Object.Load(life.System), number);
        var from = group.Observer.Disks.SnapshotSlotOf(node.Name);
        if (node.Disk.FilesOf(group.Name) is { IsDamaged: false, Latest: { } checkpoint })
            from = Math.Max(from, StateMachine.Proto.State.Parser.ParseFrom(checkpoint.Replica.Span).SlotOut);
        return from + journal.ValuesFrom(from).TakeWhile(pvalue => pvalue.Value.Equals(group.Observer.Log[pvalue.Slot]?.Value)).Count();
    }
}
