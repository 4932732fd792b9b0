using AkkaPaxos.Storage;

namespace AkkaPaxos.Journal;

/// <summary>A record of the log.</summary>
internal abstract record LogRecord;

/// <summary>An event of a persistent actor.</summary>
/// <param name="PersistenceId">The actor's persistence id.</param>
/// <param name="SequenceNr">The event's number among those of its actor, from 1.</param>
/// <param name="Timestamp">The time when it was written, in ticks (UTC).</param>
/// <param name="SerializerId">The serializer that wrote the payload.</param>
/// <param name="Manifest">The manifest that the serializer needs to read the payload.</param>
/// <param name="EventManifest">The manifest that an event adapter gave the event; mostly empty.</param>
/// <param name="Writer">The actor's incarnation, by which Akka's replay filter tells two writers apart.</param>
/// <param name="Payload">The event, as its serializer wrote it.</param>
internal sealed record LogEntry(
    string PersistenceId, long SequenceNr, long Timestamp, int SerializerId, string Manifest, string EventManifest, string Writer,
    byte[] Payload) : LogRecord
{
    /// <summary>Writes the payload of a new entry straight into its frame, instead of <see cref="Payload"/>; otherwise null.</summary>
    public IEncoding? Encoding { get; init; }

    /// <summary>The size of the payload in bytes.</summary>
    public int PayloadSize => Encoding?.Size ?? Payload.Length;

    /// <summary>The event's tags, mostly none.</summary>
    public IReadOnlyList<string> Tags { get; init; } = [];

    /// <summary>The ordinal of an event with tags (<see cref="Frame"/>); 0: it is not written yet.</summary>
    public long Ordinal { get; init; }

    /// <summary>Compares payloads by their bytes, not by reference.</summary>
    public bool Equals(LogEntry? other) => other is not null && PersistenceId == other.PersistenceId && SequenceNr == other.SequenceNr
        && Timestamp == other.Timestamp
        && SerializerId == other.SerializerId && Manifest == other.Manifest && EventManifest == other.EventManifest
        && Writer == other.Writer && Tags.SequenceEqual(other.Tags) && Payload.AsSpan().SequenceEqual(other.Payload);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(PersistenceId, SequenceNr);
}

/// <summary>
/// The events of an actor up to a number are deleted. The record also has the highest number that the actor ever used: it must not use one
/// twice, even when all of its events are gone.
/// </summary>
/// <param name="PersistenceId">The actor's persistence id.</param>
/// <param name="To">The sequence number of the last deleted event.</param>
/// <param name="Highest">The highest sequence number that the actor ever used.</param>
internal sealed record LogDeletion(string PersistenceId, long To, long Highest) : LogRecord;

/// <summary>
/// The segments before <paramref name="First"/> are not needed and are about to be removed. One that is still there at the next start is a
/// leftover.
/// </summary>
/// <param name="First">The number of the log's first segment.</param>
internal sealed record LogRetirement(long First) : LogRecord;
