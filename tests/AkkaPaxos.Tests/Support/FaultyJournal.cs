using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace AkkaPaxos.Tests;

/// <summary>
/// A journal that rejects every write, as a plugin does if it cannot serialize an event. Unlike after a failed write, Akka.Persistence lets
/// the actor continue after a rejection. After <see cref="FailReads"/>, recovery fails too.
/// </summary>
public sealed class FaultyJournal : MemoryJournal
{
    public const string Hocon = """
        akka.persistence.journal {
          plugin = "akka.persistence.journal.faulty"
          faulty.class = "AkkaPaxos.Tests.FaultyJournal, AkkaPaxos.Tests"
          faulty.plugin-dispatcher = "akka.actor.default-dispatcher"
        }
        """;

    private readonly Faults _faults = Context.System.WithExtension<Faults, Provider>();

    public static void FailReads(ActorSystem system) => system.WithExtension<Faults, Provider>().FailsReads = true;

    public override Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
        _faults.FailsReads ? Task.FromException<long>(new IOException("unreadable")) : Task.FromResult(0L);

    protected override Task<IImmutableList<Exception?>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages,
        CancellationToken cancellationToken) =>
        Task.FromResult<IImmutableList<Exception?>>([.. messages.Select(_ => new IOException("rejected"))]);

    private sealed class Faults : IExtension
    {
        public volatile bool FailsReads;
    }

    private sealed class Provider : ExtensionIdProvider<Faults>
    {
        public override Faults CreateExtension(ExtendedActorSystem system) => new();
    }
}
