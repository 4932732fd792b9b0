using AkkaPaxos.Consensus;

namespace AkkaPaxos.StateMachine;

/// <summary>The record that discards the results that sessions keep for retries, which a stopped client never acknowledges.</summary>
/// <remarks>
/// It has the form of an upgrade record for a negative version, which earlier releases ignore. They do not diverge, because those results
/// affect neither execution nor checksums. A duplicate does nothing.
/// </remarks>
internal static class ResultErasure
{
    public static Command RecordOf(long belowSlot) => new(GroupVersion.Client, -belowSlot, 0, default);

    public static bool IsRecord(Command command) => command is { Client: GroupVersion.Client, Sequence: < 0 };

    public static void Execute(Command record, Sessions sessions) => sessions.DiscardResultsBelow(-record.Sequence);
}
