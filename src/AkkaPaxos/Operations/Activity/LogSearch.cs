using System.Diagnostics;
using System.Text;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node.ActivityProto;
using AkkaPaxos.StateMachine;
using Google.Protobuf;

namespace AkkaPaxos.Node;

/// <summary>Finds an entity's latest commands in the log that a local replica has in memory. The replica only hands out pages.</summary>
internal static class LogSearch
{
    private const int SlotsPerStep = 2048;
    private const int MaxBytes = 96 << 10; // Akka's default frame has 128,000 bytes
    private static readonly TimeSpan MaxDuration = TimeSpan.FromMilliseconds(500);

    /// <returns>Null if the node has no replica that answers.</returns>
    public static async Task<LogExcerpt?> FindAsync(PaxosNode node, LogQuery query)
    {
        var group = node.Groups.FirstOrDefault(held => held.Settings.Group == query.Group);
        if (group?.RunningState is not { Application: IHasContract machine }
            || await group.AskReplica(default).ConfigureAwait(false) is not { } status) return null;
        var (found, id, started) = (new LogExcerpt(), Encoding.UTF8.GetBytes(query.Entity), Stopwatch.GetTimestamp());
        var (end, bytes) = (Math.Min(status.SlotOut, status.SkippingSlot ?? long.MaxValue), 0);
        do
        {
            if (await ReadAsync(group, end - SlotsPerStep, end).ConfigureAwait(false) is not { } slots) return null;
            if (slots.Count == 0) break;
            foreach (var slot in Enumerable.Reverse(slots))
            {
                end = slot.At.Slot;
                if (slot.At.Epoch > 0) found.SinceMs = slot.At.Time.ToUnixTimeMilliseconds();
                if (slot.Value.Encoded.Span.IndexOf(id) < 0) continue;
                foreach (var entry in EntriesOf(slot, machine, query.Entity))
                {
                    if ((bytes += entry.CalculateSize()) > MaxBytes || found.Entries.Count == query.Limit) return found;
                    found.Entries.Add(entry);
                }
            }
        }
        while (Stopwatch.GetElapsedTime(started) < MaxDuration);
        return found;
    }

    private static async Task<List<ExecutedSlot>?> ReadAsync(GroupRuntime group, long from, long end)
    {
        List<ExecutedSlot> slots = [];
        while (from < end)
        {
            if (await group.Ask<LogPage>(group.Replica, new ReadLog(from), default).ConfigureAwait(false) is not { } page) return null;
            if (page.Slots.Count == 0 && from >= page.FirstKept) break;
            slots.AddRange(page.Slots.TakeWhile(slot => slot.At.Slot < end));
            from = Math.Max(page.FirstKept, page.End);
        }
        return slots;
    }

    private static IEnumerable<LogEntry> EntriesOf(ExecutedSlot slot, IHasContract machine, string entity) =>
        from command in slot.Value.Commands.Index().Reverse()
        where command.Item.Client > 0
        let summary = machine.Summarize(command.Item.Operation.Span, entity)
        where summary is not null
        select new LogEntry
        {
            Slot = slot.At.Slot,
            TimeMs = slot.At.Time.ToUnixTimeMilliseconds(),
            TookEffect = slot.PassedOver?.Contains(command.Index) != true,
            Summary = UnsafeByteOperations.UnsafeWrap(summary),
        };
}
