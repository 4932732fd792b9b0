using Akka.Actor;
using Akka.Event;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>What a group's supervisor, roles and callers share on one node. It outlives roles, disks and moves. Thread-safe.</summary>
internal sealed class GroupRuntime
{
    private volatile TaskCompletionSource<NodeFailedException> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<NodeFailedException> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile TaskCompletionSource<NodeFailedException> _replicaGone = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Func<Exception>? _localFailure;
    private volatile Func<bool>[] _dueWork = [];
    private volatile bool _isStopping;
    private volatile bool _isHeld = true;

    public GroupRuntime(NodeRuntime node, PaxosSettings settings, PeerDirectory peers, Release release)
    {
        (Node, Settings, Peers) = (node, settings, peers);
        Release = release with { IsHeld = settings.Protocol.HoldsUpgrades && GroupSet.IsOfService(settings.Group) };
        Work = new GroupWork(this);
        Memory = node.Memory.AddGroup(ReviewLocally);
        if (settings.Placed is not { } placed) return;
        placed.Changed += ReviewLocally;
        placed.Inspect = () => !IsHeld ? default
            : new(RunningState?.GroupVersion.Current ?? 0, Versions.OwnStage == ReleaseStage.Running, Health.HasData);
        Leave();
    }

    public NodeRuntime Node { get; }

    public PaxosSettings Settings { get; }

    public PeerDirectory Peers { get; }

    /// <summary>The node's client session with the group, after <see cref="OpenSession"/>.</summary>
    public PaxosSession Session { get; private set; } = null!;

    /// <summary>This node's release of the state machine.</summary>
    public Release Release { get; }

    public GroupMemory Memory { get; }

    public MasterLease MasterLease { get; } = new();

    public ElectionTrace Elections { get; } = new();

    public BackgroundFailures BackgroundFailures { get; } = new();

    public GroupWork Work { get; }

    /// <summary>The condition of the replica on the current disk.</summary>
    public ReplicaHealth Health { get; set; } = new();

    /// <summary>The members' versions, as the handshake on the current disk has learned them.</summary>
    public MemberVersions Versions { get; set; } = new();

    /// <summary>The state of the local replica; null if none runs. See <see cref="ReplicaHealth.State"/> for what may be read.</summary>
    public ReplicatedState? RunningState => IsHeld && !Replica.IsNobody() && Health.State.TryGetTarget(out var state) ? state : null;

    /// <summary>A recent size of the last snapshot, the log after it, and the state machine's own files.</summary>
    public long StoredBytes { get; set; }

    /// <summary>Where the latest replica keeps its files, if it has any.</summary>
    public string StateFolder { get; set; } = "";

    /// <summary>The size of the state: its memory if the state machine reports that, and otherwise <see cref="StoredBytes"/>.</summary>
    public long StateBytes => RunningState is { Application: IHasContract, HasFiles: false } ? Memory.State.Used : StoredBytes;

    public Subscriptions Subscriptions { get; } = new();

    /// <summary>The current actor of a local role; <see cref="ActorRefs.Nobody"/> if it does not run.</summary>
    public IActorRef this[string role] => Peers.FindOwn(role);

    public IActorRef Replica => this["replica"];

    /// <summary>Whether the running replica neither derives from the standard one nor wraps it.</summary>
    public bool HasOwnReplica => Settings.Registry.IsFromScratch("replica") && !Replica.IsNobody() && !Health.HasStandardReplica;

    /// <summary>How long a role that was written from scratch may ignore a request before that counts as unsupported.</summary>
    public static TimeSpan CustomRoleTimeout { get; } = TimeSpan.FromSeconds(5);

    /// <inheritdoc cref="IRoleHost.IsStopping"/>
    public bool IsStopping { get => _isStopping; set => _isStopping = value; }

    /// <summary>Whether the group runs on this node. Otherwise the placement has put it elsewhere, and calls are routed.</summary>
    public bool IsHeld => _isHeld;

    /// <inheritdoc cref="AgentContext.QuiescentSlot"/>
    public long? QuiescentSlot() => IsHeld && Work.IsIdle ? Work.SlotOut : null;

