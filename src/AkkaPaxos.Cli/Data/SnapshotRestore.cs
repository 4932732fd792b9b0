using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.Gateway;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Storage;
using Microsoft.Data.Sqlite;

namespace AkkaPaxos.Cli;

/// <summary>
/// Fills a node's empty folder from a cluster's state: a snapshot for the replica, and a journal in which the acceptor has forgotten every
/// slot of the snapshot. If all nodes of a cluster start so from one state, no slot below it is ever decided again. The acceptor
/// has also promised the ballot of the state's epoch, so every leader of the new cluster has a higher one.
/// </summary>
internal static class SnapshotRestore
{
    /// <summary>A configuration for reading a state where its members do not matter.</summary>
    public static readonly ConfigurationHistory Anybody = new(new Configuration([new Member(new NodeId(1), "")]));

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    /// <summary>An empty application, into which a state is read.</summary>
    /// <exception cref="CliException">It keeps files of its own, which only a running node gives a place.</exception>
    public static IStateMachine NewApplication(PaxosSettings settings) => settings.NewStateMachine() switch
    {
        IDurableStateMachine files => throw new CliException($"akkapaxos.state-machine: {files.GetType().Name} manages its own files, "
            + "which this command cannot create: start a new cluster and resubmit the data from those files", 2),
        var application => application,
    };

    /// <summary>Fills the empty data directory of a node that is to start from a state.</summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="isAlone">Whether no setting identifies the node, so that it is a cluster of one.</param>
    /// <param name="state">The state.</param>
    /// <param name="say">Gets a line for the user where a store is waited for.</param>
    /// <param name="cancel">Gives up.</param>
    /// <returns>Lines about what the node must be started with in order to find the data.</returns>
    /// <exception cref="CliException">The directory is not empty or is in use, or a store cannot be used.</exception>
    public static async Task<IReadOnlyList<string>> Fill(Config config, bool isAlone, ReplicatedState state, Action<string> say,
        CancellationToken cancel)
    {
        var settings = new PaxosSettings(config);
        var folder = Path.GetFullPath(settings.DataDirectory);
        if (settings.IsInMemory)
            throw new CliException("akkapaxos.durability = memory: an in-memory node reads nothing from disk, so it cannot be restored", 2);
        var mark = Path.Combine(folder, DataFolder.RestoreMarkName);
        if (File.Exists(mark)) RemoveUnfinished(folder);
        else if (Contents(folder).Count > 0)
            throw new CliException($"akkapaxos.data-directory {folder} is not empty: if no node needs its contents any more, move them "
                + "away", 2);
        var owner = new FolderOwner(folder);
        // Without the mark, a node would take a half-written folder for a new or a damaged disk.
        PrivateFiles.CreateDirectory(folder);
        File.WriteAllBytes(mark, []);
        DiskSync.SyncDirectory(folder);
        using var held = DataFolder.Take(folder, settings, isRestoring: true);
        await Write(config, settings, state, say, cancel);
        File.Delete(mark);
        DiskSync.SyncDirectory(folder);
        List<string> notes =
        [
            Path.IsPathFullyQualified(settings.DataDirectory) ? $"start the node with akkapaxos.data-directory = {folder}"
                : $"warning: the data directory {settings.DataDirectory} is relative, so the node finds this data only if it starts in "
                    + $"{Environment.CurrentDirectory}; otherwise (under systemd, for example) set akkapaxos.data-directory = {folder}",
        ];
        if (isAlone)
            notes.Add("the restored cluster has only this node, because neither --config nor AKKAPAXOS__MEMBERS lists others; for a larger "
                + "cluster, empty the directory and repeat the command with the node's settings");
        if (owner.HandOver() is { } ownership) notes.Add(ownership);
        return notes;
    }

    // The root of a new ext4 volume has lost+found.
    private static List<FileSystemInfo> Contents(string folder) => !Directory.Exists(folder) ? []
        : [.. new DirectoryInfo(folder).EnumerateFileSystemInfos()
            .Where(entry => entry.Name is not ("lost+found" or DataFolder.RestoreMarkName))];

