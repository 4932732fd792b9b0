namespace AkkaPaxos;

/// <summary>Serializes the messages and stored values of a <see cref="ReplicatedStateMachine"/>. It must be thread-safe.</summary>
public interface IStateSerializer
{
    /// <summary>Encodes a value. Equal values must give equal bytes on every node and in every release.</summary>
    /// <param name="value">The value, which may be null.</param>
    /// <param name="version">The state machine's version. Omit what that version does not have.</param>
    byte[] Serialize<T>(T value, int version);

    /// <summary>Decodes a value, which may have been encoded at an earlier or later version.</summary>
    /// <param name="bytes">The encoded value.</param>
    /// <param name="version">The state machine's version. Ignore what later versions added.</param>
    T Deserialize<T>(ReadOnlySpan<byte> bytes, int version);

    /// <summary>
    /// Describes a type's format at a version, with one line for each part that a reader must know, such as a property. A node refuses to
    /// start if its lines differ from a running member's, or lack one that the stored data has. The default describes nothing.
    /// </summary>
    /// <exception cref="NotSupportedException">The type would lose data, or its bytes would differ between nodes.</exception>
    IEnumerable<string> Describe(Type type, int version) => [];
}