    /// <inheritdoc cref="Paxos.Failed"/>
    public Task<NodeFailedException> Failed => _failed.Task;

    /// <summary>Like <see cref="Failed"/>, but not for a stopped replica, which may resume. The task never changes.</summary>
    public Task<NodeFailedException> Ended => _ended.Task;

    /// <summary>Completes when the replica fails or moves away.</summary>
    public Task<NodeFailedException> ReplicaGone => _replicaGone.Task;

    /// <summary>Why this node is of no use until it is restarted; null if it works, or if a restart would not help.</summary>
    public string? WhyRestartIsNeeded => Node.RestartNeeded.Task is { IsCompletedSuccessfully: true } needed ? needed.Result.Message
        : Node.System.WhenTerminated.IsCompleted && !IsRemoved ? "the node's actor system has terminated" : null;

    /// <summary>Whether the node has been removed from this group.</summary>
    public bool IsRemoved => Failed is { IsCompletedSuccessfully: true, Result.IsRemoved: true };

    /// <summary>The wall clock with which this node's leader stamps the log.</summary>
    public DateTimeOffset Now => Settings.Membership.Clocks
        .Correct(Node.System.Scheduler.Now, Node.System.Scheduler.MonotonicClock, Settings.Protocol.MaxClockSkew);

    /// <summary>The node's log.</summary>
    public ILoggingAdapter Logger => Node.Logger;

    /// <summary>Adds a source of <see cref="HasDueWork"/>. Any thread may call it, and it must not block.</summary>
    public void AddDueWork(Func<bool> isDue) => _dueWork = [.. _dueWork, isDue];

    /// <inheritdoc cref="IRoleHost.HasDueWork"/>
    public bool HasDueWork() => Array.Exists(_dueWork, isDue => isDue());

    /// <summary>Opens <see cref="Session"/>. Call it once, before other threads use the group.</summary>
    public void OpenSession()
    {
        var name = $"paxos-session-{Settings.Group}";
        Func<long> draw = () => (long)Node.Draw();
        var settings = new SessionSettings { MaxRequestBytes = Settings.Protocol.MaxRequestBytes };
        // Each of many small calls has its own overhead, and all must fit where the largest request does.
        settings = settings with { RequestBytes = Math.Min(settings.RequestBytes, settings.MaxRequestBytes / 2) };
        if (Settings.Placed is { } placed)
        {
            var route = new GroupRoute(placed, Settings.NodeId, () => Replica, Peers.ReplicaAt, Node.System.Scheduler);
            Session = PaxosSession.Open(Node.System, route, settings, name, draw, Node.Memory);
            route.Changed += Session.Reroute;
            placed.Recovered += Session.Renew;
            Peers.ReplicaStarted += Session.Reroute;
            Peers.ReplicaStopped += Session.Reroute;
            Peers.PeerLost += route.OnPeerLost;
        }
        else
        {
            Session = PaxosSession.Open(Node.System, new FixedContactPoints([() => Replica]), settings, name, draw, Node.Memory);
            Peers.ReplicaStarted += Session.SendOverdue;
        }
        Session.OnCrash(cause => Fail(NodeFailedException.Crashed($"the client session of group {Settings.Group}", cause)));
    }

    /// <summary>The placement has put the group on this node.</summary>
    public void Arrive()
    {
        _isHeld = true;
        Resume();
    }

    /// <summary>The group runs on other nodes only.</summary>
    public void Leave()
    {
        _isHeld = false;
        var why = new NodeFailedException($"this node does not hold group {Settings.Group}; make this call on a node that does")
        {
            IsElsewhere = true,
        };
        _localFailure = () => new NodeFailedException(why.Message);
        _replicaGone.TrySetResult(why);
        Subscriptions.End();
        Elections.Clear();
    }

    private void ReviewLocally() => Work.Request(Review.Local);

