using System.Text;
using Akka.Actor;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>The reads of a <see cref="ClientSession"/> that await their results. A large result is fetched in parts.</summary>
/// <param name="session">The session's actor, which receives the replies.</param>
internal sealed class ClientReads(IActorRef session)
{
    // A read that replicas keep refusing waits for its timeout, so that it does not bounce between them.
    private const int PromptRetries = 2;

    private long _lastId;

    public Dictionary<long, ClientCall> Pending { get; } = [];

    public void Add(ClientCall call)
    {
        call.ReadId = ++_lastId;
        call.Message = new Query(_lastId, call.Kind != CallKind.Read, call.Operation, call.Kind == CallKind.HeldRead);
        Pending.Add(_lastId, call);
    }

    /// <returns>The replica that refused a read which should go to another one now; otherwise null.</returns>
    public IActorRef? Complete(QueryResponse response, IActorRef sender, long tick, bool retriesRefused)
    {
        IActorRef? refusing = null;
        foreach (var result in response.Results)
        {
            if (!Pending.TryGetValue(result.Id, out var call)) continue;
            call.Epoch = result.Epoch;
            switch (result.Status)
            {
                case QueryStatus.Ok when result.Size > result.Result.Length:
                    call.Parts = new MemoryStream((int)result.Size);
                    (call.SentTo, call.Size) = (sender, result.Size);
                    AddPart(result.Id, call, result.Result, tick);
                    continue;
                case QueryStatus.Ok: call.Answer(result.Result); break;
                // The replica may only be replaying its log, or waiting for its new disk to be admitted.
                case QueryStatus.Overloaded when retriesRefused:
                    if (++call.Refusals <= PromptRetries) refusing = call.SentTo;
                    continue;
                case QueryStatus.Overloaded: call.Fail(new OverloadedException(Encoding.UTF8.GetString(result.Result.Span))); break;
                case QueryStatus.TooLarge: call.Fail(new RequestTooLargeException(Encoding.UTF8.GetString(result.Result.Span))); break;
                case QueryStatus.Failed: call.Fail(new QueryFailedException(Encoding.UTF8.GetString(result.Result.Span))); break;
            }
            Pending.Remove(result.Id);
        }
        return refusing;
    }

    // A part arrives twice if the session asked for it twice.
    public void AddPart(AnswerPart part, IActorRef sender, long tick)
    {
        if (Pending.TryGetValue(part.Id, out var call) && call.Parts?.Length == part.Offset && sender.Equals(call.SentTo))
            AddPart(part.Id, call, part.Bytes, tick);
    }

    private void AddPart(long id, ClientCall call, ReadOnlyMemory<byte> bytes, long tick)
    {
        call.SentAt = tick;
        call.Parts!.Write(bytes.Span);
        if (call.Parts.Length < call.Size)
        {
            call.SentTo!.Tell(new FetchAnswer(id, call.Parts.Length), session);
            return;
        }
        Pending.Remove(id);
        call.SentTo!.Tell(new Withdraw([id]), session);
        call.Answer(call.Parts.GetBuffer().AsMemory(0, (int)call.Parts.Length));
    }

    public void WithdrawCanceled(ClientCalls calls)
    {
        Dictionary<IActorRef, List<long>>? withdrawn = null;
        while (calls.TryTakeCanceled(out var call))
        {
            if (!Pending.Remove(call.ReadId) || call.SentTo is not { } replica) continue;
            withdrawn ??= [];
            if (!withdrawn.TryGetValue(replica, out var ids)) withdrawn.Add(replica, ids = []);
            ids.Add(call.ReadId);
        }
        if (withdrawn is null) return;
        foreach (var (replica, ids) in withdrawn) replica.Tell(new Withdraw(ids), session);
    }
}
