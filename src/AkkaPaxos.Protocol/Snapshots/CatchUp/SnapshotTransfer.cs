using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>A snapshot on its way, chunk by chunk, from a snapshotter to whoever asks for it: a fetcher, or the replica beside.</summary>
/// <param name="offer">The snapshot.</param>
/// <param name="to">Who fetches it.</param>
internal sealed class SnapshotTransfer(SnapshotOffer offer, IActorRef to)
{
    private IActorRef _from = ActorRefs.Nobody;

    /// <summary>The snapshot.</summary>
    public SnapshotOffer Offer => offer;

    /// <summary>Bytes that have come.</summary>
    public long Offset { get; private set; }

    /// <summary>Whether all have come.</summary>
    public bool IsComplete => Offset == offer.Size;

    /// <summary>The receiver's node, if it is not the sender's.</summary>
    public NodeId Receiver { get; init; }

    /// <summary>Asks for the next chunk.</summary>
    /// <param name="from">The snapshotter that has it.</param>
    public void Ask(IActorRef from)
    {
        _from = from;
        AskAgain();
    }

    /// <summary>Asks for the next chunk once more, as question or answer may be lost.</summary>
    public void AskAgain() => _from.Tell(new FetchSnapshot(offer.Slot, Offset) { From = Receiver }, to);

    /// <summary>Whether a chunk is the next one.</summary>
    public bool IsNext(SnapshotChunk chunk) =>
        chunk.Slot == offer.Slot && chunk.Size == offer.Size
            && chunk.Offset == Offset && !chunk.Bytes.IsEmpty && Offset + chunk.Bytes.Length <= offer.Size;

    /// <summary>So many bytes have come.</summary>
    public void Has(long bytes) => Offset = bytes;
}
