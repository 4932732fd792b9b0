using System.Text;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>
/// The application of the tests: a list of lines. An operation appends its text and is answered with the number of lines then. A read is
/// answered with all lines, whatever it says. What is executed twice shows.
/// </summary>
public sealed class ListMachine : IStateMachine
{
    private readonly List<string> _lines = [];
    private ulong _sum;

    /// <summary>The lines so far.</summary>
    public IReadOnlyList<string> Lines => _lines;

    /// <inheritdoc/>
    public ulong Checksum => _sum;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation)
    {
        var line = Encoding.UTF8.GetString(operation.Span);
        if (line == "throw") throw new InvalidOperationException("asked to throw");
        Append(line);
        return Encoding.UTF8.GetBytes($"{_lines.Count}");
    }

    /// <summary>Runs within each read, for example to let time pass.</summary>
    public Action? OnQuery { get; set; }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query)
    {
        OnQuery?.Invoke();
        return Encoding.UTF8.GetBytes(string.Join(',', _lines));
    }

    /// <summary>Reads that are answered later; each waits until the test lets it go.</summary>
    public Queue<TaskCompletionSource> Long { get; } = new();

    /// <summary>Reads of this text are long.</summary>
    public static readonly byte[] LongRead = "long"u8.ToArray();

    /// <inheritdoc/>
    public Func<CancellationToken, ReadOnlyMemory<byte>>? LongQuery(ReadOnlyMemory<byte> query)
    {
        if (!query.Span.SequenceEqual(LongRead)) return null;
        var (answer, gate) = (Query(query), Long.Count > 0 ? Long.Peek() : null);
        return cancel =>
        {
            if (gate is null) return answer;
            Long.Dequeue();
            gate.Task.Wait(cancel);
            return answer;
        };
    }

    /// <summary>A read like "more than 3" is answered with all lines once there are more, and again whenever there are more.</summary>
    public Func<bool, ReadOnlyMemory<byte>?>? HeldQuery(ReadOnlyMemory<byte> query)
    {
        if (Encoding.UTF8.GetString(query.Span).Split("more than ") is not ["", var lines]) return null;
        var told = int.Parse(lines);
        return isLate =>
        {
            if (!isLate && _lines.Count <= told) return null;
            told = _lines.Count;
            return Query(query);
        };
    }

    /// <summary>A part for each line; an empty one where there is none.</summary>
    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var lines = _lines.ToArray();
        return () => lines.Select(line => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(line)).DefaultIfEmpty();
    }

    /// <inheritdoc/>
    public void Restore(ReadOnlyMemory<byte> part)
    {
        if (!part.IsEmpty) Append(Encoding.UTF8.GetString(part.Span));
    }

    private void Append(string line)
    {
        _lines.Add(line);
        foreach (var c in line) _sum = unchecked(_sum * 31 + c + 1);
    }
}
