using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>Reads or empties one journal of a group whose roles are not running. It replies to its parent once, and stops.</summary>
internal sealed class JournalVisit : UntypedPersistentActor
{
    public enum Purpose
    {
        ReadDiskRecords,
        Empty,
    }

    /// <param name="Group">The group.</param>
    /// <param name="Disk">What the disk's records add up to, if they were read.</param>
    /// <param name="Failure">Why the visit failed; null if it succeeded.</param>
    public sealed record Done(string Group, DiskMemory Disk, Exception? Failure) : INodeMessage;

    private readonly string _group;
    private readonly Purpose _purpose;
    private DiskMemory _disk = DiskMemory.Empty;

    public JournalVisit(string group, NodeId node, string role, Purpose purpose)
    {
        (_group, _purpose, PersistenceId) = (group, purpose, RoleContext.PersistenceId(group, node, role));
        Recovery = new(SnapshotSelectionCriteria.None, long.MaxValue, purpose == Purpose.Empty ? 0 : long.MaxValue);
        (JournalPluginId, SnapshotPluginId) = PersistencePlugins.Of(Context.System);
    }

    public override string PersistenceId { get; }

    public override Recovery Recovery { get; }

    public static Props Props(string group, NodeId node, string role, Purpose purpose) =>
        Akka.Actor.Props.Create(typeof(JournalVisit), group, node, role, purpose);

    protected override void OnRecover(object message)
    {
        if (message is not RecoveryCompleted) _disk = _disk.With(message);
        else if (_purpose == Purpose.Empty && LastSequenceNr > 0) DeleteMessages(LastSequenceNr);
        else Finish(null);
    }

    protected override void OnCommand(object message)
    {
        if (message is DeleteMessagesSuccess or DeleteMessagesFailure) Finish((message as DeleteMessagesFailure)?.Cause);
        else Unhandled(message);
    }

    protected override void OnRecoveryFailure(Exception reason, object? message = null) => Finish(reason);

    private void Finish(Exception? failure)
    {
        Context.Parent.Tell(new Done(_group, _disk, failure), Self);
        Context.Stop(Self);
    }
}
