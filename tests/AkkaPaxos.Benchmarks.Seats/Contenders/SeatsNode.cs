using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Hosting;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using Microsoft.Extensions.Logging.Abstractions;
using Reservations;

namespace AkkaPaxos.Benchmarks;

/// <summary>A durable AkkaPaxos node with default settings.</summary>
internal sealed class SeatsNode(Paxos paxos, ISeatService? service) : INode
{
    public static async Task<INode> StartAsync(Request.Start start)
    {
        Func<IStateMachine> create = start.Kind switch
        {
            Throughput.Typed => () => new Seats(NullLogger<Seats>.Instance),
            Throughput.Bytes => () => new ByteSeats(),
            _ => () => new SnapshotPause.LargeHall(),
        };
        var members = start.Ports.Select((port, i) => $"{{ id = {i + 1}, address = \"akka.tcp://seats@127.0.0.1:{port}\" }}");
        var config = ConfigurationFactory.ParseString($$"""
            akka.actor.provider = remote
            akka.remote.retry-gate-closed-for = 100ms
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = {{start.Ports[start.Id - 1]}}, maximum-frame-size = 4 MiB }
            akkapaxos {
              node-id = {{start.Id}}
              members = [{{string.Join(", ", members)}}]
              state-machine = {{create().GetType().AssemblyQualifiedName.ToHocon()}}
              data-directory = {{start.Store.ToHocon()}}
            }
            """);
        var paxos = Paxos.Get(ActorSystem.Create("seats", ActorSystemSetup.Create(
            BootstrapSetup.Create().WithConfig(config.WithFallback(PaxosSettings.DefaultConfig())), new StateMachineSetup(_ => create()))));
        while ((await paxos.Status()).Leader is not { Value: > 0 }) await Task.Delay(100);
        return new SeatsNode(paxos, start.Kind switch
        {
            Throughput.Typed => new TypedService(Replicated.Get<Seats>(paxos)),
            Throughput.Bytes => ByteService.Start(paxos),
            _ => null,
        });
    }

    public async Task<object> AnswerAsync(Request request) => request switch
    {
        Request.Load load => await Workload.RunAsync(service!, load),
        Request.Snapshots snapshots => await SnapshotPause.MeasureAsync(paxos, snapshots.Options),
        _ => (await paxos.Status()).Leader == paxos.Settings.NodeId,
    };

    private sealed class TypedService(IReplicated<Seats> seats) : ISeatService
    {
        public Task<Booking?> ReserveAsync(string seat, string who, TimeSpan hold, CancellationToken cancellationToken) =>
            seats.SubmitAsync(new Reserve(seat, who, hold), cancellationToken);

        public Task<bool> CancelAsync(string seat, string who, CancellationToken cancellationToken) =>
            seats.SubmitAsync(new Cancel(seat, who), cancellationToken);
    }
}
