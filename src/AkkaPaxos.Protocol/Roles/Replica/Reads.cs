using System.Text;
using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The reads of a replica's clients. A read takes no slot of the log: the replica answers it from its state (PMMC 4, read-only commands).
/// </summary>
/// <remarks>
/// A linearizable read waits for the slot that the leader names, a long poll until it has a result, and a serializable one for
/// nothing. A child actor answers those that take long. The others run in short turns, so decisions never wait behind a backlog (B2).
/// </remarks>
internal sealed class Reads
{
    // Room for answers that clients fetch part by part: two of the largest that the key-value store makes.
    private const long LargeAnswerBytes = 128 << 20;
    // A client retries well before its read has waited for this many forward timeouts, and is forgotten.
    private const int ForwardTimeouts = 10;
    // No further read starts in a turn after this time.
    private static readonly TimeSpan MaxTurn = TimeSpan.FromMilliseconds(5);

    private readonly IActorContext _replica;
    private readonly RoleContext _context;
    private readonly ProtocolSettings _settings;
    private readonly RoleLink _link;
    private readonly Leadership _leadership;
    private readonly ReplicaRelay _relay;
    private readonly DecisionLog _log;
    private readonly ILoggingAdapter _logger;
    private readonly IActorRef _reader;
    private readonly LinearizableReads _linearizable;
    private readonly ReadQueue _backlog = new(); // reads that could run, but did not fit into their turn
    private readonly HeldReads _held = new();
    private readonly LongReads _long = new();
    private readonly LargeAnswers _largeAnswers;
    private readonly long _heldTicks;
    private long _tick = 1;
    private bool _isContinuing; // a ContinueReads is in the mailbox

    /// <param name="replica">The replica's own context: its reader is its child.</param>
    /// <param name="context">What the replica was given.</param>
    /// <param name="link">How it sends.</param>
    /// <param name="leadership">Which node leads.</param>
    /// <param name="relay">How that node is reached.</param>
    /// <param name="log">What the replica knows of the log.</param>
    public Reads(IActorContext replica, RoleContext context, RoleLink link, Leadership leadership, ReplicaRelay relay, DecisionLog log)
    {
        (_replica, _context, _settings, _link) = (replica, context, context.Settings, link);
        (_leadership, _relay, _log, _logger) = (leadership, relay, log, replica.GetLogger());
        _reader = replica.LocalActorOf(Props.Create(typeof(LongReader)), "reader");
        _heldTicks = (long)Math.Ceiling(Query.HeldAtMost / _settings.ResendInterval);
        _largeAnswers = new LargeAnswers(LargeAnswerBytes, context.Host.Memory.Answers);
        _linearizable = new LinearizableReads(replica.System.Scheduler);
    }

    /// <summary>Whether linearizable reads wait for the leader, or for their slot.</summary>
    public bool HasLinearizable => _linearizable.Bytes > 0;

    /// <summary>Whether long polls or large answers have yet to time out.</summary>
    public bool HasWaiting => _held.Bytes > 0 || _context.Host.Memory.Answers.Used > 0;

    /// <summary>The number of requests for a read index that the leader has answered.</summary>
    public long Confirmed { get; private set; }

    public void OnRequest(QueryRequest request)
    {
        var serializable = new List<PendingRead>();
        foreach (var query in request.Queries)
        {
            var read = new PendingRead(_replica.Sender, query, _tick);
            if (!IsKnown)
                Refuse(read, QueryStatus.Overloaded, $"node {_context.Self} has a new disk, and serves no reads until it is readmitted");
            else if (RequestSize.Problem(query.Operation, _settings.MaxRequestBytes) is { } tooLarge)
                Refuse(read, QueryStatus.TooLarge, tooLarge);
            else if (query.IsHeld) Hold(read);
            else if (!TryCount(read, query.Serializable ? RunnableBytes : RunnableBytes + _linearizable.Bytes))
                Refuse(read, QueryStatus.Overloaded, $"node {_context.Self} has no room for more queued reads");
            else if (query.Serializable) serializable.Add(read);
            else _linearizable.Add(read);
            ReportMemory();
        }
        Answer(serializable);
    }

