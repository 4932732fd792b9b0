using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;

namespace AkkaPaxos.Tests;

/// <summary>Akka's snapshot stores as they are: why chunks of different snapshots have persistence ids of their own.</summary>
public sealed class SnapshotCriteriaTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("akkapaxos-criteria-");

    [Theory]
    [InlineData("inmem")]
    [InlineData("sql")]
    public async Task A_store_passes_over_the_lower_bound_of_what_it_is_to_delete(string plugin)
    {
        using var system = ActorSystem.Create("criteria", ConfigurationFactory.ParseString($$"""
            akka.loglevel = OFF
            akka.stdout-loglevel = OFF
            akka.persistence.journal.plugin = "akka.persistence.journal.inmem"
            akka.persistence.snapshot-store {
              plugin = "akka.persistence.snapshot-store.{{plugin}}"
              sql {
                class = "Akka.Persistence.Sql.Snapshot.SqlSnapshotStore, Akka.Persistence.Sql"
                connection-string = "Data Source={{Path.Combine(_folder.FullName, "snapshots.db").Replace('\\', '/')}};Pooling=False"
                provider-name = "SQLite.MS"
                auto-initialize = true
              }
            }
            """));
        var store = Persistence.Instance.Apply(system).SnapshotStoreFor("");
        var limit = TimeSpan.FromSeconds(30);
        foreach (var number in (long[])[1, 5, 9])
            await store.Ask<SaveSnapshotSuccess>(new SaveSnapshot(new SnapshotMetadata("a", number, DateTime.UtcNow), $"{number}"), limit);

        // 5, and not 1
        await store.Ask<DeleteSnapshotsSuccess>(new DeleteSnapshots("a", new SnapshotSelectionCriteria(7, DateTime.MaxValue, 3, null)),
            limit);
        var below = await store.Ask<LoadSnapshotResult>(new LoadSnapshot("a", new SnapshotSelectionCriteria(7), 7), limit);
        Assert.Null(below.Snapshot);
        Assert.Equal(9,
            (await store.Ask<LoadSnapshotResult>(new LoadSnapshot("a", SnapshotSelectionCriteria.Latest, long.MaxValue),
                limit)).Snapshot.Metadata.SequenceNr);
        await system.Terminate();
    }

    /// <inheritdoc/>
    public void Dispose() => _folder.Delete(recursive: true);
}
