using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;
using Google.Protobuf;

namespace AkkaPaxos.Node;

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

/// <summary>The snapshots that a node's host asks for: for a backup, on request, and at a clean stop.</summary>
internal static class PaxosSnapshots
{
    public const string ShutdownPhase = CoordinatedShutdown.PhaseBeforeActorSystemTerminate;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    // An accepted slot stays undecided if the other nodes are stopping too.
    private static readonly TimeSpan DecisionTimeout = TimeSpan.FromSeconds(1);

    /// <summary>See <see cref="Paxos.Snapshot"/>.</summary>
    public static Task<StateSnapshot> Snapshot(this GroupRuntime group, CancellationToken cancellation) =>
        group.Snapshot(reusesBuffer: false, cancellation);

    /// <summary>The same. With <paramref name="reusesBuffer"/>, each chunk is overwritten by the next one.</summary>
    public static async Task<StateSnapshot> Snapshot(this GroupRuntime group, bool reusesBuffer, CancellationToken cancellation)
    {
        ThrowIfSlotless(group);
        var captured = await Ask<CapturedState>(group, "replica", GetSnapshot.Instance, cancellation).ConfigureAwait(false);
        return new StateSnapshot(captured.SlotOut, StateStream.Chunks(Labeled(group, captured), StateSnapshot.ChunkBytes, reusesBuffer));
    }

    private static IEnumerable<ReadOnlyMemory<byte>> Labeled(GroupRuntime group, CapturedState captured)
    {
        var label = new StateMachine.Proto.SnapshotLabel { Group = group.Settings.Group, Cluster = ClusterOf(group) }.ToByteArray();
        foreach (var (index, part) in captured.Encode().Index()) yield return index == 0 ? (byte[])[.. part.Span, .. label] : part;
    }

    // All members have the same initial configuration, and no two clusters share a disk. The first releases recorded no disks.
    private static ulong ClusterOf(GroupRuntime group) =>
        group.Settings.Membership.Founding.Latest is { Version: 0, Members: var members } && members.All(m => m.Disk != DiskId.None)
            ? members.Aggregate(0UL, (hash, member) => hash ^ member.Disk.Value) : 0;

    /// <summary>See <see cref="Paxos.SaveSnapshotAsync"/>.</summary>
    public static async Task<long> SaveSnapshot(this GroupRuntime group, CancellationToken cancellation)
    {
        ThrowIfSlotless(group);
        var replica = await AwaitReplica(group, cancellation).ConfigureAwait(false);
        var answer = await Ask<object>(group, "snapshotter", new SaveSnapshotNow(replica.SlotOut), cancellation).ConfigureAwait(false);
        return answer is SnapshotSaved saved ? saved.SlotOut : throw (SnapshotFailedException)answer;
    }

    /// <summary>
    /// At the end of a clean stop, halts the replica, journals its digest and saves a snapshot. The next start then replays nothing, so it
    /// may run other code or settings. If the log has readers, it is archived first.
    /// </summary>
    public static async Task SaveFinalSnapshot(this GroupRuntime group, TimeSpan timeout, LogArchive? archive, bool skipsSnapshot = false)
    {
        using var deadline = group.Node.Waiter.CancelAfter(timeout);
        try
        {
            if (group.Replica.IsNobody() || group.HasOwnReplica || group.Settings.Registry.WhySlotless is not null) return;
            if ((await AwaitReplica(group, deadline.Token).ConfigureAwait(false)).Doubt is not null) return;
            await ExecuteAccepted(group, deadline.Token).ConfigureAwait(false);
            group["snapshotter"].Tell(new StopExecuting(), ActorRefs.NoSender);
            var recorded = Ask<RecordExecuted>(group, "replica", new StopExecuting(), deadline.Token);
            if (archive is not null)
            {
                var halted = await AwaitReplica(group, deadline.Token).ConfigureAwait(false);
                await archive.SaveAsync(from => Ask<LogPage>(group, "replica", new ReadLog(from), deadline.Token), halted.SlotOut,
                    deadline.Token).ConfigureAwait(false);
            }
            await Task.WhenAll(recorded, skipsSnapshot ? Task.CompletedTask : group.SaveSnapshot(deadline.Token)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or SnapshotFailedException or NodeFailedException)
        {
            group.Node.System.Log.Warning("node {0} is stopping without a final snapshot of group {1}, and will replay its log: {2}",
                group.Settings.NodeId, group.Settings.Group, e is OperationCanceledException
                    ? $"saving it took longer than akka.coordinated-shutdown.phases.{ShutdownPhase}.timeout" : e.OneLine());
        }
    }

    // Other nodes acknowledge writes on the strength of this node's votes. If its snapshot holds every slot that it voted for, each
    // acknowledged write is in a majority's snapshots, and nodes that execute it again with other code cannot outvote them (U1).
    private static async Task ExecuteAccepted(GroupRuntime group, CancellationToken cancellation)
    {
        var stopped = await group.Ask<StoppedAccepting>(group["acceptor"], new StopAccepting(), cancellation).ConfigureAwait(false);
        for (var waited = TimeSpan.Zero; stopped is not null && waited < DecisionTimeout; waited += Pause)
        {
            if ((await AwaitReplica(group, cancellation).ConfigureAwait(false)).SlotOut > stopped.HighestSlot) return;
            await group.Node.Waiter.Delay(Pause, cancellation).ConfigureAwait(false);
        }
    }

    private static void ThrowIfSlotless(GroupRuntime group)
    {
        if (group.Settings.Registry.WhySlotless is { } why) throw new SnapshotFailedException(why);
    }

    private static void ThrowIfIgnored(GroupRuntime group, TimeSpan askedAt)
    {
        if (group.HasOwnReplica && group.Node.Waiter.Now - askedAt > GroupRuntime.CustomRoleTimeout)
            throw new SnapshotFailedException($"the replica {group.Settings.Registry.Classes["replica"].Name} does not answer requests "
                + "for snapshots; derive it from the standard replica if you need them");
    }

    // A replica that is loading its state may drop the question.
    private static async Task<ReplicaStatus> AwaitReplica(GroupRuntime group, CancellationToken cancellation)
    {
        var askedAt = group.Node.Waiter.Now;
        while (true)
        {
            group.ThrowIfStopped();
            ThrowIfIgnored(group, askedAt);
            if (await group.AskReplica(cancellation).ConfigureAwait(false) is { } status) return status;
            await group.Node.Waiter.Delay(Pause, cancellation).ConfigureAwait(false);
        }
    }

    // A role may take long to answer, so the question is repeated only if the role has restarted.
    private static async Task<T> Ask<T>(GroupRuntime group, string role, object question, CancellationToken cancellation)
    {
        while (true)
        {
            using var asking = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var asked = group[role];
            var askedAt = group.Node.Waiter.Now;
            var answer = asked.IsNobody() ? null : group.Node.Waiter.Ask<T>(asked, question, Timeout.InfiniteTimeSpan, asking.Token);
            try
            {
                while (asked.Equals(group[role]))
                {
                    cancellation.ThrowIfCancellationRequested();
                    group.ThrowIfStopped();
                    ThrowIfIgnored(group, askedAt);
                    var pause = group.Node.Waiter.Delay(Pause, asking.Token);
                    if (await Task.WhenAny(answer ?? pause, pause).ConfigureAwait(false) == answer)
                        return await answer.ConfigureAwait(false);
                }
            }
            finally
            {
                asking.Cancel(); // CancelAsync would leave the simulator's thread
            }
        }
    }
}
