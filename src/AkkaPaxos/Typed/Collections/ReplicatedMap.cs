using System.Collections;
using System.Diagnostics.CodeAnalysis;
using AkkaPaxos.Typed;

namespace AkkaPaxos;

/// <summary>
/// An ordered map in a <see cref="ReplicatedStateMachine"/>. Only handlers may use it, and only commands may change it, also while they
/// enumerate it. Reading a value returns a copy; assign it to save a change.
/// </summary>
/// <typeparam name="TKey">The keys. Strings are ordered by code point, and times are converted to UTC.</typeparam>
/// <typeparam name="TValue">The values.</typeparam>
public sealed class ReplicatedMap<TKey, TValue> : IReadOnlyDictionary<TKey, TValue> where TKey : notnull
{
    private readonly CollectionRows _rows;
    private readonly KeyCodec _keys;

    internal ReplicatedMap(CollectionRows rows, KeyCodec keys) => (_rows, _keys) = (rows, keys);

    /// <summary>The number of entries.</summary>
    public int Count => checked((int)_rows.Extent.End);

    /// <summary>The keys, in ascending order.</summary>
    public IEnumerable<TKey> Keys => _rows.After([]).Select(KeyOf);

    /// <summary>The values, in the order of their keys.</summary>
    public IEnumerable<TValue> Values => _rows.After([]).Select(_rows.Decode<TValue>);

    /// <summary>Gets a key's value, or adds or replaces it.</summary>
    /// <exception cref="KeyNotFoundException">The key to get is not in the map.</exception>
    public TValue this[TKey key]
    {
        get => TryGetValue(key, out var value) ? value : throw new KeyNotFoundException($"map \"{_rows.Name}\" has no key \"{key}\"");
        set
        {
            if (_rows.Store(Encode(key), value)) AddToCount(1);
        }
    }

    /// <inheritdoc/>
    public bool ContainsKey(TKey key) => !_rows.Find(Encode(key)).IsEmpty;

    /// <inheritdoc/>
    public bool TryGetValue(TKey key, [MaybeNullWhen(false)] out TValue value)
    {
        var encoded = Encode(key);
        var row = _rows.Find(encoded);
        value = row.IsEmpty ? default : _rows.Decode<TValue>(new(encoded, row));
        return !row.IsEmpty;
    }

    /// <summary>Adds an entry, unless the key is in the map.</summary>
    /// <returns>Whether it was added.</returns>
    public bool TryAdd(TKey key, TValue value)
    {
        if (ContainsKey(key)) return false;
        this[key] = value;
        return true;
    }

    /// <summary>Replaces a key's value with a function of it.</summary>
    /// <returns>The new value.</returns>
    /// <exception cref="KeyNotFoundException">The key is not in the map.</exception>
    public TValue Update(TKey key, Func<TValue, TValue> update)
    {
        ArgumentNullException.ThrowIfNull(update);
        return this[key] = update(this[key]);
    }

    /// <summary>Stores a function of a key's value, or of <paramref name="initial"/> if the key is not in the map.</summary>
    /// <returns>The new value.</returns>
    public TValue Update(TKey key, TValue initial, Func<TValue, TValue> update)
    {
        ArgumentNullException.ThrowIfNull(update);
        return this[key] = update(TryGetValue(key, out var value) ? value : initial);
    }

    /// <summary>Removes an entry.</summary>
    /// <returns>False if the key was not in the map.</returns>
    public bool Remove(TKey key)
    {
        if (_rows.Replace(Encode(key), default).IsEmpty) return false;
        AddToCount(-1);
        return true;
    }

    /// <summary>Removes the entries in a range of keys. It counts them, but neither decodes nor retains them.</summary>
    /// <param name="start">The lowest key to remove.</param>
    /// <param name="end">The lowest key to keep.</param>
    /// <returns>The number of entries that were removed.</returns>
    public int RemoveRange(TKey start, TKey end)
    {
        var rows = RowsIn(start, end);
        var count = rows.Count();
        _rows.Remove(rows, Encode(end));
        AddToCount(-count);
        return count;
    }

    /// <summary>Removes all entries, in a time that does not depend on their number.</summary>
    public void Clear() => _rows.Clear();

