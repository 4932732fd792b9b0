using System.Text;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>Whole nodes with groups, in one process.</summary>
public abstract class GroupsTestBase : IAsyncLifetime
{
    protected const string Machine = "state-machine = \"AkkaPaxos.Tests.ListMachine, AkkaPaxos.Tests\"";
    protected static readonly TimeSpan InTime = TimeSpan.FromSeconds(60);
    private readonly List<ActorSystem> _systems = [];
    private readonly int[] _ports = Ports.Free(3);
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    /// <summary>The setting of a lone node that keeps its data from one start to the next.</summary>
    protected string InFolder => InFolderOf(1);

    protected string FolderOf(int node) => Path.Combine(_folder, $"data-{node}");

    protected string InFolderOf(int node) => $"data-directory = {HoconText.Quote(FolderOf(node))}";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_systems.Select(s => s.Terminate()));
        Directory.Delete(_folder, recursive: true);
    }

    protected ActorSystem Start(int node, int of, string groups, string more = "durability = memory")
    {
        var members = Enumerable.Range(1, of).Select(n => $"{{ id = {n}, address = \"akka.tcp://akkapaxos@127.0.0.1:{_ports[n - 1]}\" }}");
        var system = ActorSystem.Create("akkapaxos", ConfigurationFactory.ParseString($$"""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{_ports[node - 1]}} }
            akka.remote.retry-gate-closed-for = 100ms
            {{TestLogs.Hocon($"node-{node}")}}
            akkapaxos { node-id = {{node}}, members = [{{string.Join(", ", members)}}], {{more}}
              groups { {{groups}} } }
            """).WithFallback(PaxosSettings.DefaultConfig()));
        _systems.Add(system);
        return system;
    }

    protected static CancellationToken Soon => new CancellationTokenSource(InTime).Token;

    protected static async Task<string> Add(Paxos paxos, string word) =>
        Encoding.UTF8.GetString((await paxos.Submit(Encoding.UTF8.GetBytes(word), Soon)).Span);
}