    private long RunnableBytes => _backlog.Bytes + _long.Bytes;

    // A small read with nothing ahead of it needs no room, so that reads which wait for a majority hold up no local one.
    private bool TryCount(PendingRead read, long bytesAhead)
    {
        var bytes = read.Query.Operation.Length;
        if (bytesAhead == 0 && bytes <= MemoryAccount.SmallBytes) return true;
        return bytesAhead + bytes <= _settings.PendingBytes && _context.Host.Memory.Reads.TryAdd(bytes);
    }

    private void ReportMemory() => _context.Host.Memory.Reads.Set(_linearizable.Bytes + _held.Bytes + RunnableBytes);

    // With a disk that the log does not know, the replica may answer from an older state than with the disk before (M2).
    private bool IsKnown => _context.Membership.Latest.Find(_context.Self) is not { Disk.Value: > 0 } member
        || member.Disk == _context.Disk;

    private void Refuse(PendingRead read, QueryStatus why, string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        Send(read.Client, [new QueryResult(read.Query.Id, bytes, why, bytes.Length)]);
    }

    private void Send(IActorRef client, IReadOnlyList<QueryResult> results) =>
        _link.Tell(NodeId.None, "client", client, new QueryResponse(results, _leadership.Round));

    // Reads skip the backlog's bookkeeping while it is empty.
    private void Answer(List<PendingRead> reads)
    {
        if (reads.Count == 0) return;
        using var next = InOrderOfClients(reads).GetEnumerator();
        if (_backlog.IsEmpty) AnswerForOneTurn(() => next.MoveNext() ? next.Current : null);
        while (next.MoveNext()) _backlog.Enqueue(next.Current);
        ContinueLater();
    }

    private static IEnumerable<PendingRead> InOrderOfClients(List<PendingRead> reads) =>
        reads.TrueForAll(read => ReferenceEquals(read.Client, reads[0].Client)) ? reads
            : reads.GroupBy(read => read.Client).SelectMany(ofClient => ofClient);

    public void AnswerBacklog()
    {
        _isContinuing = false;
        AnswerForOneTurn(_backlog.Dequeue);
        ContinueLater();
    }

    // The message queues behind the decisions and withdrawals in the mailbox.
    private void ContinueLater()
    {
        ReportMemory();
        if (_isContinuing || _backlog.IsEmpty) return;
        _isContinuing = true;
        _replica.Self.Tell(new ContinueReads(), _replica.Self);
    }

    private void AnswerForOneTurn(Func<PendingRead?> takeNext)
    {
        var clock = _replica.System.Scheduler;
        var endsAt = clock.HighResMonotonicClock + MaxTurn;
        IActorRef client = ActorRefs.Nobody;
        var (results, bytes) = (new List<QueryResult>(), 0L);
        do
        {
            if (takeNext() is not { } read) break;
            if (results.Count > 0 && !read.Client.Equals(client)) SendResults();
            client = read.Client;
            if (AnswerAtOnce(read) is not { } result) continue;
            if (results.Count > 0 && bytes + result.Result.Length > _settings.PageBytes) SendResults();
            results.Add(result);
            bytes += result.Result.Length;
        }
        while (clock.HighResMonotonicClock < endsAt);
        if (results.Count > 0) SendResults();

        void SendResults()
        {
            Send(client, results);
            (results, bytes) = ([], 0);
        }
    }

