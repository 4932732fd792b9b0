using Akka.Actor;
using Akka.Persistence;

namespace AkkaPaxos.TestKit.Simulation;

// This part fails a node's database over to a lagging standby, and checks that no role recovers from what is left (S3). A failover that
// loses nothing is a failing disk.
internal sealed partial class MemberCluster
{
    private static readonly TimeSpan MaxStandbyLag = TimeSpan.FromSeconds(1);

    // The last entry that each role was told is durable.
    private readonly Dictionary<(SimulatedDisk Disk, string Role), IPersistentRepresentation> _acknowledged = [];

    /// <summary>A node reports that its database lacks an acknowledged write.</summary>
    public void OnLossReported(SimulatedNode node, string loss) =>
        Observer.Check("S3", node.Disk.HasFailedOver, () => $"{node.Name} has lost nothing, but reports that {loss}");

    private void CheckJournalReply(SimulatedNode node, ActorCell cell, Envelope envelope)
    {
        if (envelope.Message is not (WriteMessageSuccess or RecoverySuccess) || SimulatedNode.GroupOf(cell.Self.Path) is null) return;
        var role = SimulatedNode.RoleOf(cell.Self.Path.ToStringWithoutAddress());
        if (envelope.Message is WriteMessageSuccess written) _acknowledged[(node.Disk, role)] = written.Persistent;
        else if (envelope.Message is RecoverySuccess { HighestSequenceNr: var end }
            && _acknowledged.TryGetValue((node.Disk, role), out var last))
            Observer.Check("S3", end >= last.SequenceNr,
                () => $"{node.Name}/{role} has acknowledged entry {last.SequenceNr}, but recovers from a journal that ends at {end}");
    }

    private bool DetachSomeStandby(SeededChance chance)
    {
        var node = Someone(ref chance);
        if (node.Current is not { } life || !MayFailOver(node)) return false;
        var standby = node.Disk.Copy();
        Faults.After(MaxStandbyLag * chance.NextDouble(), () =>
        {
            if (Settings.Failovers is not null && life.IsAlive && MayFailOver(node) && LacksVote(standby, node))
                FailOver(node, standby, chance);
        });
        return true;
    }

    private bool MayFailOver(SimulatedNode node) => !IsCorrupt(node.Name) && MayDamage(node.Name);

    // The observer counts every synced vote, even one whose acknowledgement a crash prevents. So the node must notice the loss.
    private bool LacksVote(SimulatedDisk standby, SimulatedNode node) => _groups.Exists(group => group.Observer.IsMember(node.Name)
        && _acknowledged.TryGetValue((node.Disk, $"{group.Prefix}acceptor"), out var last)
        && standby.Journal(last.PersistenceId).Highest < last.SequenceNr);

    private void FailOver(SimulatedNode node, SimulatedDisk standby, SeededChance chance)
    {
        Faults.Count("lost-commits");
        node.Disk.FailOverTo(standby);
        foreach (var group in _groups) group.Observer.Disks.FailedOver(node.Name);
        switch (chance.Next(3))
        {
            case 0:
                Crash(node, ref chance);
                RestartLater(node, ref chance);
                break;
            case 1: TryCrashRole(node, $"{this[SomeGroup(ref chance)].Prefix}acceptor"); break; // as a broken connection does
            default: break; // no call fails
        }
    }
}
