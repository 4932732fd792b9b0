using System.Reflection;
using System.Runtime.CompilerServices;
using Akka;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.Journal;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Node;

/// <summary>Registers <see cref="Paxos"/> as an extension of an actor system.</summary>
public sealed class PaxosProvider : ExtensionIdProvider<Paxos>
{
    /// <summary>Starts the node that the system's configuration describes, and returns its default group.</summary>
    /// <exception cref="ConfigurationException">A setting is missing or invalid. The message names the key.</exception>
    public override Paxos CreateExtension(ExtendedActorSystem system) => PaxosNode.Of(system).DefaultGroup;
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

/// <summary>A group's whole state at one moment.</summary>
/// <param name="SlotOut">The state includes every slot below this one.</param>
/// <param name="Chunks">
/// The state's bytes; enumerate them once. Each chunk is encoded on demand, so overwritten values stay in memory until the last one is
/// read.
/// </param>
public sealed record StateSnapshot(long SlotOut, IEnumerable<ReadOnlyMemory<byte>> Chunks)
{
    // Small enough to stay off the large object heap.
    internal const int ChunkBytes = 64 << 10;
}

/// <summary>
/// One group of the Paxos node in your actor system: submit operations and queries here. <c>Paxos.Get(system)</c> starts the node from the
/// <c>akkapaxos</c> section of the system's configuration, which needs <see cref="PaxosSettings.DefaultConfig"/> as a fallback.
/// </summary>
public sealed class Paxos : IExtension
{
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan HandOverTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MovePollInterval = TimeSpan.FromMilliseconds(20);
    private const int PollsUntilResend = 25;
    private readonly ExtendedActorSystem _system;
    private readonly PaxosNode _node;
    private readonly PaxosSession _session;
    private readonly PaxosSnapshots _snapshots;
    private readonly LogTime _logTime;
    private readonly Lazy<PaxosLog> _log;
    private volatile TaskCompletionSource<NodeFailedException> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<NodeFailedException> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile TaskCompletionSource<NodeFailedException> _replicaGone = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Func<Exception>? _localFailure;
    private volatile bool _isStopping;
    private volatile bool _isHeld = true;

    /// <summary>Prepares a group. Its roles start with <see cref="Supervisor"/>.</summary>
    internal Paxos(ExtendedActorSystem system, PaxosSettings settings, PaxosNode node)
    {
        (_system, Settings, _node) = (system, settings, node);
        Peers = new PeerDirectory(system, Settings, node.Direct);
        _logTime = new LogTime(this, system.Scheduler);
        var archive = new LogArchive(system, settings);
        _log = new(() => new PaxosLog(() => Peers.Replica(Settings.NodeId), () => _replicaGone.Task, system.WhenTerminated, archive));
        var session = new SessionSettings { MaxRequestBytes = Settings.Protocol.MaxRequestBytes };
        var name = $"paxos-session-{Settings.Group}";
        var replica = () => Peers.Replica(Settings.NodeId);
        if (Settings.Placed is { } placed)
        {
            var route = new GroupRoute(placed, Settings.NodeId, replica, Peers.ReplicaAt, system.Scheduler);
            _session = PaxosSession.Open(system, route, session, name);
            route.Changed += _session.Reroute;
            Peers.ReplicaStarted += _session.Reroute;
            Peers.ReplicaStopped += _session.Reroute;
            Peers.PeerLost += route.OnPeerLost;
            placed.Changed += WakeIfHeld;
            Leave();
        }
        else
        {
            _session = PaxosSession.Open(system, new FixedContactPoints([replica]), session, name);
            Peers.ReplicaStarted += _session.SendOverdue;
        }
        _session.OnCrash(cause => Fail(NodeFailedException.Crashed($"the client session of group {Settings.Group}", cause)));
        _snapshots = new PaxosSnapshots(Settings, Peers, ThrowIfStopped);
        var machine = Settings.NewStateMachine();
        Release = Release.Of(machine);
        if (machine is IWithUpkeep kept)
        {
            var upkeep = Upkeep = kept.KeepUp(this, system.Settings.Config,
                e => Logger.Error(e, "background maintenance of the state machine failed"));
            system.RegisterOnTermination(() => _ = upkeep.DisposeAsync());
        }
        CoordinatedShutdown.Get(system)
            .AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, $"paxos-{Settings.Group}-hands-over", async () =>
        {
            _isStopping = true;
            await HandOver().ConfigureAwait(false);
            return Done.Instance;
        });
        if (Durability.Level != DurabilityLevel.InMemory)
            _snapshots.SaveAtShutdown(system, () => SkipsFinalSnapshot, () => _log.IsValueCreated ? archive : null);
    }

