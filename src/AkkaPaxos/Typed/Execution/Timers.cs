using System.Buffers.Binary;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>
/// The durable timers of a group. A timer is stored as the operation that fires it, which <see cref="TimerService"/> submits when due.
/// </summary>
/// <remarks>
/// Invariant: such an operation runs only if it is still stored and the log's time has reached it, and running deletes it. So a timer fires
/// once, however often it is submitted. A due timer of a paused type is held behind all others, where it costs nothing until the resume.
/// </remarks>
internal sealed class Timers(Contract contract, StateStore store, Transaction transaction, StoredFormats formats, ParkedWork parked)
{
    /// <summary>The due time that stands for "no timer".</summary>
    public const long Never = long.MaxValue;

    private const int MaxOperationBytes = 64 << 10;
    private const int MaxListed = 256;
    private const int MaxListedBytes = 1 << 20;

    private long _changes;

    public void Schedule(string name, DateTimeOffset dueTime, ICommand command, long startedMs, ByteString lineage, CommandContext context)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(command);
        var call = contract.Deferred(command, transaction.Entity, store.Groups, transaction.Rules);
        (call.Timer, call.StartedMs, call.Lineage) = (name, startedMs, lineage);
        call.HasContentIds = transaction.At.TracksOutcomes && !lineage.IsEmpty;
        // Rounded up, so that it is never early.
        call.DueMs = dueTime.ToUnixTimeMilliseconds() + (dueTime.UtcTicks % TimeSpan.TicksPerMillisecond == 0 ? 0 : 1);
        var operation = call.ToByteArray();
        if (operation.Length - Lineage.StoredSize(call) > MaxOperationBytes)
            throw new ArgumentException($"timer \"{name}\" takes {operation.Length} bytes, and the limit is {MaxOperationBytes}; store its "
                + "data in a collection");
        parked.Admit(call.Name, transaction.Entity, context);
        formats.Record(contract.FormatOf(contract.HandlerOf(command)));
        Store(call, operation);
    }

    /// <summary>Restarts the delays that began after a time to which the log was set back. No timer fires early by that.</summary>
    public void RestartDelays(StateMachine.AppliedAt at)
    {
        if (!store.IsActive) return; // the rows must not move under an export
        var now = at.Time.ToUnixTimeMilliseconds();
        // Each moves to an earlier key, so the enumeration does not meet it again.
        foreach (var call in Pending().Where(call => call.StartedMs > now))
        {
            transaction.Begin(at, call.Entity, isReadOnly: false, verifies: false);
            (call.DueMs, call.StartedMs) = (now + call.DueMs - call.StartedMs, now);
            Store(call, call.ToByteArray());
            transaction.End();
        }
    }

    /// <summary>Starts a timer again that was taken, but could not run.</summary>
    public void Postpone(Proto.Call timer, TimeSpan delay)
    {
        var now = transaction.At.Time.ToUnixTimeMilliseconds();
        var call = new Proto.Call(timer) { StartedMs = now, DueMs = now + (long)delay.TotalMilliseconds };
        Store(call, call.ToByteArray());
    }

    /// <summary>Keeps a timer that was taken while its type is paused, with its due time.</summary>
    public void Hold(Proto.Call timer) => Store(timer, timer.ToByteArray(), Keys.Join(Keys.HeldTimers, Keys.Text(timer.Name)));

    /// <summary>A type was paused or resumed, which may change the earliest timer.</summary>
    public void NoteChange() => _changes++;

    private void Store(Proto.Call call, byte[] operation) => Store(call, operation, Keys.TimersByDueTime);

    private void Store(Proto.Call call, byte[] operation, ReadOnlySpan<byte> list)
    {
        var name = Keys.Text(call.Timer);
        var key = Keys.Join(list, Keys.Number(call.DueMs), transaction.EntityKey, name);
        if (transaction.Replace(KeyByName(name), key) is { IsEmpty: false } replaced) transaction.Replace(replaced, default);
        transaction.Replace(key, operation);
        _changes++;
    }

    public bool Cancel(string name)
    {
        var key = transaction.Replace(KeyByName(Keys.Text(name)), default);
        if (key.IsEmpty) return false;
        transaction.Replace(key, default);
        _changes++;
        return true;
    }

    /// <summary>Cancels the timers of the running handler's entity.</summary>
    public void CancelAll()
    {
        var prefix = Keys.Join(Keys.TimersByName, transaction.EntityKey);
        while (transaction.After(prefix, prefix) is { } row)
        {
            var name = row.Key.Span[prefix.Length..];
            Cancel(Keys.ReadText(ref name));
        }
    }

    /// <summary>Deletes the timer that an operation fires; false if it is not due, or has fired or been canceled or replaced.</summary>
    public bool TryTake(Proto.Call call, ReadOnlySpan<byte> operation) => call.DueMs <= transaction.At.Time.ToUnixTimeMilliseconds()
        && transaction.Find(KeyByName(Keys.Text(call.Timer))) is { IsEmpty: false } key
        && transaction.Find(key.Span).Span.SequenceEqual(operation) && Cancel(call.Timer);

    /// <summary>The operations of the earliest timers that are due by a time.</summary>
    public IEnumerable<ByteString> DueBy(long timeMs)
    {
        var bytes = 0;
        var due = ActiveLists().SelectMany(list => store.Below(list).TakeWhile(timer => DueOf(timer, list) <= timeMs));
        foreach (var timer in due.Take(MaxListed).TakeWhile(_ => bytes < MaxListedBytes))
        {
            yield return UnsafeByteOperations.UnsafeWrap(timer.Value);
            bytes += timer.Value.Length;
        }
    }

    /// <summary>The call of each pending timer.</summary>
    public IEnumerable<Proto.Call> Pending()
    {
        for (var row = First(); row is { } timer; row = store.After(timer.Key.Span, Keys.TimersByDueTime))
            yield return Proto.Call.Parser.ParseFrom(timer.Value.Span);
    }

    /// <summary>A long poll that returns the earliest due time at first, and then whenever it has changed.</summary>
    public Func<bool, ReadOnlyMemory<byte>?> WatchNextDue()
    {
        var (seenChanges, reported) = (-1L, (long?)null);
        return hasTimedOut =>
        {
            if (seenChanges == _changes && !hasTimedOut) return null;
            seenChanges = _changes;
            var due = ActiveLists().Min(list => store.After(list, list) is { } timer ? DueOf(timer, list) : (long?)null) ?? Never;
            if (due == reported && !hasTimedOut) return null;
            reported = due;
            var answer = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64LittleEndian(answer, due);
            return answer;
        };
    }

    private Row? First() => store.After(Keys.TimersByDueTime, Keys.TimersByDueTime);

    private byte[] KeyByName(byte[] name) => Keys.Join(Keys.TimersByName, transaction.EntityKey, name);

    // The prefixes of the timers that can fire. Each is followed by the due time. The held ones come first, because they are overdue.
    private IEnumerable<byte[]> ActiveLists()
    {
        if (!store.IsActive) yield break;
        for (var bound = Keys.HeldTimers.ToArray(); store.After(bound, Keys.HeldTimers) is { } row;)
        {
            var rest = row.Key.Span[Keys.HeldTimers.Length..];
            var isPaused = parked.IsPaused(Keys.ReadText(ref rest));
            var list = row.Key.Span[..^rest.Length].ToArray();
            bound = Keys.Beyond(list);
            if (!isPaused) yield return list;
        }
        yield return Keys.TimersByDueTime.ToArray();
    }

    private static long DueOf(Row timer, byte[] list)
    {
        var key = timer.Key.Span[list.Length..];
        return Keys.ReadNumber(ref key);
    }
}

/// <summary>The query that lists a group's earliest timers. Submitting one of its calls fires that timer.</summary>
internal static class DueTimers
{
    public static byte[] Query(DateTimeOffset dueBy) => new Proto.Call { OutboxQuery = By(dueBy) }.ToByteArray();

    public static Proto.OutboxQuery By(DateTimeOffset time) =>
        new() { Kind = Proto.OutboxQuery.Types.Kind.DueTimers, NowMs = time.ToUnixTimeMilliseconds() };

    public static IEnumerable<Proto.Call> Parse(ReadOnlyMemory<byte> reply) =>
        Proto.Reply.Parser.ParseFrom(reply.Span).Outbox.Timers.Select(Proto.Call.Parser.ParseFrom);
}
