using System.Collections;
using System.Diagnostics.CodeAnalysis;
using AkkaPaxos.Typed;

namespace AkkaPaxos;

/// <summary>
/// A first-in, first-out queue in a <see cref="ReplicatedStateMachine"/>. Only handlers may use it, and only commands may change it.
/// Reading an item returns a copy.
/// </summary>
/// <typeparam name="T">The items.</typeparam>
public sealed class ReplicatedQueue<T> : IReadOnlyCollection<T>
{
    private readonly CollectionRows _rows;

    internal ReplicatedQueue(CollectionRows rows) => _rows = rows;

    /// <summary>The number of items.</summary>
    public int Count => _rows.Extent is var (start, end) ? checked((int)(end - start)) : 0;

    /// <summary>Adds an item at the end.</summary>
    public void Enqueue(T item)
    {
        var (start, end) = _rows.Extent;
        _rows.Store(Keys.Number(end), item);
        _rows.Extent = (start, end + 1);
    }

    /// <summary>Gets the first item without removing it.</summary>
    /// <returns>False if the queue is empty.</returns>
    public bool TryPeek([MaybeNullWhen(false)] out T item)
    {
        var (start, end) = _rows.Extent;
        var key = Keys.Number(start);
        item = start == end ? default : _rows.Decode<T>(new(key, _rows.Find(key)));
        return start != end;
    }

    /// <summary>Removes the first item.</summary>
    /// <returns>False if the queue is empty.</returns>
    public bool TryDequeue([MaybeNullWhen(false)] out T item)
    {
        if (!TryPeek(out item)) return false;
        var (start, end) = _rows.Extent;
        _rows.Replace(Keys.Number(start), default);
        _rows.Extent = (start + 1, end);
        return true;
    }

    /// <summary>Removes all items.</summary>
    public void Clear() => _rows.Clear();

    /// <inheritdoc cref="ReplicatedMap{TKey, TValue}.DiscardCopies"/>
    public void DiscardCopies() => _rows.DiscardCopies();

    /// <summary>Enumerates the items from the first to the last, without those that are added meanwhile.</summary>
    public IEnumerator<T> GetEnumerator() => _rows.After([]).Take(Count).Select(_rows.Decode<T>).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
