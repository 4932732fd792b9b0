using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Merges the rows of the old groups (<see cref="RowExport"/>) into a new group.</summary>
/// <remarks>Invariant: each piece of a source is taken once and in order, however many nodes copy at the same time.</remarks>
internal sealed class RowImport(StateStore store, Transaction transaction, Outbox outbox, StoredFormats formats)
{
    /// <summary>How far the rows of each source have arrived.</summary>
    public Dictionary<int, ByteString> Cursors => store.Below(Keys.ImportCursors.ToArray())
        .ToDictionary(row => (int)Keys.TimeOf(row), row => ByteString.CopyFrom(row.Value.Span));

    /// <param name="import">The pieces.</param>
    /// <param name="layout">Receives the progress.</param>
    /// <returns>False if earlier pieces are missing.</returns>
    public bool TryAdd(Import import, LayoutState layout)
    {
        var cursorKey = Keys.Join(Keys.ImportCursors, Keys.Number(import.Source));
        var cursor = ByteString.CopyFrom(store.Find(cursorKey).Span);
        if (Pieces.Compare(import.After, cursor) > 0) return false;
        if (Pieces.Compare(import.Through, cursor) <= 0) return true;
        foreach (var piece in import.Pieces.SkipWhile(piece => Pieces.Compare(Pieces.CursorOf(piece), cursor) <= 0))
        {
            if (Assemble(piece, import.Source) is { IsEmpty: false } value) Add(new(piece.Key.Memory, value), import);
            layout.ImportedBytes += piece.Key.Length + piece.Value.Length;
            transaction.Commit();
        }

        transaction.Replace(cursorKey, import.Through.Memory);
        if (import.Through == Pieces.End) layout.MissingSources--;
        return true;
    }

    public void DeleteCursors()
    {
        foreach (var row in store.Below(Keys.ImportCursors.ToArray())) transaction.Replace(row.Key, default);
    }

    // Returns nothing until the last piece of a row.
    private ReadOnlyMemory<byte> Assemble(Piece piece, int source)
    {
        if (piece is { Offset: 0, HasMore: false }) return piece.Value.Memory;
        var prefix = Keys.Join(Keys.ImportedPieces, Keys.Number(source));
        transaction.Replace(Keys.Join(prefix, Keys.Number(piece.Offset)), piece.Value.Memory);
        if (piece.HasMore) return default;
        using var value = new MemoryStream(piece.Offset + piece.Value.Length);
        foreach (var row in store.Below(prefix)) value.Write(transaction.Replace(row.Key, default).Span);
        return value.GetBuffer().AsMemory(0, (int)value.Length);
    }

    private void Add(Row row, Import import)
    {
        var isAnnotation = row.Key.Span.StartsWith(Keys.Annotations);
        var rest = row.Key.Span[(isAnnotation ? 2 : 1)..];
        var value = row.Value.Span;
        switch ((char)row.Key.Span[isAnnotation ? 1 : 0])
        {
            case 'e': outbox.Effects.Import(StoredEffect.Parser.ParseFrom(value)); break;
            case 'o': outbox.Messages.Import(Keys.ReadText(ref rest), StoredMessage.Parser.ParseFrom(value)); break;
            case 'k': AddParked(ParkedEntry.Parser.ParseFrom(value)); break;
            case 'j':
                if (ParkedType.Parser.ParseFrom(value) is { IsPaused: true } type) outbox.SetPaused(type.Name, true);
                break;
            case 'g': outbox.Effects.Import(EffectTotals.Parser.ParseFrom(value)); break;
            case 'p': outbox.Messages.Import(MessageTotals.Parser.ParseFrom(value)); break;
            case 'l': outbox.Parked.Import(ParkedTotals.Parser.ParseFrom(value)); break;
            case 'r': formats.ImportRemovedMembers(row); break;
            case 'm':
            case 'C' when transaction.At.Retains: // by the slowest clock, no key expires early
                if (value.SequenceCompareTo(store.Find(row.Key.Span).Span) > 0) transaction.Replace(row.Key, row.Value);
                break;
            case 's' or 'v':
                var table = row.Key.Span[..^rest.Length];
                var source = Keys.ReadText(ref rest);
                if (!Inbox.IsInherited(source)) source = Inbox.InheritedName(source, import.SourceLayout, import.Source);
                transaction.Replace(Keys.Join(table, Keys.Text(source), rest), row.Value);
                break;
            default: transaction.Replace(row.Key, row.Value); break;
        }
    }

    private void AddParked(ParkedEntry item)
    {
        var (reason, abandoned) = (item.Reason, item.Abandoned);
        item.Reason = null;
        item.Abandoned = null;
        outbox.Parked.Import(item, reason);
        if (abandoned is not null) outbox.Abandoned.Import(item.Effect, new(abandoned) { Parked = item.Id });
    }
}
