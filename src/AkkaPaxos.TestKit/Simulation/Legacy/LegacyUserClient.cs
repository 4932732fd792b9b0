using System.Buffers.Binary;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// This client sends a test's operations to the replicas in one session. It repeats each one, at one replica after another, until it is
/// answered.
/// </summary>
internal sealed class LegacyUserClient(IReadOnlyList<IActorRef> replicas, ClientCounts counts, int seed) : UntypedActor, IWithTimers
{
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(400);

    private readonly Random _random = new(seed);
    private readonly Queue<SimulatedOperation> _early = new(); // the operations that wait for a session
    private readonly SortedDictionary<long, SimulatedOperation> _open = [];
    private long _token;
    private long _session;
    private long _number;

    private sealed record Again
    {
        public static readonly Again Instance = new();
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case SimulatedOperation m:
                counts.Open["test"] = counts.Open.GetValueOrDefault("test") + 1;
                if (_token == 0) _token = _random.NextInt64(1, long.MaxValue);
                if (_session == 0)
                {
                    _early.Enqueue(m);
                    if (_early.Count == 1) Ask();
                }
                else Begin(m);
                break;
            case Response m:
                foreach (var reply in m.Replies) Answered(reply);
                break;
            case QueryResponse m:
                foreach (var result in m.Results.Where(r => r.Status == QueryStatus.Ok)) Done(result.Id, result.Result);
                break;
            case Again: Ask(); break;
            default: Unhandled(message); break;
        }
    }

    private void Begin(SimulatedOperation operation)
    {
        _open.Add(++_number, operation);
        Send(_number, operation);
        if (!Timers.IsTimerActive(Again.Instance)) Timers.StartSingleTimer(Again.Instance, Again.Instance, Patience);
    }

    private void Ask()
    {
        if (_session == 0) Replica().Tell(new Request([new Command(0, _token, 1, default)]), Self);
        foreach (var (number, operation) in _open) Send(number, operation);
        if (_session == 0 || _open.Count > 0) Timers.StartSingleTimer(Again.Instance, Again.Instance, Patience);
    }

    private void Send(long number, SimulatedOperation operation)
    {
        object message = operation.IsRead
            ? new QueryRequest([new Query(number, false, operation.Bytes)])
            : new Request([new Command(_session, number, _open.Keys.First(), operation.Bytes)]);
        Replica().Tell(message, Self);
    }

    private IActorRef Replica() => replicas[_random.Next(replicas.Count)];

    private void Answered(Reply reply)
    {
        if (reply.Client == 0)
        {
            if (reply.Sequence != _token || _session != 0) return;
            _session = BinaryPrimitives.ReadInt64BigEndian(reply.Result.Span);
            while (_early.TryDequeue(out var operation)) Begin(operation);
        }
        else if (reply.Client == _session && reply.Status == ReplyStatus.Ok)
        {
            Done(reply.Sequence, reply.Result);
        }
        else if (reply.Client == _session)
        {
            foreach (var number in _open.Where(o => !o.Value.IsRead).Select(o => o.Key).ToList())
            {
                _open.Remove(number, out var lost);
                counts.Open["test"]--;
                lost!.Lost();
            }
            (_session, _token) = (0, _random.NextInt64(1, long.MaxValue)); // later operations get a new session
            Ask();
        }
    }

    private void Done(long number, ReadOnlyMemory<byte> answer)
    {
        if (!_open.Remove(number, out var operation)) return;
        counts.Open["test"]--;
        operation.Done(answer);
    }
}
