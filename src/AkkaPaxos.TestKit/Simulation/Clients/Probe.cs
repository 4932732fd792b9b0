using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// The probe shows whether a cluster still decides, even if no client waits for an answer. It opens a session, which works with any
/// application.
/// </summary>
internal sealed class Probe(IReadOnlyList<IActorRef> replicas, ClientCounts counts, int seed) : UntypedActor, IWithTimers
{
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromMilliseconds(400);

    private readonly Random _random = new(seed);
    private long _token; // 0 while it does not wait for an answer

    internal sealed record Begin
    {
        public static readonly Begin Instance = new();
    }

    private sealed record Again
    {
        public static readonly Again Instance = new();
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Begin:
                _token = _random.NextInt64(1, long.MaxValue);
                Ask();
                break;
            case Again: Ask(); break;
            case Response m when m.Replies.Any(r => r.Client == 0 && r.Sequence == _token):
                _token = 0;
                counts.Open["probe"] = 0;
                Timers.CancelAll();
                break;
            case Response: break; // the answer to a repeated request
            default: Unhandled(message); break;
        }
    }

    private void Ask()
    {
        replicas[_random.Next(replicas.Count)].Tell(new Request([new Command(0, _token, 1, default)]), Self);
        Timers.StartSingleTimer(Again.Instance, Again.Instance, RetryTimeout);
    }
}
