using System.Buffers.Binary;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// The client of <see cref="SimulationWiring.Legacy"/>. It numbers its own commands, and retries each call at one replica after another
/// until it is answered. Any change to it changes recorded seeds.
/// </summary>
internal sealed class LegacyClient(ClientContext context) : SimulatedClient(context)
{
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromMilliseconds(400);

    private readonly SortedDictionary<long, Write> _writes = []; // by sequence number
    private readonly SortedDictionary<long, Read> _reads = [];
    private readonly List<Write> _refused = []; // the writes that were not executed and wait for a new session
    private ReplicaFailover? _failover; // null without a topology
    private TimeSpan _sessionRequested;
    private int _contact;
    private bool _wasAnswered; // since the last retry
    private long _token;
    private long _session;
    private long _sequence;
    private long _lastRead;

    private sealed record Again
    {
        public static readonly Again Instance = new();
    }

    protected override int PendingWrites => _writes.Count;

    protected override int PendingReads => _reads.Count;

    protected override int Pending => base.Pending + _refused.Count + (_session == 0 ? 1 : 0);

    protected override bool MayBegin => _session != 0 && base.MayBegin;

    private string Responder => Sender is SimulatedLink ? Sender.Path.Address.System : "a replica";

    protected override void PreStart()
    {
        base.PreStart();
        if (Settings.Topology is { } topology)
        {
            _failover = new ReplicaFailover(NearestReplicas(), topology.ClientTimeout);
            Timers.StartSingleTimer(Again.Instance, Again.Instance, _failover.CheckInterval);
        }
        OpenSession();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Response m:
                _wasAnswered = true;
                foreach (var reply in m.Replies)
                    if (reply.Client == 0) OnSessionOpened(reply);
                    else OnReply(reply);
                ReportPending();
                break;
            case QueryResponse m:
                foreach (var result in m.Results.Where(r => r.Status == QueryStatus.Ok)) // a refused read is repeated later
                {
                    _wasAnswered = true;
                    if (_reads.Remove(result.Id, out var read)) OnRead(read, result.Result, result.Epoch, Responder);
                }
                ReportPending();
                break;
            case Reconnect: OpenSession(); break;
            case Again:
                if (_failover is not null) Timers.StartSingleTimer(Again.Instance, Again.Instance, _failover.CheckInterval);
                if (_failover?.TryFailOver(OldestRequest(), Observer.Now) ?? true) Retry();
                break;
            default: base.OnReceive(message); break;
        }
    }

    protected override void Send(Write write, int? replica)
    {
        _writes.Add(++_sequence, write);
        SendWrite(_sequence, write, replica);
    }

    protected override void Send(Read read, int? replica)
    {
        _reads.Add(++_lastRead, read);
        SendRead(_lastRead, replica);
    }

    private void SendWrite(long sequence, Write write, int? replica = null) => Client.Replicas[replica ?? ChooseReplica()]
        .Tell(new Request([new Command(_session, sequence, _writes.Keys.First(), write.Operation) { Epoch = write.Epoch }]), Self);

    private void SendRead(long id, int? replica = null) => Client.Replicas[replica ?? ChooseReplica(mayFailOver: Counts.Stopped)]
        .Tell(new QueryRequest([new Query(id, false, _reads[id].Query)]), Self);

    private TimeSpan? OldestRequest() => _session == 0 ? _sessionRequested
        : _writes.Values.Select(w => w.Start).Concat(_reads.Values.Select(r => r.Start)).Cast<TimeSpan?>().Min();

    private int ChooseReplica(bool mayFailOver = false)
    {
        var isPinned = Settings.PinsClients && !Counts.Unpinned.Contains(Client.Group.Nodes[OwnReplica]);
        if (isPinned && _session != 0 && !mayFailOver) return OwnReplica;
        if (_failover is not null) return _failover.Replica;
        if (!Settings.Sticky) _contact = Random.Next(Client.Replicas.Count);
        return _contact;
    }

    private void OpenSession()
    {
        (_session, _sequence, _sessionRequested) = (0, 0, Observer.Now);
        _token = Random.NextInt64(1, long.MaxValue);
        foreach (var (_, write) in _writes) GiveUp(write.Lane);
        _writes.Clear();
        foreach (var (_, read) in _reads) GiveUp(read.Lane);
        _reads.Clear();
        ReportPending();
        Retry();
    }

    private void Retry()
    {
        if (_failover is null) Timers.StartSingleTimer(Again.Instance, Again.Instance, RetryTimeout);
        if (!_wasAnswered) _contact = Random.Next(Client.Replicas.Count);
        _wasAnswered = false;
        if (_session == 0)
        {
            Client.Replicas[ChooseReplica()].Tell(new Request([new Command(0, _token, 1, default)]), Self);
            return;
        }
        foreach (var (sequence, write) in _writes) SendWrite(sequence, write);
        foreach (var (id, _) in _reads) SendRead(id);
    }

    private void OnSessionOpened(Reply reply)
    {
        if (reply.Sequence != _token || _session != 0) return;
        _session = BinaryPrimitives.ReadInt64BigEndian(reply.Result.Span);
        foreach (var refused in _refused) Send(refused, null);
        _refused.Clear();
        BeginNext();
    }

    private void OnReply(Reply reply)
    {
        if (reply.Client != _session || !_writes.TryGetValue(reply.Sequence, out var write)) return;
        switch (reply.Status)
        {
            case ReplyStatus.Ok:
                _writes.Remove(reply.Sequence);
                OnWritten(write, reply.Result, Responder);
                break;
            case ReplyStatus.EpochOver:
                _writes.Remove(reply.Sequence);
                GiveUp(write.Lane);
                Observer.Epochs.Refused(Name, write.Entry, write.Epoch, BinaryPrimitives.ReadInt64BigEndian(reply.Result.Span));
                break;
            case ReplyStatus.Stale when Client.Group.Poison.Contains(write.Entry):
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
                Observer.Violated("R5", $"{Name} received {reply.Status} for sequence {reply.Sequence}, which is still pending");
                break;
        }
    }
}
