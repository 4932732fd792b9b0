using AkkaPaxos.Typed;

namespace AkkaPaxos;

/// <summary>A single value in a <see cref="ReplicatedStateMachine"/>. Only handlers may use it, and only commands may change it.</summary>
/// <typeparam name="T">The value.</typeparam>
public sealed class ReplicatedValue<T>
{
    private readonly CollectionRows _rows;

    internal ReplicatedValue(CollectionRows rows) => _rows = rows;

    /// <summary>Whether the value has been set.</summary>
    public bool HasValue => !_rows.Find([]).IsEmpty;

    /// <summary>The value, or the default of its type if it has not been set. Reading returns a copy; assign it to save a change.</summary>
    public T? Value
    {
        get => _rows.Find([]) is { IsEmpty: false } row ? _rows.Decode<T>(new(default, row)) : default;
        set => _rows.Store([], value);
    }

    /// <summary>Deletes the value.</summary>
    public void Clear() => _rows.Replace([], default);

    /// <inheritdoc cref="ReplicatedMap{TKey, TValue}.DiscardCopies"/>
    public void DiscardCopies() => _rows.DiscardCopies();
}
