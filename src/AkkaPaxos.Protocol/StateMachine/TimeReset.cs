using AkkaPaxos.Consensus;

namespace AkkaPaxos.StateMachine;

/// <summary>The record with which an operator sets the log's time back to the stamp of its slot.</summary>
/// <remarks>
/// It has the form of an upgrade record, so release 6e401e89 stops at it instead of diverging. Its sequence is the wrong time in Unix
/// milliseconds, so a duplicate does nothing.
/// </remarks>
internal static class TimeReset
{
    public static Command RecordOf(DateTimeOffset wrongTime) => new(GroupVersion.Client, wrongTime.ToUnixTimeMilliseconds(), 0, default);

    public static bool IsRecord(Command command) =>
        command.Client == GroupVersion.Client && command.Sequence > GroupVersion.FirstRevisionSequence;

    public static bool IsDone(Command record, DateTimeOffset logTime) => logTime.ToUnixTimeMilliseconds() < record.Sequence;
}
