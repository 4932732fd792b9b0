using System.Runtime.CompilerServices;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>Registers <see cref="Paxos"/> as an extension of an actor system.</summary>
public sealed class PaxosProvider : ExtensionIdProvider<Paxos>
{
    /// <summary>Starts the node that the system's configuration describes, and returns its default group.</summary>
    /// <exception cref="ConfigurationException">A setting is missing or invalid. The message names the key.</exception>
    public override Paxos CreateExtension(ExtendedActorSystem system) => NodeExtension.Of(system).DefaultGroup;
}

/// <summary>
/// A state machine that needs background maintenance with a clock, such as expiring entries. The state machine itself is deterministic, so
/// the maintenance submits commands. Every node starts it, and stops it with the actor system.
/// </summary>
public interface IWithUpkeep
{
    /// <summary>Starts the maintenance. The node calls this once, on an instance that executes no operations.</summary>
    /// <param name="paxos">The group. Operations wait until the node serves.</param>
    /// <param name="config">The configuration of the actor system.</param>
    /// <param name="failed">Logs a failure.</param>
    /// <returns>Stops the maintenance when disposed.</returns>
    /// <exception cref="ConfigurationException">A setting is invalid. The message names the key.</exception>
    IAsyncDisposable KeepUp(Paxos paxos, Config config, Action<Exception> failed);
}

/// <summary>
/// One group of the Paxos node in your actor system: submit operations and queries here. <c>Paxos.Get(system)</c> starts the node from the
/// <c>akkapaxos</c> section of the system's configuration, which needs <see cref="PaxosSettings.DefaultConfig"/> as a fallback.
/// </summary>
public sealed class Paxos : IExtension
{
    private readonly NodeExtension _node;
    private readonly PaxosSession _session;
    private readonly Lazy<PaxosLog> _log;

    /// <summary>The order of the typed commands to a state machine without entities.</summary>
    internal SubmissionOrder Order { get; } = new();

