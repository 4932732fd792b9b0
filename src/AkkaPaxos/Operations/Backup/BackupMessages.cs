using Akka.Event;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Wire;
using Messages = AkkaPaxos.StateMachine.Proto;

[assembly: Codecs<BackupCodecs>]

namespace AkkaPaxos.Node;

/// <summary>To a <see cref="BackupSource"/>: send a page of a group's state. It may be repeated. The answer is a BackupChunk.</summary>
/// <param name="Transfer">A random number that identifies the captured state.</param>
/// <param name="Group">The group.</param>
/// <param name="Identity">The group's identity in the placement; 0 if it has none.</param>
/// <param name="Consistency">Which writes the state must include.</param>
/// <param name="Page">
/// Counts from 0, which passes a read barrier and captures the state. <see cref="BarrierOnly"/> gets an empty answer after the barrier.
/// </param>
internal sealed record ReadBackup(ulong Transfer, string Group, ulong Identity, BackupConsistency Consistency, long Page) : IPaxosMessage
{
    public const long BarrierOnly = -1;

    /// <summary>Asks for a page without bytes, to capture a state or keep it alive. Earlier releases send an ordinary page.</summary>
    public bool IsEmpty { get; init; }
}

/// <summary>The answer to <see cref="ReadBackup"/>.</summary>
/// <param name="SlotOut">The state includes every slot below this one.</param>
/// <param name="Bytes">The next bytes of its stream.</param>
/// <param name="IsLast">Whether the stream ends here.</param>
/// <param name="Failure">Why there is no page, as a sentence that names the node; empty if there is one.</param>
internal sealed record BackupChunk(long SlotOut, ReadOnlyMemory<byte> Bytes, bool IsLast, string Failure = "")
    : IPaxosMessage, IDeadLetterSuppression
{
    public static BackupChunk Failed(string why) => new(0, default, true, why);
}

/// <summary>To a <see cref="BackupSource"/>: release a captured state.</summary>
internal sealed record CloseBackup(ulong Transfer) : IPaxosMessage, IDeadLetterSuppression;

/// <summary>Encodes the messages as backup.proto defines them.</summary>
internal sealed class BackupCodecs : ICodecs
{
    public static IEnumerable<Codec> All { get; } =
    [
        Codec.Of<ReadBackup, Messages.ReadBackup>("ReadBackup/1",
            m => new()
            {
                Transfer = m.Transfer, Group = m.Group, Identity = m.Identity, Page = m.Page, IsEmpty = m.IsEmpty,
                PossiblyStale = m.Consistency == BackupConsistency.PossiblyStale,
            },
            p => new(p.Transfer, p.Group, p.Identity, p.PossiblyStale ? BackupConsistency.PossiblyStale : BackupConsistency.Linearizable,
                p.Page) { IsEmpty = p.IsEmpty }),
        Codec.Of<BackupChunk, Messages.BackupChunk>("BackupChunk/1",
            m => new() { SlotOut = m.SlotOut, Content = m.Bytes.ToProto(), IsLast = m.IsLast, Failure = m.Failure },
            p => new(p.SlotOut, p.Content.Memory, p.IsLast, p.Failure)),
        Codec.Of<CloseBackup, Messages.CloseBackup>("CloseBackup/1", m => new() { Transfer = m.Transfer }, p => new(p.Transfer)),
    ];
}
