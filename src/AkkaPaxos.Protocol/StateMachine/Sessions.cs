using System.Buffers.Binary;
using AkkaPaxos.Consensus;
using Google.Protobuf;

namespace AkkaPaxos.StateMachine;

/// <summary>The outcome of a command.</summary>
public enum Outcome
{
    /// <summary>It was executed, now or in an earlier attempt.</summary>
    Executed,

    /// <summary>The session is unknown or was evicted. An earlier attempt may have been executed.</summary>
    SessionUnknown,

    /// <summary>The client no longer waits for this command's result, or an operator has skipped the command.</summary>
    Stale,

    /// <summary>Its session was evicted before it arrived. It was not executed and never will be.</summary>
    NotExecuted,

    /// <summary>It required a different epoch. It was not executed and never will be.</summary>
    EpochOver,

    /// <summary>
    /// It had no effect and never will under this sequence; its session sends it again. Only a command of a <c>PaxosSession</c> gets this.
    /// </summary>
    SentBack,
}

/// <summary>A command's outcome and result.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Result">
/// The state machine's result. For a command that opened a session, the session id; for one whose epoch had ended, the epoch in which it
/// was chosen (both 8 bytes, big-endian).
/// </param>
public readonly record struct Answer(Outcome Outcome, ReadOnlyMemory<byte> Result)
{
    /// <summary>The slot in which the command was executed; 0 if it was not, or if the slot is unknown.</summary>
    public long Slot { get; init; }

    /// <summary>What it counts against <see cref="Command.ResultLimit"/>. That is equal on all replicas, unlike what they keep.</summary>
    internal int CountedBytes { get; init; }
}

/// <summary>
/// The client sessions, which make a command take effect at most once (R5). Because replicas and clients retry, the same command may be
/// decided in several slots (PMMC 2.1).
/// </summary>
/// <remarks>
/// The log assigns session ids, and evicts the least recently used session at the limit. A session keeps each result until its client
/// acknowledges it. This depends only on the log, so all replicas execute the same commands.
/// <para>
/// A result's size is unknown before its command runs. So a command is sent back if its session's unacknowledged results have reached its
/// <see cref="Command.ResultLimit"/> (B1). It is also sent back if its predecessor was, or if the state machine refuses it for now (R6).
/// </para>
/// <para>
/// A client that has gone acknowledges nothing, and old logs have no limits. So a replica spills or discards the oldest results beyond
/// its own memory. That changes only what a retry is told, never whether a command is executed.
/// </para>
/// <para>
/// A client whose session was evicted needs to know which commands it can safely resend. Even a command sent only once may have been
/// decided in two slots, before and after the eviction, and a replica that skipped the first slot with a snapshot lacks that result.
/// </para>
/// <para>
/// A session's highest executed sequence number therefore outlives the session. A command with a higher number was never executed, and
/// never will be, because session ids are not reused.
/// </para>
/// </remarks>
internal sealed class Sessions
{
    /// <summary>The maximum number of unacknowledged results that a session keeps.</summary>
    public const int AnswersPerSession = 8192;

    /// <summary>The maximum number of answers that all sessions together keep. Beyond it, sessions are evicted.</summary>
    internal const int MaxAnswers = 1 << 18;

    /// <summary>The bytes of results after which the rest of a slot is sent back, whatever the number of sessions.</summary>
    internal const int ResultBytesPerSlot = 4 << 20;

    /// <summary>The bytes of results that a replica keeps at most, in memory or spilled, besides the latest one.</summary>
    internal const long MaxResultBytes = 32 << 20;

    private const int UsualGrowth = 1 << 10; // beyond a command's own size
    private const int OpensPerTrim = 64;

    private readonly int _limit;
    private readonly AnswerList.Totals _kept = new();
    private long _maxResultBytes = MaxResultBytes;
    private long _slotResultBytes;
    private readonly Dictionary<long, Session> _byId = [];
    private readonly Dictionary<long, Session> _byToken = [];
    private readonly LinkedList<Session> _byUse = new(); // the least recently used first
    private readonly Dictionary<long, long> _forgotten = []; // the highest sequence that a forgotten session had executed
    private readonly Queue<long> _forgottenInOrder = new();

    /// <summary>The minimum number of evicted sessions whose highest sequence number is kept.</summary>
    public const int ForgottenRemembered = 4096;