    /// <summary>The actor that runs the group's roles.</summary>
    internal Props Supervisor => Props.Create(typeof(GroupSupervisor), this, _node);

    /// <summary>For tests of replay: a clean stop journals its digest, but saves no snapshot.</summary>
    internal bool SkipsFinalSnapshot { get; set; }

    /// <inheritdoc cref="RoleContext.IsNodeStopping"/>
    internal bool IsStopping => _isStopping;

    internal PaxosNode Node => _node;

    internal PeerDirectory Peers { get; }

    internal PaxosSession Session => _session;

    /// <summary>Whether the group runs on this node. Otherwise the placement has put it elsewhere, and calls are routed.</summary>
    internal bool IsHeld => _isHeld;

    /// <summary>The placement has put the group on this node.</summary>
    internal void Arrive()
    {
        _isHeld = true;
        Resume();
    }

    /// <summary>The group runs on other nodes only.</summary>
    internal void Leave()
    {
        _isHeld = false;
        var why = new NodeFailedException($"this node does not hold group {Settings.Group}; make this call on a node that does")
        {
            IsElsewhere = true,
        };
        _localFailure = () => new NodeFailedException(why.Message);
        _replicaGone.TrySetResult(why);
        Subscriptions.End();
    }

    private void WakeIfHeld()
    {
        if (IsHeld) Ticks.Wake();
    }

    /// <summary>This node's release of the state machine.</summary>
    internal Release Release { get; }

    internal MasterLease MasterLease { get; } = new();

    internal TickSource Ticks { get; } = new();

    internal Subscriptions Subscriptions { get; } = new();

    /// <summary>Reports that the node can no longer participate in this group.</summary>
    internal void Fail(NodeFailedException why)
    {
        if (why.StartAgain) _node.RestartNeeded.TrySetResult(why);
        FailCalls(why);
        Ticks.Wake();
        if (why.ReplicaFailure is null) _ended.TrySetResult(why);
        _failed.TrySetResult(why);
        _replicaGone.TrySetResult(why);
    }

    /// <summary>Takes back the failure of a replica that is about to restart.</summary>
    internal void Resume()
    {
        if (Ended.IsCompleted) return;
        if (Failed.IsCompleted) _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _replicaGone = new(TaskCreationOptions.RunContinuationsAsynchronously);
        FailCalls(null);
    }

    /// <summary>Makes pending and later calls fail, because the replica has stopped; null once it runs again.</summary>
    /// <remarks>The session of a placed group fails over to another replica, unless the whole node has failed.</remarks>
    internal void FailCalls(NodeFailedException? why)
    {
        _localFailure = why is null ? null
            : () => new NodeFailedException(why.Message, why.StartAgain, why.IsRemoved) { ReplicaFailure = why.ReplicaFailure };
        if (Settings.Placed is null || why?.ReplicaFailure is null) _session.Failure = _localFailure;
    }

    /// <summary>Throws if the replica has stopped, so that no call waits for it.</summary>
    internal void ThrowIfStopped()
    {
        if (_localFailure is { } failure) throw failure();
        if (_system.WhenTerminated.IsCompleted) throw new OperationCanceledException("the node's actor system has terminated");
    }

    /// <summary>The default group of an actor system's node. The first call starts the node, with all its groups.</summary>
    /// <exception cref="ConfigurationException">A setting is missing or invalid. The message names the key.</exception>
    public static Paxos Get(ActorSystem system) => system.WithExtension<Paxos, PaxosProvider>();

