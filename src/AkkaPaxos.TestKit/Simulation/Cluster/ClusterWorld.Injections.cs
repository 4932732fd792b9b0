using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Simulation;

// This part reports the roles' events to the run's coverage, and executes the injections that they trigger.
internal abstract partial class ClusterWorld
{
    // Rounding must not take a clock beyond the bound that the roles assume.
    private const double MaxSkew = 0.999;

    private readonly List<FaultInjection> _armed;
    private readonly List<(FaultStep Step, List<string> Nodes, TimeSpan Until)> _filters = [];
    private readonly List<(string Prefix, TimeSpan Until)> _paused = []; // by actor path
    private readonly List<(SimulatedNode Node, TimeSpan Until)> _stalls = []; // pauses and hung disks

    /// <summary>The injections that were triggered, with the node and time of each event.</summary>
    public List<(FaultInjection Injection, string Node, TimeSpan At)> Triggered { get; } = [];

    private bool IsObserving => _armed.Count > 0 || Settings.Coverage is not null;

    /// <summary>An injected fault begins or ends.</summary>
    protected virtual void OnInjected()
    {
    }

    public override void OnTimerSet(ICanTell? receiver, object? message, TimeSpan delay)
    {
        if (Settings.Coverage is { } coverage && receiver is LocalActorRef { Cell: var cell }
            && RoleEvent.OfMessage(cell, message!) is { } timer) coverage.Timers[timer] = delay;
    }

    private void ObserveMailbox(SimulatedNode node, ActorCell cell, Envelope envelope)
    {
        if (!IsObserving) return;
        if (envelope.Message is WriteMessages batch)
            foreach (var write in RoleEvent.OfBatch(batch)) Observe(write, node, null);
        if (RoleEvent.OfMessage(cell, envelope.Message) is not { } happened) return;
        Settings.Coverage?.AddState(cell, happened.Type);
        Observe(happened, node, envelope.Sender?.Path.Address.System);
    }

    private void Observe(RoleEvent happened, SimulatedNode node, string? peer)
    {
        Settings.Coverage?.Add(happened, node, Now);
        for (var i = 0; i < _armed.Count; i++)
        {
            var injection = _armed[i];
            if (injection.From > Now || injection.Trigger != happened.Type) continue;
            _armed.RemoveAt(i--);
            Trigger(injection, node.Name == ClientNode ? Node(peer!) : node, peer);
        }
    }

    private void Trigger(FaultInjection injection, SimulatedNode self, string? peer)
    {
        Triggered.Add((injection, self.Name, Now));
        var order = Members.OrderBy(node => node == self ? -1 : node.Name == peer ? 1
            : new SeededChance(Seed, node.Name, injection.From.Ticks).NextDouble()).ToList();
        var minority = Math.Max(1, (order.Count - 1) / 2);
        foreach (var step in injection.Steps.Where(step => Faults.Has(step.Kind)))
        {
            List<SimulatedNode> nodes = step.Target == FaultTarget.Link ? [self, order[^1]] : [.. order.Take(step.Target switch
            {
                FaultTarget.Self => ..1,
                FaultTarget.Peer => ^1..,
                FaultTarget.Others => 1..,
                FaultTarget.Minority => ..minority,
                FaultTarget.Majority => minority..,
                _ => ..,
            })];
            // An actor may be running, so only faults that touch no actor can affect the triggering event itself.
            if (step is { After.Ticks: 0, Action: not (FaultAction.Crash or FaultAction.Restart or FaultAction.Elect or FaultAction.Skew) })
                Inject(step, nodes);
            else Faults.After(step.After, () => Inject(step, nodes));
        }
    }

