using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Reads a page of the rows that move out of an old group, and decides which new group gets each.</summary>
/// <remarks>
/// Invariant: what belongs to an entity goes to that entity's group. Inboxes, formats and pauses go to all groups, and counters to one.
/// Indexes, channels and routes stay behind, and <see cref="RowImport"/> builds new ones. <see cref="Keys"/> lists the tables.
/// </remarks>
internal sealed class RowExport(StateStore store, Outbox outbox, Export request)
{
    // Reads wait meanwhile, so a page is bounded.
    private const int MaxBytes = 192 << 10;

    public ExportPage ReadPage()
    {
        var page = new ExportPage { Cursor = Pieces.End };
        var (lastKey, lastOffset) = request.After.IsEmpty ? default : Pieces.Parse(request.After);
        var first = lastKey.IsEmpty ? store.After([], []) : store.Find(lastKey.Span) is { IsEmpty: false } value ? new(lastKey, value)
            : store.After(lastKey.Span, []);
        var bytes = 0;
        for (var next = first; next is { } row; next = store.After(row.Key.Span, []))
        {
            var isResumed = row.Key.Span.SequenceEqual(lastKey.Span);
            foreach (var piece in PiecesOf(row))
            {
                if (isResumed && piece.Offset <= lastOffset) continue;
                page.Pieces.Add(piece);
                if ((bytes += piece.Value.Length) >= MaxBytes) return EndAt(Pieces.CursorOf(piece));
            }

            if (!isResumed && (bytes += row.Key.Length) >= MaxBytes) return EndAt(Pieces.CursorOf(row.Key.Span, int.MaxValue));
        }

        return page;

        ExportPage EndAt(ByteString cursor)
        {
            page.Cursor = cursor;
            return page;
        }
    }

    private IEnumerable<Piece> PiecesOf(Row row)
    {
        var isAnnotation = row.Key.Span.StartsWith(Keys.Annotations);
        var key = row.Key.Span[(isAnnotation ? 1 : 0)..];
        var (table, rest) = ((char)key[0], row.Key[(isAnnotation ? 2 : 1)..]);
        return (table, isAnnotation) switch
        {
            ('c' or 't' or 'e', false) or ('i', _) => To(GroupOf(FirstText(rest.Span))),
            ('x', false) => To(GroupOf(FirstText(row.Value.Span[1..]))),
            ('d', false) => To(GroupOf(Call.Parser.ParseFrom(row.Value.Span).Entity)),
            ('a', false) => AbandonedEffect.Parser.ParseFrom(row.Value.Span).Parked is null
                ? To(PaxosEntities.GroupIndexOf(AbandonedEffects.EntityHashOf(row), request.Groups)) : [],
            ('o', false) => PiecesOfMessage(row),
            ('k', false) => PiecesOfParked(row),
            // All groups of a layout have the same inherited inboxes.
            ('s' or 'v', _) => request.Source == 0 || !Inbox.IsInherited(FirstText(rest.Span)) ? To(Pieces.AllGroups) : [],
            ('f' or 'm' or 'j' or 'g' or 'C', _) or ('r', true) => To(Pieces.AllGroups),
            ('p' or 'l', false) => To(request.Source % request.Groups),
            _ => [],
        };

        IEnumerable<Piece> To(int group) => Pieces.Of(row.Key, row.Value, group);
    }

    private IEnumerable<Piece> PiecesOfMessage(Row row)
    {
        var message = outbox.Messages.WithFormerNumber(row);
        return Pieces.Of(row.Key, message.ToByteArray(), GroupOf(message.Sender));
    }

    private IEnumerable<Piece> PiecesOfParked(Row row)
    {
        var work = StoredWork.Parse(row);
        var item = work.Parked!;
        if (!item.Id.IsPaused) item.Reason = Failure.Parser.ParseFrom(ParkedReasons.Find(store, row.Key.Span).Span);
        if (item.Effect is { } effect) item.Abandoned = AbandonedEffects.FindParked(store, effect, item.Id);
        return Pieces.Of(row.Key, item.ToByteArray(), GroupOf(work.Owner));
    }

    private int GroupOf(string entity) => PaxosEntities.GroupIndexOf(entity, request.Groups);

    private static string FirstText(ReadOnlySpan<byte> key) => Keys.ReadText(ref key);
}