    /// <summary>A group of an actor system's node, by name (<c>akkapaxos.groups</c>).</summary>
    /// <exception cref="ConfigurationException">There is no such group, or a setting is missing or invalid.</exception>
    public static Paxos Get(ActorSystem system, string group) => PaxosNode.Of(system)[group];

    /// <summary>The groups that run on an actor system's node. Groups with <c>replicas</c> come and go.</summary>
    /// <exception cref="ConfigurationException">A setting is missing or invalid. The message names the key.</exception>
    public static IReadOnlyList<Paxos> GetAll(ActorSystem system) => PaxosNode.Of(system).Groups;

    /// <summary>The package version of this library: <c>1.1.0</c>, or <c>1.1.0-alpha.0.7</c> between releases.</summary>
    public static string Version { get; } =
        typeof(Paxos).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;

    /// <summary>The group's settings.</summary>
    public PaxosSettings Settings { get; }

    /// <summary>
    /// The one node that may act for all. A node can be the master only after it has read this property, so every node must.
    /// </summary>
    /// <exception cref="ConfigurationException"><c>akkapaxos.leader.read-lease</c> is off.</exception>
    public PaxosMaster Master => field ??= new PaxosMaster(this, MasterLease, _system);

    /// <summary>The operations that the state machine has executed.</summary>
    /// <exception cref="NotSupportedException">The replica is an <see cref="ISlotlessReplica"/>.</exception>
    public PaxosLog Log => Settings.Registry.WhySlotless is { } why ? throw new NotSupportedException(why) : _log.Value;

    /// <summary>What an acknowledged write survives on this node.</summary>
    public Durability Durability => _node.Storage.Stores.Durability;

    /// <summary>
    /// Completes, with the reason, when the node can no longer participate in this group. Shut it down then, unless only the group's
    /// replica has stopped (<see cref="NodeFailedException.ReplicaFailure"/>). Pending and later calls fail with the same reason. If the
    /// replica resumes because the operation is skipped, this property returns a new task.
    /// </summary>
    public Task<NodeFailedException> Failed => _failed.Task;

    /// <summary>Like <see cref="Failed"/>, but not for a stopped replica, which may resume. The task never changes.</summary>
    internal Task<NodeFailedException> Ended => _ended.Task;

    /// <summary>Completes when any group of this node has stopped in a way that a restart heals, even after its replica has.</summary>
    internal Task<NodeFailedException> RestartNeeded => _node.RestartNeeded.Task;

    /// <summary>Why this node is of no use until it is restarted; null if it works, or if a restart would not help.</summary>
    internal string? WhyRestartIsNeeded => RestartNeeded.IsCompletedSuccessfully ? RestartNeeded.Result.Message
        : _system.WhenTerminated.IsCompleted && !IsRemoved ? "the node's actor system has terminated" : null;

    /// <summary>Whether the node has been removed from this group.</summary>
    internal bool IsRemoved => Failed is { IsCompletedSuccessfully: true, Result.IsRemoved: true };

    /// <summary>The wall clock with which this node's leader stamps the log.</summary>
    internal DateTimeOffset Now =>
        Settings.Membership.Clocks.Correct(_system.Scheduler.Now, _system.Scheduler.MonotonicClock, Settings.Protocol.MaxClockSkew);

    /// <summary>The node's log.</summary>
    internal ILoggingAdapter Logger => Logging.GetLogger(_system, typeof(Paxos));

    /// <summary>Resolves actor paths through Akka remoting, bypassing direct links.</summary>
    internal IActorRefProvider Provider => _system.Provider;

    /// <summary>
    /// Completes, with the reason, when the node's disk is lost (corrupt, stale, foreign or diverged), a majority of the other nodes is
    /// serving every group, and the node cannot replace the disk itself, for example because your own plugins store its data. Stop the
    /// actor system then, move the journal and snapshots aside, and start again: the node rejoins, and votes once it has caught up.
    /// It never completes with <c>akkapaxos.recover = manual</c>.
    /// </summary>
    public Task<string> DiskLost => _node.DiskLost.Task;

