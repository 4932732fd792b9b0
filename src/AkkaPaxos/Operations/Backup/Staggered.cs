namespace AkkaPaxos.Node;

/// <summary>Starts a step of a backup in one group after another, because commands would queue behind a burst in all of them.</summary>
/// <remarks>No group waits for another's result, so timeouts do not add up.</remarks>
internal static class Staggered
{
    private const int AtOnce = 8;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(6);
    private static readonly TimeSpan MaxSpread = TimeSpan.FromMilliseconds(750); // messages are held for two or three steps

    public static Task WaitForTurn(int index, int groups, Waiter waiter) => groups <= AtOnce ? Task.CompletedTask
        : waiter.Delay(index * (groups * Interval < MaxSpread ? Interval : MaxSpread / groups), CancellationToken.None);

    public static List<Task> Start(List<IGroupReader> groups, Func<IGroupReader, Task> step) => [.. groups.Select(async (group, index) =>
    {
        await WaitForTurn(index, groups.Count, Waiter.RealTime).ConfigureAwait(false);
        await step(group).ConfigureAwait(false);
    })];
}
