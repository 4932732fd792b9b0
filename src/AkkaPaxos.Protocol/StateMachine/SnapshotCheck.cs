namespace AkkaPaxos.StateMachine;

/// <summary>A state machine of this project whose snapshots its tests cover, so a node does not spend time on checking them.</summary>
internal interface ITestedSnapshots;

/// <summary>
/// Proves that a snapshot restores before the log behind it is truncated, by restoring it into a second state machine while it is written.
/// </summary>
internal static class SnapshotCheck
{
    /// <summary>Checking takes a second copy of the state in memory, so it ends once a saved snapshot is larger than this.</summary>
    public const long MaxBytes = 64 << 20;

    /// <summary>Passes the parts through, and throws instead of ending if they do not restore to the state that was saved.</summary>
    /// <param name="parts">The parts of <see cref="ReplicatedState.Snapshot"/>.</param>
    /// <param name="original">The state that they came from.</param>
    /// <param name="newState">Creates an empty state.</param>
    /// <exception cref="SnapshotFailedException">The message names the class and the method at fault.</exception>
    public static IEnumerable<ReadOnlyMemory<byte>> Checked(
        IEnumerable<ReadOnlyMemory<byte>> parts, ReplicatedState original, Func<ReplicatedState> newState)
    {
        var type = original.Application.GetType();
        ReplicatedState copy = null!;
        Try($"the constructor of {type} failed", () => copy = newState());
        // A factory may return the same instance each time, and restoring into that one would corrupt the live state.
        var isCopy = !ReferenceEquals(copy.Application, original.Application);
        var saved = default(ByteTotals);
        foreach (var (index, part) in parts.Index())
        {
            if (index > 0) saved = saved.With(part.Span);
            // Restore may keep or change what it is given, although it should not.
            if (isCopy) Try($"{type}.Restore failed on the output of Snapshot", () => copy.Restore(part.ToArray()));
            yield return part;
        }
        if (!isCopy) yield break;
        var differs = $"{type}.Restore does not rebuild the state that Snapshot saved, or Snapshot reads state that changes later";
        Try(differs, copy.Restored);
        var again = default(ByteTotals);
        Try(differs, () => again = copy.Application.Snapshot()().Aggregate(again, (totals, part) => totals.With(part.Span)));
        if (again != saved)
            throw new SnapshotFailedException($"{differs}: the restored state has the same Checksum but saves different bytes");
    }

    private static void Try(string problem, Action action)
    {
        try
        {
            action();
        }
        catch (Exception e)
        {
            throw new SnapshotFailedException($"{problem}: {e.Message}", e);
        }
    }

    // Independent of order, because a restored hash table may enumerate the same entries in another order.
    private readonly record struct ByteTotals(long Count, long SumOfSquares)
    {
        public ByteTotals With(ReadOnlySpan<byte> bytes)
        {
            var sum = SumOfSquares;
            foreach (var b in bytes) sum += b * b;
            return new ByteTotals(Count + bytes.Length, sum);
        }
    }
}
