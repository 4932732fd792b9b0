using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>
/// A <see cref="ListMachine"/> that does not append "b", as one would whose memory has changed: its state comes to differ from the others'.
/// </summary>
public sealed class ForgetfulMachine : IStateMachine
{
    private readonly ListMachine _lines = new();

    /// <inheritdoc/>
    public ulong Checksum => _lines.Checksum;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) =>
        operation.Span.SequenceEqual("b"u8) ? default : _lines.Apply(operation);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => _lines.Query(query);

    /// <inheritdoc/>
    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => _lines.Snapshot();

    /// <inheritdoc/>
    public void Restore(ReadOnlyMemory<byte> part) => _lines.Restore(part);
}
