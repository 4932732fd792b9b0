using System.Text;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit;

/// <summary>A state machine that shows what was executed: a command appends its text, and a query returns one line for each.</summary>
internal sealed class Words : IStateMachine
{
    private readonly List<string> _executed = [];

    public IReadOnlyList<string> Executed => _executed;

    /// <summary>Is called with all words after each operation.</summary>
    public Action<IReadOnlyList<string>>? Applied { get; set; }

    public ulong Checksum =>
        _executed.Aggregate(17UL, (sum, word) => word.Aggregate(unchecked(sum * 31), (s, c) => unchecked(s * 31 + c)));

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation)
    {
        _executed.Add(Encoding.UTF8.GetString(operation.Span));
        Applied?.Invoke(_executed);
        return operation;
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => Encoded();

    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var encoded = Encoded();
        return () => [encoded];
    }

    private byte[] Encoded() => Encoding.UTF8.GetBytes(string.Join('\n', _executed));

    public void Restore(ReadOnlyMemory<byte> part)
    {
        if (!part.IsEmpty) _executed.AddRange(Encoding.UTF8.GetString(part.Span).Split('\n'));
    }
}
