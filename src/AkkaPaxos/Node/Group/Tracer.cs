using System.Diagnostics;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>To the tracer: what was sent for these slots, both included? Answered with <see cref="Trace"/>.</summary>
internal sealed record GetTrace(long From, long To) : INodeMessage;

/// <summary>What a node's roles sent, by slot, and there by time: how a command came is told only once its slot is known.</summary>
internal sealed record Trace(IReadOnlyList<MessageSent> Messages) : INodeMessage;

/// <summary>
/// Keeps the messages that one group's roles on this node sent for the latest slots, from which sequence diagrams are drawn, and makes
/// spans for traced commands. Phase 1 has no slot, and is kept in the <see cref="ElectionTrace"/>.
/// </summary>
/// <remarks>
/// With a <see cref="TracingMailbox"/>, a message that names its slot is kept by its receiver's node instead. A standard role cannot report
/// it correctly then: an acceptor that replies to a relay assumes that it replies to the commander.
/// </remarks>
internal sealed class Tracer(PaxosSettings settings) : UntypedActor
{
    // A slot that is fought over for long would otherwise fill the memory.
    private const int MessagesPerSlot = 1000, MaxCommanders = 256, MaxRequests = 256;

    private readonly bool _seesArrivals = TracingMailbox.IsDefaultOf(Context.System);
    private readonly SortedDictionary<long, List<MessageSent>> _bySlot = [];
    private readonly OrderedDictionary<ActorPath, long> _slotOfCommander = []; // the latest ones of this node
    private readonly OrderedDictionary<CommandId, MessageSent> _requests = []; // the latest ones whose slot is unknown
    private readonly SlotlessTrace _slotless = new(settings.TraceSlots);

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(PartDone));
        Context.System.EventStream.Subscribe(Self, typeof(MessageSent));
        if (!_seesArrivals) return;
        Context.System.EventStream.Subscribe(Self, typeof(MessageArrived));
        Context.System.EventStream.Subscribe(Self, typeof(SlotDecided));
    }

    protected override void PostStop() => Context.System.EventStream.Unsubscribe(Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case PartDone done: MakeSpan(done); break;
            case MessageSent { Slot: > 0 } sent when sent.Group is null || sent.Group == settings.Group:
                if (!_seesArrivals || MessageSlots.Of(sent.Message) is []) Keep(sent.Slot, sent);
                break;
            case MessageArrived { Message: Request request } arrived: OnRequest(arrived, request); break;
            case MessageArrived arrived: OnArrived(arrived); break;
            case SlotDecided decided:
                if (decided.Group == settings.Group) OnDecided(decided);
                break;
            case GetTrace get:
                var wanted = _bySlot.Where(s => s.Key >= get.From && s.Key <= get.To).SelectMany(s => s.Value.OrderBy(m => m.At));
                // If the messages that decide a slot name it, the others of its time are the protocol's background traffic.
                var slotless = _slotless.Between(get.From, get.To)
                    .Where(sent => _bySlot.GetValueOrDefault(sent.Slot)?.Exists(named => MessageSlots.Replicates(named.Message)) != true);
                Sender.Tell(new Trace([.. wanted.Distinct<MessageSent>(ReferenceEqualityComparer.Instance), .. slotless]), Self);
                break;
            case MessageSent: break; // another group's, or about no slot, like a heartbeat
            default: Unhandled(message); break;
        }
    }

    // The standard replica traces its clients' requests itself. Those of a custom one get their slot when it reports the decision.
    private void OnRequest(MessageArrived arrived, Request request)
    {
        if (arrived.Receiver.Group != settings.Group || TracedRole.Of(arrived.Sender.Path) is not null) return;
        foreach (var command in request.Commands)
        {
            _requests.TryAdd(command.Id,
                new MessageSent(arrived.At, NodeId.None, "client", settings.NodeId, arrived.Receiver.Name, 0, new Request([command])));
            if (_requests.Count > MaxRequests) _requests.RemoveAt(0);
        }
    }

    private void OnDecided(SlotDecided decided)
    {
        _slotless.OnDecided(decided.Slot, decided.At);
        foreach (var command in CommandsIn(decided.Value))
            if (_requests.Remove(command.Id, out var request)) Keep(decided.Slot, request with { Slot = decided.Slot });
    }

    private static IReadOnlyList<Command> CommandsIn(Value value)
    {
        try
        {
            return value.Commands;
        }
        catch (FormatException)
        {
            return []; // a custom role may decide any bytes
        }
    }

    private void OnArrived(MessageArrived arrived)
    {
        var (sender, receiver) = (arrived.Sender.Path, arrived.Receiver);
        if (receiver.Group != settings.Group || TracedRole.Of(sender) is not { } role || NodeAt(sender.Address) is not { } from) return;
        var isWithinRole = from == settings.NodeId && role == receiver;
        if (isWithinRole) return;
        var slots = SlotsOf(arrived);
        var first = slots is [] ? 0 : slots[0];
        var sent = new MessageSent(arrived.At, from, role.Name, settings.NodeId, receiver.Name, first, arrived.Message);
        if (slots is []) _slotless.Add(sent);
        else if (from == settings.NodeId && role.Name == "commander") RememberCommander(sender, sent.Slot);
        foreach (var slot in slots) Keep(slot, sent);
    }

    // The paper's p2b names no slot, because its commander has only one.
    private IReadOnlyList<long> SlotsOf(MessageArrived arrived) => MessageSlots.Of(arrived.Message) is [_, ..] named ? named
        : _slotOfCommander.TryGetValue(arrived.Actor.Path, out var slot) ? [slot] : [];

    private void RememberCommander(ActorPath commander, long slot)
    {
        _slotOfCommander[commander] = slot;
        if (_slotOfCommander.Count > MaxCommanders) _slotOfCommander.RemoveAt(0);
    }

    private NodeId? NodeAt(Address address) => address.HasLocalScope
        ? settings.NodeId
        : settings.Membership.Members.FirstOrDefault(member => settings.AddressOf(member) == $"{address}")?.Id;

    private void Keep(long slot, MessageSent sent)
    {
        if (!_bySlot.TryGetValue(slot, out var list)) _bySlot.Add(slot, list = []);
        if (list.Count < MessagesPerSlot) list.Add(sent);
        if (_bySlot.Count > settings.TraceSlots) _bySlot.Remove(_bySlot.Keys.First());
    }

    private static void MakeSpan(PartDone done)
    {
        if (!ActivityContext.TryParse(done.Trace, null, isRemote: true, out var client)) return;
        using var span = Spans.Source.StartActivity(done.What, ActivityKind.Internal, client,
            [new("node", done.Node.Value), new("slot", done.Slot)], startTime: done.From);
        span?.SetEndTime(done.To.UtcDateTime);
    }
}
