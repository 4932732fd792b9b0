using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

// This part makes the calls through real sessions: a node's own, as a gateway or an embedded caller does, a remote one that fails over
// between all nodes, or a remote one that is pinned to one. It retries nothing itself. Calls have deadlines while faults last; afterwards
// a lost call violates liveness.
internal sealed partial class SimulatedClient
{
    private readonly List<Call> _calls = [];
    private PaxosSession? _remote;
    private PaxosSession? _pinned;
    private int _remoteSessions;
    private int? _route; // the index of the node whose session it uses; null for a remote session

    /// <param name="operation">The <see cref="Write"/> or <see cref="Read"/>.</param>
    /// <param name="sent">What the session got.</param>
    /// <param name="node">The process whose session it is; null for a remote one.</param>
    private sealed class Call(object operation, ClientCall sent, SimulatedProcess? node)
    {
        public object Operation => operation;

        public ClientCall Sent => sent;

        public SimulatedProcess? Node => node;

        public bool IsPinned { get; init; }

        public CancellationTokenSource Cancellation { get; } = new();
    }

    private sealed record Completed(Call Call);

    private sealed record Deadline(Call Call);

    private int PendingWrites => _calls.Count(call => call.Operation is Write);

    private int PendingReads => _calls.Count(call => call.Operation is Read);

    private int OwnNode => context.Group.Nodes[OwnReplica];

    private bool IsPinned => Settings.PinsClients && !Counts.Unpinned.Contains(OwnNode) && Observer.IsMember($"n{OwnNode}");

    private void AbandonRemoteSessions()
    {
        _remote?.Close();
        _pinned?.Close();
        _remote = _pinned = null;
        ChooseRoute();
    }

    /// <summary>Sends a write to the replica with this index, or to any if it is null.</summary>
    private void Send(Write write, int? replica)
    {
        var isLarge = write.Entry % 3 == 0; // it takes the lane of large commands
        Send(write, new ClientCall(write.Operation, CallKind.Command)
        {
            OrderKey = Settings.OrdersWithinLanes && isLarge ? "large" : OrderKeyOf(write),
            IsExpensive = isLarge,
            Epoch = write.Epoch,
            Timeout = StatedTimeout,
        }, replica);
    }

    // Most writes go to one entity, some to another, and some are independent.
    private static string? OrderKeyOf(Write write) => (write.Entry % 7) switch
    {
        0 => null,
        1 => "other",
        _ => "",
    };

    private void Send(Read read, int? replica) =>
        Send(read, new ClientCall(read.Query, CallKind.Read) { Timeout = StatedTimeout }, replica);

    // It is short, so that sessions shrink their windows and refuse queued calls, which must then never be executed (B2).
    private TimeSpan? StatedTimeout => Settings.IsCalm || !cluster.HasStandardRoles ? null : TimeSpan.FromSeconds(0.3);

    private void Send(object operation, ClientCall sent, int? replica)
    {
        if (!Settings.Sticky || (_route is not null && RunningNode(_route) is null)) ChooseRoute();
        var node = RunningNode(replica ?? _route);
        var call = new Call(operation, sent, node) { IsPinned = node is null && IsPinned };
        var self = Self;
        _calls.Add(call);
        // A node's waiter reports nothing after a crash.
        ((VirtualWaiter?)node?.Waiter ?? waiter).WhenCompleted(sent.Task, () => self.Tell(new Completed(call), ActorRefs.NoSender));
        var session = node?[context.Group.Name].Session
            ?? (call.IsPinned ? _pinned ??= OpenRemoteSession([OwnReplica]) : _remote ??= OpenRemoteSession(NearestReplicas()));
        if (operation is Write write && OrderKeyOf(write) is { } key) Observer.Order.Submitted(write.Entry, session, key, sent.Task);
        session.Begin(sent, call.Cancellation.Token);
        ScheduleDeadline(call);
    }

    private SimulatedProcess? RunningNode(int? index) =>
        index is { } at && cluster.Nodes[$"n{context.Group.Nodes[at]}"].Process is { } node && node.FindHeld(context.Group.Name) is not null
            ? node : null;

    private void ChooseRoute()
    {
        // A call within a node would not cross the network.
        if (Settings.Topology is not null || Settings.PinsClients) return;
        var index = Random.Next(context.Replicas.Count);
        _route = Random.Next(3) > 0 && Observer.IsMember($"n{context.Group.Nodes[index]}") ? index : null;
    }

