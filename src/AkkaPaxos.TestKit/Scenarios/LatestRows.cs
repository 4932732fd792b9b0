using AkkaPaxos.TestKit.Diagrams;

namespace AkkaPaxos.TestKit.Scenarios;

/// <summary>Keeps the last two rows of each kind, so that a long run shows both what happened once and what it keeps repeating.</summary>
internal sealed class LatestRows
{
    private const int RowsPerKind = 2;

    private readonly Dictionary<object, Queue<(int Number, Action<DiagramBuilder> Draw)>> _byKind = [];
    private int _count;

    public void Add(object kind, Action<DiagramBuilder> draw)
    {
        if (!_byKind.TryGetValue(kind, out var rows)) _byKind[kind] = rows = new();
        rows.Enqueue((_count++, draw));
        if (rows.Count > RowsPerKind) rows.Dequeue();
    }

    public void DrawIn(DiagramBuilder diagram)
    {
        var kept = _byKind.Values.SelectMany(rows => rows).OrderBy(row => row.Number).ToList();
        if (kept.Count < _count) diagram.Note(NoteKind.Remark, "only the last two events of each kind follow");
        foreach (var row in kept) row.Draw(diagram);
    }
}