    private QueryResult? AnswerAtOnce(PendingRead read)
    {
        if (_log.IsUnverified)
        {
            Refuse(read, QueryStatus.Overloaded, $"node {_context.Self} is replaying and verifying its log");
            return null;
        }
        read = AsOfNow(read);
        if (read.Query.IsProbe) return ResultFor(read, default);
        try
        {
            var (answer, work) = _log.State.Read(read.Query.Operation, _context.CorrectedTime(_replica.System.Scheduler));
            if (work is null) return ResultFor(read, answer);
            if (_long.IsBusy) _long.Enqueue(read);
            else _reader.Tell(new AnswerLong(read, work, _long.Start(read)), _replica.Self);
        }
        catch (Exception e)
        {
            Failed(read, e);
        }
        return null;
    }

    // A read that takes long is answered from the state as it is now, so it has the epoch of now.
    private PendingRead AsOfNow(PendingRead read) => read with { Epoch = _log.State.Epoch };

    // A bug in a query harms only its caller. A storage fault may have rolled the state back, so it also restarts the replica (U2).
    private void Failed(ReadOnlyMemory<byte> query, Exception failure)
    {
        _log.State.ThrowIfStorageFault(failure);
        _logger.Error(failure, "the state machine failed to answer a read of {0} bytes", query.Length);
    }

    private void Failed(PendingRead read, Exception failure)
    {
        Refuse(read, QueryStatus.Failed, $"the query failed on node {_context.Self}: {failure.GetType().Name}: {failure.OneLine()}");
        Failed(read.Query.Operation, failure);
    }

    // ---- linearizable reads ----

    /// <summary>Whether <see cref="AskLeader"/> has something to ask.</summary>
    public bool CanAsk => _linearizable.CanAsk;

    /// <summary>Asks the leader which slot the reads must wait for, if one leads and another request may be sent.</summary>
    public void AskLeader()
    {
        if (_leadership.IsLed && _linearizable.Ask(_tick) is { } question) _relay.Ask(question);
    }

    /// <summary>Asks the node that leads what the leader before it has not answered.</summary>
    public void AnotherLeads()
    {
        _linearizable.ForgetRoundTrip();
        if (_leadership.IsLed && _linearizable.AskAgain(_tick, 0) is { } question) _relay.Ask(question);
    }

    public void OnReadIndexResult(ReadIndexResult result)
    {
        if (!_linearizable.Answered(result)) return;
        Confirmed++;
        _leadership.ObserveRound(result.Round);
        AnswerReady();
    }

    /// <summary>Answers the linearizable reads whose slot is executed, and the long polls that have a result.</summary>
    public void AnswerReady()
    {
        if (_log.IsUnverified) return;
        if (_linearizable.Bytes > 0) Answer(_linearizable.TakeReady(_log.SlotOut));
        AnswerHeld();
        ReportMemory();
        Push();
    }

    // ---- long polls: a client's are answered once, and those of the node's own process repeatedly ----

    public void Push()
    {
        if (IsKnown && !_log.IsUnverified) _context.Host.NotifySubscribers(_log.State.Application, _log.State.QueriedAt, Failed);
    }

    private void Hold(PendingRead read)
    {
        if (_held.Bytes + read.Bytes > _settings.PendingBytes || !_context.Host.Memory.Reads.TryAdd(read.Bytes))
        {
            Refuse(read, QueryStatus.Overloaded,
                $"{_held.Bytes} bytes of long polls are already waiting at node {_context.Self}");
            return;
        }
        try
        {
            if (_log.State.HeldQuery(read.Query.Operation) is not { } answer) Answer([read]);
            else if (_held.Add(read, answer) is { } now) Send(AsOfNow(read), now);
        }
        catch (Exception e)
        {
            Failed(read, e);
        }
    }

    private void AnswerHeld()
    {
        if (_held.Bytes == 0) return;
        foreach (var (read, answer) in _held.TakeReady(_tick - _heldTicks, Failed)) Send(AsOfNow(read), answer);
    }

    private void Send(PendingRead read, ReadOnlyMemory<byte> answer)
    {
        if (ResultFor(read, answer) is { } result) Send(read.Client, [result]);
    }

