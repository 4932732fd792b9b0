using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.TestKit.Linearizability;
using AkkaPaxos.TestKit.Workloads;

namespace AkkaPaxos.TestKit.Simulation;

/// <param name="Number">The client's number in its group, from 1.</param>
/// <param name="Replicas">The replicas, in the order of <see cref="SimulatedGroup.Nodes"/>.</param>
/// <param name="Settings">The settings of its load.</param>
/// <param name="Group">Its group.</param>
/// <param name="Seed">The seed of its random numbers.</param>
internal sealed record ClientContext(
    int Number, IReadOnlyList<IActorRef> Replicas, SimulationSettings Settings, SimulatedGroup Group, int Seed);

/// <summary>A built-in client: it generates concurrent writes and reads, and reports them to the observer and the history.</summary>
internal sealed partial class SimulatedClient(ClientContext context, MemberCluster cluster, VirtualWaiter waiter)
    : UntypedActor, IWithTimers
{
    private const int MaxPending = 16; // reads or writes, including those that aim at a replica
    private const int EpochEvery = 4; // one in this many writes is fenced

    private readonly ClientSite _site = new(context.Settings.Topology, context.Number);
    private readonly SortedSet<int> _lanes = []; // the lanes in use: the history has one operation at a time in each
    private WorkloadGenerator? _workload;
    private TimeSpan _nextReadAt, _nextWriteAt;
    private long _written;
    private long _epoch; // of the latest answer to a read

    private sealed record Write(
        ulong Entry, byte[] Operation, KvCall Call, IReadOnlyList<long> Floors, int Lane, long Epoch, TimeSpan Start);

    private sealed record Read(byte[] Query, KvGet Call, IReadOnlyList<long> Floors, long Epoch, int Lane, TimeSpan Start);

    private sealed record Next
    {
        public static readonly Next Instance = new();
    }

    /// <summary>Makes a client write at the replica with this index, unless it has just done so.</summary>
    internal sealed record WriteAt(int Replica);

    /// <summary>Makes a client read at the replica with this index, unless it has just done so.</summary>
    internal sealed record ReadAt(int Replica);

    /// <summary>Makes a stopped client write, read, or do both.</summary>
    internal sealed record LastCalls;

    public ITimerScheduler Timers { get; set; } = null!;

    private string Name { get; } = $"c{context.Number}";

    private Random Random { get; } = new(context.Seed);

    private SimulationSettings Settings => context.Settings;

    private ClusterObserver Observer => context.Group.Observer;

    private ClientCounts Counts => context.Group.Clients;

    /// <summary>The index of the replica to which a pinned client belongs.</summary>
    private int OwnReplica => (context.Number - 1) % context.Replicas.Count;

    private bool MayBegin => !Counts.Stopped && HasOperationsLeft && Observer.Now >= Settings.OperationsFrom
        && Settings.AreClientsPaused?.Invoke(Observer.Now) != true;

    private bool HasOperationsLeft => Counts.Begun < Settings.Operations;

    protected override void PreStart()
    {
        _workload = Settings.Workload?.CreateGenerator(
            context.Seed, context.Number - 1, Settings.Clients, _site.RegionIndex, Settings.Topology?.Regions.Count ?? 1);
        ChooseRoute();
        BeginNext();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Next: BeginNext(); break;
            case Completed m: Complete(m.Call); break;
            case Deadline m: OnDeadline(m.Call); break;
            case Reconnect: AbandonRemoteSessions(); break;
            case WriteAt m when MayBegin && Observer.Now >= _nextWriteAt && PendingWrites < MaxPending:
                _nextWriteAt = Observer.Now + TimeSpan.FromMilliseconds(5);
                BeginWrite(null, false, m.Replica);
                break;
            case ReadAt m when MayBegin && Observer.Now >= _nextReadAt && PendingReads < MaxPending:
                _nextReadAt = Observer.Now + TimeSpan.FromMilliseconds(30);
                BeginRead([0], m.Replica);
                break;
            case ReadAt or WriteAt: break;
            case LastCalls when _workload is not null:
                if (HasOperationsLeft) BeginFrom(_workload);
                break;
            case LastCalls:
                var choice = Random.Next(3);
                if (choice != 0 && HasOperationsLeft) BeginWrite(null, false);
                if (choice != 1 && HasOperationsLeft) BeginRead([0]);
                break;
            default: Unhandled(message); break;
        }
    }

    /// <summary>The indexes of the replicas, with spare nodes last. Clients that are equally near to several spread over them.</summary>
    private List<int> NearestReplicas() =>
    [
        .. context.Group.Nodes.Index().GroupBy(n => (context.Group.Founding.Find(new NodeId(n.Item)) is null, _site.RoundTrip(n.Item)))
            .OrderBy(equal => equal.Key)
            .SelectMany(equal => equal.OrderBy(n => new SeededChance(context.Seed, "replica", n.Item).NextDouble())).Select(n => n.Index),
    ];

    private void BeginNext()
    {
        Timers.StartSingleTimer(Next.Instance, Next.Instance, TimeSpan.FromMilliseconds(1) + Settings.Think * Random.NextDouble());
        if (!MayBegin) return;
        if (_workload is not null)
        {
            if (_calls.Count == 0) BeginFrom(_workload);
        }
        else if (Random.NextDouble() < Settings.Questions)
        {
            if (PendingReads < Settings.Outstanding) BeginRead([(byte)Random.Next(256)]);
        }
        else if (PendingWrites < Settings.Outstanding)
        {
            BeginWrite(null, Random.NextDouble() < Settings.Transactions);
        }
    }

    private void BeginFrom(WorkloadGenerator workload)
    {
        var (isRead, key) = workload.Next();
        if (isRead) BeginRead(SimulatedCalls.EncodeRead(key));
        else BeginWrite(key, false);
    }

    private void BeginRead(byte[] query, int? replica = null)
    {
        var call = SimulatedCalls.DecodeRead(query);
        Send(new Read(query, call, Observer.Executions.Floors(call), Observer.Epochs.Epoch, Invoke(call), Observer.Now), replica);
        ReportPending();
    }

    private void BeginWrite(int? key, bool isTransaction, int? replica = null)
    {
        var operation = SimulatedCalls.EncodeWrite(SimulatedCalls.Entry(context.Number, ++_written, isTransaction), key);
        var (entry, call) = SimulatedCalls.DecodeWrite(operation);
        Counts.Entries.Add(call, entry);
        var epoch = _written % EpochEvery == 0 ? _epoch : 0;
        Observer.Epochs.Named(entry, epoch);
        Observer.Latencies.WriteBegan(_site, entry);
        Send(new Write(entry, operation, call, Observer.Executions.Floors(call), Invoke(call), epoch, Observer.Now), replica);
        ReportPending();
    }

    private void OnWritten(Write write, ReadOnlyMemory<byte> result, string responder)
    {
        Counts.Written++;
        Counts.Served.Add((responder, IsRead: false));
        Observer.Latencies.WriteEnded(write.Entry, write.Start);
        var response = SimulatedStore.ReadAnswer(result);
        Return(write.Lane, response.Result);
        Observer.Executions.Written(Name, responder, write.Entry, write.Call, response, write.Floors);
        ReadBack(write.Call);
    }

    private void OnRead(Read read, ReadOnlyMemory<byte> result, long epoch, string responder)
    {
        Counts.Read++;
        Counts.Served.Add((responder, IsRead: true));
        Observer.Latencies.ReadEnded(_site, read.Start);
        var (state, value) = SimulatedStore.ReadValue(result);
        Counts.ReadAfter.Add(read.Call, state.Length);
        Return(read.Lane, value);
        var isNew = Settings.ReadsBack && state.Length > Observer.Executions.Floors(read.Call)[0];
        Observer.Executions.Read(Name, responder, read.Call, state, read.Floors);
        if (isNew) ReadBack(read.Call);
        if (!Observer.Executions.IsTotal) return; // there are no epochs, and so no fenced writes
        Observer.Epochs.ReadIn(Name, epoch, read.Epoch);
        _epoch = Math.Max(_epoch, epoch);
    }

    // A replica is most likely to be stale just after another one has revealed a new state.
    private void ReadBack(KvCall call)
    {
        if (!Settings.ReadsBack) return;
        foreach (var (replica, id) in context.Group.Nodes.Index().TakeWhile(_ => MayBegin && PendingReads < MaxPending))
            if (Observer.IsMember($"n{id}") && Observer.Executions.IsBehind($"n{id}", Observer.Executions.SequencesOf(call)[0]))
                BeginRead(SimulatedCalls.EncodeReadOf(call), replica);
    }

    private void ReportPending() => Counts.Open[Name] = _calls.Count;

    private int Invoke(KvCall call)
    {
        var lane = Enumerable.Range(1, _lanes.Count + 1).First(l => !_lanes.Contains(l));
        _lanes.Add(lane);
        Counts.History.Invoke(NameOf(lane), call);
        Counts.Begun++;
        return lane;
    }

    private void Return(int lane, KvResult result)
    {
        Counts.History.Ok(NameOf(lane), result);
        _lanes.Remove(lane);
    }

    /// <summary>Ends an operation without a result.</summary>
    private void GiveUp(int lane)
    {
        Counts.History.Info(NameOf(lane));
        _lanes.Remove(lane);
    }

    private string NameOf(int lane) => $"{Name}.{lane}";
}

/// <summary>Makes a client abandon its session and its pending operations.</summary>
internal sealed record Reconnect
{
    public static readonly Reconnect Instance = new();
}