    // Some limits are tiny, so that a few calls fill the window, are split into several requests, sent back and refused.
    private PaxosSession OpenRemoteSession(List<int> replicas)
    {
        var usual = new SessionSettings();
        var retryAfter = Settings.Topology?.ClientTimeout ?? usual.RetryAfter;
        var settings = usual with { RetryAfter = retryAfter, RetryAfterMax = 2 * retryAfter };
        if (!Settings.IsCalm)
            settings = settings with
            {
                InFlight = Random.Next(2) == 0 ? Random.Next(1, 3) : usual.InFlight,
                InFlightBytes = context.Seed % 2 == 0 ? 1 : usual.InFlightBytes,
                ResultBytes = context.Seed % 3 == 0 ? usual.ResultBytes : 1 << (2 * (_remoteSessions % 3)),
                RequestBytes = Random.Next(2) == 0 ? 1 : usual.RequestBytes,
                WaitingBytes = Random.Next(4) == 0 ? 16 : usual.WaitingBytes,
            };
        var actors = replicas.ConvertAll(index => context.Replicas[index]);
        IContactPoints contacts = Settings.Topology is null
            ? new FixedContactPoints(actors.ConvertAll<Func<IActorRef>>(actor => () => actor))
            : new NearestContactPoints(actors, returnAfter: 2 * settings.RetryAfterMax, Context.System.Scheduler);
        return PaxosSession.Open(Context, contacts, settings, $"session-{++_remoteSessions}", Random.NextInt64);
    }

    // Most callers of a node give up soon, or one that is cut off would take the load off all others.
    private void ScheduleDeadline(Call call)
    {
        var failsOver = call is { Node: null, IsPinned: false };
        var timeouts = failsOver ? 2 + (20 * Random.NextDouble()) : 0.5 + (8 * Math.Pow(Random.NextDouble(), 4));
        Timers.StartSingleTimer(call, new Deadline(call), timeouts * (Settings.Topology?.ClientTimeout ?? TimeSpan.FromSeconds(0.4)));
    }

    private void OnDeadline(Call call)
    {
        if (call.Node is { IsAlive: false })
        {
            Remove(call);
            GiveUp(call.Operation is Write write ? write.Lane : ((Read)call.Operation).Lane);
        }
        else if (MustComplete(call)) ScheduleDeadline(call);
        else
        {
            call.Cancellation.Cancel();
            ScheduleDeadline(call); // the node may crash before it reports that
        }
    }

    // A variant need not serve at every node. Calm settings do not rule out that a test cuts a node off.
    private bool MustComplete(Call call)
    {
        var mustEveryNodeServe = Counts.Stopped && cluster.HasStandardRoles;
        if (call.IsPinned) return IsPinned && (call.Operation is Write || mustEveryNodeServe);
        if (call.Node is { } node) return Observer.IsMember(node.Name) && mustEveryNodeServe;
        return Counts.Stopped || Settings.IsCalm;
    }

    private void Complete(Call call)
    {
        if (!_calls.Contains(call)) return;
        Remove(call);
        var (sent, outcome) = (call.Sent, call.Sent.Task);
        var responder = sent is { WentToSeveral: false, SentTo: { } replica } ? replica.Path.Address.System : "a replica";
        switch (call.Operation)
        {
            case Write write when outcome.IsCompletedSuccessfully:
                Observer.Results.OnResult((Command)sent.Message!, sent.Slot, outcome.Result.Length);
                OnWritten(write, outcome.Result, responder);
                break;
            case Read read when outcome.IsCompletedSuccessfully: OnRead(read, outcome.Result, sent.Epoch, responder); break;
            case Write write:
                GiveUp(write.Lane);
                CheckFailure(write, sent);
                break;
            case Read read: GiveUp(read.Lane); break;
        }
        if (outcome.IsCompletedSuccessfully) return;
        cluster.Faults.Count(outcome.Exception?.InnerException switch
        {
            null => "canceled-call",
            OverloadedException => "refused-call",
            _ => "failed-call",
        });
        if (outcome.Exception?.InnerException is not EpochOverException) ChooseRoute();
    }

    private void CheckFailure(Write write, ClientCall sent)
    {
        switch (sent.Task.Exception?.InnerException)
        {
            case null when !sent.WasSent: Observer.Epochs.NotExecuted(write.Entry, "canceled before it was sent"); break;
            case EpochOverException over: Observer.Epochs.Refused(Name, write.Entry, write.Epoch, over.Present); break;
            case { Message: ClientSession.ResultDiscarded } when !context.Group.Poison.Contains(write.Entry):
                Observer.Violated("R5", $"the result of entry {write.Entry:x} was discarded while {Name} was waiting for it");
                break;
            case null or OutcomeUnknownException: break;
            case var refusal: Observer.Epochs.NotExecuted(write.Entry, refusal.Message); break;
        }
    }

    private void Remove(Call call)
    {
        _calls.Remove(call);
        Timers.Cancel(call);
        ReportPending();
    }
}