    /// <summary>Starts empty.</summary>
    /// <param name="limit">The session limit. It must be equal on all replicas, because evictions are part of the state.</param>
    public Sessions(int limit) =>
        _limit = limit > 0 ? limit : throw new ArgumentOutOfRangeException(nameof(limit), limit, "the limit must be at least 1");

    /// <summary>The current session count.</summary>
    public int Count => _byId.Count;

    /// <summary>Total sessions opened, which is also the latest id.</summary>
    public long Opened { get; private set; }

    /// <summary>Where the commands stand that are executed now.</summary>
    internal AppliedAt At
    {
        get;
        set
        {
            field = value;
            _slotResultBytes = 0;
        }
    }

    /// <summary>Whether the log has had the <see cref="ControlKind.SendBack"/> record.</summary>
    internal bool SendsBack { get; set; }

    /// <summary>The state machine, if it can reject operations.</summary>
    internal IRejectsOperations? Rejects { get; init; }

    /// <inheritdoc cref="IRejectsOperations.Last"/>
    internal OperationOutcome LastOutcome => Rejects?.Last ?? OperationOutcome.Ordinary;

    /// <summary>The bytes of the results that are kept in memory for retries.</summary>
    internal long KeptBytes => _kept.ResultBytes - _kept.SpilledBytes;

    /// <summary>Moves a result out of memory, or returns null if it cannot.</summary>
    internal Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> Spill { get; set; } = static _ => null;

    /// <summary>Total commands executed.</summary>
    public long Executed { get; private set; }

    /// <summary>Total sessions evicted.</summary>
    public long Evicted { get; private set; }

    /// <summary>Gets a command's result if it is already known. A lagging replica may not know it yet.</summary>
    public bool TryAnswer(Command command, out Answer answer)
    {
        answer = default;
        if (command.Client == 0)
        {
            if (!_byToken.TryGetValue(command.Sequence, out var opened)) return false;
            answer = Number(opened);
            return true;
        }
        if (!_byId.TryGetValue(command.Client, out var session)) return false;
        if (command.Sequence < session.Oldest)
        {
            answer = new Answer(Outcome.Stale, default);
            return true;
        }
        return session.Answers.TryGetValue(command.Sequence, out answer);
    }

    /// <summary>Whether a command must wait, because the one that it follows has no outcome yet (R6).</summary>
    internal bool AwaitsPredecessor(Command command)
    {
        if (command.After is not { } after || after < command.Oldest || !_byId.TryGetValue(command.Client, out var session)) return false;
        var isPredecessorDone = after == session.Highest || after < session.Oldest || session.Answers.TryGetValue(after, out _);
        return !isPredecessorDone && !session.Answers.TryGetValue(command.Sequence, out _);
    }

    /// <summary>
    /// Executes a decided command with <paramref name="apply"/>, unless it was executed before. Must be called in log order.
    /// </summary>
    public Answer Execute(Command command, Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> apply)
    {
        if (command.Client == 0) return Open(command.Sequence);
        if (!_byId.TryGetValue(command.Client, out var session)) return new Answer(Refusal(command), default);
        Use(session);
        if (!TryAnswer(command, out var answer)) answer = ExecuteNew(session, command, apply);
        session.Forget(command.Oldest);
        if (session.Answers.Count > AnswersPerSession) session.Forget(session.Answers.GetKeyAtIndex(0) + 1);
        while (SendsBack && _kept.Count > MaxAnswers) EvictLeastRecentlyUsed();
        return answer;
    }

    // A refusal is final, also if a duplicate of the command is in a slot that would not refuse it.
    private Answer ExecuteNew(Session session, Command command, Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> apply)
    {
        var maySendBack = SendsBack && command.ResultLimit > 0;
        Answer answer;
        session.Forget(Math.Min(command.Oldest, command.Sequence));
        if (maySendBack && MustSendBack(session, command)) answer = new Answer(Outcome.SentBack, default);
        else if (command.Epoch > 0 && command.Epoch != At.Epoch) answer = new Answer(Outcome.EpochOver, Number(At.Epoch));
        else
        {
            MakeRoom();
            var result = apply(command.Operation);
            Executed++;
            session.Highest = Math.Max(session.Highest, command.Sequence);
            var holdsBackSuccessors = maySendBack && command.After is not null && LastOutcome.IsRetried;
            answer = new Answer(holdsBackSuccessors ? Outcome.SentBack : Outcome.Executed, result)
            {
                Slot = At.Slot,
                CountedBytes = maySendBack ? CountedBytesOf(command, result) : 0,
            };
            _slotResultBytes += answer.CountedBytes;
        }
        session.Answers.Add(command.Sequence, answer);
        return answer;
    }

