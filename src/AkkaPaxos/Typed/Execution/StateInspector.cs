using System.Diagnostics;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;
using Table = AkkaPaxos.Typed.Proto.WorkRequest.Types.Table;

namespace AkkaPaxos.Typed;

/// <summary>Answers one <see cref="Inspect"/> query with a page of stored rows.</summary>
/// <remarks>Commands wait meanwhile, so a page is bounded. Cursors are keys, so any replica can serve the next page.</remarks>
internal sealed class StateInspector(StateStore store, Inspect request)
{
    private const int MaxBytes = 256 << 10;
    private const int SampledItems = 16; // at each end of a collection
    private const int SummarizedBytes = 512;
    private const int MinEntities = 16;
    private static readonly TimeSpan MaxDuration = TimeSpan.FromMilliseconds(2);

    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly Dictionary<string, (ReadOnlyMemory<byte> Record, bool IsValue)> _formats = [];
    private readonly Inspection _page = new();
    private long _bytes;

    private bool IsFull => _bytes >= MaxBytes || Stopwatch.GetElapsedTime(_started) >= MaxDuration;

    /// <inheritdoc cref="IHasContract.Summarize"/>
    public static byte[]? Summarize(ReadOnlySpan<byte> operation, string entity)
    {
        Call call;
        try
        {
            call = Call.Parser.ParseFrom(operation);
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
        if (call.Name.Length == 0 || call.Entity != entity) return null;
        var size = call.Content.Length;
        call.Content = Wrap(call.Content.Memory[..Math.Min(size, SummarizedBytes)]);
        (call.Entity, call.IdempotencyKey, call.Outcome) = ("", "", null);
        return new CallSummary { Call = call.ToByteString(), Size = size }.ToByteArray();
    }

    public Inspection Read(AppliedAt at)
    {
        (_page.Slot, _page.Version, _page.Groups) = (at.Slot, at.Version, store.Groups);
        if (request.State is { } state) ReadState(state);
        else if (request.List is { } list) ReadEntities(list);
        else if (request.Work is { } work) ReadWork(work);
        else if (request.Sizes) ReadSizes();
        return _page;
    }

    // ---- collections ----

    private void ReadState(StateRequest state)
    {
        foreach (var (header, collection, isValue) in CollectionsOf(state.Entity))
        {
            _page.Collections.Add(collection);
            if (state.Collection.Length > 0 && state.Collection != collection.Name) continue;
            var bytes = 0L; // a row on disk is read whole, even if only its start is shown
            foreach (var item in isValue ? [header] : RowsAfter(Keys.Join(header.Key.Span, request.Cursor.Span), header.Key))
            {
                if (collection.HasMore = collection.Items.Count > 0 && (collection.Items.Count >= request.Limit || bytes >= MaxBytes))
                    break;
                var value = CollectionRows.ContentOf(item.Value);
                var shown = value[..Math.Min(value.Length, state.MaxValueBytes)];
                collection.Items.Add(new StoredRow { Key = Wrap(item.Key[header.Key.Length..]), Value = Wrap(shown), Size = value.Length });
                bytes += SizeOf(item);
            }
        }
    }

    private void ReadEntities(ListRequest list)
    {
        foreach (var id in EntityScan.Ids(store, new() { Prefix = list.Prefix, After = list.After }))
        {
            _page.HasMore = _page.Entities.Count >= request.Limit || (_page.Entities.Count < MinEntities ? _bytes >= MaxBytes : IsFull);
            if (_page.HasMore) break;
            _page.Entities.Add(new EntitySize { Entity = id, Bytes = CollectionsOf(id).Sum(collection => collection.Page.Bytes) });
            _bytes += id.Length;
        }
    }

    private void ReadSizes()
    {
        var prefix = Keys.Collections.ToArray();
        var last = request.Cursor.IsEmpty ? prefix : request.Cursor.Memory;
        foreach (var row in RowsAfter(last, prefix))
        {
            var key = row.Key.Span[prefix.Length..];
            var id = Keys.ReadText(ref key);
            var isNext = _page.Entities.LastOrDefault()?.Entity != id;
            if (_page.Entities.Count > 0 && (IsFull || (isNext && _page.Entities.Count >= request.Limit)))
            {
                _page.Cursor = Wrap(last);
                return;
            }
            if (isNext) _page.Entities.Add(new EntitySize { Entity = id });
            _page.Entities[^1].Bytes += SizeOf(row);
            (last, _bytes) = (row.Key, _bytes + (isNext ? id.Length : 0));
        }
    }

    private IEnumerable<(Row Header, CollectionPage Page, bool IsValue)> CollectionsOf(string entity)
    {
        var prefix = Keys.Join(Keys.Collections, Keys.Text(entity));
        for (var bound = prefix; store.After(bound, prefix) is { } header; bound = Keys.Beyond(header.Key.Span))
        {
            var key = header.Key.Span[prefix.Length..];
            var name = Keys.ReadText(ref key);
            var (record, isValue) = FormatOf(name);
            var (start, end) = isValue ? (0, 1) : CollectionRows.ExtentIn(header.Value.Span);
            var bytes = SizeOf(header) + (isValue ? 0 : EstimateItems(header, end - start));
            _bytes += SizeOf(header);
            yield return (header, new() { Name = name, Format = Wrap(record), Count = end - start, Bytes = bytes }, isValue);
        }
    }

    private (ReadOnlyMemory<byte> Record, bool IsValue) FormatOf(string collection)
    {
        if (_formats.TryGetValue(collection, out var format)) return format;
        var record = CollectionFormat.FindRecord(store, collection);
        return _formats[collection] = (record, new CollectionFormat(record).IsValue);
    }

    private long EstimateItems(Row header, long count)
    {
        var (first, last) = (header.Key, (ReadOnlyMemory<byte>)Keys.Beyond(header.Key.Span));
        var (sizes, bytes) = (new List<long>(), 0L);
        while (sizes.Count < Math.Min(count, 2 * SampledItems) && (bytes < MaxBytes || sizes.Count < 2))
        {
            var isFirst = sizes.Count % 2 == 0;
            var item = (isFirst ? store.After(first.Span, header.Key.Span) : store.Before(last.Span, header.Key.Span))!.Value;
            (first, last, bytes) = (isFirst ? item.Key : first, isFirst ? last : item.Key, bytes + SizeOf(item));
            sizes.Add(SizeOf(item));
        }
        _bytes += bytes;
        sizes.Sort();
        return bytes + ((count - sizes.Count) * sizes[(sizes.Count - 1) / 2]); // one large item must not stand for thousands
    }

    // ---- timers, messages, effects and parked work ----

    // Messages and parked work are not indexed by entity.
    private void ReadWork(WorkRequest work)
    {
        byte[] entity = work.HasEntity ? Keys.Text(work.Entity) : [];
        var id = System.Text.Encoding.UTF8.GetBytes(work.Entity);
        var prefix = work.Table switch
        {
            Table.Timers => work.HasEntity ? Keys.Join(Keys.TimersByName, entity) : Keys.HeldTimers.ToArray(),
            Table.Effects => Keys.Join(Keys.Effects, entity),
            Table.Messages => Keys.Messages.ToArray(),
            _ => Keys.Parked.ToArray(),
        };
        foreach (var found in RowsAfter(request.Cursor.IsEmpty ? prefix : request.Cursor.Memory, prefix))
        {
            var row = work is { Table: Table.Timers, HasEntity: true } ? new Row(found.Value, store.Find(found.Value.Span)) : found;
            if (row.Value.Span.IndexOf(id) >= 0 && IsSelected(StoredWork.Parse(row), work))
            {
                var reason = work.Table == Table.Parked ? ParkedReasons.Find(store, row.Key.Span) : default;
                _page.Work.Add(new StoredRow { Key = Wrap(row.Key), Value = Wrap(row.Value), Annotation = Wrap(reason) });
                _bytes += row.Value.Length;
            }
            if (_page.Work.Count < request.Limit && !IsFull) continue;
            _page.Cursor = Wrap(found.Key);
            return;
        }
    }

    private static bool IsSelected(StoredWork stored, WorkRequest work) => work.HasEntity
        ? (work.IsOwner && stored.Owner == work.Entity) || (stored.Receiver == work.Receiver && stored.Message?.Call.Entity == work.Entity)
        : stored.Parked is not null || stored.IsHeld || stored.Message?.SentMs < work.DelayedBeforeMs
            || (stored.Effect is { } effect && PendingEffects.IsFailing(effect));

    private IEnumerable<Row> RowsAfter(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> prefix)
    {
        for (; store.After(key.Span, prefix.Span) is { } row; key = row.Key) yield return row;
    }

    private static long SizeOf(Row row) => StateStore.SizeOf(row.Key.Span, row.Value);

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);
}
