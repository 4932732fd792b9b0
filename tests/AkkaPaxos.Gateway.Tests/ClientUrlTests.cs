using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>The client URLs in the member list, with three real nodes in this process.</summary>
[Trait("Cost", "full")]
public sealed class ClientUrlTests : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("akkapaxos-");
    private readonly string[] _addresses = [.. Ports.Free(3).Select(port => $"akka.tcp://akkapaxos@127.0.0.1:{port}")];
    private readonly Dictionary<int, ActorSystem> _running = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Stop([.. _running.Keys]);
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task The_URL_of_a_member_that_is_down_survives_restarts_reaches_other_nodes_and_ends_with_its_membership()
    {
        Start(1, 2, 3);
        await Eventually.Holds(async () =>
            (await Task.WhenAll(_running.Keys.Select(id => Node(id).Status()))).All(s => s.NotReady is null));
        await Stop(2);
        Node(3).ClientUrl = "http://three:2379";
        await HasUrlOfThird(1, "http://three:2379");
        await Eventually.Holds(() => IsOnDiskOf(1, "http://three:2379"));
        await Stop(3, 1);

        Start(1, 2);
        await HasUrlOfThird(1, "http://three:2379");
        await HasUrlOfThird(2, "http://three:2379");

        await Eventually.Holds(async () => (await Node(1).Status()).NotReady is null);
        await Node(1).Reconfigure([new MemberChange(MemberChangeKind.Remove, new NodeId(3))], force: true);
        await Eventually.Holds(async () => (await Seen(1)).ClientUrls.Count + (await Seen(2)).ClientUrls.Count == 0);
    }

    private Paxos Node(int id) => Paxos.Get(_running[id]);

    private Task<Seen> Seen(int id) =>
        _running[id].ActorSelection("/user/paxos/default/introduction").Ask<Seen>(new GetSeen(), TimeSpan.FromSeconds(60));

    private Task HasUrlOfThird(int id, string url) => Eventually.Holds(async () => (await Node(id).Status()).Peers[2].ClientUrl == url);

    private bool IsOnDiskOf(int id, string text) => Directory.GetFiles(Path.Combine(_folder.FullName, $"{id}", "log"))
        .Any(file => new FileInfo(file).Length > 0 && Read(file).Contains(text, StringComparison.Ordinal));

    private static string Read(string file)
    {
        using var reader = new StreamReader(new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));
        return reader.ReadToEnd();
    }

    private void Start(params int[] ids)
    {
        var members = string.Join(", ", _addresses.Select((address, i) => $$"""{ id = {{i + 1}}, address = "{{address}}" }"""));
        foreach (var id in ids)
            Paxos.Get(_running[id] = ActorSystem.Create("akkapaxos", ConfigurationFactory.ParseString($$"""
                {{TestLogs.Hocon($"node-{id}")}}
                akka {
                  actor.provider = remote
                  remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{new Uri(_addresses[id - 1]).Port}} }
                }
                akkapaxos {
                  node-id = {{id}}
                  members = [{{members}}]
                  data-directory = "{{_folder.FullName}}/{{id}}"
                  journal-log.segment-bytes = 1 MiB
                  state-machine = "AkkaPaxos.Kv.KvStateMachine, AkkaPaxos.Kv"
                  links-port = 0
                }
                """).WithFallback(PaxosSettings.DefaultConfig())));
    }

    private async Task Stop(params int[] ids)
    {
        foreach (var id in ids)
            if (_running.Remove(id, out var system)) await system.Terminate();
    }
}