    internal Paxos(GroupRuntime group, NodeExtension node, IWithUpkeep? machine)
    {
        (Runtime, _node, _session) = (group, node, group.Session);
        var system = group.Node.System;
        var archive = new LogArchive(system, Settings);
        _log = new(() => new PaxosLog(group, archive));
        Upkeep = machine?.KeepUp(this, system.Settings.Config,
            e => group.Logger.Error(e, "background maintenance of the state machine failed"));
        if (Upkeep is { } upkeep) system.RegisterOnTermination(() => _ = upkeep.DisposeAsync());
        var shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, $"paxos-{Settings.Group}-hands-over", async () =>
        {
            var timeout = shutdown.Timeout(CoordinatedShutdown.PhaseBeforeServiceUnbind) * 0.9;
            // A downed node has no majority to help, and its singletons must stop before others take over.
            if (Node.Placement is { } placement && shutdown.ShutdownReason is not CoordinatedShutdown.ClusterDowningReason)
                await placement.PrepareStopAsync(timeout).ConfigureAwait(false);
            await group.BeginStopping().ConfigureAwait(false);
            return Done.Instance;
        });
        if (Durability.Level == DurabilityLevel.InMemory) return;
        shutdown.AddTask(PaxosSnapshots.ShutdownPhase, $"paxos-{Settings.Group}-saves-snapshot", async () =>
        {
            // A little less than the phase has, so that the warning is logged.
            var timeout = shutdown.Timeout(PaxosSnapshots.ShutdownPhase) * 0.95;
            await group.SaveFinalSnapshot(timeout, _log.IsValueCreated ? archive : null, SkipsFinalSnapshot).ConfigureAwait(false);
            return Done.Instance;
        });
    }

    internal GroupRuntime Runtime { get; }

    internal PaxosNode Node => _node.Node;

    /// <summary>For tests of replay: a clean stop journals its digest, but saves no snapshot.</summary>
    internal bool SkipsFinalSnapshot { get; set; }

    /// <summary>The default group of an actor system's node. The first call starts the node, with all its groups.</summary>
    /// <exception cref="ConfigurationException">A setting is missing or invalid. The message names the key.</exception>
    public static Paxos Get(ActorSystem system) => system.WithExtension<Paxos, PaxosProvider>();

    /// <summary>A group of an actor system's node, by name (<c>akkapaxos.groups</c>).</summary>
    /// <exception cref="ConfigurationException">There is no such group, or a setting is missing or invalid.</exception>
    public static Paxos Get(ActorSystem system, string group) => NodeExtension.Of(system)[group];

    /// <summary>The groups that run on an actor system's node. Groups with <c>replicas</c> come and go.</summary>
    /// <exception cref="ConfigurationException">A setting is missing or invalid. The message names the key.</exception>
    public static IReadOnlyList<Paxos> GetAll(ActorSystem system) => NodeExtension.Of(system).Groups;

    /// <summary>The package version of this library, such as <c>1.2.0</c>.</summary>
    public static string Version => LibraryVersion.Text;

    /// <summary>The group's settings.</summary>
    public PaxosSettings Settings => Runtime.Settings;

    /// <summary>
    /// The one node that may act for all. A node can be the master only after it has read this property, so every node must.
    /// </summary>
    /// <exception cref="ConfigurationException">Its lease would end between two heartbeats.</exception>
    public PaxosMaster Master => field ??= new PaxosMaster(this, Runtime.MasterLease, Node.System);

    /// <summary>The operations that the state machine has executed.</summary>
    /// <exception cref="NotSupportedException">The replica is an <see cref="ISlotlessReplica"/>.</exception>
    public PaxosLog Log => Settings.Registry.WhySlotless is { } why ? throw new NotSupportedException(why) : _log.Value;

    /// <summary>What an acknowledged write survives on this node.</summary>
    public Durability Durability => Node.Stores.Durability;

    /// <summary>
    /// Completes, with the reason, when the node can no longer participate in this group. Shut it down then, unless only the group's
    /// replica has stopped (<see cref="NodeFailedException.ReplicaFailure"/>). Pending and later calls fail with the same reason. If the
    /// replica resumes because the operation is skipped, this property returns a new task.
    /// </summary>
    public Task<NodeFailedException> Failed => Runtime.Failed;

    /// <summary>
    /// Completes, with the reason, when the node's disk is lost (corrupt, stale, foreign or diverged), a majority of the other nodes is
    /// serving every group, and the node cannot replace the disk itself, for example because your host manages its stores. Stop the
    /// actor system then, move the journal and snapshots aside, and start again: the node rejoins, and votes once it has caught up.
    /// It never completes with <c>akkapaxos.recover = manual</c>.
    /// </summary>
    public Task<string> DiskLost => Node.DiskLost.Task;

    /// <summary>Executes an operation of the state machine, once, on every node.</summary>
    /// <param name="operation">The operation. Do not modify it before the task completes.</param>
    /// <param name="cancellation">Stops waiting. The operation may still be executed later.</param>
    /// <returns>The state machine's answer. The call retries until it has one: without a majority, only cancellation ends it.</returns>
    /// <exception cref="OutcomeUnknownException">The operation may or may not have been executed.</exception>
    /// <exception cref="OverloadedException">It was not executed: the group gets more operations than it can execute.</exception>
    /// <exception cref="SessionsForgottenException">It was not executed: there are more active clients than sessions.</exception>
    /// <exception cref="NodeFailedException">It was not sent: the group has stopped on this node.</exception>
    public Task<ReadOnlyMemory<byte>> Submit(ReadOnlyMemory<byte> operation, CancellationToken cancellation = default) =>
        _session.Submit(operation, cancellation);

    /// <summary>Executes an operation once on every node, but only in an epoch: until another leader takes over.</summary>
    /// <inheritdoc cref="PaxosSession.Submit(ReadOnlyMemory{byte}, long, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public Task<ReadOnlyMemory<byte>> Submit(ReadOnlyMemory<byte> operation, long epoch, CancellationToken cancellation = default) =>
        _session.Submit(operation, epoch, cancellation);

    /// <summary>Executes an operation of the state machine, once, on every node, and also returns its slot.</summary>
    /// <inheritdoc cref="Submit(ReadOnlyMemory{byte}, CancellationToken)"/>
    public Task<Submitted> SubmitWithSlot(ReadOnlyMemory<byte> operation, CancellationToken cancellation = default) =>
        _session.SubmitWithSlot(operation, cancellation);

    /// <summary>Queries the state machine without changing it.</summary>
    /// <param name="query">The query. Do not modify it before the task completes.</param>
    /// <param name="serializable">True: this node's state, which may be stale. False: linearizable, with every acknowledged write.</param>
    /// <param name="cancellation">Stops waiting.</param>
    /// <exception cref="QueryFailedException">The state machine threw.</exception>
    /// <exception cref="NodeFailedException">The group has stopped on this node.</exception>
    public Task<ReadOnlyMemory<byte>> Query(ReadOnlyMemory<byte> query, bool serializable = false,
        CancellationToken cancellation = default) =>
        _session.Query(query, serializable, cancellation);

    /// <summary>Queries the state machine without changing it, and also returns the current epoch.</summary>
    /// <inheritdoc cref="PaxosSession.QueryWithEpoch"/>
    public Task<Answered> QueryWithEpoch(ReadOnlyMemory<byte> query, bool serializable = false, CancellationToken cancellation = default) =>
        _session.QueryWithEpoch(query, serializable, cancellation);

    /// <summary>A long poll of this node's state machine; see <see cref="PaxosSession.HeldQuery"/>.</summary>
    /// <param name="query">The query. Do not modify it before the task completes.</param>
    /// <param name="cancellation">Stops waiting.</param>
    public Task<ReadOnlyMemory<byte>> HeldQuery(ReadOnlyMemory<byte> query, CancellationToken cancellation = default) =>
        _session.HeldQuery(query, cancellation);

    /// <inheritdoc cref="Subscriptions.Add"/>
    internal IAsyncEnumerable<ReadOnlyMemory<byte>> Subscribe(ReadOnlyMemory<byte> query, CancellationToken cancel) =>
        Runtime.Subscriptions.Add(query, () => Runtime.Replica, cancel);

    /// <summary>Transfers leadership to a node, which takes over the proposals in flight.</summary>
    /// <param name="node">The new leader.</param>
    /// <param name="cancellation">Stops waiting. The node may still become the leader.</param>
    /// <returns>
    /// Completes when this node sees it lead. Without a majority, or while that node is down, stalled or far behind, it waits.
    /// </returns>
    /// <exception cref="ArgumentException">The node is not a member, is a learner, or has priority 0; or none can lead.</exception>
    public Task MoveLeader(NodeId node, CancellationToken cancellation = default) => Runtime.MoveLeader(node, cancellation);

    /// <summary>
    /// Changes the members, with all changes in one step that the log decides like a command (PMMC 4.4). If the leader is to lose its vote,
    /// leadership is transferred first. The call retries until it has an answer, and also succeeds if an earlier attempt did.
    /// </summary>
    /// <param name="changes">The changes, in order. Add a node as a learner, and promote it once it has caught up.</param>
    /// <param name="force">
    /// For disaster recovery: also if no majority of the new voters is reachable, or a promoted node is behind.
    /// </param>
    /// <param name="cancellation">
    /// Stops waiting; the change may still be made. Only this ends the call without a majority, or while a quorum has not stored everything
    /// from before the last change of voters.
    /// </param>
    /// <returns>
    /// The new configuration. It takes effect one window later, and the cluster fills those slots itself. An unforced change of voters
    /// waits up to 5 s for that.
    /// </returns>
    /// <exception cref="ReconfigurationRefusedException">The change was refused. The message has the reason.</exception>
    /// <exception cref="ArgumentException">An address is not valid for this cluster; nothing was changed.</exception>
    public Task<Configuration> Reconfigure(IReadOnlyList<MemberChange> changes, bool force = false,
        CancellationToken cancellation = default) => Runtime.Reconfigure(changes, force, cancellation);

    /// <summary>Skips the operation whose exception has stopped this node's replica, on every node and with a record in the log.</summary>
    /// <remarks>Every member must be reachable, and none may have executed the operation. Other commands in the slot still run.</remarks>
    /// <param name="slot">The slot of the operation: <see cref="NodeStatus.FailedSlot"/>.</param>
    /// <param name="cancellationToken">Stops waiting. The operation may still be skipped; if the skip stays pending, call again.</param>
    /// <returns>Completes once this node has executed the record.</returns>
    /// <exception cref="OutcomeUnknownException">A member stopped answering, and the skip is pending. Call again.</exception>
    /// <exception cref="NodeFailedException">The replica stopped again. Skipping that operation completes this skip too.</exception>
    /// <exception cref="SkipRefusedException">Nothing was changed. The message has the reason.</exception>
    public Task SkipOperationAsync(long slot, CancellationToken cancellationToken = default) =>
        SkipOperationAsync(slot, [], cancellationToken);

    /// <summary>Skips the operation whose exception has stopped this node's replica, although some members are down.</summary>
    /// <remarks>
    /// If an absent member has executed the operation, the results that it acknowledged since are lost to the group. It refuses to serve
    /// when it returns, and keeps its data.
    /// </remarks>
    /// <param name="slot">The slot of the operation: <see cref="NodeStatus.FailedSlot"/>.</param>
    /// <param name="absentMembers">Members that you know have not executed the operation, for example because they were down.</param>
    /// <param name="cancellationToken">Stops waiting. The operation may still be skipped; if the skip stays pending, call again.</param>
    /// <inheritdoc cref="SkipOperationAsync(long, CancellationToken)"/>
    public Task SkipOperationAsync(long slot, IReadOnlyCollection<NodeId> absentMembers, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(absentMembers);
        return new OperationSkip(Runtime, slot, absentMembers).RunAsync(cancellationToken);
    }

    /// <summary>Sets the log's time back to the leader's clock, if a wrong clock has left it in the future.</summary>
    /// <remarks>Timers that were given a delay at the wrong time start again. Times that the state machine has stored remain.</remarks>
    /// <param name="cancellationToken">Stops waiting. Without a majority, only this ends the call.</param>
    /// <returns>How far it was set back; zero if this node's replica does not have it in the future.</returns>
    /// <exception cref="InvalidOperationException">A member may run a release that does not support it.</exception>
    /// <exception cref="NodeFailedException">The group does not run on this node.</exception>
    public Task<TimeSpan> ResetLogTimeAsync(CancellationToken cancellationToken = default) =>
        new LogTime(Runtime).ResetAsync(cancellationToken);

    /// <summary>The highest round of a ballot that is known to have led; see <see cref="PaxosSession.Round"/>.</summary>
    public long Round => _session.Round;

    /// <summary>The URL at which clients reach this node, which it advertises to the other nodes; null if it has none.</summary>
    public string? ClientUrl
    {
        get => Runtime.Peers.ClientUrl.Length > 0 ? Runtime.Peers.ClientUrl : null;
        set
        {
            Runtime.Peers.ClientUrl = value ?? "";
            Runtime[Introduction.Name].Tell(new AnnounceClientUrl(Runtime.Peers.ClientUrl), ActorRefs.NoSender);
        }
    }

    /// <summary>The groups that run on the node.</summary>
    internal IReadOnlyList<Paxos> Groups => _node.Groups;

    /// <summary>The state machine's background maintenance; null if it has none.</summary>
    internal IAsyncDisposable? Upkeep { get; }

    /// <summary>The node's status in this group. A part that does not answer within a second is reported as a problem.</summary>
    public Task<NodeStatus> Status(CancellationToken cancellation = default) => Runtime.Status(cancellation);

    /// <summary>
    /// Captures this node's current state, which may be stale. To include every acknowledged write, make a linearizable <c>Query</c> first.
    /// </summary>
    /// <param name="cancellation">Stops waiting.</param>
    /// <exception cref="NodeFailedException">The group has stopped on this node.</exception>
    public Task<StateSnapshot> Snapshot(CancellationToken cancellation = default) => Runtime.Snapshot(cancellation);

    /// <summary>
    /// Saves a snapshot of everything that this node has executed to its data directory, so that a restart does not execute it again. A
    /// clean stop does this automatically.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting. The snapshot may still be saved.</param>
    /// <returns>The first slot that is not in the snapshot.</returns>
    /// <exception cref="SnapshotFailedException">The disk refused the snapshot, or it does not restore.</exception>
    /// <exception cref="NodeFailedException">The group has stopped on this node.</exception>
    public Task<long> SaveSnapshotAsync(CancellationToken cancellationToken = default) => Runtime.SaveSnapshot(cancellationToken);

    /// <summary>The messages that this node's roles sent for some slots, in order, within <c>akkapaxos.trace-slots</c>.</summary>
    /// <param name="from">The first slot.</param>
    /// <param name="to">The last slot.</param>
    /// <param name="cancellation">Stops waiting.</param>
    /// <returns>An empty list if tracing is off.</returns>
    public async Task<IReadOnlyList<MessageSent>> Trace(long from, long to, CancellationToken cancellation = default)
    {
        if (Settings.TraceSlots == 0) return [];
        var trace = await Runtime.Ask<Trace>(Runtime.Resolve("/tracer"), new GetTrace(from, to), cancellation).ConfigureAwait(false);
        return trace?.Messages ?? [];
    }
}
