using System.Text;
using Akka.Actor;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>The reads of a <see cref="ClientSession"/> that await their results. A large result is fetched in parts.</summary>
/// <param name="session">The session's actor, which receives the replies.</param>
/// <param name="lanes">The session's queues.</param>
internal sealed class ClientReads(IActorRef session, CallLanes lanes)
{
    // A read that replicas keep refusing waits for its timeout, so that it does not bounce between them.
    private const int PromptRetries = 2;

    private readonly Dictionary<IActorRef, List<long>> _toWithdraw = [];
    private long _lastId;

    public Dictionary<long, ClientCall> Pending { get; } = [];

    public void Add(ClientCall call)
    {
        call.ReadId = ++_lastId;
        call.Message = new Query(_lastId, call.Kind != CallKind.Read, call.Operation, call.Kind == CallKind.HeldRead);
        Pending.Add(_lastId, call);
    }

    /// <returns>The replica that refused a read which should go to another one now; otherwise null.</returns>
    public IActorRef? Complete(QueryResponse response, IActorRef sender, long tick, TimeSpan now, bool retriesRefused)
    {
        IActorRef? refusing = null;
        foreach (var result in response.Results)
        {
            if (!Pending.TryGetValue(result.Id, out var call)) continue;
            call.Epoch = result.Epoch;
            if (result.Status == QueryStatus.Ok) call.Estimate?.Add((int)result.Size);
            if (result.Status == QueryStatus.Ok && result.Size > result.Result.Length)
            {
                call.Parts = new MemoryStream((int)result.Size);
                (call.SentTo, call.Size) = (sender, result.Size);
                AddPart(call, result.Result, tick, now);
            }
            // The replica may only be replaying its log, or waiting for its new disk to be admitted.
            else if (result.Status == QueryStatus.Overloaded && retriesRefused)
            {
                if (++call.Refusals <= PromptRetries) refusing = call.SentTo;
            }
            else
            {
                Remove(call, tick, now);
                if (call.WasResent) WithdrawLater(call); // or the copy would run too
                if (result.Status == QueryStatus.Ok) call.Answer(result.Result);
                else call.Fail(FailureOf(result));
            }
        }
        SendWithdrawals();
        return refusing;
    }

    private static Exception FailureOf(QueryResult result)
    {
        var text = Encoding.UTF8.GetString(result.Result.Span);
        return result.Status switch
        {
            QueryStatus.Overloaded => new OverloadedException(text),
            QueryStatus.TooLarge => new RequestTooLargeException(text),
            _ => new QueryFailedException(text),
        };
    }

    private void Remove(ClientCall call, long tick, TimeSpan now)
    {
        Pending.Remove(call.ReadId);
        lanes[call]?.OnAnswered(call, now, tick);
        lanes.End(call);
    }

    // A part arrives twice if the session asked for it twice.
    public void AddPart(AnswerPart part, IActorRef sender, long tick, TimeSpan now)
    {
        if (Pending.TryGetValue(part.Id, out var call) && call.Parts?.Length == part.Offset && sender.Equals(call.SentTo))
            AddPart(call, part.Bytes, tick, now);
    }

    private void AddPart(ClientCall call, ReadOnlyMemory<byte> bytes, long tick, TimeSpan now)
    {
        call.SentAt = tick;
        call.Parts!.Write(bytes.Span);
        if (call.Parts.Length < call.Size)
        {
            call.SentTo!.Tell(new FetchAnswer(call.ReadId, call.Parts.Length), session);
            return;
        }
        Remove(call, tick, now);
        call.SentTo!.Tell(new Withdraw([call.ReadId]), session);
        call.Answer(call.Parts.GetBuffer().AsMemory(0, (int)call.Parts.Length));
    }

    public void WithdrawCanceled(ClientCalls calls)
    {
        while (calls.TryTakeCanceled(out var call))
        {
            if (!Pending.Remove(call.ReadId)) continue;
            lanes[call]?.OnWithdrawn(call);
            lanes.End(call);
            call.ReleaseMemory();
            WithdrawLater(call);
        }
        SendWithdrawals();
    }

    private void WithdrawLater(ClientCall call)
    {
        if (call.SentTo is not { } replica) return;
        if (!_toWithdraw.TryGetValue(replica, out var ids)) _toWithdraw.Add(replica, ids = []);
        ids.Add(call.ReadId);
    }

    private void SendWithdrawals()
    {
        foreach (var (replica, ids) in _toWithdraw) replica.Tell(new Withdraw(ids), session);
        _toWithdraw.Clear();
    }
}