    /// <summary>
    /// Declares that the objects which this command has read from this collection or stored in it so far are scratch copies. Otherwise a
    /// command fails if it changes one and does not store it.
    /// </summary>
    public void DiscardCopies() => _rows.DiscardCopies();

    /// <summary>The entries from a key on, in ascending order. It reads only as many as you take.</summary>
    /// <param name="start">The lowest key to include, which need not be in the map.</param>
    public IEnumerable<KeyValuePair<TKey, TValue>> From(TKey start) => RowsFrom(Encode(start)).Select(EntryOf);

    /// <summary>The entries in a range of keys, in ascending order.</summary>
    /// <param name="start">The lowest key to include.</param>
    /// <param name="end">The lowest key to exclude.</param>
    public IEnumerable<KeyValuePair<TKey, TValue>> Range(TKey start, TKey end) => RowsIn(start, end).Select(EntryOf);

    /// <summary>The entries whose keys have a prefix, in ascending order.</summary>
    /// <param name="prefix">The start of a string key. For a tuple key, its whole first item, or a tuple of its first items.</param>
    /// <exception cref="ArgumentException">The keys cannot start with a value of this type.</exception>
    public IEnumerable<KeyValuePair<TKey, TValue>> WithPrefix<TPrefix>(TPrefix prefix) where TPrefix : notnull
    {
        var start = _keys.WritePrefix(prefix);
        return _rows.After(start).TakeWhile(row => row.Key.Span.StartsWith(start)).Select(EntryOf);
    }

    /// <summary>All entries, in descending order. It reads only as many as you take.</summary>
    public IEnumerable<KeyValuePair<TKey, TValue>> Descending() => EntriesDescending([], Above([]));

    /// <summary>The entries from a key downward.</summary>
    /// <param name="start">The highest key to include, which need not be in the map.</param>
    public IEnumerable<KeyValuePair<TKey, TValue>> FromDescending(TKey start) => EntriesDescending([], Above(Encode(start)));

    /// <summary>The entries of <see cref="Range"/>, in descending order.</summary>
    /// <inheritdoc cref="Range"/>
    public IEnumerable<KeyValuePair<TKey, TValue>> RangeDescending(TKey start, TKey end) => EntriesDescending(Encode(start), Encode(end));

    /// <summary>The entries whose keys have a prefix, in descending order.</summary>
    /// <inheritdoc cref="WithPrefix"/>
    public IEnumerable<KeyValuePair<TKey, TValue>> WithPrefixDescending<TPrefix>(TPrefix prefix) where TPrefix : notnull
    {
        var start = _keys.WritePrefix(prefix);
        return EntriesDescending(start, Above(start));
    }

    /// <summary>Enumerates the entries in ascending order of their keys.</summary>
    public IEnumerator<KeyValuePair<TKey, TValue>> GetEnumerator() => _rows.After([]).Select(EntryOf).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private IEnumerable<Row> RowsIn(TKey start, TKey end)
    {
        var bound = Encode(end);
        return RowsFrom(Encode(start)).TakeWhile(row => row.Key.Span.SequenceCompareTo(bound) < 0);
    }

    private IEnumerable<Row> RowsFrom(byte[] key)
    {
        if (_rows.Find(key) is { IsEmpty: false } value) yield return new Row(key, value);
        foreach (var row in _rows.After(key)) yield return row;
    }

    private IEnumerable<KeyValuePair<TKey, TValue>> EntriesDescending(byte[] start, byte[] end) =>
        _rows.Before(end).TakeWhile(row => row.Key.Span.SequenceCompareTo(start) >= 0).Select(EntryOf);

    // UTF-8 never has this byte, so the bound follows every key with the prefix.
    private static byte[] Above(byte[] prefix) => [.. prefix, byte.MaxValue];

    private void AddToCount(int change) => _rows.Extent = (0, _rows.Extent.End + change);

    private byte[] Encode(TKey key) => _keys.Write(key ?? throw new ArgumentNullException(nameof(key)));

    private TKey KeyOf(Row row)
    {
        var key = row.Key.Span;
        return (TKey)_keys.Read(ref key);
    }

    private KeyValuePair<TKey, TValue> EntryOf(Row row) => new(KeyOf(row), _rows.Decode<TValue>(row));
}
