using Akka.Event;
using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>Logs failed and discarded work at a bounded rate, because a bug can fail thousands of messages a second.</summary>
internal sealed class FailureLog(IOutboxHost host)
{
    private const int MaxPerMinute = 100;

    private readonly Lock _lock = new();
    private TimeSpan _minuteEnd;
    private int _count;

    /// <summary>Logs a failure that nothing compensates.</summary>
    public void Error(string what, string entity, Reply reply, bool isParked) => Write(LogLevel.ErrorLevel, what, entity, reply,
        isParked ? "failed, and is parked (see `akkapaxos outbox parked`)" : "failed, and had no effect");

    public void Warning(string what, string entity, Reply reply, string consequence) =>
        Write(LogLevel.WarningLevel, what, entity, reply, $"failed, and {consequence}");

    public void Discarded(string what, string entity) => Write(LogLevel.WarningLevel, what, entity, null, "was discarded by an operator");

    public void Retried(string what, string entity) => Write(LogLevel.WarningLevel, what, entity, null, "was retried by an operator");

    private void Write(LogLevel level, string what, string entity, Reply? reply, string outcome)
    {
        lock (_lock)
        {
            if (host.Waiter.Now >= _minuteEnd) (_minuteEnd, _count) = (host.Waiter.Now + TimeSpan.FromMinutes(1), 0);
            if (++_count <= MaxPerMinute)
                host.Log.Log(level, reply?.Status == Status.Threw ? Replies.ExceptionOf(reply) : null, "{0}",
                    PlainText.Escape($"{host.Describe(what, entity)} {outcome}"
                        + (reply is null ? "" : $": {Replies.Describe(Replies.ReasonOf(reply))}")));
            else if (_count == MaxPerMinute + 1)
                host.Log.Log(level, null, "in group {0}, further such lines in this minute are omitted; see `akkapaxos outbox status`",
                    host.Group);
        }
    }
}
