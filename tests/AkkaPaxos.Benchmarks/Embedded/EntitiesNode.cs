using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Cli;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Benchmarks;

/// <summary>A node of ours in a service, where each key is an entity. The first node has the callers.</summary>
internal sealed class EntitiesNode : EmbeddedNode
{
    private readonly ActorSystem _system;
    private readonly PaxosEntities _entities;
    private readonly bool _isFirst;

    public sealed class Register : IEntity
    {
        private ReadOnlyMemory<byte> _value;

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
        {
            _value = operation;
            return default;
        }

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => _value;

        public ReadOnlyMemory<byte> Save() => _value;

        public void Restore(ReadOnlyMemory<byte> state) => _value = state;
    }

    public sealed class InMemory : EntityStateMachine<Register>;

    public sealed class OnDisk : DurableEntityStateMachine<Register>;

    /// <param name="ports">The ports of all nodes.</param>
    /// <param name="own">The place of this node's among them.</param>
    /// <param name="folder">The folder of all nodes.</param>
    /// <param name="groups">Over how many groups the entities are spread.</param>
    /// <param name="machine"><see cref="InMemory"/> or <see cref="OnDisk"/>.</param>
    public EntitiesNode(int[] ports, int own, string folder, int groups, Type machine)
    {
        _system = StartNode(ports, own, folder, $$"""
            snapshot.bytes = {{(machine == typeof(OnDisk) ? 16 : 64)}} MiB
            groups.registers { state-machine = "{{machine.AssemblyQualifiedName}}", count = {{groups}} }
            """);
        (_entities, _isFirst) = (PaxosEntities.Get(_system, "registers"), own == 0);
    }

    /// <summary>Starts the actor system of a node of ours, with further <paramref name="settings"/> of <c>akkapaxos</c>.</summary>
    public static ActorSystem StartNode(int[] ports, int own, string folder, string settings) =>
        StartSystem(ports[own], PaxosSettings.DefaultConfig(), $$"""
            akka.actor.provider = remote
            akkapaxos {
              node-id = {{own + 1}}
              members = [{{string.Join(", ", ports.Select((port, i) => $"{{ id = {i + 1}, address = \"{AddressAt(port)}\" }}"))}}]
              data-directory = {{HoconText.Quote(Path.Combine(folder, $"node-{own + 1}"))}}
              {{settings}}
            }
            """);

    /// <summary>The address of a service's actor system.</summary>
    public static string AddressAt(int port) => $"akka.tcp://service@127.0.0.1:{port}";

    /// <summary>Starts a service's actor system, which leaves the standard output to the answers.</summary>
    public static ActorSystem StartSystem(int port, Config defaults, string hocon) => ActorSystem.Create("service", BootstrapSetup.Create()
        .WithConfig(ConfigurationFactory.ParseString($$"""
            akka.stdout-loglevel = OFF
            akka.loggers = ["{{typeof(NodeLogger).AssemblyQualifiedName}}"]
            akka.remote.retry-gate-closed-for = 100ms
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}}, maximum-frame-size = 4 MiB }
            {{hocon}}
            """).WithFallback(defaults)).And(new NodeLogSetup(Console.Error)));

    /// <inheritdoc/>
    public override async Task<bool> Leads(CancellationToken cancel) =>
        _isFirst && (await Task.WhenAll(Paxos.GetAll(_system).Select(p => p.Status(cancel)))).All(s => s.Problem is null);

    /// <inheritdoc/>
    protected override Task Put(string key, ReadOnlyMemory<byte> value, CancellationToken cancel) => _entities.Submit(key, value, cancel);

    /// <inheritdoc/>
    protected override async Task Get(string key, CancellationToken cancel)
    {
        if ((await _entities.Query(key, default, cancellation: cancel)).IsEmpty) throw new InvalidOperationException($"{key} not found");
    }
}
