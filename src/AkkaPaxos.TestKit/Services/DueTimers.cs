using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.TestKit;

/// <summary>The query that lists a typed state machine's earliest timers. Submitting one of its calls fires that timer.</summary>
internal static class DueTimers
{
    public static byte[] Query(DateTimeOffset dueBy) => new Call { DueMs = dueBy.ToUnixTimeMilliseconds() }.ToByteArray();

    public static IEnumerable<Call> Parse(ReadOnlyMemory<byte> reply) =>
        Reply.Parser.ParseFrom(reply.Span).Timers.Select(Call.Parser.ParseFrom);
}
