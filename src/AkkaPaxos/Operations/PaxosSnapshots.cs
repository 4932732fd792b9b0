using Akka;
using Akka.Actor;
using Akka.Event;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;
using Google.Protobuf;

namespace AkkaPaxos.Node;

/// <summary>The snapshots that a node's host asks for: for a backup, on request, and at a clean stop.</summary>
/// <param name="settings">The group's settings.</param>
/// <param name="peers">Finds the local roles.</param>
/// <param name="throwIfStopped">Ends a wait if the replica has stopped.</param>
internal sealed class PaxosSnapshots(PaxosSettings settings, PeerDirectory peers, Action throwIfStopped)
{
    private const string ShutdownPhase = CoordinatedShutdown.PhaseBeforeActorSystemTerminate;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    // An accepted slot stays undecided if the other nodes are stopping too.
    private static readonly TimeSpan DecisionTimeout = TimeSpan.FromSeconds(1);

    private IActorRef Replica => peers.Replica(settings.NodeId);

    private IActorRef Snapshotter => peers.Snapshotter(settings.NodeId);

    /// <summary>See <see cref="Paxos.Snapshot"/>.</summary>
    public async Task<StateSnapshot> Capture(CancellationToken cancellation)
    {
        ThrowIfSlotless();
        var captured = await Ask<CapturedState>(() => Replica, GetSnapshot.Instance, cancellation).ConfigureAwait(false);
        return new StateSnapshot(captured.SlotOut, StateStream.Chunks(Labeled(captured), StateSnapshot.ChunkBytes));
    }

    private IEnumerable<ReadOnlyMemory<byte>> Labeled(CapturedState captured)
    {
        var label = new StateMachine.Proto.SnapshotLabel { Group = settings.Group }.ToByteArray();
        foreach (var (index, part) in captured.Encode().Index()) yield return index == 0 ? (byte[])[.. part.Span, .. label] : part;
    }

    /// <summary>See <see cref="Paxos.SaveSnapshotAsync"/>.</summary>
    public async Task<long> Save(CancellationToken cancellation)
    {
        ThrowIfSlotless();
        var replica = await Status(cancellation).ConfigureAwait(false);
        var answer = await Ask<object>(() => Snapshotter, new SaveSnapshotNow(replica.SlotOut), cancellation).ConfigureAwait(false);
        return answer is SnapshotSaved saved ? saved.SlotOut : throw (SnapshotFailedException)answer;
    }

    /// <summary>
    /// At the end of a clean stop, halts the replica, journals its digest and saves a snapshot. The next start then replays nothing, so it
    /// may run other code or settings. If the log has readers, it is archived first.
    /// </summary>
    public void SaveAtShutdown(ActorSystem system, Func<bool> skipsSnapshot, Func<LogArchive?> archiveOfReaders)
    {
        var shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(ShutdownPhase, $"paxos-{settings.Group}-saves-snapshot", async () =>
        {
            // A little less than the phase has, so that the warning is logged.
            using var deadline = new CancellationTokenSource(shutdown.Timeout(ShutdownPhase) * 0.95);
            try
            {
                if (Replica.IsNobody() || settings.Registry.WhySlotless is not null) return Done.Instance;
                if ((await Status(deadline.Token).ConfigureAwait(false)).Doubt is not null) return Done.Instance;
                await ExecuteAccepted(deadline.Token).ConfigureAwait(false);
                Snapshotter.Tell(new StopExecuting(), ActorRefs.NoSender);
                var recorded = Ask<RecordExecuted>(() => Replica, new StopExecuting(), deadline.Token);
                if (archiveOfReaders() is { } archive)
                {
                    var halted = await Status(deadline.Token).ConfigureAwait(false);
                    await archive.SaveAsync(from => Ask<LogPage>(() => Replica, new ReadLog(from), deadline.Token), halted.SlotOut,
                        deadline.Token).ConfigureAwait(false);
                }
                await Task.WhenAll(recorded, skipsSnapshot() ? Task.CompletedTask : Save(deadline.Token)).ConfigureAwait(false);
            }
            catch (Exception e) when (e is OperationCanceledException or SnapshotFailedException or NodeFailedException)
            {
                system.Log.Warning("node {0} is stopping without a final snapshot of group {1}, and will replay its log: {2}",
                    settings.NodeId,
                    settings.Group, e is OperationCanceledException
                        ? $"saving it took longer than akka.coordinated-shutdown.phases.{ShutdownPhase}.timeout" : e.OneLine());
            }
            return Done.Instance;
        });
    }

    // Other nodes acknowledge writes on the strength of this node's votes. If its snapshot holds every slot that it voted for, each
    // acknowledged write is in a majority's snapshots, and nodes that execute it again with other code cannot outvote them (U1).
    private async Task ExecuteAccepted(CancellationToken cancellation)
    {
        var stopped = await Paxos.Ask<StoppedAccepting>(peers.Acceptor(settings.NodeId), new StopAccepting(), cancellation)
            .ConfigureAwait(false);
        for (var waited = TimeSpan.Zero; stopped is not null && waited < DecisionTimeout; waited += Pause)
        {
            if ((await Status(cancellation).ConfigureAwait(false)).SlotOut > stopped.HighestSlot) return;
            await Task.Delay(Pause, cancellation).ConfigureAwait(false);
        }
    }

    private void ThrowIfSlotless()
    {
        if (settings.Registry.WhySlotless is { } why) throw new SnapshotFailedException(why);
    }

    // A replica that is loading its state may drop the question.
    private async Task<ReplicaStatus> Status(CancellationToken cancellation)
    {
        while (true)
        {
            throwIfStopped();
            if (await Paxos.Ask<ReplicaStatus>(Replica, GetReplicaStatus.Instance, cancellation).ConfigureAwait(false) is { } status)
                return status;
            await Task.Delay(Pause, cancellation).ConfigureAwait(false);
        }
    }

    // A role may take long to answer, so the question is repeated only if the role has restarted.
    private async Task<T> Ask<T>(Func<IActorRef> role, object question, CancellationToken cancellation)
    {
        while (true)
        {
            using var asking = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var asked = role();
            var answer = asked.IsNobody() ? null : asked.Ask<T>(question, Timeout.InfiniteTimeSpan, asking.Token);
            try
            {
                while (asked.Equals(role()))
                {
                    cancellation.ThrowIfCancellationRequested();
                    throwIfStopped();
                    var pause = Task.Delay(Pause, asking.Token);
                    if (await Task.WhenAny(answer ?? pause, pause).ConfigureAwait(false) == answer)
                        return await answer.ConfigureAwait(false);
                }
            }
            finally
            {
                await asking.CancelAsync().ConfigureAwait(false);
            }
        }
    }
}
