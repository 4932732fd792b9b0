using System.Buffers.Binary;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Linearizability;
using AkkaPaxos.TestKit.Workloads;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// This client of a seeded simulation opens a session, and then writes and reads, with several operations under way at once. It repeats
/// each one, at one replica after another, until it is answered.
/// </summary>
internal sealed class SimulatedClient(
    string name, int number, IReadOnlyList<IActorRef> replicas, SimulationSettings settings, SimulatedGroup group, int seed)
    : UntypedActor, IWithTimers
{
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromMilliseconds(400);
    private const int MaxPending = 16; // reads or writes, including those that aim at a replica
    private const int EpochEvery = 4; // so many writes there are for each that names an epoch

    private readonly Random _random = new(seed);
    private readonly ClusterObserver _observer = group.Observer;
    private readonly ClientCounts _counts = group.Clients;
    private readonly ClientSite _site = new(settings.Topology, number);
    private readonly SortedDictionary<long, Write> _writes = []; // by sequence number
    private readonly SortedDictionary<long, PendingRead> _reads = [];
    private readonly SortedSet<int> _lanes = []; // the lanes in use: the history has one operation at a time in each
    private readonly List<Write> _refused = []; // the writes that were not executed and wait for a new session
    private WorkloadGenerator? _workload;
    private ReplicaFailover? _failover; // null without a topology
    private TimeSpan _sessionRequested;
    private TimeSpan _nextReadAt, _nextWriteAt;
    private int _contact;
    private bool _heard; // whether an answer has come since the last repeat
    private long _token;
    private long _session;
    private long _sequence;
    private long _written;
    private long _lastRead;
    private long _epoch; // of the latest answer to a read

    private sealed record Write(
        ulong Entry, byte[] Operation, KvCall Call, IReadOnlyList<long> Floors, int Lane, long Epoch, TimeSpan Start);

    private sealed record PendingRead(byte[] Query, KvGet Call, IReadOnlyList<long> Floors, long Epoch, int Lane, TimeSpan Start);

    private sealed record Again
    {
        public static readonly Again Instance = new();
    }

    private sealed record Next
    {
        public static readonly Next Instance = new();
    }

    /// <summary>Makes a client write at the replica with this index, unless it has just done so.</summary>
    internal sealed record WriteAt(int Replica);

    /// <summary>Makes a client read at the replica with this index, unless it has just done so.</summary>
    internal sealed record ReadAt(int Replica);

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        _workload = settings.Workload?.CreateGenerator(
            seed, number - 1, settings.Clients, _site.RegionIndex, settings.Topology?.Regions.Count ?? 1);
        if (settings.Topology is { } topology)
        {
            // Spare nodes come last. Clients that are equally near to several replicas spread over them.
            var preference = group.Nodes.Index().GroupBy(n => (group.Founding.Find(new NodeId(n.Item)) is null, _site.RoundTrip(n.Item)))
                .OrderBy(equal => equal.Key)
                .SelectMany(equal => equal.OrderBy(n => new SeededChance(seed, "replica", n.Item).NextDouble()));
            _failover = new ReplicaFailover([.. preference.Select(n => n.Index)], topology.ClientTimeout);
            Timers.StartSingleTimer(Again.Instance, Again.Instance, _failover.CheckInterval);
        }
        OpenSession();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Response m:
                _heard = true;
                foreach (var reply in m.Replies) Answered(reply);
                break;
            case QueryResponse m:
                foreach (var result in m.Results.Where(r => r.Status == QueryStatus.Ok)) // a refused read is repeated later
                {
                    _heard = true;
                    Answered(result);
                }
                break;
            case Next: Begin(); break;
            case WriteAt m when MayBegin && _observer.Now >= _nextWriteAt && _writes.Count < MaxPending:
                _nextWriteAt = _observer.Now + TimeSpan.FromMilliseconds(5);
                BeginWrite(null, false, replicas[m.Replica]);
                Count();
                break;
            case ReadAt m when MayBegin && _observer.Now >= _nextReadAt && _reads.Count < MaxPending:
                _nextReadAt = _observer.Now + TimeSpan.FromMilliseconds(30);
                BeginRead([0], replicas[m.Replica]);
                Count();
                break;
            case ReadAt or WriteAt: break;
            case Reconnect: OpenSession(); break;
            case Again:
                if (_failover is not null) Timers.StartSingleTimer(Again.Instance, Again.Instance, _failover.CheckInterval);
                if (_failover?.TryFailOver(OldestRequest(), _observer.Now) ?? true) AskAgain();
                break;
            default: Unhandled(message); break;
        }
    }

    private TimeSpan? OldestRequest() => _session == 0 ? _sessionRequested
        : _writes.Values.Select(w => w.Start).Concat(_reads.Values.Select(r => r.Start)).Cast<TimeSpan?>().Min();

    private IActorRef Replica(bool mayFailOver = false)
    {
        var own = (number - 1) % replicas.Count;
        if (settings.PinsClients && _session != 0 && !mayFailOver && !_counts.Unpinned.Contains(group.Nodes[own])) return replicas[own];
        if (_failover is not null) return replicas[_failover.Replica];
        if (!settings.Sticky) _contact = _random.Next(replicas.Count);
        return replicas[_contact];
    }

    private void OpenSession()
    {
        (_session, _sequence, _sessionRequested) = (0, 0, _observer.Now);
        _token = _random.NextInt64(1, long.MaxValue);
        // Nobody will hear what becomes of the operations under way.
        foreach (var (_, write) in _writes) GiveUp(write.Lane);
        _writes.Clear();
        foreach (var (_, read) in _reads) GiveUp(read.Lane);
        _reads.Clear();
        Count();
        AskAgain();
    }

    private void GiveUp(int lane)
    {
        _counts.History.Info(Lane(lane));
        _lanes.Remove(lane);
    }

    private string Lane(int lane) => $"{name}.{lane}";

    private int Invoke(KvCall call)
    {
        var lane = Enumerable.Range(1, _lanes.Count + 1).First(l => !_lanes.Contains(l));
        _lanes.Add(lane);
        _counts.History.Invoke(Lane(lane), call);
        _counts.Begun++;
        return lane;
    }

    private void Returned(int lane, KvResult result)
    {
        _counts.History.Ok(Lane(lane), result);
        _lanes.Remove(lane);
    }

    private void AskAgain()
    {
        if (_failover is null) Timers.StartSingleTimer(Again.Instance, Again.Instance, RetryTimeout);
        if (!_heard) _contact = _random.Next(replicas.Count);
        _heard = false;
        if (_session == 0)
        {
            Replica().Tell(new Request([new Command(0, _token, 1, default)]), Self);
            return;
        }
        foreach (var (sequence, write) in _writes) Send(sequence, write);
        foreach (var (id, _) in _reads) Ask(id);
    }

    private void Begin()
    {
        Timers.StartSingleTimer(Next.Instance, Next.Instance, TimeSpan.FromMilliseconds(1) + settings.Think * _random.NextDouble());
        if (!MayBegin) return;
        if (_workload is not null)
        {
            if (_reads.Count + _writes.Count > 0) return;
            var (isRead, key) = _workload.Next();
            if (isRead) BeginRead(SimulatedCalls.EncodeRead(key));
            else BeginWrite(key, false);
        }
        else if (_random.NextDouble() < settings.Questions)
        {
            if (_reads.Count < settings.Outstanding) BeginRead([(byte)_random.Next(256)]);
        }
        else if (_writes.Count < settings.Outstanding)
        {
            BeginWrite(null, _random.NextDouble() < settings.Transactions);
        }
        Count();
    }

    private bool MayBegin =>
        _session != 0 && !_counts.Stopped && _counts.Begun < settings.Operations && _observer.Now >= settings.OperationsFrom;

    // A replica is most likely to be stale just after another one has revealed a new state.
    private void ReadBack(KvCall call)
    {
        if (!settings.ReadsBack) return;
        foreach (var (replica, id) in replicas.Zip(group.Nodes).TakeWhile(_ => MayBegin && _reads.Count < MaxPending))
            if (_observer.IsMember($"n{id}") && _observer.Executions.IsBehind($"n{id}", _observer.Executions.SequencesOf(call)[0]))
                BeginRead(SimulatedCalls.EncodeReadOf(call), replica);
    }

    private void BeginRead(byte[] query, IActorRef? replica = null)
    {
        var call = SimulatedCalls.DecodeRead(query);
        _reads.Add(++_lastRead,
            new PendingRead(query, call, _observer.Executions.Floors(call), _observer.Epoch, Invoke(call), _observer.Now));
        Ask(_lastRead, replica);
    }

    private void BeginWrite(int? key, bool isTransaction, IActorRef? replica = null)
    {
        var operation = SimulatedCalls.EncodeWrite(SimulatedCalls.Entry(number, ++_written, isTransaction), key);
        var (entry, call) = SimulatedCalls.DecodeWrite(operation);
        _counts.Entries.Add(call, entry);
        var epoch = _written % EpochEvery == 0 ? _epoch : 0;
        _observer.Named(entry, epoch);
        _observer.Latencies.WriteBegan(_site, entry);
        _writes.Add(++_sequence, new Write(entry, operation, call, _observer.Executions.Floors(call), Invoke(call), epoch, _observer.Now));
        Send(_sequence, _writes[_sequence], replica);
    }

    private void Send(long sequence, Write write, IActorRef? replica = null) => (replica ?? Replica())
        .Tell(new Request([new Command(_session, sequence, _writes.Keys.First(), write.Operation) { Epoch = write.Epoch }]), Self);

    private void Ask(long id, IActorRef? replica = null) =>
        (replica ?? Replica(mayFailOver: _counts.Stopped)).Tell(new QueryRequest([new Query(id, false, _reads[id].Query)]), Self);

    private void Answered(Reply reply)
    {
        if (reply.Client == 0)
        {
            if (reply.Sequence != _token || _session != 0) return;
            _session = BinaryPrimitives.ReadInt64BigEndian(reply.Result.Span);
            foreach (var refused in _refused)
            {
                _writes.Add(++_sequence, refused);
                Send(_sequence, refused);
            }
            _refused.Clear();
            Count();
            Begin();
            return;
        }
        if (reply.Client != _session || !_writes.TryGetValue(reply.Sequence, out var write)) return;
        switch (reply.Status)
        {
            case ReplyStatus.Ok:
                _writes.Remove(reply.Sequence);
                _counts.Written++;
                _counts.Served.Add((Responder, IsRead: false));
                _observer.Latencies.WriteEnded(write.Entry, write.Start);
                var response = SimulatedStore.ReadAnswer(reply.Result);
                Returned(write.Lane, response.Result);
                _observer.Executions.Written(name, Responder, write.Entry, write.Call, response, write.Floors);
                ReadBack(write.Call);
                break;
            case ReplyStatus.EpochOver:
                _writes.Remove(reply.Sequence);
                GiveUp(write.Lane);
                _observer.Refused(name, write.Entry, write.Epoch, BinaryPrimitives.ReadInt64BigEndian(reply.Result.Span));
                break;
            case ReplyStatus.Stale when group.Poison.Contains(write.Entry):
                _writes.Remove(reply.Sequence);
                GiveUp(write.Lane);
                break;
            case ReplyStatus.SessionUnknown:
                OpenSession();
                break;
            case ReplyStatus.NotExecuted:
                // Had the write been executed after all, it would now be executed once more, which the check of R5 finds.
                _writes.Remove(reply.Sequence);
                _refused.Add(write);
                OpenSession();
                break;
            default:
                _observer.Violated("R5", $"{name} received {reply.Status} for sequence {reply.Sequence}, which is still pending");
                break;
        }
        Count();
    }

    private void Answered(QueryResult result)
    {
        if (!_reads.Remove(result.Id, out var read)) return;
        _counts.Read++;
        _counts.Served.Add((Responder, IsRead: true));
        _observer.Latencies.ReadEnded(_site, read.Start);
        var (state, value) = SimulatedStore.ReadValue(result.Result);
        _counts.ReadAfter.Add(read.Call, state.Length);
        Returned(read.Lane, value);
        var isNew = settings.ReadsBack && state.Length > _observer.Executions.Floors(read.Call)[0];
        _observer.Executions.Read(name, Responder, read.Call, state, read.Floors);
        if (isNew) ReadBack(read.Call);
        if (_observer.Executions.IsTotal) // otherwise there are no epochs, and so no fenced writes
        {
            _observer.ReadIn(name, result.Epoch, read.Epoch);
            _epoch = Math.Max(_epoch, result.Epoch);
        }
        Count();
    }

    private string Responder => Sender is SimulatedLink ? Sender.Path.Address.System : "a replica";

    private void Count() => _counts.Open[name] = _writes.Count + _refused.Count + _reads.Count + (_session == 0 ? 1 : 0);
}

/// <summary>Tells a client to forget its session and the operations under way in it.</summary>
internal sealed record Reconnect
{
    public static readonly Reconnect Instance = new();
}

/// <summary>The counts and the history of a simulation's clients.</summary>
internal sealed class ClientCounts
{
    public long Begun { get; set; }

    public long Written { get; set; }

    public long Read { get; set; }

    /// <summary>The clients' operations and their answers.</summary>
    public HistoryRecorder<KvCall, KvResult> History { get; } = new();

    /// <summary>The entries of the calls in the history that write.</summary>
    public Dictionary<KvCall, ulong> Entries { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>For each read in the history, the number of entries in its sequence that were executed before its answer.</summary>
    public Dictionary<KvCall, long> ReadAfter { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>The number of answers that each client waits for, also to its request for a session.</summary>
    public SortedDictionary<string, int> Open { get; } = new(StringComparer.Ordinal);

    /// <summary>The nodes that have answered a read or a write.</summary>
    public HashSet<(string Node, bool IsRead)> Served { get; } = [];

    /// <summary>The nodes that pinned clients may leave.</summary>
    public HashSet<int> Unpinned { get; } = [];

    /// <summary>Whether clients begin no more operations.</summary>
    public bool Stopped { get; set; }
}
