using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>An embedded EPaxos node refuses what needs slots or snapshots.</summary>
public sealed class SlotlessNodeTests : IAsyncLifetime
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(1));
    private ActorSystem? _system;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _deadline.Dispose();
        if (_system is not null) await _system.Terminate();
    }

    private Paxos Start(Type machine)
    {
        _system = ActorSystem.Create("slotless", ConfigurationFactory.ParseString($$"""
            {{TestLogs.Hocon("node")}}
            akkapaxos {
              node-id = 1, durability = memory, state-machine = "{{machine.FullName}}, {{machine.Assembly.GetName().Name}}"
              members = [{ id = 1, address = "akka://slotless" }]
            }
            """).WithFallback(ShippedExperiments.Named("epaxos").Config).WithFallback(PaxosSettings.DefaultConfig()));
        return Paxos.Get(_system);
    }

    [Fact]
    public async Task Snapshots_log_readers_and_leadership_transfers_are_refused()
    {
        var (paxos, deadline) = (Start(typeof(KvStateMachine)), _deadline.Token);

        Assert.Contains("has no snapshots", (await Assert.ThrowsAsync<SnapshotFailedException>(() => paxos.Snapshot(deadline))).Message);
        await Assert.ThrowsAsync<SnapshotFailedException>(() => paxos.SaveSnapshotAsync(deadline));
        Assert.Throws<NotSupportedException>(() => paxos.Log);
        await Assert.ThrowsAsync<ArgumentException>(() => paxos.MoveLeader(new NodeId(1), deadline));
    }

    [Fact]
    public async Task A_state_machine_with_its_own_files_is_refused()
    {
        var paxos = Start(typeof(MachineWithFiles));

        while ((await paxos.Status(_deadline.Token)).Problem?.Contains("cannot run a state machine with its own files") != true)
            await Task.Delay(20, _deadline.Token);
    }

    public sealed class MachineWithFiles : IDurableStateMachine
    {
        public ulong Checksum => 0;

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => operation;

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => query;

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => () => [];

        public void Restore(ReadOnlyMemory<byte> part) => throw new NotSupportedException();

        public ReadOnlyMemory<byte>? Open(string folder) => throw new NotSupportedException();

        public void Clear() => throw new NotSupportedException();

        public Action Checkpoint(ReadOnlyMemory<byte> replica) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
