using AkkaPaxos.Node;
using AkkaPaxos.Typed;
using Google.Protobuf;

namespace AkkaPaxos.TestKit;

/// <summary>Starts a <see cref="TestCluster{T}"/>.</summary>
public static class TestCluster
{
    /// <summary>Starts three nodes, and returns when they serve at the state machine's version.</summary>
    /// <param name="create">Returns a new instance of the state machine. It is called several times, on any thread.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="TestClusterException">A node or an upgrade step failed.</exception>
    public static async Task<TestCluster<T>> StartAsync<T>(Func<T> create, CancellationToken cancellationToken = default)
        where T : ReplicatedStateMachine
    {
        var cluster = new TestCluster<T>(new MachineFactory(create));
        try
        {
            await Task.WhenAll(cluster.Nodes.Select(node => Task.Run(() => node.Launch(null), cancellationToken))).ConfigureAwait(false);
            foreach (var node in cluster.Nodes) await cluster.WaitUntilServingAsync(node, cancellationToken).ConfigureAwait(false);
            await cluster.WaitForUpgradeAsync(previous: null, cancellationToken).ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}

/// <summary>
/// Three real nodes in this process, with an in-memory network and a temporary data directory. Entities are in one group.
/// </summary>
/// <typeparam name="T">The state machine or entity.</typeparam>
public sealed class TestCluster<T> : IAsyncDisposable where T : ReplicatedStateMachine
{
    private const int Size = 3;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    private long _shiftTicks;

    internal TestCluster(MachineFactory release) => Nodes = [.. Enumerable.Range(1, Size).Select(id => new TestNode<T>(this, id, release))];

    /// <summary>The nodes, running or not, in the order of their ids.</summary>
    public IReadOnlyList<TestNode<T>> Nodes { get; }

    /// <summary>The nodes' clock: the real time, plus all that <see cref="AdvanceTimeAsync"/> has added.</summary>
    public DateTimeOffset Now => DateTimeOffset.UtcNow.AddTicks(Volatile.Read(ref _shiftTicks));

    /// <summary>The version at which the group runs.</summary>
    public int Version => Log.Version;

    /// <summary>Everything that the cluster has executed so far.</summary>
    public RecordedLog Log { get; } = new();

    internal InMemoryNetwork Network { get; } = new();

    internal string Folder { get; } = Directory.CreateTempSubdirectory("akkapaxos-test-").FullName;

    internal bool IsDisposed { get; private set; }

    private bool HasMajority => Nodes.Count(node => node.IsRunning) > Size / 2;

    /// <summary>Returns the leader, and waits for an election if there is none.</summary>
    /// <exception cref="TestClusterException">Fewer than two nodes are running, or none was elected within a minute.</exception>
    public async Task<TestNode<T>> GetLeaderAsync(CancellationToken cancellationToken = default)
    {
        TestNode<T>? leader = null;
        await WaitAsync(async () =>
        {
            if (!HasMajority) throw new TestClusterException("there is no leader, because fewer than two nodes are running; start one");
            foreach (var node in Nodes.Where(node => node.IsRunning))
            {
                if (await node.WhyNotServingAsync(cancellationToken).ConfigureAwait(false) is not null) continue;
                if ((await node.Group.Status(cancellationToken).ConfigureAwait(false)).Leader.Value != node.Id) continue;
                leader = node;
                return null;
            }
            return "no leader was elected";
        }, cancellationToken).ConfigureAwait(false);
        return leader!;
    }

    /// <summary>
    /// Moves the clock of all nodes forward, and returns when the timers that became due have fired. They fire in order, each at its due
    /// time, including those that they schedule.
    /// </summary>
    /// <param name="time">How far to move the clock.</param>
    /// <param name="cancellationToken">Stops waiting. The clock may have moved in part.</param>
    /// <exception cref="TestClusterException">Fewer than two nodes are running, but one is. With none, only the clock moves.</exception>
    public async Task AdvanceTimeAsync(TimeSpan time, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        var (until, shiftTicks) = (Now + time, _shiftTicks + time.Ticks);
        if (Nodes.Any(node => node.IsRunning))
        {
            var group = (await GetLeaderAsync(cancellationToken).ConfigureAwait(false)).Group;
            while (await FireNextTimerAsync(group, until, cancellationToken).ConfigureAwait(false))
                cancellationToken.ThrowIfCancellationRequested();
        }
        ShiftTo(shiftTicks);
    }

    /// <summary>Stops all nodes, and deletes their data.</summary>
    public async ValueTask DisposeAsync()
    {
        if (IsDisposed) return;
        IsDisposed = true;
        await Task.WhenAll(Nodes.Select(node => node.CrashAsync())).ConfigureAwait(false);
        Directory.Delete(Folder, recursive: true);
    }

    /// <summary>Waits for a node that has just started, if there is a majority. A node that refuses to serve is ended.</summary>
    internal Task WaitUntilServingAsync(TestNode<T> node, CancellationToken cancellationToken) => WaitAsync(async () =>
    {
        if (node.Failure is not { } failure)
            return HasMajority ? await node.WhyNotServingAsync(cancellationToken).ConfigureAwait(false) : null;
        await node.CrashAsync().ConfigureAwait(false);
        throw new TestClusterException($"node {node.Id} refuses to serve: {failure}");
    }, cancellationToken);

    /// <summary>Waits for the upgrade that the nodes' releases allow, if all of them are running.</summary>
    /// <param name="previous">The last upgrade before the releases changed. If it failed, that has been reported.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    internal Task WaitForUpgradeAsync(RecordedEntry? previous, CancellationToken cancellationToken) => WaitAsync(() =>
    {
        var (target, last) = (Nodes.Min(node => node.Release.Contract.Version), Log.LastUpgrade);
        if (last is { IsRejected: true } && last != previous)
            throw new TestClusterException($"{last.Reply.Message.ReplaceLineEndings(" ")}; the group stays at version {last.Version}");
        var isDue = target > (last?.At.Version ?? 1) && Nodes.All(node => node is { IsRunning: true, Failure: null });
        return Task.FromResult(isDue ? $"the group has not been upgraded to version {target}" : null);
    }, cancellationToken);

    /// <summary>Polls until there is no reason left to wait.</summary>
    private static async Task WaitAsync(Func<Task<string?>> whyWait, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        while (await whyWait().ConfigureAwait(false) is { } why)
        {
            if (deadline.IsCancellationRequested) throw new TestClusterException($"after {Timeout.TotalSeconds} s, {why}");
            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<bool> FireNextTimerAsync(Paxos group, DateTimeOffset until, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(Timeout);
        try
        {
            var due = await group.Query(DueTimers.Query(until), serializable: false, deadline.Token).ConfigureAwait(false);
            if (DueTimers.Parse(due).FirstOrDefault() is not { } timer) return false;
            ShiftTo((DateTimeOffset.FromUnixTimeMilliseconds(timer.DueMs) - DateTimeOffset.UtcNow).Ticks);
            await group.Submit(timer.ToByteArray(), deadline.Token).ConfigureAwait(false);
            return true;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new TestClusterException("a timer could not be fired; keep the nodes running while time advances");
        }
    }

    private void ShiftTo(long ticks) => Volatile.Write(ref _shiftTicks, Math.Max(ticks, _shiftTicks));
}

/// <summary>A <see cref="TestCluster{T}"/> cannot do what the test asked.</summary>
/// <param name="message">The node and the reason.</param>
public sealed class TestClusterException(string message) : PaxosException(message);
