using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>The reads of a <see cref="ReplicaFrontend"/>.</summary>
/// <remarks>
/// A linearizable read waits for a marker: a command without effect that is requested after the read has arrived, and so follows every
/// acknowledged write in the log. With an <see cref="IReadIndexReplica"/> it waits for a read index instead.
/// </remarks>
internal sealed class FrontendReads(
    IActorContext actor, RoleContext context, IExecutedLog log, PendingBatches batches, IReadIndexReplica? indexer, Func<long> round)
{
    public const long MarkerClient = -3; // no session has this id, so the state machine never sees a marker

    private static readonly byte[] MarkerText = [.. "read"u8]; // for diagrams

    private readonly Dictionary<CommandId, List<PendingRead>> _byMarker = [];
    private readonly HeldReads _longPolls = new();
    private readonly IndexedReads _indexed = new(FirstId(context, actor.System.Scheduler));
    private CommandId _marker = new(MarkerClient, FirstId(context, actor.System.Scheduler));
    private long _waitingBytes;
    private long _tick;

    public bool NeedsTicks => _longPolls.Bytes > 0 || _indexed.NeedsIndex;

    /// <summary>Takes the reads of the current message's sender.</summary>
    public void Add(IReadOnlyList<Query> queries)
    {
        foreach (var query in queries)
        {
            var read = new PendingRead(actor.Sender, query, _tick);
            if (RequestSize.Problem(query.Operation, context.Settings.MaxRequestBytes) is { } tooLarge)
                Refuse(read, QueryStatus.TooLarge, tooLarge);
            else if (query is { Serializable: true, IsHeld: false }) Answer(read);
            else if (_waitingBytes + _indexed.Bytes + _longPolls.Bytes >= context.Settings.PendingBytes) RefuseAsOverloaded(read);
            else if (query.IsHeld) Answer(read);
            else if (indexer is not null) _indexed.Add(read);
            else AwaitMarker(read);
        }
        if (_indexed.NeedsRequest) RequestIndex();
    }

    /// <summary>Drops reads that the current message's sender has abandoned.</summary>
    public void Withdraw(IReadOnlySet<long> ids)
    {
        _longPolls.Withdraw(actor.Sender, ids);
        _indexed.Withdraw(actor.Sender, ids);
        foreach (var reads in _byMarker.Values) reads.RemoveAll(read => read.IsOneOf(actor.Sender, ids));
        _waitingBytes = _byMarker.Values.Sum(reads => reads.Sum(read => read.Bytes));
    }

    public void OnExecuted(CommandId command)
    {
        if (!_byMarker.Remove(command, out var reads)) return;
        _waitingBytes -= reads.Sum(read => read.Bytes);
        reads.ForEach(Answer);
    }

    public void OnIndex(long readId, long slot)
    {
        _indexed.SetIndex(readId, slot);
        AnswerIndexed();
    }

    public void AnswerIndexed()
    {
        foreach (var read in _indexed.TakeReady(log.State.SlotOut)) Answer(read);
    }

    public void Tick()
    {
        if (_indexed.IsWaitingSince(_tick)) RequestIndex(); // for at least one whole interval
        _tick++;
        AnswerLongPolls();
    }

    public void AnswerLongPolls()
    {
        context.NotifySubscribers(log.State.Application, log.State.QueriedAt);
        var expired = _tick - (long)Math.Ceiling(Query.HeldAtMost / context.Settings.ResendInterval);
        foreach (var (read, result) in _longPolls.TakeReady(expired, Fail)) Send(read, result);
    }

    /// <summary>Releases the long polls of a state that has been replaced, so that their clients ask again.</summary>
    public void EndLongPolls()
    {
        context.EndSubscriptions();
        foreach (var (read, result) in _longPolls.TakeReady(long.MaxValue, Fail)) Send(read, result);
    }

    /// <summary>Queues a marker unless one is queued. Returns false if there is no room.</summary>
    public bool TryAddMarker()
    {
        if (batches.IsQueued(_marker)) return true;
        _marker = _marker with { Sequence = _marker.Sequence + 1 };
        if (!batches.TryAdd(new Command(MarkerClient, _marker.Sequence, _marker.Sequence, MarkerText))) return false;
        _byMarker.Add(_marker, []);
        return true;
    }

    // Markers and read ids must differ between nodes and starts, or one from the past would release a read too early.
    private static long FirstId(RoleContext context, ITimeProvider clock)
    {
        ReadOnlySpan<long> start = [context.Self.Value, context.Seed, clock.Now.UtcTicks, clock.HighResMonotonicClock.Ticks];
        return (long)(XxHash3.HashToUInt64(MemoryMarshal.AsBytes(start)) >> 2);
    }

    private void RequestIndex() => indexer!.OnRead(_indexed.StartRequest());

    private void AwaitMarker(PendingRead read)
    {
        if (!TryAddMarker())
        {
            RefuseAsOverloaded(read);
            return;
        }
        _byMarker[_marker].Add(read);
        _waitingBytes += read.Bytes;
    }

    private void Answer(PendingRead read)
    {
        ReadOnlyMemory<byte>? result;
        try
        {
            result = EvaluateOrHold(read);
        }
        catch (Exception e)
        {
            Fail(read, e);
            return;
        }
        if (result is { } bytes) Send(read, bytes);
    }

    private ReadOnlyMemory<byte>? EvaluateOrHold(PendingRead read)
    {
        var query = read.Query;
        if (query.IsProbe) return ReadOnlyMemory<byte>.Empty;
        if (query.IsHeld && log.State.HeldQuery(query.Operation) is { } poll) return _longPolls.Add(read, poll);
        var (result, slowWork) = log.State.Read(query.Operation, context.CorrectedTime(actor.System.Scheduler));
        return slowWork is null ? result : slowWork(CancellationToken.None);
    }

    private void Send(PendingRead read, ReadOnlyMemory<byte> result)
    {
        var limit = context.Settings.MaxRequestBytes;
        if (result.Length > limit && !read.Client.Path.Address.HasLocalScope)
            Refuse(read, QueryStatus.TooLarge, $"the result has {result.Length} bytes, and this replica sends at most {limit}");
        else Send(read.Client, new QueryResult(read.Query.Id, result) { Epoch = log.State.Epoch });
    }

    private void Fail(PendingRead read, Exception failure) =>
        Refuse(read, QueryStatus.Failed, $"the query failed on node {context.Self}: {failure.GetType().Name}: {failure.OneLine()}");

    private void RefuseAsOverloaded(PendingRead read) =>
        Refuse(read, QueryStatus.Overloaded, $"too many requests are already waiting at node {context.Self}");

    private void Refuse(PendingRead read, QueryStatus status, string why)
    {
        var text = Encoding.UTF8.GetBytes(why);
        Send(read.Client, new QueryResult(read.Query.Id, text, status, text.Length));
    }

    private void Send(IActorRef client, QueryResult result) => client.Tell(new QueryResponse([result], round()), actor.Self);
}
