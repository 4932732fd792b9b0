using AkkaPaxos.Typed;

namespace AkkaPaxos.TestKit;

/// <summary>
/// Three real nodes in this process that run a <see cref="TestApplication"/>, with an in-memory network and a temporary data directory.
/// Each class has one group.
/// </summary>
public sealed class ApplicationCluster : IAsyncDisposable
{
    private readonly TestCluster<ReplicatedStateMachine> _cluster;

    internal ApplicationCluster(TestCluster<ReplicatedStateMachine> cluster)
    {
        _cluster = cluster;
        Nodes = [.. cluster.Nodes.Select(node => new ApplicationNode(node))];
    }

    /// <summary>The nodes, running or not, in the order of their ids.</summary>
    public IReadOnlyList<ApplicationNode> Nodes { get; }

    /// <inheritdoc cref="TestCluster{T}.Now"/>
    public DateTimeOffset Now => _cluster.Now;

    // During a deployment, the older release has what all nodes have.
    private TestApplication Application => _cluster.Nodes.OrderByDescending(node => node.IsRunning)
        .ThenBy(node => node.Application.Classes.Sum(release => release.Contract.Version)).First().Application;

    /// <summary>Everything that a class has executed so far.</summary>
    public RecordedLog LogOf<T>() where T : ReplicatedStateMachine => _cluster.Logs[Application.IndexOf(typeof(T))];

    /// <summary>Returns the leader of a class, which delivers its messages and effects. It waits for an election if necessary.</summary>
    /// <exception cref="TestClusterException">Fewer than two nodes are running, or none was elected within a minute.</exception>
    public async Task<ApplicationNode> GetLeaderAsync<T>(CancellationToken cancellationToken = default) where T : ReplicatedStateMachine =>
        Nodes[(await _cluster.LeaderOfAsync(Application.IndexOf(typeof(T)), cancellationToken).ConfigureAwait(false)).Id - 1];

    /// <inheritdoc cref="TestCluster{T}.AdvanceTimeAsync"/>
    public Task AdvanceTimeAsync(TimeSpan time, CancellationToken cancellationToken = default) =>
        _cluster.AdvanceTimeAsync(time, cancellationToken);

    /// <summary>Waits until no message or effect is pending, and checks the invariants on the state of that moment.</summary>
    /// <exception cref="TestClusterException">
    /// An invariant does not hold, something is still pending after a minute, or fewer than two nodes are running.
    /// </exception>
    public async Task SettleAsync(CancellationToken cancellationToken = default)
    {
        var lengths = await _cluster.WaitForOutboxesAsync(includesFailingEffects: true, cancellationToken).ConfigureAwait(false);
        var application = Application;
        var replicas = application.Classes.Select(release => new LocalReplica(release)).ToList();
        try
        {
            foreach (var (index, replica) in replicas.Index()) _cluster.Logs[index].RepeatOn(replica, lengths[index]);
            if (application.BrokenInvariant(new(application, replicas)) is { } broken) throw new TestClusterException(broken);
        }
        finally
        {
            replicas.ForEach(replica => replica.Dispose());
        }
    }

    /// <summary>Stops all nodes, and deletes their data.</summary>
    public ValueTask DisposeAsync() => _cluster.DisposeAsync();
}

/// <summary>A node of an <see cref="ApplicationCluster"/>. Its references are thread-safe; start and stop it from one thread.</summary>
public sealed class ApplicationNode
{
    private readonly TestNode<ReplicatedStateMachine> _node;

    internal ApplicationNode(TestNode<ReplicatedStateMachine> node) => _node = node;

    /// <inheritdoc cref="TestNode{T}.Id"/>
    public int Id => _node.Id;

    /// <inheritdoc cref="TestNode{T}.IsRunning"/>
    public bool IsRunning => _node.IsRunning;

    /// <summary>Calls a state machine through this node. The reference stays valid across restarts.</summary>
    /// <exception cref="ArgumentException">The class is an entity, or is not in the application.</exception>
    public IReplicated<T> StateMachine<T>() where T : ReplicatedStateMachine
    {
        var index = _node.Application.IndexOf(typeof(T), isEntity: false);
        return new ForwardingReference<T>(() => new StateMachineReference<T>(_node.Application.Classes[index].Codec, _node.GroupOf(index)));
    }

    /// <summary>Calls entities through this node. The references stay valid across restarts.</summary>
    /// <exception cref="ArgumentException">The class is not in the application.</exception>
    public IReplicatedEntities<T> Entities<T>() where T : ReplicatedEntity
    {
        var index = _node.Application.IndexOf(typeof(T), isEntity: true);
        return new ForwardingEntities<T>(() => new EntityReferences<T>(_node.Application.Classes[index].Codec, _node.EntitiesOf(index)));
    }

    /// <inheritdoc cref="TestNode{T}.StopAsync"/>
    public Task StopAsync() => _node.StopAsync();

    /// <inheritdoc cref="TestNode{T}.CrashAsync"/>
    public Task CrashAsync() => _node.CrashAsync();

    /// <inheritdoc cref="TestNode{T}.RestartAsync"/>
    /// <param name="release">The application from now on, with the same wire names in the same order; null to keep the node's.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task RestartAsync(TestApplication? release = null, CancellationToken cancellationToken = default)
    {
        return release is null || NamesOf(release) == NamesOf(_node.Application) ? _node.DeployAsync(release, cancellationToken)
            : throw new ArgumentException($"the release must add {NamesOf(_node.Application)}, in this order; keep names with [WireName]");

        static string NamesOf(TestApplication application) => string.Join(", ", application.Classes.Select(added => added.Contract.Name));
    }

    /// <inheritdoc/>
    public override string ToString() => _node.ToString();
}
