using AkkaPaxos.Kv.Upkeep;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Kv.Tests.Simulation;

/// <summary>A planted bug, which shows that a check works.</summary>
public enum StoreFlaw
{
    None,
    ReadsLocally,
    WatchStartsLate,
    LockIgnoresQueue,
    ExpiresEarly,
    NeverExpires,
}

/// <summary>One seed of the swarm with production wiring, on nodes that run the real store and its background maintenance.</summary>
internal sealed class StoreRun
{
    private static readonly UpkeepSettings Upkeep = new() { RetentionTime = null, RetentionRevisions = 30, Quota = 64 << 20 };

    private readonly StoreFlaw _flaw;
    private readonly StoreModel _model;
    private readonly SimulatedCluster _cluster;
    private readonly Dictionary<string, EventsRequest> _watches = []; // by node; they resume after its restart
    private readonly List<Task> _watchers = [];
    private readonly List<Task> _clients = [];

    private StoreRun(SimulationCase run, StoreFlaw flaw)
    {
        var drawn = run.Settings();
        _flaw = flaw;
        _model = new StoreModel(() => World.Observer, drawn.ClockDrift);
        _cluster = SimulatedCluster.Start(run.Seed, run.Nodes, drawn with
        {
            StateMachine = () => new ObservedStore(_model, flaw),
            NodeStarted = StartServices,
            Protocol = drawn.Protocol! with { PageBytes = Math.Max(drawn.Protocol.PageBytes, 500) },
        }, keepsSystems: true);
    }

    private MemberCluster World => _cluster.World;

    public static SimulatedCluster Run(int seed, StoreFlaw flaw = StoreFlaw.None)
    {
        var journal = seed / 2 % 2 == 0 ? JournalModel.Log : JournalModel.Sql; // the seed's parity selects the number of nodes
        var run = new SimulationCase(seed) { Groups = 1, Journal = journal };
        var store = new StoreRun(run, flaw);
        store.Run(run.Time);
        store._cluster.End();
        return store._cluster;
    }

    private void Run(TimeSpan time)
    {
        Func<StoreClient, Task>[] steps = [client => client.UseKey(), client => client.UseLock(), client => client.UseLease()];
        foreach (var step in steps.Concat(steps)) StartClient(client => client.Repeat(step));
        _cluster.RunFor(time);
        if (_cluster.Violations.Count == 0) _cluster.Quiet();
        if (!World.Observer.Disks.CanDecide) return;
        Settle();

        // Maintenance sleeps in an idle store without leases, so the next lease must wake it.
        using (World.Driver.Enter()) World.RunIdleTail();
        foreach (var step in steps) StartClient(client => client.Retry(step));
        Settle();
    }

    private void StartServices(SimulatedProcess process)
    {
        var node = new StoreNode(process);
        _watches.TryAdd(process.Name, new EventsRequest { StartRevision = 2, MaxBytes = 500 }); // that of the first write
        _watchers.Add(process.Waiter.Run(() =>
        {
            if (_flaw != StoreFlaw.NeverExpires)
                _ = new StoreUpkeep(node, Upkeep, Fail, new VirtualTime(process, speed: _flaw == StoreFlaw.ExpiresEarly ? 2 : 1));
            return node.Watch(_watches[process.Name], _model);
        }));
    }

    private void StartClient(Func<StoreClient, Task> work)
    {
        using var _ = World.Driver.Enter();
        var waiter = new VirtualWaiter(World.Up("clients"));
        var client = new StoreClient(_clients.Count + 1, World, waiter, _model, _flaw);
        _clients.Add(waiter.Run(() => work(client)));
    }

    private void Settle()
    {
        _cluster.RunUntil(() => Unfinished() is null, World.TimeToDecide);
        foreach (var failed in _clients.Concat(_watchers).Where(task => task.IsFaulted)) Fail(failed.Exception!);
        World.Observer.Check("liveness", Unfinished() is null, () => $"{Unfinished()}: {World.Observer.Members}");
    }

    private string? Unfinished()
    {
        if (!_clients.TrueForAll(client => client.IsCompleted)) return "a client is still waiting";
        if (_model.Leases > 0) return "an abandoned lease has not expired";
        return _watches.Where(watch => World.Observer.IsMember(watch.Key) && watch.Value.StartRevision <= _model.Revision)
            .Select(watch => $"the watch at {watch.Key} has not got revision {watch.Value.StartRevision}").FirstOrDefault();
    }

    private void Fail(Exception cause) => World.Observer.Violated("failure", $"{cause}");
}
