using System.Globalization;
using System.Text;

namespace AkkaPaxos.Node;

/// <summary>Which snapshots a persistence id has in the journal, and where their payloads are: a log of saves and deletions.</summary>
/// <remarks>
/// A row is "saved TOKEN NUMBER TICKS DATA-POSITION" or "deleted TOKEN MIN-NUMBER MAX-NUMBER MIN-TICKS MAX-TICKS" in UTF-8. It affects only
/// earlier rows, so those before the oldest remaining save are not needed. Its token is random, so a row that was written to the same
/// position after a rollback differs from it.
/// </remarks>
internal sealed class SnapshotIndex(JournalRows rows)
{
    public sealed record Entry(long Position, Guid Token, long Number, long Ticks, long DataPosition);

    private readonly Dictionary<long, Entry> _entries = [];
    private readonly SortedSet<long> _numbers = [];
    private JournalRows.Row? _last;

    public IReadOnlyCollection<Entry> Entries => _entries.Values;

    /// <summary>The highest position ever written.</summary>
    public long Highest { get; private set; }

    /// <summary>The entries in a range, the highest number first.</summary>
    public IEnumerable<Entry> Find(SnapshotRange range) => range.MinNumber > range.MaxNumber ? []
        : _numbers.GetViewBetween(range.MinNumber, range.MaxNumber).Reverse().Select(number => _entries[number])
            .Where(entry => entry.Ticks >= range.MinTicks && entry.Ticks <= range.MaxTicks);

    /// <summary>Reads the index again, unless the journal still ends with the last row that this instance knows.</summary>
    public async Task RefreshAsync()
    {
        if (_last is { } last)
        {
            var tail = await rows.ReadAsync(last.Position, long.MaxValue).ConfigureAwait(false);
            if (tail.Rows is [var only] && only.Bytes.AsSpan().SequenceEqual(last.Bytes)) return;
        }
        var all = await rows.ReadAsync(1, long.MaxValue).ConfigureAwait(false);
        _entries.Clear();
        _numbers.Clear();
        _last = null;
        foreach (var row in all.Rows) Apply(row);
        Highest = all.Highest;
    }

    public Task AddAsync(Guid token, long number, long ticks, long dataPosition) =>
        AppendAsync($"saved {token:N} {number} {ticks} {dataPosition}");

    public Task RemoveAsync(SnapshotRange range) =>
        AppendAsync($"deleted {Guid.NewGuid():N} {range.MinNumber} {range.MaxNumber} {range.MinTicks} {range.MaxTicks}");

    /// <summary>Deletes the rows that are no longer needed.</summary>
    public Task TrimAsync()
    {
        var unneeded = Entries.Select(entry => entry.Position - 1).Append(Highest).Min();
        return _last is null || unneeded == 0 ? Task.CompletedTask : rows.DeleteToAsync(unneeded);
    }

    private async Task AppendAsync(FormattableString text)
    {
        var row = new JournalRows.Row(Highest + 1, Encoding.UTF8.GetBytes(FormattableString.Invariant(text)));
        await rows.WriteAsync(row.Position, row.Bytes).ConfigureAwait(false);
        Apply(row);
        Highest = row.Position;
    }

    private void Apply(JournalRows.Row row)
    {
        switch (Encoding.UTF8.GetString(row.Bytes).Split(' '))
        {
            case ["saved", var token, var number, var ticks, var dataPosition]:
                var saved = new Entry(row.Position, Guid.Parse(token), Parse(number), Parse(ticks), Parse(dataPosition));
                _entries[saved.Number] = saved;
                _numbers.Add(saved.Number);
                break;
            case ["deleted", _, var minNumber, var maxNumber, var minTicks, var maxTicks]:
                foreach (var deleted in Find(new(Parse(minNumber), Parse(maxNumber), Parse(minTicks), Parse(maxTicks))).ToList())
                {
                    _entries.Remove(deleted.Number);
                    _numbers.Remove(deleted.Number);
                }
                break;
            default: throw new IOException($"the journal's snapshot index has an unknown record at sequence number {row.Position}");
        }
        _last = row;
    }

    private static long Parse(string number) => long.Parse(number, CultureInfo.InvariantCulture);
}
