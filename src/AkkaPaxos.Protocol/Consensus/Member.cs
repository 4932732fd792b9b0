namespace AkkaPaxos.Consensus;

/// <summary>
/// The identity of a disk: drawn at random when a node starts on an empty one, and kept there. A node's votes count only from the disk that
/// the log knows it by (invariant M2; Paxos Made Live 5.1).
/// </summary>
/// <param name="Value">The number; 0 means none.</param>
public readonly record struct DiskId(ulong Value)
{
    /// <summary>No disk is known.</summary>
    public static readonly DiskId None = default;

    /// <summary>Sixteen hexadecimal digits, as <c>/status</c> and logs show it.</summary>
    public override string ToString() => Value.ToString("x16");
}

/// <summary>A member of the cluster.</summary>
/// <param name="Id">Its number.</param>
/// <param name="Address">The Akka address of its actor system: <c>akka.tcp://akkapaxos@10.0.0.1:4053</c>.</param>
/// <param name="Votes">Whether it is a voter, which may also lead. A learner only executes decisions.</param>
/// <param name="Disk">The disk that it votes with; <see cref="DiskId.None"/>: any.</param>
/// <param name="Returns">Whether it is promoted once it has caught up, because it voted with a lost disk or was added as a voter.</param>
public sealed record Member(NodeId Id, string Address, bool Votes = true, DiskId Disk = default, bool Returns = false)
{
    internal MemberAttributes Attributes { get; init; } = MemberAttributes.None;

    /// <summary><c>2 at akka.tcp://akkapaxos@10.0.0.2:4053</c>, followed by <c>(learner)</c> for a learner.</summary>
    public override string ToString() => $"{Id} at {Address}{(Votes ? "" : " (learner)")}";
}
