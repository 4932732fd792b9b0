using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Sorts the pages of one old group into operations for the new groups, in bounded memory.</summary>
/// <param name="template">Has what all imports from that group share.</param>
/// <param name="cursors">For each new group, how far it has the rows already.</param>
/// <param name="maxBytes">The size from which an import is complete. It may exceed that by one piece.</param>
internal sealed class ImportBatches(Import template, IEnumerable<ByteString> cursors, int maxBytes)
{
    private const int MaxHeldBytes = 1 << 20;

    private readonly Pending[] _groups = [.. cursors.Select(cursor => new Pending(new(template) { After = cursor }))];
    private int _heldBytes;

    private sealed class Pending(Import import)
    {
        public Import Import { get; set; } = import;

        public int Bytes { get; set; }

        /// <summary>Whether the pages have reached what the group lacks.</summary>
        public bool IsReached { get; set; }
    }

    /// <returns>The imports that are complete. Those of one group must be executed in this order.</returns>
    public List<(int Group, Import Import)> Add(ExportPage page)
    {
        List<(int, Import)> complete = [];
        foreach (var piece in page.Pieces)
        {
            var (first, end) = piece.Group == Pieces.AllGroups ? (0, _groups.Length) : (piece.Group, piece.Group + 1);
            for (var index = first; index < end; index++) Add(piece, index, complete);
        }

        for (var index = 0; index < _groups.Length; index++)
            if (page.Cursor == Pieces.End && _groups[index].Import.After != Pieces.End) complete.Add(Take(index, Pieces.End));
        return complete;
    }

    private void Add(Piece piece, int index, List<(int, Import)> complete)
    {
        var group = _groups[index];
        group.IsReached = group.IsReached || Pieces.Compare(Pieces.CursorOf(piece), group.Import.After) > 0;
        if (!group.IsReached) return;
        var bytes = piece.CalculateSize() + 4;
        group.Import.Pieces.Add(piece);
        group.Bytes += bytes;
        _heldBytes += bytes;
        if (group.Bytes < maxBytes && _heldBytes < MaxHeldBytes) return;
        var largest = group.Bytes >= maxBytes ? index : _groups.Index().MaxBy(other => other.Item.Bytes).Index;
        complete.Add(Take(largest, Pieces.CursorOf(_groups[largest].Import.Pieces[^1])));
    }

    private (int, Import) Take(int index, ByteString through)
    {
        var (group, import) = (_groups[index], _groups[index].Import);
        import.Through = through;
        _heldBytes -= group.Bytes;
        group.Bytes = 0;
        group.Import = new(template) { After = through };
        return (index, import);
    }
}
