namespace AkkaPaxos.Typed;

/// <summary>A key and its value, neither of them empty.</summary>
internal readonly record struct Row(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value);

/// <summary>Rows in the byte order of their keys (<see cref="Keys"/>). An empty value means that there is no row.</summary>
/// <remarks>Returned memory never changes.</remarks>
internal interface IRows
{
    ReadOnlyMemory<byte> Find(ReadOnlySpan<byte> key);

    /// <summary>The first row with a greater key; null if there is none.</summary>
    Row? After(ReadOnlySpan<byte> key);

    /// <summary>The last row with a smaller key; null if there is none.</summary>
    Row? Before(ReadOnlySpan<byte> key);

    /// <summary>Stores a copy of a value, and returns the previous one.</summary>
    ReadOnlyMemory<byte> Replace(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value);

    /// <summary>Captures all rows, to be read once, on any thread, while this instance changes.</summary>
    IEnumerable<Row> Freeze();

    /// <summary>Throws if a storage fault has made the rows unusable.</summary>
    void ThrowIfFailed();
}