    private void Inject(FaultStep step, List<SimulatedNode> nodes)
    {
        if (Settings.Injections.Count == 0) return; // the faults have ended
        Faults.Count(step.Kind);
        if (step.Action is FaultAction.Drop or FaultAction.Delay or FaultAction.Duplicate)
            _filters.Add((step, nodes.ConvertAll(node => node.Name), Now + step.For));
        else if (step.Action == FaultAction.Skew)
            Members.ForEach(node => node.SetTimerRate(1 + (Settings.ClockDrift * (nodes.Contains(node) ? MaxSkew : -MaxSkew))));
        else
            foreach (var node in nodes.Where(node => node.Current is not null)) Inject(step, node);
        Faults.After(TimeSpan.Zero, OnInjected);
        if (step.For > TimeSpan.Zero) Faults.After(step.For, OnInjected);
    }

    private void Inject(FaultStep step, SimulatedNode node)
    {
        if (step.Action is FaultAction.Pause or FaultAction.Hang)
        {
            _stalls.Add((node, Now + step.For));
            if (HasJustFailed(node)) NoteFailedWrite(node);
        }
        switch (step.Action)
        {
            case FaultAction.Crash:
                Crash(node.Name);
                RestartAfter(node, step.For);
                break;
            case FaultAction.Restart:
                foreach (var (role, _) in MultiPaxosNode.Classes(Settings.Roles).Where(role => (step.Only ?? role.Name) == role.Name))
                    TryCrashRole(node, role);
                break;
            case FaultAction.Pause: _paused.Add(($"{node.Name}/user/paxos/{SimulatedGroup.First}/{step.Only}", Now + step.For)); break;
            case FaultAction.Hang: Stall(HungDisk, SimulatedGroup.First, node, step.For); break;
            case FaultAction.Fail: _failingUntil[node.Name] = Now + step.For; break;
            case FaultAction.Jump:
                node.ClockOffset += step.By;
                Faults.After(step.For, () => node.ClockOffset -= step.By);
                break;
            case FaultAction.Elect when Settings.Roles.GetValueOrDefault("leader")?.IsAssignableTo(typeof(Leader)) != false:
                Tell(node.Name, "leader", Lead.InsteadOfAnybody);
                break;
        }
    }

    /// <summary>Applies the injected faults to a message.</summary>
    /// <returns>Whether it is dropped, its extra delay, and that of a copy if there is one.</returns>
    private (bool IsDropped, TimeSpan Delay, TimeSpan? Copy) Filter(Frame frame)
    {
        if (IsObserving) Observe(RoleEvent.Of(EventKind.Send, frame.Message), frame.From, frame.To);
        (bool IsDropped, TimeSpan Delay, TimeSpan? Copy) fate = default;
        foreach (var (step, nodes, until) in _filters)
        {
            if (Now > until || !Matches(step, nodes, frame)) continue;
            Settings.Coverage?.Faulted.Add((step.Action == FaultAction.Drop ? "drop" : step.Kind, frame.Message.GetType().Name));
            var delay = step.By > TimeSpan.Zero ? step.By : until - Now;
            if (step.Action == FaultAction.Drop) fate.IsDropped = true;
            else if (step.Action == FaultAction.Delay) fate.Delay = delay;
            else fate.Copy = delay;
        }
        return fate;
    }

    private static bool Matches(FaultStep step, List<string> nodes, Frame frame)
    {
        if (step.Only is { } type ? frame.Message.GetType().Name != type : frame.From.Name == ClientNode || frame.To == ClientNode)
            return false;
        var (hasSender, hasReceiver) = (nodes.Contains(frame.From.Name), nodes.Contains(frame.To));
        var (crosses, isOut) = step.Target == FaultTarget.Link
            ? (hasSender && hasReceiver, frame.From.Name == nodes[0]) : (hasSender != hasReceiver, hasSender);
        return step.Target == FaultTarget.All || (crosses && step.Way != (isOut ? FaultDirection.In : FaultDirection.Out));
    }

    private TimeSpan? PauseOf(string path)
    {
        foreach (var (prefix, until) in _paused)
            if (until > Now && path.StartsWith(prefix, StringComparison.Ordinal)) return until - Now;
        return null;
    }

    private void EndInjections()
    {
        _armed.Clear();
        _filters.Clear();
        _paused.Clear();
    }
}
