using System.Buffers.Binary;
using System.Text;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Timing;

namespace AkkaPaxos.Node;

/// <summary>
/// The client κ of PMMC 2.1 as an actor. It numbers its commands under a session that the log assigns, and sends all that waits in one
/// message. It sends a command again, with the same number and to the next contact point, until a replica answers.
/// Calls that the group has no room for wait in its <see cref="CallLanes"/>. Each command names the one that it must follow (R6).
/// </summary>
/// <remarks>
/// Once a command has come back unexecuted, no other gets a number, and none after it is acknowledged, until all have their outcomes. The
/// log then sends its successors back too, and they are queued again in their order.
/// </remarks>
internal sealed class ClientSession(IContactPoints contacts, SessionSettings settings, ClientCalls calls) : UntypedActor, IWithTimers
{
    internal sealed class Flush : INodeMessage
    {
        public static readonly Flush Instance = new();
    }

    /// <summary>The current contact point may be another one, so calls should not wait for the earlier one.</summary>
    internal sealed class Reroute : INodeMessage
    {
        public static readonly Reroute Instance = new();
    }

    /// <summary>The group may have forgotten the session, so later commands should use a new one instead of failing.</summary>
    internal sealed class Renew : INodeMessage;

    internal const string ResultDiscarded = "the cluster has discarded this command's result: it may or may not have been executed";

    // The session counts its timeout in ticks; this many make up RetryAfter.
    private const int TicksToRetry = 4;
    private const int BytesPerTimeout = 1 << 20; // each MiB in flight adds one timeout to the wait for a reply
    // A command is tried under so many sessions. Where the cluster forgets them as fast as it opens them, each makes it worse for others.
    private const int MaxRefusals = 10;

    private readonly int _maxTimeoutTicks = Math.Max(TicksToRetry, (int)(TicksToRetry * settings.RetryAfterMax / settings.RetryAfter));
    // A replica may hold a long poll for so long.
    private readonly long _heldTicks = (long)Math.Ceiling(2 * Query.HeldAtMost * TicksToRetry / settings.RetryAfter);

    private readonly CallLanes _lanes = new(settings, calls);        // calls without a number
    private readonly SortedDictionary<long, ClientCall> _again = []; // commands that came back unexecuted, by their number
    private bool _forgotten;    // the cluster has forgotten the session, so no command gets a number in it
    private readonly Dictionary<long, ClientCall> _commands = [];    // commands without an answer, by their number
    private readonly List<ClientCall> _newReads = [];
    private readonly ITimeProvider _clock = Context.System.Scheduler;
    private int _window = settings.InFlight;                         // less if the replica executes commands slowly
    private readonly ResultWindow _results = new();
    private long _session;      // 0: none yet
    private long _token;        // names the request for a session that is in flight; 0: none is
    private long _tokenSentAt;
    private long _next = 1;     // the next command's sequence
    private long _oldest = 1;   // the lowest sequence without an answer
    private IActorRef? _tokenSentTo;
    private long _tick;
    private long _answeredAt;   // the tick of the last response to commands
    private bool _isTicking;
    private bool _isCommandsTurn;
    private int _timeoutTicks = TicksToRetry;

    public ITimerScheduler Timers { get; set; } = null!;

    private ClientReads Reads => field ??= new(Self, _lanes);

    private TimeSpan Now => _clock.HighResMonotonicClock;

    // A session without calls has no ticks, as a node has one in each of its groups. The ticks of the others share a wake-up.
    private void TickLater()
    {
        _isTicking = _commands.Count + Reads.Pending.Count > 0 || _token != 0 || _lanes.HasWaiting;
        if (_isTicking) Timers.TickAfter(_clock.UntilMultipleOf(settings.RetryAfter / TicksToRetry));
    }

    protected override void PreRestart(Exception reason, object message)
    {
        calls.Crashed?.Invoke(reason);
        base.PreRestart(reason, message);
    }