    // Unexpected growth of the state counts like a result, so that a memory alarm can get between the commands of a burst.
    private int CountedBytesOf(Command command, ReadOnlyMemory<byte> result)
    {
        var resultBytes = Rejects is { Last.IsRejected: true } ? Rejects.ResultBytesOf(result) : result.Length;
        var growth = LastOutcome.Growth - command.Operation.Length - UsualGrowth;
        return (int)Math.Min(resultBytes + Math.Max(growth, 0), int.MaxValue);
    }

    private bool MustSendBack(Session session, Command command)
    {
        if (session.Answers.CountedBytes >= command.ResultLimit || _slotResultBytes >= ResultBytesPerSlot) return true;
        return command.After is { } after && session.Answers.TryGetValue(after, out var previous) && previous.Outcome == Outcome.SentBack;
    }

    /// <summary>Sets how many bytes of results this replica can keep in memory, and spills or discards the oldest beyond that.</summary>
    internal void KeepResultsWithin(long bytes)
    {
        _maxResultBytes = bytes;
        MakeRoom();
    }

    private void MakeRoom()
    {
        if (_kept.ResultBytes > MaxResultBytes || KeptBytes > _maxResultBytes) ShedResults();
    }

    // It makes room for many results at once, because it has to pass the sessions that have none. Only a client with a limit can be
    // expected to acknowledge soon, so the results of others are not worth spilling.
    private void ShedResults()
    {
        var (maxTotal, maxKept) = (MaxResultBytes * 3 / 4, _maxResultBytes * 3 / 4);
        foreach (var session in _byUse.TakeWhile(_ => _kept.ResultBytes > maxTotal))
            session.Answers.DiscardResults(_ => _kept.ResultBytes > maxTotal);
        foreach (var session in _byUse.TakeWhile(_ => KeptBytes > maxKept))
            session.Answers.SpillResults(answer => KeptBytes > maxKept && answer.CountedBytes > 0 ? Spill(answer.Result) : null);
        foreach (var session in _byUse.TakeWhile(_ => KeptBytes > maxKept))
            session.Answers.DiscardResults(item => KeptBytes > maxKept && !item.IsSpilled);
    }

    /// <summary>Gives a command a result without executing it, so that no retry is executed either.</summary>
    /// <remarks>The outcome is <see cref="Outcome.Stale"/>, which every released client takes as final.</remarks>
    /// <returns>False if it would not have been executed anyway.</returns>
    internal bool TrySkip(Command command)
    {
        if (!_byId.TryGetValue(command.Client, out var session) || TryAnswer(command, out _)) return false;
        session.Answers.Add(command.Sequence, new Answer(Outcome.Stale, default));
        session.Highest = Math.Max(session.Highest, command.Sequence);
        return true;
    }

    /// <summary>Discards the results from before a slot. A retry is still not executed, and gets <see cref="Outcome.Stale"/>.</summary>
    internal void DiscardResultsBelow(long slot)
    {
        foreach (var session in _byUse) session.Answers.DiscardResults(item => item.Answer.Slot < slot);
    }

    /// <summary>Makes new sessions get higher ids, because clients may still use those that a lost history has assigned.</summary>
    internal void SkipIdsTo(long id) => Opened = Math.Max(Opened, id);

    private Outcome Refusal(Command command) =>
        _forgotten.TryGetValue(command.Client, out var highest) && command.Sequence > highest
            ? Outcome.NotExecuted : Outcome.SessionUnknown;

    private void Remember(long id, long highest)
    {
        _forgotten.Add(id, highest);
        _forgottenInOrder.Enqueue(id);
        if (_forgottenInOrder.Count > Math.Max(ForgottenRemembered, 4L * _limit)) _forgotten.Remove(_forgottenInOrder.Dequeue());
    }

