using System.CommandLine;
using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using NodeId = AkkaPaxos.Consensus.NodeId;
using PValue = AkkaPaxos.Consensus.PValue;

namespace AkkaPaxos.Cli;

/// <summary>
/// <c>akkapaxos recover</c>: starts a new cluster from one disk of a cluster whose majority is lost for good. The values that the disk's
/// acceptor had accepted are taken for decided, as nobody is left who could tell.
/// </summary>
internal static class RecoverCommand
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    public static Command Create(Terminal terminal)
    {
        var from = new Option<string>("--from")
        {
            Description = "The data directory of a stopped node of the lost cluster. It is only read, via a copy in TMPDIR.",
            HelpName = "DATA",
            Required = true
        };
        var command = new Command("recover", """
            Starts a new cluster from one disk when a majority is lost.

            Use it only if the majority is permanently lost. Run it for every node of
            the new cluster, from the same disk, before any of them starts: it fills the
            node's empty data directory. Nodes of the lost cluster must not be able to
            reach the new ones. All options except --from describe the new node.

            Acknowledged writes that are not on the disk are lost. Writes that the disk
            had accepted are kept, even those that were never acknowledged. If several
            disks survive, use the one with the highest slot.
            """)
        {
            from,
        };
        var nodeOptions = new NodeOptions();
        nodeOptions.AddTo(command);
        var revision = new RevisionOptions();
        revision.AddTo(command);
        var epoch = new EpochOption();
        epoch.AddTo(command);
        command.SetAction((parsed, cancel) =>
            nodeOptions.Read(parsed, (node, isAlone) => Run(parsed.GetRequiredValue(from), node, isAlone,
                store => revision.Apply(parsed, store), state => epoch.Apply(parsed, state), terminal, cancel)));
        return command;
    }

    private static async Task<int> Run(string from, Config node, bool isAlone, Func<IStateMachine, string> raise,
        Action<ReplicatedState> skipEpochs, Terminal terminal, CancellationToken cancel)
    {
        var settings = new PaxosSettings(node);
        SurvivingState found;
        string otherGroups;
        var store = SnapshotRestore.NewApplication(settings);
        from = from != "" ? Path.GetFullPath(from) : throw new CliException("--from: the path is empty", 2);
        using (var copy = new ScratchCopy(from))
        {
            try
            {
                using var place = JournalPlace.Of(copy.Folder);
                var group = GroupToRecover(from, place.Groups, settings.Group);
                otherGroups = string.Join(", ", place.Groups.Where(g => g != group));
                var read = await Read(
                    NodeConfig.StoresIn(copy.Folder, place.IsLog()).WithFallback(place.Config), group, place.Owner,
                    new ReplicatedState(store, settings.Protocol.Sessions, settings.Membership.Founding), cancel);
                found = read.State ?? throw new CliException($"{from} cannot be read: {Program.OneLine(read.Problem!)}", 1);
            }
            catch (CliException e)
            {
                throw new CliException(e.Message.Replace(copy.Folder, from, StringComparison.Ordinal), e.ExitCode);
            }
        }
        found.State.FoundAnew(settings.Membership.Founding);
        skipEpochs(found.State);
        var goesOn = raise(store);
        var notes = await SnapshotRestore.Fill(node, isAlone, found.State, terminal.Error.WriteLine, cancel);
        var folder = Path.GetFullPath(settings.DataDirectory);
        terminal.Text.WriteLine(
            $"recovered {folder} from {from}, next slot {found.State.SlotOut}, including {Number(found.Accepted)} accepted slots "
            + "from the journal"
            + (found.LeftOut > 0 ? $" ({Number(found.LeftOut)} more follow a missing slot and were skipped)" : "")
            + $": start node {settings.NodeId} once all other nodes have been recovered from the same disk{goesOn}");
        foreach (var note in notes) terminal.Text.WriteLine(note);
        if (otherGroups != "")
            terminal.Error.WriteLine($"only one group was recovered: keep {from}, which also has the data of group {otherGroups}");
        return 0;
    }

    private static async Task<SurvivingDisk.Read> Read(Config stores, string group, NodeId node, ReplicatedState empty,
        CancellationToken cancel)
    {
        using var system = ActorSystem.Create("surviving", NodeConfig.Quiet(stores));
        using var inbox = Inbox.Create(system);
        system.ActorOf(Props.Create(typeof(SurvivingDisk), group, node, empty, inbox.Receiver));
        var read = (SurvivingDisk.Read)await inbox.ReceiveAsync(Patience).WaitAsync(cancel);
        await system.Terminate();
        return read;
    }

    // The new cluster may rename the group, unless that leaves it open which of several is meant.
    private static string GroupToRecover(string folder, IReadOnlyList<string> groups, string configured) => groups switch
    {
        [] when Directory.GetDirectories(folder, "node-*") is [var inner, ..] =>
            throw new CliException($"--from: {folder} is not a node's data directory; did you mean {inner}?", 2),
        [] => throw new CliException(
            $"cannot tell which node owned {folder}: node.lock is missing; create it with the text \"node N of group G\"", 1),
        [var only] => only,
        _ when groups.Contains(configured) => configured,
        _ => throw new CliException(
            $"{folder} has the groups {string.Join(", ", groups)}, but not {configured}: set akkapaxos.group to the one to recover", 2),
    };

    private static string Number(int number) => number.ToString("N0", CultureInfo.InvariantCulture);
}