    /// <summary>Reports that the node can no longer participate in this group.</summary>
    public void Fail(NodeFailedException why)
    {
        if (why.StartAgain) Node.RestartNeeded.TrySetResult(why);
        FailCalls(why);
        ReviewLocally();
        if (why.ReplicaFailure is null) _ended.TrySetResult(why);
        _failed.TrySetResult(why);
        _replicaGone.TrySetResult(why);
    }

    /// <summary>Takes back the failure of a replica that is about to restart.</summary>
    public void Resume()
    {
        if (Ended.IsCompleted) return;
        if (Failed.IsCompleted) _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _replicaGone = new(TaskCreationOptions.RunContinuationsAsynchronously);
        FailCalls(null);
    }

    /// <summary>Makes pending and later calls fail, because the replica has stopped; null once it runs again.</summary>
    /// <remarks>The session of a placed group fails over to another replica, unless the whole node has failed.</remarks>
    public void FailCalls(NodeFailedException? why)
    {
        _localFailure = why is null ? null
            : () => new NodeFailedException(why.Message, why.StartAgain, why.IsRemoved) { ReplicaFailure = why.ReplicaFailure };
        if (Settings.Placed is null || why?.ReplicaFailure is null) Session?.Failure = _localFailure;
    }

    /// <summary>Throws if the replica has stopped, so that no call waits for it.</summary>
    public void ThrowIfStopped()
    {
        if (_localFailure is { } failure) throw failure();
        if (Node.System.WhenTerminated.IsCompleted) throw new OperationCanceledException("the node's actor system has terminated");
    }

    /// <inheritdoc cref="Waiter.Ask{T}(IActorRef, object, CancellationToken)"/>
    public Task<T?> Ask<T>(IActorRef actor, object question, CancellationToken cancellation) where T : class =>
        Node.Waiter.Ask<T>(actor, question, cancellation);

    /// <summary>The supervisor, or one of its children.</summary>
    public IActorRef Resolve(string child = "") =>
        Node.System.Provider.ResolveActorRef($"{Node.System.Provider.RootPath}user/paxos/{Settings.Group}{child}");

    public Task<RolesStatus?> AskRoles(CancellationToken cancellation) =>
        Node.Waiter.AskStatus<RolesStatus>(IsHeld ? Work.IdleSupervisor ?? Resolve() : ActorRefs.Nobody, new GetRoles(), cancellation);

    public Task<ReplicaStatus?> AskReplica(CancellationToken cancellation) =>
        Node.Waiter.AskStatus<ReplicaStatus>(Replica, GetReplicaStatus.Instance, cancellation);

    public Task<Seen?> AskSeen(CancellationToken cancellation) =>
        Node.Waiter.AskStatus<Seen>(this[Introduction.Name], new GetSeen(), cancellation);

    public Task<OthersProgress?> AskProgress(CancellationToken cancellation) =>
        Node.Waiter.AskStatus<OthersProgress>(this["fetcher"], GetOthersProgress.Instance, cancellation);

    /// <summary>
    /// Whether this node's replica knows an active leader; null if it does not answer within a second. A leader that no quorum answers
    /// steps down, so every node of a minority soon knows none.
    /// </summary>
    public async Task<bool?> HasLeader() =>
        Replica is Nobody || _localFailure is not null ? false : (await AskReplica(default).ConfigureAwait(false))?.IsLed;

    /// <summary>Makes a linearizable read that does not call the state machine.</summary>
    /// <returns>Why it failed; null if it succeeded, so that this node has executed every write acknowledged before.</returns>
    public async Task<string?> ProbeRead(CancellationToken cancellation)
    {
        var probe = new QueryRequest([new Query(1, Serializable: false, default) { IsProbe = true }]);
        return (await Ask<QueryResponse>(Replica, probe, cancellation).ConfigureAwait(false))?.Results[0] switch
        {
            null => "a linearizable read was not answered within 1 s: this node is catching up, or no majority is reachable",
            { Status: QueryStatus.Ok } => null,
            var refused => $"a linearizable read was refused: {System.Text.Encoding.UTF8.GetString(refused.Result.Span)}",
        };
    }
}
