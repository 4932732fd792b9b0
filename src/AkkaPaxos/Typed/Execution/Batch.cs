namespace AkkaPaxos.Typed.Proto;

internal sealed partial class Batch
{
    /// <summary>The decoded <see cref="Rows"/>. The replica passes those on as it has stored them.</summary>
    public IReadOnlyList<StoredMessage> Messages => field ??= [.. Rows.Select(StoredMessage.Parser.ParseFrom)];
}
