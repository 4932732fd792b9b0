namespace AkkaPaxos.TestKit.Exploration;

internal enum StepKind
{
    Deliver, Drop, Duplicate, Delay, RunUntilQuiet, Write, Read, Elect, Restart, Partition, Heal, Advance,
    TimeOut, Sync, RestartKeepingWrites, Remove, Stop, RunUntilServed, Inspect,
}

/// <summary>One choice of the environment. It names no message id or value, so it keeps its meaning if earlier steps are removed.</summary>
/// <param name="Kind">What happens.</param>
/// <param name="Target">The arguments of the scenario command, such as <c>l1 -> a2 Accept</c> or <c>n2</c>.</param>
/// <param name="Content">The hash of the message, which selects it among those that the target matches.</param>
/// <param name="Newer">The number of newer matches, which selects the message if several or none have that hash.</param>
internal readonly record struct ScheduleStep(StepKind Kind, string Target = "", ulong Content = 0, int Newer = 0)
{
    public static ScheduleStep Quiet => new(StepKind.RunUntilQuiet);
}
