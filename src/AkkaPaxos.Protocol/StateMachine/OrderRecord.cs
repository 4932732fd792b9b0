using AkkaPaxos.Consensus;

namespace AkkaPaxos.StateMachine;

/// <summary>The record from whose slot on a command is executed only after its predecessor (<see cref="Command.After"/>, R6).</summary>
/// <remarks>
/// It has the form of an upgrade record for an impossible version, so earlier releases stop at it instead of diverging. Only the standard
/// replica proposes it, because a command that comes too early must be proposed again. A duplicate does nothing.
/// </remarks>
internal static class OrderRecord
{
    public static Command Command { get; } = new(GroupVersion.Client, int.MaxValue + 1L, 0, default);

    public static bool IsRecord(Command command) => command.Id == Command.Id;
}

/// <summary>The record from whose slot on commands can have the outcome <see cref="Outcome.SentBack"/>.</summary>
/// <remarks>It has the form of the <see cref="OrderRecord"/>, for the same reason.</remarks>
internal static class SendBackRecord
{
    public static Command Command { get; } = new(GroupVersion.Client, int.MaxValue + 2L, 0, default);

    public static bool IsRecord(Command command) => command.Id == Command.Id;
}
