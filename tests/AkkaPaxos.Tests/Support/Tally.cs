using System.Text;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>Adds up the numbers that are submitted. Derived classes stand for other releases, or have a bug.</summary>
public class Tally : IStateMachine
{
    protected long Sum { get; set; }

    protected virtual long Factor => 1;

    public virtual ulong Checksum => (ulong)Sum;

    public virtual ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => Encode(Sum += Factor * long.Parse(operation.Span));

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => query.IsEmpty ? Encode(Sum) : throw new FormatException("no query");

    public virtual Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var sum = Sum;
        return () => [Encode(sum)];
    }

    public virtual void Restore(ReadOnlyMemory<byte> part) => Sum = long.Parse(part.Span);

    protected static ReadOnlyMemory<byte> Encode(long number) => Encoding.UTF8.GetBytes($"{number}");

    public sealed class Doubling : Tally
    {
        protected override long Factor => 2;
    }

    public sealed class DoublingWithoutChecksum : Tally
    {
        protected override long Factor => 2;

        public override ulong Checksum => 0;
    }

    public class WithoutChecksum : Tally
    {
        public override ulong Checksum => 0;
    }
}