    private Answer Open(long token)
    {
        if (_byToken.TryGetValue(token, out var session))
        {
            Use(session);
            return Number(session);
        }
        session = new Session(++Opened, token, _kept);
        Add(session);
        if (_byId.Count > _limit) EvictLeastRecentlyUsed();
        // A busy session would only grow its list again, so lists shrink only while sessions come and go.
        if (Opened % OpensPerTrim == 0)
            foreach (var each in _byUse) each.Answers.TrimExcess();
        return Number(session);
    }

    private void EvictLeastRecentlyUsed()
    {
        var least = _byUse.First!.Value;
        _byUse.RemoveFirst();
        _byId.Remove(least.Id);
        _byToken.Remove(least.Token);
        least.Answers.Clear();
        Remember(least.Id, least.Highest);
        Evicted++;
    }

    private void Add(Session session)
    {
        _byId.Add(session.Id, session);
        _byToken.Add(session.Token, session);
        _byUse.AddLast(session.Position);
    }

    private void Use(Session session)
    {
        if (session.Position.Next is null) return;
        _byUse.Remove(session.Position);
        _byUse.AddLast(session.Position);
    }

    private static Answer Number(Session session) => new(Outcome.Executed, Number(session.Id));

    private static byte[] Number(long number)
    {
        var bytes = new byte[8];
        BinaryPrimitives.WriteInt64BigEndian(bytes, number);
        return bytes;
    }

    internal void Save(Proto.State state)
    {
        (state.Opened, state.Executed, state.Evicted) = (Opened, Executed, Evicted);
        state.SendsBack = SendsBack;
        foreach (var session in _byUse)
        {
            var saved = new Proto.Session { Id = session.Id, Token = session.Token, Oldest = session.Oldest, Highest = session.Highest };
            foreach (var (sequence, answer) in session.Answers.WithoutSpilled())
                saved.Answers.Add(new Proto.Answer
                {
                    Sequence = sequence,
                    Result = UnsafeByteOperations.UnsafeWrap(answer.Result),
                    Slot = answer.Slot,
                    EpochOver = answer.Outcome == Outcome.EpochOver,
                    Skipped = answer.Outcome == Outcome.Stale,
                    SentBack = answer.Outcome == Outcome.SentBack,
                    CountedBytes = answer.CountedBytes,
                });
            state.Sessions.Add(saved);
        }
        foreach (var id in _forgottenInOrder) state.Forgotten.Add(new Proto.ForgottenSession { Id = id, Highest = _forgotten[id] });
    }

    internal void Restore(Proto.State state)
    {
        foreach (var session in _byUse) session.Answers.Clear();
        _byId.Clear();
        _byToken.Clear();
        _byUse.Clear();
        _forgotten.Clear();
        _forgottenInOrder.Clear();
        (Opened, Executed, Evicted) = (state.Opened, state.Executed, state.Evicted);
        SendsBack = state.SendsBack;
        foreach (var saved in state.Sessions)
        {
            var session = new Session(saved.Id, saved.Token, _kept) { Oldest = saved.Oldest, Highest = saved.Highest };
            foreach (var answer in saved.Answers)
            {
                var outcome = answer switch
                {
                    { EpochOver: true } => Outcome.EpochOver,
                    { Skipped: true } => Outcome.Stale,
                    { SentBack: true } => Outcome.SentBack,
                    _ => Outcome.Executed,
                };
                session.Answers.Add(answer.Sequence,
                    new Answer(outcome, answer.Result.Memory) { Slot = answer.Slot, CountedBytes = answer.CountedBytes });
            }
            Add(session);
        }
        foreach (var forgotten in state.Forgotten) Remember(forgotten.Id, forgotten.Highest);
    }

    private sealed class Session
    {
        public Session(long id, long token, AnswerList.Totals totals)
        {
            (Id, Token) = (id, token);
            Answers = new(totals);
            Position = new LinkedListNode<Session>(this);
        }

        public long Id { get; }

        public long Token { get; }

        public long Oldest { get; set; } = 1;

        /// <summary>The highest sequence executed; 0 where none was.</summary>
        public long Highest { get; set; }

        public AnswerList Answers { get; }

        public LinkedListNode<Session> Position { get; }

        public void Forget(long below)
        {
            if (below <= Oldest) return;
            Oldest = below;
            Answers.RemoveBelow(below);
        }
    }
}
