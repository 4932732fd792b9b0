using System.IO.Hashing;
using System.Text;
using AkkaPaxos.StateMachine;

namespace Shop;

/// <summary>Lines of text: an operation adds one, and the answer is its number. A read gives all of them.</summary>
public sealed class Lines : IStateMachine
{
    // A snapshot has one part for each line, and ends with an empty part. So an empty line is saved as a byte that UTF-8 never has.
    private const byte EmptyLine = 0xFF;

    private readonly List<string> _lines = [];
    private ulong _checksum;

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation)
    {
        Add(Encoding.UTF8.GetString(operation.Span));
        return Encoding.UTF8.GetBytes($"{_lines.Count}");
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => Encoding.UTF8.GetBytes(string.Join('\n', _lines));

    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var lines = _lines.ToArray(); // later lines are not to be in it
        return () => lines.Select(ToPart).Append(default);
    }

    public void Restore(ReadOnlyMemory<byte> part)
    {
        if (!part.IsEmpty) Add(part.Span is [EmptyLine] ? "" : Encoding.UTF8.GetString(part.Span));
    }

    public ulong Checksum => _checksum;

    private static ReadOnlyMemory<byte> ToPart(string line) => line == "" ? [EmptyLine] : Encoding.UTF8.GetBytes(line);

    private void Add(string line)
    {
        _lines.Add(line);
        _checksum = XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(line), (long)_checksum);
    }
}
