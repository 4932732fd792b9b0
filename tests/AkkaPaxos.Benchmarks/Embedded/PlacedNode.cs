using Akka.Actor;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;

namespace AkkaPaxos.Benchmarks;

/// <summary>A node of a cluster in which each key is a typed entity, placed on three nodes. The first node has the callers.</summary>
internal sealed class PlacedNode : EmbeddedNode
{
    public const int Replicas = 3;

    private readonly ActorSystem _system;
    private readonly IReplicatedEntities<Register> _registers;
    private readonly (int Own, int Of) _nodes;

    public sealed record Write(byte[] Value) : ICommand;

    public sealed record Read : IQuery<byte[]?>;

    public sealed class Register : ReplicatedEntity
    {
        public Register()
        {
            var value = Value<byte[]>("value");
            Command<Write>((c, _) => value.Value = c.Value);
            Query<Read, byte[]?>(_ => value.Value);
        }
    }

    /// <param name="ports">The ports of all nodes.</param>
    /// <param name="own">The index of this node's port.</param>
    /// <param name="folder">The folder of all nodes.</param>
    /// <param name="groups">The number of groups.</param>
    public PlacedNode(int[] ports, int own, string folder, int groups)
    {
        // The scheduler and the downing provider are those of AddPaxos.
        _system = EntitiesNode.StartSystem(ports[own], PaxosSettings.DefaultConfig(), $$"""
            akka.actor.provider = cluster
            akka.scheduler.implementation = "AkkaPaxos.Threads.TicklessScheduler, AkkaPaxos"
            akka.cluster {
              seed-nodes = ["{{EntitiesNode.AddressAt(ports[0])}}"]
              min-nr-of-members = {{ports.Length}}
              downing-provider-class = "Akka.Cluster.NoDowning, Akka.Cluster"
            }
            akkapaxos {
              data-directory = {{HoconText.Quote(Path.Combine(folder, $"node-{own + 1}"))}}
              placement.bootstrap = on
              groups.registers { state-machine = "{{typeof(Register).AssemblyQualifiedName}}", count = {{groups}}, replicas = {{Replicas}} }
            }
            """);
        (_registers, _nodes) = (Replicated.GetEntities<Register>(_system, "registers"), (own, ports.Length));
    }

    /// <summary>Whether this is the first node, and the groups are healthy and spread over all nodes.</summary>
    public override async Task<bool> Leads(CancellationToken cancel)
    {
        if (_nodes.Own != 0) return false;
        var status = await PaxosPlacement.Get(_system).GetStatusAsync(cancel);
        return status.Nodes.Count(node => node.Groups > 0) == _nodes.Of && status.Groups.Count > _registers.GroupCount
            && status.Groups.All(group => group is { State: PlacedGroupState.Healthy, IsMoving: false });
    }

    /// <inheritdoc/>
    protected override Task Put(string key, ReadOnlyMemory<byte> value, CancellationToken cancel) =>
        _registers[key].SubmitAsync(new Write(value.ToArray()), cancel);

    /// <inheritdoc/>
    protected override Task Get(string key, CancellationToken cancel) => _registers[key].QueryAsync(new Read(), cancel);
}
