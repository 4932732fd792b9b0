using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Why parked items have failed. The reasons are annotations, under the keys of their items (<see cref="Keys"/>).</summary>
/// <remarks>
/// One bug may fail all timers of a group, and a reason may be several times as large as its item (B1). So an item without an annotation
/// shares that of the item before it, and far down a list only the types of exceptions are kept.
/// </remarks>
internal sealed class ParkedReasons(StateStore store, Transaction transaction)
{
    /// <summary>The number of items in a list that may have messages of their own.</summary>
    public const int MaxDetailed = 1000;

    /// <summary>The encoded <see cref="Failure"/> of an item; empty if it has none.</summary>
    public static ReadOnlyMemory<byte> Find(StateStore store, ReadOnlySpan<byte> item)
    {
        var key = Keys.Join(Keys.Annotations, item);
        return store.Find(key) is { IsEmpty: false } own ? own : store.Before(key, key.AsSpan(..^Keys.NumberLength))?.Value ?? default;
    }

    /// <param name="item">The key of the last item of a list.</param>
    /// <param name="reason">Why it has failed.</param>
    /// <param name="count">The length of the list.</param>
    public void Add(byte[] item, Failure reason, long count)
    {
        var key = Keys.Join(Keys.Annotations, item);
        if (!transaction.At.IsStrict)
        {
            transaction.Replace(key, reason.ToByteArray());
            return;
        }
        var previous = Failure.Parser.ParseFrom(Find(store, item).Span);
        if (reason.Equals(previous)) return;
        if (count > MaxDetailed || reason.CalculateSize() == 0)
            reason = new() { ExceptionType = reason.ExceptionType, Message = "the details were not kept; see the log, or retry this item" };
        if (!reason.Equals(previous)) transaction.Replace(key, reason.ToByteArray());
    }

    /// <summary>Call it after an item was removed.</summary>
    public void Remove(byte[] item)
    {
        var reason = transaction.Replace(Keys.Join(Keys.Annotations, item), default);
        if (reason.IsEmpty || store.After(item, item.AsSpan(..^Keys.NumberLength)) is not { } next) return;
        var key = Keys.Join(Keys.Annotations, next.Key.Span);
        if (transaction.At.IsStrict && store.Find(key).IsEmpty) transaction.Replace(key, reason);
    }
}