    // The folder was empty when it was marked, and no node has run on it since. The lock keeps a restore that is still running intact.
    private static void RemoveUnfinished(string folder)
    {
        DataFolder.Take(folder, null, isRestoring: true).Dispose();
        SqliteConnection.ClearAllPools();
        foreach (var entry in Contents(folder).Where(entry => DataFolder.IsOwnEntry(entry.Name)))
        {
            if (entry is DirectoryInfo directory) directory.Delete(recursive: true);
            else entry.Delete();
        }
    }

    /// <summary>Writes the snapshot and the acceptor's journal with the node's own plugins.</summary>
    private static async Task Write(Config config, PaxosSettings settings, ReplicatedState state, Action<string> say,
        CancellationToken cancel)
    {
        var stores = await Stores.Open(config, settings, say, cancel);
        using var system = ActorSystem.Create("restore", stores.And(BootstrapSetup.Create().WithConfig(NodeConfig.Quiet(config))));
        using var inbox = Inbox.Create(system);
        system.ActorOf(Props.Create(typeof(Writer), settings, new CapturedState(state.SlotOut, state.Snapshot()),
            Ballot.OfEpoch(state.Epoch), inbox.Receiver));
        var failure = (Written)await inbox.ReceiveAsync(Patience).WaitAsync(cancel);
        await system.Terminate();
        if (failure.Problem is { } problem)
            throw new CliException($"the snapshot cannot be restored: {Program.OneLine(problem)}; fix that, and run the command again", 1);
    }

    /// <summary>Restores a state into an application, as a replica does that starts from a snapshot.</summary>
    /// <param name="application">An empty application.</param>
    /// <param name="founding">The members of the new cluster.</param>
    /// <param name="file">The snapshot's file.</param>
    /// <param name="snapshot">The head of the file, which was verified.</param>
    /// <exception cref="FormatException">The state cannot be restored. The message is to stand behind the file's name.</exception>
    public static ReplicatedState Try(IStateMachine application, ConfigurationHistory founding, FileStream file, VerifiedSnapshot snapshot)
    {
        var restored = new ReplicatedState(application, int.MaxValue, founding);
        try
        {
            SnapshotForm.ReadParts(file, snapshot, restored.Restore);
            restored.Restored();
        }
        catch (FormatException e)
        {
            throw new FormatException($"cannot be restored: {e.Message}", e);
        }
        if (restored.SlotOut != snapshot.Head.Slot)
            throw new FormatException($"has slot {snapshot.Head.Slot} in its header, but contains slot {restored.SlotOut}");
        restored.FoundAnew(founding);
        return restored;
    }

    private sealed record Written(string? Problem);

    /// <summary>Stands in for the node's acceptor, and writes the first entry of its journal after the snapshot is saved.</summary>
    private sealed class Writer(PaxosSettings settings, CapturedState state, Ballot promised, IActorRef told) : UntypedPersistentActor
    {
        public override string PersistenceId { get; } = RoleContext.PersistenceId(settings.Group, settings.NodeId, "acceptor");

        private bool _isUsed;

        public override Recovery Recovery { get; } = new(SnapshotSelectionCriteria.None);

        protected override void OnRecover(object message)
        {
            if (message is not RecoveryCompleted)
            {
                _isUsed = true;
                return;
            }
            if (_isUsed)
            {
                told.Tell(new Written("the journal already has entries for this node"));
                return;
            }
            var replica = RoleContext.PersistenceId(settings.Group, settings.NodeId, "replica");
            Context.ActorOf(Props.Create(typeof(SnapshotWriter), replica, SavedSnapshot.None, 1L,
                settings.Protocol.PageBytes, new StoreWatch())).Tell(state, Self);
        }

        protected override void OnCommand(object message)
        {
            switch (message)
            {
                // The snapshot comes first: an acceptor must not have forgotten slots that its replica does not know.
                case SnapshotWriter.Written:
                    Persist(new AcceptorTruncated(state.SlotOut, promised), _ => told.Tell(new Written(null))); break;
                case SnapshotWriter.NotWritten m: told.Tell(new Written(m.Cause.Message)); break;
                default: Unhandled(message); break;
            }
        }

        protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(failure =>
        {
            told.Tell(new Written(failure.Message));
            return Directive.Stop;
        });

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => told.Tell(new Written(cause.Message));

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => told.Tell(new Written(cause.Message));

        protected override void OnRecoveryFailure(Exception reason, object? message = null) => told.Tell(new Written(reason.Message));
    }
}
