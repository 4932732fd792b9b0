using Akka.Actor;

namespace AkkaPaxos.Journal;

/// <summary>
/// Makes <see cref="LogJournal"/> or <see cref="SqliteSnapshotStore"/> finish its pending work and close its files, so that they can be
/// moved. Requests then fail until <see cref="ReopenFiles"/>. The reply is <see cref="Akka.Done"/>.
/// </summary>
internal sealed record CloseFiles : INoSerializationVerificationNeeded;

/// <summary>Makes a plugin use whatever files are at its location now. The reply is <see cref="Akka.Done"/>.</summary>
internal sealed record ReopenFiles : INoSerializationVerificationNeeded;

/// <summary>
/// Makes <see cref="SqliteSnapshotStore"/> rewrite its file without deleted rows. The reply is <see cref="Akka.Done"/> or a
/// <see cref="Status.Failure"/>.
/// </summary>
internal sealed record VacuumFiles : INoSerializationVerificationNeeded;

/// <summary>Reports which persistent actors use the <see cref="LogJournal"/> of an actor system.</summary>
internal sealed class JournalUsers : IExtension
{
    private sealed class Id : ExtensionIdProvider<JournalUsers>
    {
        public override JournalUsers CreateExtension(ExtendedActorSystem system) => new();
    }

    public static JournalUsers Of(ActorSystem system) => system.WithExtension<JournalUsers, Id>();

    /// <summary>
    /// Receives the persistence id of each actor that recovers, before that actor can write. If it throws, recovery fails.
    /// </summary>
    public Action<string>? Recovering { get; set; }
}