/// <summary>The state that a node's folder holds of a cluster that has lost its majority.</summary>
/// <param name="State">The latest snapshot in the folder, after the slots that the acceptor had accepted behind it were executed.</param>
/// <param name="Accepted">
/// The number of slots that were executed so. Whether a majority had accepted such a slot, and a client was told so, cannot be known.
/// </param>
/// <param name="LeftOut">The number of accepted slots behind one that is missing.</param>
internal sealed record SurvivingState(ReplicatedState State, int Accepted, int LeftOut);

/// <summary>Reads a node's folder as its acceptor and its replica would, and executes the accepted slots.</summary>
internal sealed class SurvivingDisk : UntypedPersistentActor
{
    /// <summary>The result: a state, or the problem why there is none.</summary>
    internal sealed record Read(SurvivingState? State, string? Problem);

    private readonly string _replica;
    private readonly ReplicatedState _state;
    private readonly IActorRef _told;
    private readonly SortedDictionary<long, PValue> _accepted = [];
    private long _truncatedBelow = 1;
    private SavedSnapshot _snapshot = SavedSnapshot.None;
    private StateStreamReader? _parts;

    /// <param name="group">The name of the lost cluster's log.</param>
    /// <param name="node">The folder's owner.</param>
    /// <param name="state">The state before the first slot.</param>
    /// <param name="told">Gets the <see cref="Read"/>.</param>
    public SurvivingDisk(string group, NodeId node, ReplicatedState state, IActorRef told)
    {
        PersistenceId = RoleContext.PersistenceId(group, node, "acceptor");
        _replica = RoleContext.PersistenceId(group, node, "replica");
        (_state, _told) = (state, told);
    }

    public override string PersistenceId { get; }

    public override Recovery Recovery { get; } = new(SnapshotSelectionCriteria.None);

    protected override void OnRecover(object message)
    {
        switch (message)
        {
            // A later event of the same slot has the higher ballot, and replaces the earlier one.
            case AcceptorAccepted { PValue: var pvalue }: _accepted[pvalue.Slot] = pvalue; break;
            case AcceptorTruncated e: _truncatedBelow = Math.Max(_truncatedBelow, e.BelowSlot); break;
            case RecoveryCompleted:
                SnapshotStore.Tell(new LoadSnapshot(_replica, SnapshotSelectionCriteria.Latest, long.MaxValue), Self);
                break;
        }
    }

    protected override void OnCommand(object message)
    {
        try
        {
            switch (message)
            {
                case LoadSnapshotResult { Snapshot: { } found }
                    when ReplicaSnapshot.InTodaysForm(found.Snapshot, found.Metadata.SequenceNr) is SavedSnapshot { Size: > 0 } saved:
                    Begin(saved);
                    break;
                case LoadSnapshotResult: Execute(); break;
                case LoadSnapshotFailed m: Fail(m.Cause); break;
                case SnapshotChunk chunk: Restore(chunk); break;
                case ChunkReader.Unread m: Fail(m.Cause); break;
                default: Unhandled(message); break;
            }
        }
        catch (FormatException e)
        {
            Fail(e);
        }
    }

    private void Begin(SavedSnapshot saved)
    {
        (_snapshot, _parts) = (saved, new StateStreamReader(saved.Size, _state.Restore));
        Fetch(0);
    }

    private void Fetch(long offset) => Context.ActorOf(Props.Create(typeof(ChunkReader), _replica, _snapshot, offset, Self));

    private void Restore(SnapshotChunk chunk)
    {
        _parts!.Add(chunk.Bytes);
        if (chunk.Offset + chunk.Bytes.Length < _snapshot.Size)
        {
            Fetch(chunk.Offset + chunk.Bytes.Length);
            return;
        }
        _state.Restored();
        Execute();
    }

    private void Execute()
    {
        var from = _state.SlotOut;
        if (from < _truncatedBelow)
            throw new FormatException(
                $"its snapshot ends before slot {from}, but its journal starts at slot {_truncatedBelow}: the slots in between are "
                + "missing");
        while (_accepted.TryGetValue(_state.SlotOut, out var next)) _state.Execute(next.Value, (_, _) => { });
        _told.Tell(new Read(new SurvivingState(_state, (int)(_state.SlotOut - from), _accepted.Keys.Count(slot => slot > _state.SlotOut)),
            null));
    }

    private void Fail(Exception cause) => _told.Tell(new Read(null, cause.Message));

    protected override void OnRecoveryFailure(Exception reason, object? message = null) => Fail(reason);
}