    /// <summary>Executes an operation of the state machine, once, on every node.</summary>
    /// <param name="operation">The operation. Do not modify it before the task completes.</param>
    /// <param name="cancellation">Stops waiting. The operation may still be executed later.</param>
    /// <returns>The state machine's answer. The call retries until it has one: without a majority, only cancellation ends it.</returns>
    /// <exception cref="OutcomeUnknownException">The operation may or may not have been executed.</exception>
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
        Subscriptions.Add(query, () => Peers.Replica(Settings.NodeId), cancel);

    /// <summary>Transfers leadership to a node, which takes over the proposals in flight.</summary>
    /// <param name="node">The new leader.</param>
    /// <param name="cancellation">Stops waiting. The node may still become the leader.</param>
    /// <returns>Completes when this node sees it lead. Without a majority, or if that node is down, only cancellation ends it.</returns>
    /// <exception cref="ArgumentException">The node is not a member, is a learner, or has priority 0; or none can lead.</exception>
    public async Task MoveLeader(NodeId node, CancellationToken cancellation = default)
    {
        if (Settings.Registry.Variant.IsSlotless) throw new ArgumentException("this protocol variant has no leader to move");
        var members = Settings.Membership.Latest;
        if (members.Find(node) is not { } member)
            throw new ArgumentException($"node {node} is not a member; the members are {string.Join(", ", members.Ids)}");
        if (!member.Votes)
            throw new ArgumentException(
                $"node {node} is a learner, and only a voter can lead; the voters are {string.Join(", ", members.Voters)}");
        if (Settings.Membership.PriorityOf(node) == 0)
            throw new ArgumentException($"node {node} never leads: its akkapaxos.leader.priority is 0");
        for (var poll = 0; ; poll++)
        {
            ThrowIfStopped();
            var replica = await Ask<ReplicaStatus>(Peers.Replica(Settings.NodeId), GetReplicaStatus.Instance, cancellation)
                .ConfigureAwait(false);
            if (replica is { IsLed: true } && replica.Ballot.Leader == node) return;
            if (poll % PollsUntilResend == 0 && replica is not null) Peers.Leader(node).Tell(new Lead(replica.Ballot), ActorRefs.NoSender);
            await Task.Delay(MovePollInterval, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>If this node leads, transfers leadership to the reachable node that has executed most.</summary>
    /// <returns>False if this node leads and has no successor.</returns>
    internal async Task<bool> MakeWay(CancellationToken cancellation)
    {
        var status = await Status(cancellation).ConfigureAwait(false);
        if (status.Leader != Settings.NodeId) return true;
        var successor = status.Successor(Settings.Membership.Latest, Settings.Membership);
        if (successor != NodeId.None) await MoveLeader(successor, cancellation).ConfigureAwait(false);
        return successor != NodeId.None;
    }

    /// <summary>
    /// Transfers leadership before the roles stop, so that clients need not wait for an election. Gives up after a second.
    /// </summary>
    internal async Task HandOver()
    {
        if (Settings.Registry.WhySlotless is not null || !IsHeld) return;
        using var timeout = new CancellationTokenSource(HandOverTimeout);
        try
        {
            await MakeWay(timeout.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or NodeFailedException or ArgumentException)
        {
            _system.Log.Warning("in group {0}, node {1} did not transfer leadership in time, so an election may follow",
                Settings.Group, Settings.NodeId);
        }
    }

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
    /// <returns>The new configuration. It takes effect one window later, and the cluster fills those slots itself.</returns>
    /// <exception cref="ReconfigurationRefusedException">The change was refused. The message has the reason.</exception>
    /// <exception cref="ArgumentException">An address is not valid for this cluster; nothing was changed.</exception>
    public Task<Configuration> Reconfigure(IReadOnlyList<MemberChange> changes, bool force = false,
        CancellationToken cancellation = default) => Settings.Placed?.View.Record is { Stage: not GroupStage.Unplaced }
        ? Task.FromException<Configuration>(new ReconfigurationRefusedException(
            $"the placement chooses the members of group {Settings.Group}; to remove a node, drain it"))
        : new MemberChanges(this, () => Peers.Replica(Settings.NodeId), changes, force).Make(cancellation);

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
        return new OperationSkip(this, slot, absentMembers).RunAsync(cancellationToken);
    }

    /// <summary>Sets the log's time back to the leader's clock, if a wrong clock has left it in the future.</summary>
    /// <remarks>Timers that were given a delay at the wrong time start again. Times that the state machine has stored remain.</remarks>
    /// <param name="cancellationToken">Stops waiting. Without a majority, only this ends the call.</param>
    /// <returns>How far it was set back; zero if this node's replica does not have it in the future.</returns>
    /// <exception cref="InvalidOperationException">A member may run a release that does not support it.</exception>
    /// <exception cref="NodeFailedException">The group does not run on this node.</exception>
    public Task<TimeSpan> ResetLogTimeAsync(CancellationToken cancellationToken = default) => _logTime.ResetAsync(cancellationToken);

    /// <summary>The state of the group's roles; null if the node does not answer within a second.</summary>
    internal Task<RolesStatus?> AskRoles(CancellationToken cancellation) =>
        Ask<RolesStatus>(IsHeld ? _system.Provider.ResolveActorRef(PathOf("")) : ActorRefs.Nobody, new GetRoles(), cancellation);

    /// <summary>The highest round of a ballot that is known to have led; see <see cref="PaxosSession.Round"/>.</summary>
    public long Round => _session.Round;

    /// <summary>The URL at which clients reach this node, which it advertises to the other nodes; null if it has none.</summary>
    public string? ClientUrl
    {
        get => Peers.ClientUrl.Length > 0 ? Peers.ClientUrl : null;
        set
        {
            Peers.ClientUrl = value ?? "";
            Peers.Find(Settings.NodeId, "introduction").Tell(new AnnounceClientUrl(Peers.ClientUrl), ActorRefs.NoSender);
        }
    }

    /// <summary>The groups that run on the node.</summary>
    internal IReadOnlyList<Paxos> Groups => _node.Groups;

    /// <summary>The state machine's background maintenance; null if it has none.</summary>
    internal IAsyncDisposable? Upkeep { get; }

    /// <summary>What the node has sent over direct links; null if it has none.</summary>
    internal LinkTraffic? Traffic => Peers.Direct?.Traffic;

    /// <summary>How many bytes are queued on the direct link to a member.</summary>
    internal long Waiting(PeerStatus member) => Peers.Direct?.Node(member.Address).WaitingBytes ?? 0;

    /// <summary>
    /// Whether this node's replica knows an active leader; null if it does not answer within a second. A leader that no quorum answers
    /// steps down, so every node of a minority soon knows none.
    /// </summary>
    internal async Task<bool?> HasLeader()
    {
        var replica = Peers.Replica(Settings.NodeId);
        if (replica is Nobody || _localFailure is not null) return false;
        return (await Ask<ReplicaStatus>(replica, GetReplicaStatus.Instance, CancellationToken.None).ConfigureAwait(false))?.IsLed;
    }

    /// <summary>Makes a linearizable read that does not call the state machine.</summary>
    /// <returns>Why it failed; null if it succeeded, so that this node has executed every write acknowledged before.</returns>
    internal async Task<string?> ProbeRead(CancellationToken cancellation)
    {
        var probe = new QueryRequest([new Query(1, Serializable: false, default) { IsProbe = true }]);
        return (await Ask<QueryResponse>(Peers.Replica(Settings.NodeId), probe, cancellation).ConfigureAwait(false))?.Results[0] switch
        {
            null => "a linearizable read was not answered within 1 s: this node is catching up, or no majority is reachable",
            { Status: QueryStatus.Ok } => null,
            var refused => $"a linearizable read was refused: {System.Text.Encoding.UTF8.GetString(refused.Result.Span)}",
        };
    }

    /// <summary>
    /// As <see cref="ProbeRead"/>, for health checks, which would otherwise wake all of a node's groups every few seconds. A quiescent
    /// group has a leader and nothing to catch up on, and wakes within 1.5 s if a member falls silent.
    /// </summary>
    internal Task<string?> ProbeReadiness(CancellationToken cancellation) =>
        Groups.Count > 1 && Ticks.IsQuiescent ? Task.FromResult<string?>(null) : ProbeRead(cancellation);

    /// <summary>The commits of the node's journal.</summary>
    internal JournalCommits JournalCommits => JournalCommits.Of(_system);

    /// <summary>The node's status in this group. A part that does not answer within a second is reported as a problem.</summary>
    public async Task<NodeStatus> Status(CancellationToken cancellation = default)
    {
        // Asked concurrently, so that the timeouts do not add up.
        var rolesAsked = AskRoles(cancellation);
        var replicaAsked = Ask<ReplicaStatus>(Peers.Replica(Settings.NodeId), GetReplicaStatus.Instance, cancellation);
        var othersAsked = Ask<OthersProgress>(Peers.Fetcher(Settings.NodeId), GetOthersProgress.Instance, cancellation);
        // Akka's gossip does not show reachability: it keeps members that are gone until a majority agrees, and hides members
        // that this node talks to and another cannot reach.
        var seen = await Ask<Seen>(Peers.Find(Settings.NodeId, "introduction"), new GetSeen(), cancellation).ConfigureAwait(false);
        HashSet<NodeId> reachable = [.. seen?.Nodes ?? []];
        var inCluster = InCluster();
        var configurations = Settings.Membership.History;
        var members = configurations.Latest;
        var roles = await rolesAsked.ConfigureAwait(false);
        var replica = await replicaAsked.ConfigureAwait(false);
        var others = await othersAsked.ConfigureAwait(false);
        var problem = !IsHeld ? "this node does not hold the group"
            : roles is null ? "the node does not answer"
            : roles.Problem
                ?? (replica?.Doubt is { } doubt ? $"replica: {doubt}" : null)
                ?? (replica is null && Settings.Roles.Contains("replica") ? "the replica does not answer" : WhyUnled(replica, reachable));
        return new NodeStatus(
            Settings.NodeId,
            Settings.Group,
            roles?.Roles
            ?? [.. Settings.Roles.Select(name => new RoleStatus(name, false, null) { Class = Settings.Registry.OtherClass(name) })],
            replica?.Ballot ?? Ballot.Bottom,
            replica is { IsLed: true } ? replica.Ballot.Leader : NodeId.None,
            replica?.SlotIn ?? 0,
            replica?.SlotOut ?? 0,
            replica?.Checksum ?? 0,
            replica?.SnapshotSlot ?? 0,
            [.. members.Members.Select(m => m with { Address = Settings.AddressOf(m) ?? m.Address }).Select(m => new PeerStatus(
                m.Id,
                m.Address,
                m.Id == Settings.NodeId || reachable.Contains(m.Id),
                inCluster.Contains(m.Id),
                (m.Id == Settings.NodeId ? replica?.SlotOut : others?.Peers.FirstOrDefault(p => p.From == m.Id)?.SlotOut) ?? 0,
                seen?.Problems.GetValueOrDefault(m.Id),
                m.Id != Settings.NodeId && Peers.Direct?.Node(m.Address).IsConnected == true,
                m.Votes,
                m.Disk,
                m.Id == Settings.NodeId ? ClientUrl : seen?.ClientUrls.GetValueOrDefault(m.Id))
            {
                SupportedVersion = m.Id == Settings.NodeId ? Release.Version : roles?.Versions?.Of(m.Id) ?? 0,
            })],
            problem,
            Durability,
            roles?.Disk ?? DiskId.None,
            members.Version)
        {
            Queues = [("commands", replica?.Queued ?? 0), ("proposals", replica?.Proposals ?? 0), ("journal", roles?.StoreCalls ?? 0)],
            Dropped = roles?.Dropped ?? [],
            Warning = NodeStatus.JoinWarnings(roles?.Warning, replica?.Warning, _logTime.Warning(replica),
                NodeTls.Of(_system)?.Files.ExpiryWarning(DateTime.UtcNow)),
            ClockSkew = _logTime.ClockSkew,
            Version = replica?.Version ?? 0,
            SupportedVersion = Release.Version,
            FailedSlot = roles?.Failure?.Slot ?? replica?.SkippingSlot,
            IsReconfiguring = replica?.SlotOut < configurations.QuorumsFrom,
            // A replica does not answer while it loads its state.
            IsStarting = roles is { IsReading: true } || replica is { IsLed: true } or { Doubt: not null }
                || (replica is null && roles?.Roles.Any(r => r is { Name: "replica", IsRunning: true }) == true),
        };
    }

    /// <summary>
    /// Captures this node's current state, which may be stale. To include every acknowledged write, make a linearizable <c>Query</c> first.
    /// </summary>
    /// <param name="cancellation">Stops waiting.</param>
    /// <exception cref="NodeFailedException">The group has stopped on this node.</exception>
    public Task<StateSnapshot> Snapshot(CancellationToken cancellation = default) => _snapshots.Capture(cancellation);

    /// <summary>
    /// Saves a snapshot of everything that this node has executed to its data directory, so that a restart does not execute it again. A
    /// clean stop does this automatically.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting. The snapshot may still be saved.</param>
    /// <returns>The first slot that is not in the snapshot.</returns>
    /// <exception cref="SnapshotFailedException">The disk refused the snapshot, or it does not restore.</exception>
    /// <exception cref="NodeFailedException">The group has stopped on this node.</exception>
    public Task<long> SaveSnapshotAsync(CancellationToken cancellationToken = default) => _snapshots.Save(cancellationToken);

    /// <summary>The messages that this node's roles sent for some slots, in order, within <c>akkapaxos.trace-slots</c>.</summary>
    /// <param name="from">The first slot.</param>
    /// <param name="to">The last slot.</param>
    /// <param name="cancellation">Stops waiting.</param>
    /// <returns>An empty list if tracing is off.</returns>
    public async Task<IReadOnlyList<MessageSent>> Trace(long from, long to, CancellationToken cancellation = default)
    {
        if (Settings.TraceSlots == 0) return [];
        var trace = await Ask<Trace>(_system.Provider.ResolveActorRef(PathOf("/tracer")), new GetTrace(from, to), cancellation)
            .ConfigureAwait(false);
        return trace?.Messages ?? [];
    }

    // A leader believes that it leads until it is preempted, so the node also checks that a quorum is reachable. A node without a replica
    // still votes, and needs to know neither slots nor the leader.
    private string? WhyUnled(ReplicaStatus? replica, HashSet<NodeId> heard)
    {
        if (replica is { IsLed: true } && replica.Via != NodeId.None) return null; // the others are reached through that relay
        var governing = replica is null ? Settings.Membership.Latest : Settings.Membership.At(replica.SlotIn);
        var silent = governing.Voters.Where(v => !heard.Contains(v)).ToList();
        var hasQuorum = governing.Phase2.IsMetBy(heard) && (replica is null or { IsLed: true } || governing.Phase1.IsMetBy(heard));
        return !hasQuorum
            ? $"no {governing.Quorums.One} is reachable: no response from node{(silent.Count > 1 ? "s" : "")} {string.Join(", ", silent)}"
            : replica is { IsLed: false } && governing.Voters.All(v => Settings.Membership.PriorityOf(v) == 0)
            ? "no leader is known: akkapaxos.leader.priority is 0 on every node that votes"
            : replica is { IsLed: false } ? "no leader is known"
            : null;
    }

    private string PathOf(string child) => $"{_system.Provider.RootPath}user/paxos/{Settings.Group}{child}";

    // Akka's gossip feeds the status, and no role depends on it.
    private HashSet<NodeId> InCluster()
    {
        if (!_system.Settings.HasCluster) return [];
        var state = Cluster.Get(_system).State;
        var up = state.Members.Except(state.Unreachable).Where(m => m.Status is MemberStatus.Up or MemberStatus.WeaklyUp)
            .Select(m => m.Address.ToString()).ToHashSet();
        return [.. Settings.Membership.Members.Where(m => up.Contains(Settings.AddressOf(m) ?? "")).Select(m => m.Id)];
    }

    /// <summary>Asks an actor of this node; null if there is none, or it does not answer within a second.</summary>
    internal static async Task<T?> Ask<T>(IActorRef actor, object question, CancellationToken cancellation) where T : class
    {
        try
        {
            return actor is Nobody ? null : await actor.Ask<T>(question, StatusTimeout, cancellation).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
