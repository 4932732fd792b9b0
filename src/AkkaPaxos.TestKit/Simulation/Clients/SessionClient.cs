using Akka.Actor;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// Calls through real sessions: a node's own, as a gateway or an embedded caller does, or a remote one that fails over between all nodes.
/// It retries nothing itself. Its calls have deadlines while faults last; afterwards a session that loses one violates liveness.
/// </summary>
internal sealed class SessionClient(ClientContext context, MemberCluster cluster, VirtualWaiter waiter) : SimulatedClient(context)
{
    private readonly List<Call> _calls = [];
    private PaxosSession? _remote;
    private int _remoteSessions;
    private int? _route; // the index of the node whose session it uses; null for the remote session

    /// <param name="operation">The <see cref="SimulatedClient.Write"/> or <see cref="SimulatedClient.Read"/>.</param>
    /// <param name="sent">What the session got.</param>
    /// <param name="node">The process whose session it is; null for the remote one.</param>
    private sealed class Call(object operation, ClientCall sent, SimulatedProcess? node)
    {
        public object Operation => operation;

        public ClientCall Sent => sent;

        public SimulatedProcess? Node => node;

        public CancellationTokenSource Cancellation { get; } = new();
    }

    private sealed record Completed(Call Call);

    private sealed record Deadline(Call Call);

    protected override int PendingWrites => _calls.Count(call => call.Operation is Write);

    protected override int PendingReads => _calls.Count(call => call.Operation is Read);

    protected override void PreStart()
    {
        base.PreStart();
        ChooseRoute();
        BeginNext();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Completed m: Complete(m.Call); break;
            case Deadline m: OnDeadline(m.Call); break;
            case Reconnect:
                _remote?.Close();
                _remote = null;
                ChooseRoute();
                break;
            default: base.OnReceive(message); break;
        }
    }

    protected override void Send(Write write, int? replica)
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

    protected override void Send(Read read, int? replica) =>
        Send(read, new ClientCall(read.Query, CallKind.Read) { Timeout = StatedTimeout }, replica);

    // It is short, so that sessions shrink their windows and refuse queued calls, which must then never be executed (B2).
    private TimeSpan? StatedTimeout => Settings.IsCalm || !cluster.HasStandardRoles ? null : TimeSpan.FromSeconds(0.3);

    private void Send(object operation, ClientCall sent, int? replica)
    {
        if (!Settings.Sticky || Settings.PinsClients) ChooseRoute();
        var node = RunningNode(replica ?? _route);
        var call = new Call(operation, sent, node);
        var self = Self;
        _calls.Add(call);
        // A node's waiter reports nothing after a crash.
        ((VirtualWaiter?)node?.Waiter ?? waiter).WhenCompleted(sent.Task, () => self.Tell(new Completed(call), ActorRefs.NoSender));
        var session = node?[Client.Group.Name].Session ?? (_remote ??= OpenRemoteSession());
        if (operation is Write write && OrderKeyOf(write) is { } key) Observer.Order.Submitted(write.Entry, session, key, sent.Task);
        session.Begin(sent, call.Cancellation.Token);
        ScheduleDeadline(call);
    }

    private SimulatedProcess? RunningNode(int? index) =>
        index is { } at && cluster.Nodes[$"n{Client.Group.Nodes[at]}"].Process is { } node && node.FindHeld(Client.Group.Name) is not null
            ? node : null;

    private void ChooseRoute()
    {
        if (Settings.Topology is not null) _route = null; // a call within a node would not cross the network
        else if (Settings.PinsClients) _route = Counts.Unpinned.Contains(Client.Group.Nodes[OwnReplica]) ? null : OwnReplica;
        else
        {
            var index = Random.Next(Client.Replicas.Count);
            _route = Random.Next(3) > 0 && Observer.IsMember($"n{Client.Group.Nodes[index]}") ? index : null;
        }
    }

    // Some limits are tiny, so that a few calls fill the window, are split into several requests, and are refused.
    private PaxosSession OpenRemoteSession()
    {
        var usual = new SessionSettings();
        var retryAfter = Settings.Topology?.ClientTimeout ?? usual.RetryAfter;
        var settings = usual with { RetryAfter = retryAfter, RetryAfterMax = 2 * retryAfter };
        if (!Settings.IsCalm)
            settings = settings with
            {
                InFlight = Random.Next(2) == 0 ? Random.Next(1, 3) : usual.InFlight,
                InFlightBytes = Client.Seed % 2 == 0 ? 1 : usual.InFlightBytes,
                RequestBytes = Random.Next(2) == 0 ? 1 : usual.RequestBytes,
                WaitingBytes = Random.Next(4) == 0 ? 16 : usual.WaitingBytes,
            };
        var contacts = new FixedContactPoints(NearestReplicas().ConvertAll<Func<IActorRef>>(index => () => Client.Replicas[index]));
        return PaxosSession.Open(Context, contacts, settings, $"session-{++_remoteSessions}", Random.NextInt64);
    }

    // Most callers of a node give up soon, or one that is cut off would take the load off all others.
    private void ScheduleDeadline(Call call)
    {
        var timeouts = call.Node is null ? 2 + (20 * Random.NextDouble()) : 0.5 + (8 * Math.Pow(Random.NextDouble(), 4));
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

    // A variant need not serve at every node.
    private bool MustComplete(Call call)
    {
        var hasNoDeadline = Counts.Stopped || Settings.IsCalm;
        if (call.Node is not { } node) return hasNoDeadline;
        if (!Observer.IsMember(node.Name)) return false;
        var isPinned = Settings.PinsClients && call.Operation is Write && node.Id.Value == Client.Group.Nodes[OwnReplica]
            && !Counts.Unpinned.Contains(node.Id.Value);
        return isPinned || (hasNoDeadline && cluster.HasStandardRoles);
    }

    private void Complete(Call call)
    {
        if (!_calls.Contains(call)) return;
        Remove(call);
        var (sent, outcome) = (call.Sent, call.Sent.Task);
        var responder = sent is { WentToSeveral: false, SentTo: { } replica } ? replica.Path.Address.System : "a replica";
        switch (call.Operation)
        {
            case Write write when outcome.IsCompletedSuccessfully: OnWritten(write, outcome.Result, responder); break;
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
            case { Message: ClientSession.ResultDiscarded } when !Client.Group.Poison.Contains(write.Entry):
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
