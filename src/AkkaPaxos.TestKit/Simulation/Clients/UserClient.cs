using Akka.Actor;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>An operation or read that a test submitted to a <see cref="SimulatedCluster"/>.</summary>
public sealed class SimulatedOperation
{
    internal SimulatedOperation(ReadOnlyMemory<byte> bytes, bool isRead) => (Bytes, IsRead) = (bytes, isRead);

    internal ReadOnlyMemory<byte> Bytes { get; }

    internal bool IsRead { get; }

    /// <summary>The number of its caller. Each caller has a session of its own, and their first replicas go round the nodes.</summary>
    internal int Caller { get; init; }

    /// <summary>Whether it has completed.</summary>
    public bool IsDone { get; private set; }

    /// <summary>Whether it failed, for example because its session expired. It may have been executed, but never completes.</summary>
    public bool IsLost { get; private set; }

    /// <summary>The state machine's result; empty until it completes.</summary>
    public ReadOnlyMemory<byte> Answer { get; private set; }

    internal void Done(ReadOnlyMemory<byte> answer) => (IsDone, Answer) = (true, answer);

    internal void Lost() => IsLost = true;
}

/// <summary>Submits a test's operations through real remote sessions. It repeats those that were refused without an effect.</summary>
internal sealed class UserClient(VirtualWaiter waiter, IReadOnlyList<IActorRef> replicas, ClientCounts counts, int seed)
    : UntypedActor, IWithTimers
{
    // Without a backoff, spare nodes among the contact points cost little time.
    private static readonly SessionSettings Settings = new() { RetryAfterMax = TimeSpan.Zero };

    private readonly Random _random = new(seed);
    private readonly Dictionary<int, PaxosSession> _sessions = []; // by caller

    private sealed record Completed(SimulatedOperation Operation, Task<ReadOnlyMemory<byte>> Outcome);

    private sealed record Repeat(SimulatedOperation Operation);

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case SimulatedOperation m:
                counts.Open["test"] = counts.Open.GetValueOrDefault("test") + 1;
                Send(m);
                break;
            case Repeat m: Send(m.Operation); break;
            case Completed { Outcome.Exception.InnerException: OverloadedException or SessionsForgottenException } m:
                Timers.StartSingleTimer(m.Operation, new Repeat(m.Operation), Settings.RetryAfter);
                break;
            case Completed m:
                counts.Open["test"]--;
                if (m.Outcome.IsCompletedSuccessfully) m.Operation.Done(m.Outcome.Result);
                else m.Operation.Lost();
                break;
            default: Unhandled(message); break;
        }
    }

    private void Send(SimulatedOperation operation)
    {
        var call = new ClientCall(operation.Bytes, operation.IsRead ? CallKind.Read : CallKind.Command);
        var self = Self;
        waiter.WhenCompleted(call.Task, () => self.Tell(new Completed(operation, call.Task), ActorRefs.NoSender));
        SessionOf(operation.Caller).Begin(call, CancellationToken.None);
    }

    private PaxosSession SessionOf(int caller) => _sessions.GetValueOrDefault(caller) ?? (_sessions[caller] =
        PaxosSession.Open(Context, new AnyReplica(replicas, caller % replicas.Count), Settings, $"session-{caller}", _random.NextInt64));

    // A test has not chosen a replica, so a read that one refuses goes to the next.
    private sealed class AnyReplica(IReadOnlyList<IActorRef> replicas, int first) : IContactPoints
    {
        private int _current = first;

        public IActorRef Current => replicas[_current];

        public bool AreSeveral => replicas.Count > 1;

        public bool RetriesRefusedReads => true;

        public void OnTimeout(IActorRef contact) => _current = (_current + 1) % replicas.Count;
    }
}
