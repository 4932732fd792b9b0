using Akka.Event;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>Logs calls that have failed permanently, at a bounded rate, because a loop of messages fails thousands a second.</summary>
internal sealed class FailureLog(IOutboxHost host)
{
    private const int MaxPerMinute = 100;

    private readonly Lock _lock = new();
    private TimeSpan _minuteEnd;
    private int _count;

    public void Write(string what, string entity, Reply reply)
    {
        lock (_lock)
        {
            if (host.Waiter.Now >= _minuteEnd) (_minuteEnd, _count) = (host.Waiter.Now + TimeSpan.FromMinutes(1), 0);
            if (++_count <= MaxPerMinute)
                host.Log.Error(reply.Status == Status.Threw ? Replies.ExceptionOf(reply) : null, "{0}",
                    $"{host.Describe(what, entity)} failed and had no effect{(reply.Message.Length > 0 ? ": " : "")}{reply.Message}"
                        .ReplaceLineEndings(" "));
            else if (_count == MaxPerMinute + 1)
                host.Log.Error("in group {0}, further failures in this minute are only counted; see `akkapaxos outbox status`", host.Group);
        }
    }
}
