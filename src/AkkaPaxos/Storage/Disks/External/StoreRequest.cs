using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;

namespace AkkaPaxos.Node;

/// <summary>A request of Akka.Persistence's protocol to a journal or a snapshot store.</summary>
/// <param name="Message">The request.</param>
/// <param name="Key">The data that it concerns.</param>
/// <param name="Caller">Receives the replies; null for the <see cref="StoreGuard"/>'s own requests.</param>
internal sealed record StoreRequest(object Message, StoreKey Key, IActorRef? Caller = null)
{
    /// <summary>Null if the message is not a request.</summary>
    public static StoreRequest? Of(object message, IActorRef sender) => message switch
    {
        // A batch has no id if it consists of deferred handlers.
        WriteMessages m => new(m, Journal(m.Messages.OfType<AtomicWrite>().FirstOrDefault()?.PersistenceId ?? ""), m.PersistentActor),
        ReplayMessages m => new(m, Journal(m.PersistenceId), m.PersistentActor),
        DeleteMessagesTo m => new(m, Journal(m.PersistenceId), m.PersistentActor),
        SaveSnapshot m => new(m, Snapshots(m.Metadata.PersistenceId), sender),
        LoadSnapshot m => new(m, Snapshots(m.PersistenceId), sender),
        DeleteSnapshot m => new(m, Snapshots(m.Metadata.PersistenceId), sender),
        DeleteSnapshots m => new(m, Snapshots(m.PersistenceId), sender),
        _ => null,
    };

    /// <summary>Reads a journal's entries in a range and its highest sequence number, or the latest snapshot in a range.</summary>
    public static StoreRequest Read(StoreKey key, long from, long to, long maxEntries = long.MaxValue) => new(key.Store == StoreKind.Journal
        ? new ReplayMessages(from, to, maxEntries, key.PersistenceId, ActorRefs.Nobody)
        : new LoadSnapshot(key.PersistenceId, new SnapshotSelectionCriteria(to), to), key);

    /// <summary>Writes one byte under an unused id.</summary>
    public static StoreRequest Probe(StoreKey key, DateTime now) => new(key.Store == StoreKind.Journal
        ? new WriteMessages([new AtomicWrite(new Persistent(new byte[1], 1, key.PersistenceId, writerGuid: ""))], ActorRefs.Nobody, 0)
        : new SaveSnapshot(new SnapshotMetadata(key.PersistenceId, 1, now), new byte[1]), key);

    /// <summary>The number of replies, apart from replayed entries.</summary>
    public int ReplyCount => Message is WriteMessages write ? 1 + write.Messages.Sum(envelope => envelope.Size) : 1;

    /// <summary>The same request for another persistence id and receiver. A snapshot store replies to the sender.</summary>
    public object Redirect(string id, IActorRef replyTo) => Message switch
    {
        WriteMessages m => new WriteMessages([.. m.Messages.Select(envelope => Rename(envelope, id))], replyTo, m.ActorInstanceId),
        ReplayMessages m => new ReplayMessages(m.FromSequenceNr, m.ToSequenceNr, m.Max, id, replyTo),
        DeleteMessagesTo m => new DeleteMessagesTo(id, m.ToSequenceNr, replyTo),
        SaveSnapshot m => new SaveSnapshot(new SnapshotMetadata(id, m.Metadata.SequenceNr, m.Metadata.Timestamp), m.Snapshot),
        LoadSnapshot m => new LoadSnapshot(id, m.Criteria, m.ToSequenceNr),
        DeleteSnapshot m => new DeleteSnapshot(new SnapshotMetadata(id, m.Metadata.SequenceNr, m.Metadata.Timestamp)),
        _ => new DeleteSnapshots(id, ((DeleteSnapshots)Message).Criteria),
    };

    /// <summary>Sends the caller the replies of a store that has failed.</summary>
    public void Fail(Exception cause)
    {
        Caller?.Tell(Message switch
        {
            WriteMessages m => new WriteMessagesFailed(cause, m.Messages.Count(envelope => envelope is AtomicWrite)),
            ReplayMessages => new ReplayMessagesFailure(cause),
            DeleteMessagesTo m => new DeleteMessagesFailure(cause, m.ToSequenceNr),
            SaveSnapshot m => new SaveSnapshotFailure(m.Metadata, cause),
            LoadSnapshot => new LoadSnapshotFailed(cause),
            DeleteSnapshot m => new DeleteSnapshotFailure(m.Metadata, cause),
            _ => new DeleteSnapshotsFailure(((DeleteSnapshots)Message).Criteria, cause),
        }, ActorRefs.NoSender);
        if (Message is not WriteMessages write) return;
        foreach (var envelope in write.Messages)
        {
            if (envelope is not AtomicWrite atomic)
                Caller?.Tell(new LoopMessageSuccess(envelope.Payload, write.ActorInstanceId), envelope.Sender);
            else
                foreach (var entry in EntriesOf(atomic))
                    Caller?.Tell(new WriteMessageFailure(entry, cause, write.ActorInstanceId), entry.Sender);
        }
    }

    private static StoreKey Journal(string id) => new(StoreKind.Journal, id);

    private static StoreKey Snapshots(string id) => new(StoreKind.Snapshots, id);

    private static IEnumerable<IPersistentRepresentation> EntriesOf(AtomicWrite write) =>
        (IEnumerable<IPersistentRepresentation>)write.Payload;

    private static IPersistentEnvelope Rename(IPersistentEnvelope envelope, string id) =>
        envelope is not AtomicWrite write || write.PersistenceId == id ? envelope
        : new AtomicWrite(EntriesOf(write).Select(e => e.Update(e.SequenceNr, id, e.IsDeleted, e.Sender, e.WriterGuid)).ToImmutableList());
}
