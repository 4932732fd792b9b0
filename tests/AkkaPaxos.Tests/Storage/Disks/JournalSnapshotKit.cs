using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;
using Microsoft.Data.Sqlite;

namespace AkkaPaxos.Tests;

/// <summary>A <see cref="JournalSnapshotStore"/> on Akka.Persistence.Sql with SQLite, whose journal calls can be made to fail.</summary>
internal sealed class JournalSnapshotKit : IAsyncDisposable
{
    public const string LocalStore = "akka.persistence.snapshot-store.local";

    private readonly SqliteConnection _connection;
    private int _stores;
    private string _plugin = JournalSnapshotStore.PluginId;

    public JournalSnapshotKit()
    {
        _connection = new SqliteConnection($"Data Source={Path.Combine(Folder, "application.db")};Pooling=false");
        _connection.Open();
        Sql("PRAGMA journal_mode = WAL");
        System = (ExtendedActorSystem)ActorSystem.Create("snapshots", ConfigurationFactory.ParseString($$"""
            akka.loglevel = OFF
            akka.persistence.journal {
              plugin = "akka.persistence.journal.sql"
              sql {
                class = "Akka.Persistence.Sql.Journal.SqlWriteJournal, Akka.Persistence.Sql"
                connection-string = {{HoconText.Quote(_connection.ConnectionString)}}
                provider-name = "SQLite.MS"
                auto-initialize = true
                circuit-breaker.call-timeout = 60s
                recovery-event-timeout = 2m # the first test of a process also waits for the JIT to compile the plugin
              }
            }
            {{LocalStore}}.dir = {{HoconText.Quote(Path.Combine(Folder, "snapshots"))}}
            faulty.class = "{{typeof(FaultyJournal).FullName}}, AkkaPaxos.Tests"
            """).WithFallback(JournalSnapshotStore.SettingsFor("faulty")).WithFallback(PaxosSettings.DefaultConfig()));
        Persistence.Instance.Apply(System).JournalFor("faulty").Tell(this);
        Stores = new OfflineStores(System, default) { Plugins = ("", JournalSnapshotStore.PluginId) };
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    public ExtendedActorSystem System { get; }

    public OfflineStores Stores { get; }

    /// <summary>How many writes and deletions succeed before one fails; negative if none fails.</summary>
    public int ChangesUntilFailure { get; set; } = -1;

    /// <summary>Whether the journal executes the change that it reports as failed.</summary>
    public bool FailureTakesEffect { get; set; }

    public int RowsRead { get; set; }

    public long Sql(string statement) => new SqliteCommand(statement, _connection).ExecuteScalar() as long? ?? 0;

    /// <summary>Continues with a new instance of the plugin.</summary>
    public void Restart()
    {
        _plugin = $"store-{++_stores}";
        var type = System.Settings.Config.GetString($"{JournalSnapshotStore.PluginId}.class");
        System.Settings.InjectTopLevelFallback($$"""{{_plugin}} { class = "{{type}}", journal = faulty }""");
    }

    public Task<object> Ask(object request, string? plugin = null) =>
        Persistence.Instance.Apply(System).SnapshotStoreFor(plugin ?? _plugin).Ask(request, TimeSpan.FromMinutes(1));

    public async Task Save(string id, long number, object snapshot, string? plugin = null) =>
        Assert.IsType<SaveSnapshotSuccess>(await Ask(new SaveSnapshot(new(id, number, DateTime.UtcNow), snapshot), plugin));

    public async Task Delete(string id, long maxNumber = long.MaxValue) =>
        Assert.IsType<DeleteSnapshotsSuccess>(await Ask(new DeleteSnapshots(id, new(maxNumber))));

    public async Task<object?> Load(string id, long maxNumber = long.MaxValue) =>
        Assert.IsType<LoadSnapshotResult>(await Ask(new LoadSnapshot(id, SnapshotSelectionCriteria.Latest, maxNumber))).Snapshot?.Snapshot;

    public async ValueTask DisposeAsync()
    {
        await System.Terminate();
        await _connection.DisposeAsync();
        Directory.Delete(Folder, recursive: true);
    }

    private sealed class FaultyJournal : UntypedActor
    {
        private readonly IActorRef _journal = Persistence.Instance.Apply(Context.System).JournalFor("");
        private JournalSnapshotKit _kit;

        protected override void OnReceive(object message)
        {
            var cause = new IOException("the connection was lost");
            var fails = message is WriteMessages or DeleteMessagesTo && _kit.ChangesUntilFailure-- == 0;
            switch (message)
            {
                case JournalSnapshotKit kit: _kit = kit; break;
                case ReplayMessages m:
                    var counter = Context.ActorOf(Props.Create(typeof(RowCounter), _kit, m.PersistentActor));
                    _journal.Tell(new ReplayMessages(m.FromSequenceNr, m.ToSequenceNr, m.Max, m.PersistenceId, counter));
                    break;
                case WriteMessages m when fails:
                    Fail(to => new WriteMessages(m.Messages, to, 0), m, cause);
                    break;
                case DeleteMessagesTo m when fails:
                    Fail(to => new DeleteMessagesTo(m.PersistenceId, m.ToSequenceNr, to), m, cause);
                    break;
                default: _journal.Forward(message); break;
            }
        }

        private void Fail(Func<IActorRef, object> request, object original, Exception cause)
        {
            var failing = StoreRequest.Of(original, Sender);
            if (!_kit.FailureTakesEffect) failing.Fail(cause);
            else _journal.Ask<object>(request, null, default).ContinueWith(_ => failing.Fail(cause), TaskScheduler.Default);
        }
    }

    private sealed class RowCounter(JournalSnapshotKit kit, IActorRef reader) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is ReplayedMessage) kit.RowsRead++;
            else Context.Stop(Self);
            reader.Forward(message);
        }
    }
}
