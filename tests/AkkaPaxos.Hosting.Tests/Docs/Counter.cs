using AkkaPaxos.StateMachine;

/// <summary>Adds the number in each operation, and returns the sum.</summary>
public sealed class Counter : IStateMachine
{
    private long _sum;

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation)
    {
        // An exception here would stop every node, so a malformed operation gets an empty result.
        if (operation.Length < sizeof(long)) return default;
        return BitConverter.GetBytes(_sum += BitConverter.ToInt64(operation.Span));
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => BitConverter.GetBytes(_sum);

    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var sum = _sum;
        return () => [BitConverter.GetBytes(sum)];
    }

    public void Restore(ReadOnlyMemory<byte> part) => _sum = BitConverter.ToInt64(part.Span);

    public ulong Checksum => (ulong)_sum;
}
