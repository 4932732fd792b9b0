using System.Buffers.Binary;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Storage;
using Google.Protobuf;
using State = AkkaPaxos.StateMachine.Proto.State;

namespace AkkaPaxos.Node;

/// <summary>
/// Restores one group: loads its state, executes the slots that the source's acceptor had accepted, gives the state the new cluster's
/// members and epoch, writes it, and reads it back as the node will.
/// </summary>
/// <remarks>
/// Accepted values count as chosen, because no node is left that could tell otherwise. Memory holds one copy of the state at a time.
/// </remarks>
internal sealed class GroupRestorer(SourceGroup saved, string name, PaxosSettings group, IRestoreTarget target, RestoreOptions options,
    List<string> warnings, CancellationToken cancellationToken)
{
    private readonly string _replica = RoleContext.PersistenceId(group.Group, group.NodeId, "replica");
    private ReplicatedState? _state;
    private string? _files; // the state machine's own, while they are built
    private Value? _firstProposal;

    /// <summary>After <see cref="Run"/>, the latest members of the old cluster that the source records.</summary>
    public Configuration OldMembers { get; private set; } = null!; // NewClusterAt sets it

    /// <summary>After <see cref="Run"/>, the number of groups that the state's entities are spread over; 0 if it records none.</summary>
    public int EntityGroups { get; private set; }

    private string Subject => name == "" ? saved.Location : $"group {name} of {saved.Location}";

    /// <summary>For a recovery of a whole cluster, the node that becomes the first voter; otherwise null.</summary>
    public NodeId? Survivor { get; init; }

    /// <summary>For a group whose cluster keeps running, the identity that the placement has recorded; otherwise null.</summary>
    public NewCluster? Recorded { get; init; }

    /// <exception cref="BackupException">The state does not load, or a state machine threw.</exception>
    /// <exception cref="IOException">The node's disk failed.</exception>
    public (RestoredGroup Result, NewCluster Cluster) Run() => Guarded(() =>
    {
        var (result, cluster) = NewState(saved.Founding).Application is MissingStateMachine ? CopyUndecoded() : Rebuild();
        result = result with { Bytes = ReadBack(result.SlotOut, cluster), Source = saved.Location };
        if (_files is not null)
        {
            var folder = new StateFolder(Path.Combine(target.Folder, $"{DataFolder.StateName}{cluster.Disk}"));
            folder.Delete(); // an interrupted attempt may have left it
            Directory.Move(_files, folder.Path);
            DiskSync.SyncDirectory(target.Folder);
        }
        cluster.WriteJournals(target.Stores, result.SlotOut, _firstProposal);
        return (result, cluster);
    });

    /// <summary>Writes the state that <see cref="Run"/> would start from as a state stream, and leaves the stores alone.</summary>
    /// <returns>The highest epoch that the source knows of.</returns>
    /// <inheritdoc cref="Run" path="/exception"/>
    public long Export(Stream destination) => Guarded(() =>
    {
        NewState(saved.Founding);
        var state = Load();
        Replay.Run(() => ExecuteAccepted(state));
        foreach (var chunk in StateStream.Chunks(state.Snapshot()(), StateSnapshot.ChunkBytes, reusesBuffer: true))
        {
            cancellationToken.ThrowIfCancellationRequested();
            destination.Write(chunk.Span);
        }
        return Math.Max(state.Epoch, saved.Acceptor.Ballot.Epoch);
    });

    /// <summary>Passes the state that <see cref="Run"/> would start from to a function, and leaves the stores alone.</summary>
    /// <inheritdoc cref="Run" path="/exception"/>
    public T Read<T>(Func<ReplicatedState, T> read) => Guarded(() =>
    {
        NewState(saved.Founding);
        var state = Load();
        Replay.Run(() => ExecuteAccepted(state));
        Reopen(state);
        return read(state);
    });

    private T Guarded<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (StateFilesException e)
        {
            throw e.IsDamage ? Failure($"{e.OneLine()}; try another disk or a backup") : new IOException(e.Message, e);
        }
        catch (Exception e) when (e is not (BackupException or IOException or UnauthorizedAccessException or ConfigurationException
            or OperationCanceledException or OutOfMemoryException))
        {
            throw Failure($"{e.OneLine()}; {options.WrongClassAdvice}");
        }
        finally
        {
            CloseState();
        }
    }

    private (RestoredGroup, NewCluster) Rebuild()
    {
        var state = Load();
        var from = state.SlotOut;
        Replay.Run(() => ExecuteAccepted(state));
        foreach (var import in saved.Imports)
        {
            cancellationToken.ThrowIfCancellationRequested();
            state.Application.Apply(import, state.QueriedAt);
        }

        EntityGroups = state.EntityGroups;
        if (Recorded is null) Reopen(state);
        // Members that join later would replay a log that begins in the first slot from an empty state, instead of fetching this one.
        if (Recorded is not null && state.SlotOut == 1) state.Execute(Value.NoOp, (_, _) => { });
        var cluster = NewClusterAt(state.SlotOut, state.Checksums().Digest.State, state.Epoch, state.Time);
        state.FoundAnew(new ConfigurationHistory(cluster.Members));
        state.SkipEpochsTo(cluster.Promised);
        if (Recorded is not null) state.SkipSessionsTo(cluster.Promised);
        var revision = RaiseRevision(state.Application);
        state.Checkpoint()?.Invoke();
        WriteSnapshot(state.SlotOut, state.HasFiles ? null : state.Snapshot()());
        var lastWrite = state.Time > DateTimeOffset.UnixEpoch ? state.Time : (DateTimeOffset?)null;
        var result = new RestoredGroup(group.Group, state.SlotOut, 0, state.SlotOut - from, revision) { LastWrite = lastWrite };
        if (revision is { } raised) _firstProposal = ProposeClockRevision(state, raised, lastWrite);
        return (result, cluster);
    }

    private void Reopen(ReplicatedState state)
    {
        if ((state.Application as IRegroupable)?.Reopen(state.QueriedAt) is { } why)
            throw Failure($"it was being regrouped, and {why}; add the disks of other nodes, or use a backup");
    }

    /// <summary>Loads the later of the state machine's own files and the snapshot, as a replica does.</summary>
    private ReplicatedState Load()
    {
        var damage = "";
        if (_state!.HasFiles && saved.StateFolder is { } files)
        {
            SurvivingDisk.Copy(new DirectoryInfo(files), _files = target.NewStateFolder(), cancellationToken);
            try
            {
                if (_state.Open(_files) && _state.SlotOut >= saved.SnapshotSlot) return RequireNoGap(_state, damage);
            }
            catch (StateFilesException e) when (e.IsDamage)
            {
                damage = $" ({e.OneLine().Replace(_files, files, StringComparison.Ordinal)})"; // the snapshot and the journal may suffice
            }
            NewState(saved.Founding);
        }
        _state.Files?.OpenEmpty(_files = target.NewStateFolder());
        if (saved.Parts is { } parts) RestoreParts(_state, parts);
        return RequireNoGap(_state, damage);
    }

    private ReplicatedState RequireNoGap(ReplicatedState state, string damage)
    {
        var end = state.SlotOut + saved.Acceptor.ValuesFrom(state.SlotOut).Count();
        var acceptsOlderSnapshot = saved.HasGoneBack && !group.Protocol.VerifyReplay;
        var executed = acceptsOlderSnapshot ? saved.SnapshotSlot : Math.Max(saved.SnapshotSlot, saved.Acceptor.TruncatedBelow);
        if (end < executed)
            throw Failure(saved.StateFolder is not null && !state.HasFiles
                ? $"its state is in files that {state.Application.GetType()} does not read; {options.WrongClassAdvice}"
                : $"slots {end} to {executed - 1} are missing from its snapshot, state files and journal{damage}; try another disk or "
                    + "a backup");
        RequireExecutedSlots(end, damage);
        return state;
    }

    // An intact disk can fail this too, if its node crashed while it was journaling fetched slots, or ran a release that did not journal
    // them. That disk may be the last one, so the operator can accept the loss.
    private void RequireExecutedSlots(long end, string damage)
    {
        var executedBelow = Math.Max(saved.ExecutedBelow, saved.Acceptor.TruncatedBelow);
        if (end >= executedBelow) return;
        var loss = $"the node had executed up to slot {executedBelow - 1}, but slot {end} is missing from its snapshot, state "
            + $"files and journal{damage}";
        if (saved.Owner is { } node && saved.Members is { } members && members.Find(node) is null)
            loss = $"node {node} had been removed or had not finished joining; {loss}";
        if (group.Protocol.VerifyReplay && !saved.HasGoneBack)
            throw Failure($"{loss}; use a complete copy of the directory, another disk or a backup (akkapaxos.verify-replay = off would "
                + $"accept the loss of all writes from slot {end} on)");
        warnings.Add($"{Subject}: {loss}, so all writes from that slot on are lost");
    }

    private void ExecuteAccepted(ReplicatedState state)
    {
        var digests = saved.Acceptor.Executions.Digests;
        var chosenBelow = state.SlotOut + saved.Acceptor.ChosenFrom(state.SlotOut).Count();
        long? doubtful = null; // a later leader may have chosen another value in this slot, which would explain a different digest
        var slots = saved.Acceptor.ValuesFrom(state.SlotOut).ToList();
        // The record of a skip follows the operation. Only records that will be executed count, so no skip stays provisional.
        var skips = slots.SelectMany(pvalue => Skip.In(pvalue.Value)).ToLookup(skip => skip.Slot);
        var verifies = group.Protocol.VerifyReplay;
        foreach (var next in slots)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (next.Slot >= chosenBelow && next.Ballot < saved.Acceptor.Ballot) doubtful ??= next.Slot;
            try
            {
                state.Execute(next.Value, (_, _) => { }, [.. skips[next.Slot]]);
            }
            catch (Exception e) when (e is not UnsupportedVersionException && !e.IsOutOfMemory())
            {
                state.ThrowIfStorageFault(e);
                throw Failure($"{new StateMachineException(next.Slot, e).OneLine()}; {options.WrongClassAdvice}, or a release that can "
                    + "apply that operation");
            }
            if (!verifies || !digests.TryGetValue(state.SlotOut, out var recorded) || recorded.Matches(state.Checksums().Digest)) continue;
            var differs = $"executing its journal up to slot {next.Slot} gives other results than the old node had";
            if (doubtful is null)
                throw Failure($"{differs}; {options.WrongClassAdvice} (akkapaxos.verify-replay = off would accept the new results)");
            warnings.Add($"{Subject}: {differs}, perhaps because another value was chosen in slot {doubtful} or later");
            verifies = false;
        }
        WarnOfSlotsAfterGap(state.SlotOut);
    }

    private void WarnOfSlotsAfterGap(long slotOut)
    {
        if (saved.Acceptor.Accepted.Page(slotOut, long.MaxValue).PValues.Count is > 0 and var skipped)
            warnings.Add($"{Subject}: {skipped} accepted slots follow the missing slot {slotOut}, and were skipped");
    }

    private long? RaiseRevision(IStateMachine application)
    {
        if (options.RevisionIncrement == 0 || application is not IHasRevision store) return null;
        store.GoOnAbove(options.RevisionIncrement);
        if (store.Revision >= ClockRevision.MaxExactInLua && !HasOnlyLeases)
            warnings.Add($"{Subject} has revisions of more than 14 digits, with which Lua clients miss changes; if you have such clients, "
                + "copy the keys to a new store with `akkapaxos import --restart-revisions`");
        return store.Revision;
    }

    private bool HasOnlyLeases => group.Group == Placement.ClusterMap.LeaseGroup;

    /// <summary>A value that raises the revision by the clock, so that it outruns the writes after any earlier restore.</summary>
    /// <remarks>It opens a session in <paramref name="state"/> to learn the id, so that state must be saved already.</remarks>
    private Value? ProposeClockRevision(ReplicatedState state, long revision, DateTimeOffset? lastWrite)
    {
        var hasCustomRoles = ((string[])["acceptor", "leader", "replica"]).Any(role => group.Registry.OtherClass(role) is not null);
        if (!options.RaisesRevisionByClock || hasCustomRoles) return null;
        var open = new Command(0, (long)(NodeDisk.Draw() >> 1), 0, default);
        var session = 0L;
        state.Execute(Value.Batch([open]), (_, answer) => session = BinaryPrimitives.ReadInt64BigEndian(answer.Result.Span));
        var byClock = (HasOnlyLeases ? ClockRevision.OfLeases : ClockRevision.OfStore).Above(revision, lastWrite, options.Now);
        return Value.Batch([open, new Command(session, 1, 1, ((IHasRevision)state.Application).EncodeRaiseTo(byClock))]);
    }

    /// <summary>Without the class, rewrites only the first part of the snapshot, which belongs to the replica.</summary>
    private (RestoredGroup, NewCluster) CopyUndecoded()
    {
        if (saved.Parts is null || saved.StateFolder is not null || saved.Acceptor.ValuesFrom(saved.SnapshotSlot).Any()
            || saved.SnapshotSlot < saved.Acceptor.TruncatedBelow)
            throw BackupException.Usage($"{Subject} cannot be recovered without its state machine's class, which this program lacks, "
                + $"because no snapshot holds its latest state; {options.WrongClassAdvice}");
        RequireExecutedSlots(saved.SnapshotSlot, "");
        var original = saved.Parts.First().ToArray();
        _state!.Restore(original); // refuses a format that this release does not know
        var first = State.Parser.ParseFrom(original);
        var cluster = NewClusterAt(first.SlotOut, first.AnswersFrom > 0 ? first.StableChecksum : first.Checksum, first.Epoch,
            DateTimeOffset.FromUnixTimeMilliseconds(first.TimeMs));
        var empty = State.Parser.ParseFrom(NewState(cluster.Members).Snapshot()().First().Span);
        first.Configurations.Clear();
        first.Configurations.Add(empty.Configurations);
        (first.ConfigurationsChecksum, first.Epoch) = (empty.ConfigurationsChecksum, cluster.Promised.Epoch);
        (first.Checksum, first.StableChecksum) = (0, 0); // they cover the members and the epoch; 0 means that there is none to compare
        WriteSnapshot(first.SlotOut, saved.Parts.Skip(1).Prepend(first.ToByteArray()));
        WarnOfSlotsAfterGap(first.SlotOut);
        warnings.Add($"{Subject} is intact, but this program lacks its state machine's class, and so could not check that the class loads "
            + "it; start the node with the release that saved it");
        return (new RestoredGroup(group.Group, first.SlotOut, 0, 0, null) { LastWrite = saved.Position.LastWrite }, cluster);
    }

    private NewCluster NewClusterAt(long slotOut, ulong checksum, long epoch, DateTimeOffset lastWrite)
    {
        var inState = _state!.Configurations.Latest;
        OldMembers = saved.Members is { } journaled && journaled.Version > inState.Version ? journaled : inState;
        var (led, promised) = (Ballot.OfEpoch(epoch), saved.Acceptor.Ballot);
        return Recorded ?? new NewCluster(group, options, Survivor, (slotOut, checksum), led > promised ? led : promised)
        {
            SourceAge = options.Now - lastWrite,
        };
    }

    private void WriteSnapshot(long slotOut, IEnumerable<ReadOnlyMemory<byte>>? parts) =>
        target.Stores.WriteSnapshot(_replica, slotOut, parts, (int)Math.Min(group.Protocol.PageBytes, Array.MaxLength));

    /// <summary>Proves that the node can start from what was written, and that it can send the state to its peers.</summary>
    /// <returns>The size of the state.</returns>
    private long ReadBack(long slotOut, NewCluster cluster)
    {
        var (state, snapshot) = (NewState(cluster.Members), target.Stores.FindSnapshot(_replica));
        var parts = target.Stores.ReadParts(_replica, snapshot);
        if (state.Application is MissingStateMachine)
        {
            _ = parts.Count();
            return snapshot.Size;
        }
        if (_files is null) RestoreParts(state, parts);
        else state.Open(_files);
        if (state.SlotOut != slotOut || !state.Configurations.Latest.Equals(cluster.Members))
            throw Failure($"{state.Application.GetType()} does not load the state that it has saved");
        var bytes = snapshot.Size;
        foreach (var part in _files is null ? [] : state.Snapshot()())
        {
            cancellationToken.ThrowIfCancellationRequested();
            bytes += part.Length;
        }
        state.Checkpoint()?.Invoke();
        CloseState();
        return bytes;
    }

    private static void RestoreParts(ReplicatedState state, IEnumerable<ReadOnlyMemory<byte>> parts)
    {
        foreach (var part in parts) state.Restore(part);
        state.Restored();
    }

    /// <summary>Replaces the current state with an empty one.</summary>
    private ReplicatedState NewState(Configuration? founding)
    {
        CloseState();
        return _state = new ReplicatedState(group.NewStateMachine(), group.Protocol.Sessions,
            new ConfigurationHistory(founding ?? group.Membership.Latest));
    }

    private void CloseState()
    {
        var state = _state;
        _state = null;
        state?.Files?.Close();
    }

    private BackupException Failure(string why) =>
        new($"{Subject} cannot be {(saved.Owner is null ? "restored" : "recovered")}: {why}");
}
