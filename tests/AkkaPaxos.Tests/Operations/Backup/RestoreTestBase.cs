using System.Text;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests.Backup;

/// <summary>Clusters with disks, in one process.</summary>
public abstract class RestoreTestBase : IAsyncLifetime
{
    private readonly List<ActorSystem> _systems = [];

    protected string Folder { get; } = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    protected string BackupPath => Path.Combine(Folder, "backup");

    protected static CancellationToken Soon => new CancellationTokenSource(TimeSpan.FromSeconds(90)).Token;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_systems.Select(system => system.Terminate()));
        Directory.Delete(Folder, recursive: true);
    }

    protected static string Group<T>(string name, string more = "") =>
        $"groups.{name} {{ state-machine = \"{typeof(T).AssemblyQualifiedName}\"\n{more} }}\n";

    /// <summary>The configurations of a cluster's nodes, whose data directories are <c>NAME-1</c> and so on.</summary>
    protected Config[] Cluster(string name, int size, string settings, int[]? ports = null)
    {
        ports ??= Ports.Free(size);
        var members = ports.Select((port, index) => $"{{ id = {index + 1}, address = \"akka.tcp://akkapaxos@127.0.0.1:{port}\" }}");
        return [.. ports.Select((port, index) => ConfigurationFactory.ParseString($$"""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
            akka.remote.retry-gate-closed-for = 100ms
            {{TestLogs.Hocon($"{name}-{index + 1}")}}
            akkapaxos {
              node-id = {{index + 1}}, members = [{{string.Join(", ", members)}}], call-timeout = 90s
              data-directory = {{HoconText.Quote(Data($"{name}-{index + 1}"))}}
              journal-log.segment-bytes = 1 MiB
              {{settings}}
            }
            """))];
    }

    protected string Data(string name) => Path.Combine(Folder, name);

    protected ActorSystem Start(Config config)
    {
        var system = ActorSystem.Create("akkapaxos", config.WithFallback(PaxosSettings.DefaultConfig()));
        _systems.Add(system);
        Paxos.GetAll(system);
        return system;
    }

    /// <summary>Stops a node without the snapshot of a clean stop, so that its latest writes are only in its journal.</summary>
    protected static async Task Kill(ActorSystem system)
    {
        var folder = Paxos.GetAll(system)[0].Settings.DataDirectory;
        ((ExtendedActorSystem)system).Guardian.Stop();
        await system.WhenTerminated;
        await Eventually.Holds(() => Task.FromResult(Record.Exception(() => DataFolder.LockForReading(folder)!.Dispose()) is null));
    }

    protected static Task Add(ActorSystem system, string group, string word) =>
        Paxos.Get(system, group).Submit(Encoding.UTF8.GetBytes(word), Soon);

    protected static async Task<string> Words(ActorSystem system, string group) =>
        Encoding.UTF8.GetString((await Paxos.Get(system, group).Query("all"u8.ToArray(), cancellation: Soon)).Span);

    protected static async Task<string> Refusal(Task call) => (await Assert.ThrowsAsync<BackupException>(() => call)).Message;
}