    protected override void PostStop()
    {
        calls.Close();
        foreach (var call in _again.Values.Concat(_lanes.Clear()))
            call.Fail(new OperationCanceledException("the session is closed; this call was not executed"));
        foreach (var call in Reads.Pending.Values) call.Fail(new OperationCanceledException("the session is closed"));
        foreach (var call in _commands.Values)
            call.Fail(
                new OutcomeUnknownException("the session was closed before the command completed: it may or may not have been executed"));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Flush:
                TakeCalls();
                if (calls.Failure is { } failure) FailAll(failure);
                Reads.WithdrawCanceled(calls);
                if (calls.Sender is { IsGranted: true }) ShareGrant();
                Send();
                calls.Sender?.ReturnUnused();
                break;
            case Response response: Answered(response); break;
            case QueryResponse response: Answered(response); break;
            case AnswerPart part:
                _timeoutTicks = TicksToRetry;
                Reads.AddPart(part, Sender, _tick, Now);
                SendReads();
                break;
            case Tick: OnTick(); break;
            case Reroute: SendToCurrentContact(); break;
            case Renew:
                _forgotten = _session != 0;
                AdvanceOldest();
                Send();
                break;
            default: Unhandled(message); break;
        }
    }

    private void TakeCalls()
    {
        calls.Taking();
        var now = Now;
        while (calls.TryTake(out var call))
        {
            call.ArrivedAt = now;
            if (call.Lane is not null) _lanes.Add(call);
            else if (!call.Task.IsCompleted) AddRead(call);
        }
        if (!_isTicking) TickLater();
    }

    // A command that was sent may be in the log. Other nodes execute it then, and so does this one once it runs again.
    private void FailAll(Func<Exception> failure)
    {
        foreach (var call in _commands.Values)
            call.Fail(new OutcomeUnknownException($"the command may have been executed or may still be; {failure().Message}"));
        foreach (var call in _again.Values.Concat(_lanes.Clear()))
        {
            call.LeaveQueue();
            call.Fail(failure());
        }
        foreach (var call in Reads.Pending.Values) call.Fail(failure());
        _commands.Clear();
        _again.Clear();
        Reads.Pending.Clear();
        _newReads.Clear();
        (_session, _token, _forgotten) = (0, 0, false);
    }

    // Reads are sent first, so they would take all the room that the node grants this session.
    private void ShareGrant()
    {
        _isCommandsTurn = !_isCommandsTurn;
        if (_isCommandsTurn) SendCommands();
    }

    private void Send()
    {
        SendReads();
        SendCommands();
    }

    private void SendReads()
    {
        for (var now = Now; _lanes.TakeRead(now) is { } call;) AddRead(call);
        if (_newReads.Count == 0) return;
        SendAll(_newReads);
        _newReads.Clear();
    }

    private void AddRead(ClientCall call)
    {
        Reads.Add(call);
        _newReads.Add(call);
    }

    private void SendCommands()
    {
        if (_lanes.WaitingCommands == 0 || _forgotten || _again.Count > 0) return;
        if (_session == 0)
        {
            if (_token == 0) AskForSession();
            return;
        }
        List<ClientCall>? batch = null;
        var limit = calls.ResultLimit;
        for (var now = Now; _next - _oldest < _window && _results.HasRoom(limit) && _lanes.TakeCommand(now) is { } call;)
        {
            call.Message = CommandOf(call, _next);
            _results.OnSent(call);
            _commands.Add(_next++, call);
            (batch ??= []).Add(call);
        }
        if (batch is not null) SendAll(batch);
    }

    private Command CommandOf(ClientCall call, long sequence) => new(_session, sequence, _oldest, call.Operation)
    {
        Epoch = call.Epoch,
        After = call.OrderKey is null ? null : (call.Previous?.Message as Command)?.Sequence ?? _oldest - 1,
        ResultLimit = calls.ResultLimit,
        Trace = call.Trace,
    };

    private void AskForSession()
    {
        // The answer finds its asker by this number, which no other client picks; 0 means none.
        if (_token == 0) _token = calls.Draw() & long.MaxValue | 1;
        var contact = contacts.Current;
        (_tokenSentAt, _tokenSentTo) = (SentNowTo(contact), contact);
        contact.Tell(new Request([new Command(0, _token, 0, default) { ResultLimit = calls.ResultLimit }]), Self);
    }

    private void SendAll(List<ClientCall> batch)
    {
        var commands = new List<Command>();
        var queries = new List<Query>();
        var bytes = 0L;
        var contact = contacts.Current;
        var now = SentNowTo(contact);
        foreach (var call in batch)
        {
            if (bytes > 0 && bytes + call.Operation.Length > settings.RequestBytes)
            {
                SendBatch();
                (commands, queries, bytes) = ([], [], 0);
            }
            bytes += call.Operation.Length;
            call.SentAt = now;
            call.WasResent |= !call.SentTo.IsNobody();
            call.WentToSeveral |= contacts.AreSeveral && call.SentTo?.Equals(contact) == false;
            call.SentTo = contact;
            // Its predecessor may have ended without being executed.
            if (call.WasResent && call.Message is Command sent && sent.After >= sent.Oldest) call.Message = CommandOf(call, sent.Sequence);
            if (call.Message is Command command) commands.Add(command);
            else queries.Add((Query)call.Message!);
        }
        SendBatch();

        void SendBatch()
        {
            if (commands.Count > 0) contact.Tell(new Request(commands), Self);
            if (queries.Count > 0) contact.Tell(new QueryRequest(queries), Self);
        }
    }

    // A call that is sent while the node's replica has not started reaches nobody. It counts as late at once, so that it waits for the
    // replica and no longer.
    private long SentNowTo(IActorRef contact) => contact.IsNobody() ? long.MinValue / 2 : _tick;

    private void Answered(Response response)
    {
        _timeoutTicks = TicksToRetry;
        calls.SawRound(response.Round);
        _answeredAt = _tick;
        var now = Now;
        foreach (var reply in response.Replies)
        {
            if (reply.Client == 0 && reply.Sequence == _token && _token != 0) SessionOpened(reply);
            else if (reply.Client == _session && _commands.TryGetValue(reply.Sequence, out var call)) Answered(reply, call, now);
        }
        AdvanceOldest();
        _window = response.Window > 0 ? Math.Min(response.Window, settings.InFlight) : settings.InFlight;
        SendCommands();
    }

    private void AdvanceOldest()
    {
        if (_commands.Count == 0 && _again.Count > 0) SettleUnexecuted();
        while (_oldest < _next && !_commands.ContainsKey(_oldest) && !_again.ContainsKey(_oldest)) _oldest++;
        _results.KeepLatest(_next - _oldest);
        if (_forgotten && _commands.Count == 0) (_session, _forgotten) = (0, false);
    }

    // The caller of a refused command submits it again itself, perhaps to another group. Its successors then get the same refusal.
    private void SettleUnexecuted()
    {
        var wasAtLimit = !_forgotten && _again.Values.All(call => call.Refusal is null);
        if (wasAtLimit) _results.OnSentBack(calls.ResultLimit);
        foreach (var call in _again.Values.Where(call => call.Refusal is not null))
        {
            call.Run?.Refusal ??= call.Refusal;
            _lanes.End(call);
            call.LeaveQueue();
            call.Answer(call.Refusal);
        }
        _lanes.AddAgain(_again.Values.Where(call => call.Refusal is null));
        _again.Clear();
    }

    private void SessionOpened(Reply reply)
    {
        _token = 0;
        if (_session != 0 || reply.Status != ReplyStatus.Ok || reply.Result.Length != 8) return;
        _session = BinaryPrimitives.ReadInt64BigEndian(reply.Result.Span);
        (_next, _oldest) = (1, 1);
        _results.KeepLatest(0);
    }

    private void Answered(Reply reply, ClientCall call, TimeSpan now)
    {
        _commands.Remove(reply.Sequence);
        _lanes[call]!.OnAnswered(call, now, _tick);
        if (reply.Status == ReplyStatus.Ok) _results.OnResult(call, Math.Max(reply.Result.Length, reply.CountedBytes));
        var isRetried = reply.Status == ReplyStatus.SentBack || (reply.Status == ReplyStatus.NotExecuted && ++call.Refusals < MaxRefusals);
        if (isRetried)
        {
            _again.Add(reply.Sequence, call);
            call.ReturnToQueue();
        }
        else _lanes.End(call);
        switch (reply.Status)
        {
            case ReplyStatus.Ok:
                call.Slot = reply.Slot;
                call.Answer(reply.Result);
                break;
            case ReplyStatus.SentBack:
                call.Refusal = reply.Result.IsEmpty ? null : reply.Result.ToArray();
                break;
            case ReplyStatus.Stale:
                call.Fail(new OutcomeUnknownException(ResultDiscarded));
                break;
            case ReplyStatus.EpochOver:
                call.Fail(new EpochOverException(call.Epoch, BinaryPrimitives.ReadInt64BigEndian(reply.Result.Span)));
                break;
            case ReplyStatus.TooLarge:
                var limit = Encoding.UTF8.GetString(reply.Result.Span);
                call.Fail(call.WentToSeveral
                    ? new OutcomeUnknownException($"another node may have executed the command before this node rejected it: {limit}")
                    : new RequestTooLargeException(limit));
                break;
            case ReplyStatus.NotExecuted:
                // Sessions.cs says why that is certain. So the command is as good as a new one.
                _forgotten = true;
                if (!isRetried)
                    call.Fail(new SessionsForgottenException(
                        $"the command was not executed: the cluster evicted {MaxRefusals} sessions of this client before it arrived; "
                        + "more clients are active than akkapaxos.sessions allows"));
                break;
            case ReplyStatus.SessionUnknown:
                // This is known of this command only. The other commands' own answers say what became of them.
                _forgotten = true;
                call.Fail(
                    new OutcomeUnknownException($"the cluster evicted session {_session}: the command may or may not have been executed; "
                    + "akkapaxos.sessions limits the number of sessions"));
                break;
        }
    }

    private void Answered(QueryResponse response)
    {
        _timeoutTicks = TicksToRetry;
        calls.SawRound(response.Round);
        if (Reads.Complete(response, Sender, _tick, Now, contacts.RetriesRefusedReads) is { } refusing)
        {
            contacts.OnTimeout(refusing);
            SendToCurrentContact();
        }
        SendReads();
    }

    private void OnTick()
    {
        TickLater();
        _tick++;
        _lanes.Sweep(Now);
        if (_tick - _answeredAt > _maxTimeoutTicks && calls.IsMemoryScarce) GiveUpAbandoned();
        ResendOverdue();
        Send();
    }

    // A group that is down must not keep the memory that other groups' calls need (B1). Only the oldest commands can go: once a later
    // command has been executed, its Oldest then keeps them from being executed after it (R6).
    private void GiveUpAbandoned()
    {
        while ((_commands.TryGetValue(_oldest, out var call) || _again.TryGetValue(_oldest, out call)) && call.Task.IsCompleted)
        {
            if (_commands.Remove(_oldest)) _lanes[call]!.OnWithdrawn(call);
            if (_again.Remove(_oldest)) call.LeaveQueue();
            _lanes.End(call);
            call.ReleaseMemory();
            AdvanceOldest();
        }
    }

    private void ResendOverdue()
    {
        if (contacts.Current.IsNobody()) return;
        // Many bytes take their time, and sending them again would only make it longer.
        var lastLateTick = _tick - (_timeoutTicks * (1 + (_lanes.CommandBytesInFlight / BytesPerTimeout)));
        var late = InFlight(call => AwaitedSince(call) <= lastLateTick);
        var sessionLate = _token != 0 && _tokenSentAt <= lastLateTick;
        if (late.Count == 0 && !sessionLate) return;
        contacts.OnTimeout(late.FirstOrDefault()?.SentTo ?? _tokenSentTo!);
        _timeoutTicks = Math.Min(_timeoutTicks * 2, _maxTimeoutTicks);
        if (sessionLate) AskForSession();
        if (late.Count > 0) SendAll(WithPredecessors(late));
    }

    // A replica holds a command until it has the earlier ones. If each timed out alone, they might never meet at the one that works.
    private List<ClientCall> WithPredecessors(List<ClientCall> late)
    {
        var contact = contacts.Current;
        var lastSequence = late.Max(call => call.Message is Command command ? command.Sequence : 0);
        var isLate = late.ToHashSet();
        return InFlight(call => isLate.Contains(call)
            || (call.Message is Command command && command.Sequence < lastSequence && !contact.Equals(call.SentTo)));
    }

    private void SendToCurrentContact()
    {
        if (contacts.Current is var contact && contact.IsNobody()) return;
        var elsewhere = InFlight(call => !contact.Equals(call.SentTo));
        var asksAgain = _token != 0 && !contact.Equals(_tokenSentTo);
        if (elsewhere.Count > 0 || asksAgain) _timeoutTicks = TicksToRetry;
        if (asksAgain) AskForSession();
        if (elsewhere.Count > 0) SendAll(elsewhere);
    }

    private List<ClientCall> InFlight(Func<ClientCall, bool> condition)
    {
        var found = new List<ClientCall>();
        for (var sequence = _oldest; sequence < _next; sequence++)
            if (_commands.TryGetValue(sequence, out var call) && condition(call)) found.Add(call);
        found.AddRange(Reads.Pending.Values.Where(condition).OrderBy(call => call.ReadId));
        return found;
    }

    private long AwaitedSince(ClientCall call) =>
        call.Kind == CallKind.HeldRead ? call.SentAt + _heldTicks : _lanes[call]?.AwaitedSince(call) ?? call.SentAt;
}
