using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.Serialization;
using AkkaPaxos.Node;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.TestKit;

/// <summary>Starts a <see cref="TestCluster{T}"/> or an <see cref="ApplicationCluster"/>.</summary>
public static class TestCluster
{
    /// <summary>Starts three nodes, and returns when they serve at the state machine's version.</summary>
    /// <param name="create">Returns a new instance of the state machine. It is called several times, on any thread.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="TestClusterException">A node or an upgrade step failed.</exception>
    public static async Task<TestCluster<T>> StartAsync<T>(Func<T> create, CancellationToken cancellationToken = default)
        where T : ReplicatedStateMachine =>
        await LaunchAsync<T>(new TestApplication().Add(new MachineFactory(create)), cancellationToken).ConfigureAwait(false);

    /// <summary>Starts three nodes with a whole application, and returns when they serve each class at its version.</summary>
    /// <param name="application">The classes, fakes and invariants.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="ArgumentException">A message has no receiver, or an effect has no fake.</exception>
    /// <exception cref="TestClusterException">A node or an upgrade step failed.</exception>
    public static async Task<ApplicationCluster> StartAsync(TestApplication application, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(application);
        return new(await LaunchAsync<ReplicatedStateMachine>(application, cancellationToken).ConfigureAwait(false));
    }

    private static async Task<TestCluster<T>> LaunchAsync<T>(TestApplication application, CancellationToken cancellationToken)
        where T : ReplicatedStateMachine
    {
        var cluster = new TestCluster<T>(application.RequireComplete());
        try
        {
            await Task.WhenAll(cluster.Nodes.Select(node => Task.Run(() => node.Launch(null), cancellationToken))).ConfigureAwait(false);
            foreach (var node in cluster.Nodes) await cluster.WaitUntilServingAsync(node, cancellationToken).ConfigureAwait(false);
            for (var index = 0; index < cluster.Logs.Count; index++)
                await cluster.WaitForUpgradeAsync(index, previous: null, cancellationToken).ConfigureAwait(false);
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
    private static readonly TimeSpan HangsAfter = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<ByteString, long> _dueSince = new();
    private long _shiftTicks;

    internal TestCluster(TestApplication application)
    {
        Logs = [.. application.Classes.Select(_ => new RecordedLog())];
        Nodes = [.. Enumerable.Range(1, Size).Select(id => new TestNode<T>(this, id, application))];
    }

    /// <summary>The nodes, running or not, in the order of their ids.</summary>
    public IReadOnlyList<TestNode<T>> Nodes { get; }

    /// <summary>The nodes' clock: the real time, plus all that <see cref="AdvanceTimeAsync"/> has added.</summary>
    public DateTimeOffset Now => DateTimeOffset.UtcNow.AddTicks(Volatile.Read(ref _shiftTicks));

    /// <summary>The version at which the group runs.</summary>
    public int Version => Log.Version;

    /// <summary>Everything that the cluster has executed so far.</summary>
    public RecordedLog Log => Logs[0];

    /// <summary>The log of each class. Only an <see cref="ApplicationCluster"/> has several.</summary>
    internal IReadOnlyList<RecordedLog> Logs { get; }

    internal InMemoryNetwork Network { get; } = new();

    internal string Folder { get; } = Directory.CreateTempSubdirectory("akkapaxos-test-").FullName;

    internal bool IsDisposed { get; private set; }

    private bool HasMajority => Nodes.Count(node => node.IsRunning) > Size / 2;

    /// <summary>Returns the leader, and waits for an election if there is none.</summary>
    /// <exception cref="TestClusterException">Fewer than two nodes are running, or none was elected within a minute.</exception>
    public Task<TestNode<T>> GetLeaderAsync(CancellationToken cancellationToken = default) => LeaderOfAsync(0, cancellationToken);

    internal async Task<TestNode<T>> LeaderOfAsync(int index, CancellationToken cancellationToken)
    {
        TestNode<T>? leader = null;
        await WaitAsync(async () =>
        {
            if (!HasMajority) throw new TestClusterException("there is no leader, because fewer than two nodes are running; start one");
            foreach (var node in Nodes.Where(node => node.IsRunning))
            {
                if (await node.WhyNotServingAsync(cancellationToken).ConfigureAwait(false) is not null) continue;
                if ((await node.GroupOf(index).Status(cancellationToken).ConfigureAwait(false)).Leader.Value != node.Id) continue;
                leader = node;
                return null;
            }
            return "no leader was elected";
        }, cancellationToken).ConfigureAwait(false);
        return leader!;
    }

    /// <summary>
    /// Moves the clock of all nodes forward, and returns when the timers that became due have fired. They fire in order, each at its due
    /// time, including those that they schedule. Before and after each, pending messages are delivered, and due effects run. An effect
    /// whose fake takes longer than 5 s is left running.
    /// </summary>
    /// <param name="time">How far to move the clock.</param>
    /// <param name="cancellationToken">Stops waiting. The clock may have moved in part.</param>
    /// <exception cref="TestClusterException">Fewer than two nodes are running, but one is. With none, only the clock moves.</exception>
    public async Task AdvanceTimeAsync(TimeSpan time, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        var shiftTicks = _shiftTicks + time.Ticks;
        if (Nodes.Any(node => node.IsRunning))
        {
            var leader = await GetLeaderAsync(cancellationToken).ConfigureAwait(false);
            var (until, lastShift) = (Now, -1L);
            do
            {
                cancellationToken.ThrowIfCancellationRequested();
                // A message or an effect's answer may schedule or cancel a timer.
                if (leader.Application.Classes.Any(release => release.Contract.Outbox.IsUsed))
                    await WaitForOutboxesAsync(includesFailingEffects: false, cancellationToken).ConfigureAwait(false);
                // That takes real time, which delays such a timer and the end alike. Timers that are always due must not delay the end.
                if (_shiftTicks != lastShift) (until, lastShift) = (DateTimeOffset.UtcNow.AddTicks(shiftTicks), _shiftTicks);
            } while (await FireNextTimerAsync(leader, until, cancellationToken).ConfigureAwait(false));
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
    /// <param name="index">The class.</param>
    /// <param name="previous">The last upgrade before the releases changed. If it failed, that has been reported.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    internal Task WaitForUpgradeAsync(int index, RecordedEntry? previous, CancellationToken cancellationToken) => WaitAsync(() =>
    {
        var (target, last) = (Nodes.Min(node => node.Application.Classes[index].Contract.Version), Logs[index].LastUpgrade);
        if (last is { IsRejected: true } && last != previous)
            throw new TestClusterException($"{last.Reply.Message.ReplaceLineEndings(" ")}; the group stays at version {last.Version}");
        var isDue = target > (last?.At.Version ?? 1) && Nodes.All(node => node is { IsRunning: true, Failure: null });
        return Task.FromResult(isDue ? $"the group has not been upgraded to version {target}" : null);
    }, cancellationToken);

    /// <summary>Waits for a moment at which all outboxes are empty, and returns the length that each log had then.</summary>
    /// <param name="includesFailingEffects">Whether it also waits for the effects that have failed, are paused, or hang.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    internal async Task<int[]> WaitForOutboxesAsync(bool includesFailingEffects, CancellationToken cancellationToken)
    {
        var node = await GetLeaderAsync(cancellationToken).ConfigureAwait(false);
        int[] lengths = [];
        await WaitAsync(async () =>
        {
            lengths = [.. Logs.Select(log => log.Count)];
            foreach (var (index, release) in node.Application.Classes.Index())
            {
                var status = await ReadAsync(index, OutboxQuery.Types.Kind.Status).ConfigureAwait(false);
                if (status.Batches.Count > 0)
                    return $"messages from {release.Contract.Name} to {status.Batches[0].Channel.Receiver} are still pending";
                if (status.EffectTotals.Pending == 0) continue;
                if (!includesFailingEffects)
                {
                    if (await FindDueEffectAsync(index, release.Contract).ConfigureAwait(false) is { } due) return $"effect {due} is due";
                    continue;
                }
                var failing = await ReadAsync(index, OutboxQuery.Types.Kind.FailingEffects).ConfigureAwait(false);
                return failing.Effects.Count > 0 ? $"effect {failing.Effects[0].Name} still fails with {failing.Effects[0].Error}"
                    : $"effects of {release.Contract.Name} are still pending";
            }
            // A group may have received a message after its outbox was read.
            return Logs.Sum(log => log.Count) == lengths.Sum() ? null : "commands are still arriving; pause them first";
        }, cancellationToken).ConfigureAwait(false);
        return lengths;

        // An effect is due until its first attempt has ended.
        async Task<string?> FindDueEffectAsync(int index, Contract contract)
        {
            var rooms = contract.Outbox.Effects.Select(type => new EffectRoom { Name = type.Name, FirstAttempts = int.MaxValue });
            var due = await ReadAsync(index, OutboxQuery.Types.Kind.DueEffects, rooms).ConfigureAwait(false);
            return due.Effects.Where(effect => !PendingEffects.IsFailing(effect)).ToList()
                .FindAll(effect => Stopwatch.GetElapsedTime(_dueSince.GetOrAdd(effect.Id, Stopwatch.GetTimestamp())) < HangsAfter)
                .FirstOrDefault()?.Name;
        }

        async Task<OutboxView> ReadAsync(int index, OutboxQuery.Types.Kind kind, IEnumerable<EffectRoom>? rooms = null)
        {
            var query = new Call { OutboxQuery = new() { Kind = kind, Rooms = { rooms ?? [] } } }.ToByteArray();
            var answer = await CallAsync(deadline => node.GroupOf(index).Query(query, serializable: false, deadline),
                "an outbox could not be read; keep the nodes running meanwhile", cancellationToken).ConfigureAwait(false);
            return Reply.Parser.ParseFrom(answer.Span).Outbox;
        }
    }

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

    private async Task<bool> FireNextTimerAsync(TestNode<T> node, DateTimeOffset until, CancellationToken cancellationToken)
    {
        const string Failure = "a timer could not be fired; keep the nodes running while time advances";
        List<(Paxos Group, Call Timer)> earliest = [];
        foreach (var group in node.Groups)
        {
            var due = await CallAsync(deadline => group.Query(DueTimers.Query(until), serializable: false, deadline), Failure,
                cancellationToken).ConfigureAwait(false);
            if (DueTimers.Parse(due).FirstOrDefault() is { } timer) earliest.Add((group, timer));
        }
        if (earliest.Count == 0) return false;
        var next = earliest.MinBy(pending => pending.Timer.DueMs);
        ShiftTo((DateTimeOffset.FromUnixTimeMilliseconds(next.Timer.DueMs) - DateTimeOffset.UtcNow).Ticks);
        await CallAsync(deadline => next.Group.Submit(next.Timer.ToByteArray(), deadline), Failure, cancellationToken)
            .ConfigureAwait(false);
        return true;
    }

    private static async Task<ReadOnlyMemory<byte>> CallAsync(
        Func<CancellationToken, Task<ReadOnlyMemory<byte>>> call, string failure, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(Timeout);
        try
        {
            return await call(deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new TestClusterException(failure);
        }
    }

    private void ShiftTo(long ticks) => Volatile.Write(ref _shiftTicks, Math.Max(ticks, _shiftTicks));
}

/// <summary>A <see cref="TestCluster{T}"/> cannot do what the test asked.</summary>
public sealed class TestClusterException : PaxosException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The node and the reason.</param>
    public TestClusterException(string message) : base(message) { }

    private TestClusterException(SerializationInfo info, StreamingContext context) : base(info, context) { }
}