    // ---- long reads: each is answered from the state at the moment when its turn comes ----

    public void OnLongAnswer(LongAnswer answer)
    {
        if (answer.Failure is { } failure) Failed(answer.Asked, failure);
        if (answer.Result is { } result) Send(answer.Asked, result);
        while (_long.Next() is { } next)
        {
            if (AnswerAtOnce(next) is { } atOnce) Send(next.Client, [atOnce]); // a read that was long may be short by its turn
            if (_long.IsBusy) break;
        }
        ReportMemory();
    }

    // ---- large answers: the client fetches them part by part ----

    private QueryResult? ResultFor(PendingRead read, ReadOnlyMemory<byte> answer)
    {
        // Within a process nothing is copied, so parts would gain nothing.
        if (answer.Length <= _settings.PageBytes || read.Client.Path.Address.HasLocalScope)
            return new QueryResult(read.Query.Id, answer) { Epoch = read.Epoch };
        if (_largeAnswers.TryHold(read.Client, read.Query.Id, answer, _tick))
            return new QueryResult(read.Query.Id, answer[..(int)_settings.PageBytes], QueryStatus.Ok, answer.Length) { Epoch = read.Epoch };
        Refuse(read, QueryStatus.Overloaded,
            $"node {_context.Self} has no room for a result of {answer.Length} bytes while clients are fetching other large results");
        return null;
    }

    public void SendPart(FetchAnswer fetch)
    {
        if (_largeAnswers.Part(_replica.Sender, fetch.Id, fetch.Offset, _settings.PageBytes, _tick) is { } part)
            _link.Tell(NodeId.None, "client", _replica.Sender, new AnswerPart(fetch.Id, fetch.Offset, part));
    }

    // ---- abandoned reads ----

    public void Withdraw(HashSet<long> ids)
    {
        var client = _replica.Sender;
        _linearizable.Withdraw(client, ids);
        _backlog.Withdraw(client, ids);
        _long.Withdraw(client, ids);
        _held.Withdraw(client, ids);
        _largeAnswers.Withdraw(client, ids);
        ReportMemory();
    }

    /// <summary>A resend interval has passed.</summary>
    /// <param name="timeoutTicks">How many of them the leader is given for its answer.</param>
    public void Tick(long timeoutTicks)
    {
        _tick++;
        if (_leadership.IsLed && _linearizable.AskAgain(_tick, timeoutTicks) is { } question) _relay.AskAgain(question);
        var forgotten = _tick - ForwardTimeouts * _settings.ForwardTicks;
        if (HasLinearizable) _linearizable.Forget(forgotten);
        if (!_log.IsUnverified) AnswerHeld();
        if (HasWaiting) _largeAnswers.Forget(forgotten);
        ReportMemory();
    }
}

/// <summary>Replica to itself: answer the next reads of the backlog.</summary>
internal sealed record ContinueReads : INodeMessage;

/// <summary>A read that a client has asked for.</summary>
/// <param name="Client">The client.</param>
/// <param name="Query">What it reads.</param>
/// <param name="Since">The replica's tick at which it came.</param>
internal readonly record struct PendingRead(IActorRef Client, Query Query, long Since)
{
    /// <summary>The epoch of the state from which it is answered.</summary>
    public long Epoch { get; init; }

    /// <summary>Bytes that it takes while it waits, with about what is around the operation.</summary>
    public long Bytes => Query.Operation.Length + 200;

    /// <summary>Whether it is one of these reads of a client.</summary>
    public bool IsOneOf(IActorRef client, IReadOnlySet<long> ids) => ids.Contains(Query.Id) && Client.Equals(client);

    /// <summary>Whether a client has asked for the same read twice.</summary>
    public bool IsSame(PendingRead other) => Query.Id == other.Query.Id && Client.Equals(other.Client);
}
