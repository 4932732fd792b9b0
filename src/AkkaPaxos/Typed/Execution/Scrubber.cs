using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>
/// One step of an erasure's walk over the rows that keep more than they need: abandoned effects with their entity's id, and values with
/// properties that an upgrade has removed.
/// </summary>
/// <remarks>Invariant: a value is replaced only by what a handler would store for it, and one that cannot be encoded stays.</remarks>
internal sealed class Scrubber(Executor executor, StoredFormats formats, List<CollectionRows> collections, Scrub step)
{
    // Commands wait meanwhile.
    private const int MaxRows = 1024;
    private const int MaxBytes = 1 << 20;

    private readonly List<CollectionRows> _selected = collections.FindAll(rows => step.Collections.Contains(rows.Name));

    private Transaction Transaction => executor.Transaction;

    public Reply Run()
    {
        if (step.Version != Transaction.At.Version) return Replies.Refusal("the group was upgraded during the erasure; repeat it");
        var (last, bytes) = (step.After.Memory, 0L);
        for (var count = 0; count < MaxRows && bytes < MaxBytes; count++)
        {
            if (FindNext(last.Span) is not { } row)
            {
                _selected.ForEach(rows => formats.MarkRemovedMembersDropped(rows.Format));
                return new();
            }
            (last, bytes) = (row.Key.ToArray(), bytes + row.Value.Length);
            if (row.Key.Span.StartsWith(Keys.AbandonedEffects)) executor.Outbox.Abandoned.Scrub(row);
            else if (Recode(row) is { } failure) return Replies.Refusal(failure);
            Transaction.Commit();
        }
        return new() { Result = ByteString.CopyFrom(last.Span) };
    }

    private Row? FindNext(ReadOnlySpan<byte> last)
    {
        if (last.StartsWith(Keys.Collections)) return Transaction.After(last, Keys.Collections);
        return Transaction.After(last.IsEmpty ? Keys.AbandonedEffects : last, Keys.AbandonedEffects)
            ?? (_selected.Count > 0 ? Transaction.After(Keys.Collections, Keys.Collections) : null);
    }

    /// <returns>Why the value stays as it is; null if it was replaced, or need not be.</returns>
    private string? Recode(Row row)
    {
        var key = row.Key.Span[Keys.Collections.Length..];
        var (entity, name) = (Keys.ReadText(ref key), Keys.ReadText(ref key));
        if (_selected.Find(selected => selected.Name == name) is not { } rows || (key.IsEmpty && !rows.IsValue)) return null;
        var failure = executor.Attempt(row, stored =>
        {
            var recoded = rows.Recode(stored.Value);
            if (!stored.Value.Span.SequenceEqual(recoded)) Transaction.Replace(stored.Key, recoded);
        });
        return failure is null ? null : $"a value of {rows.Format.Subject}{(entity.Length > 0 ? $" of entity \"{entity}\"" : "")} cannot "
            + $"be encoded again: {failure.Message}; replace or delete it, and repeat the erasure";
    }
}
