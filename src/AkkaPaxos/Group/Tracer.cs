using System.Diagnostics;
using Akka.Actor;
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
internal sealed class Tracer : UntypedActor
{
    // A slot that is fought over for long would otherwise fill the memory.
    private const int MessagesPerSlot = 1000;

    private readonly string _group;
    private readonly int _slots;
    private readonly SortedDictionary<long, List<MessageSent>> _bySlot = [];

    public Tracer(string group, int slots) => (_group, _slots) = (group, slots);

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(PartDone));
        Context.System.EventStream.Subscribe(Self, typeof(MessageSent));
    }

    protected override void PostStop() => Context.System.EventStream.Unsubscribe(Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case PartDone done: MakeSpan(done); break;
            case MessageSent { Slot: > 0 } sent when sent.Group is null || sent.Group == _group:
                if (!_bySlot.TryGetValue(sent.Slot, out var list)) _bySlot.Add(sent.Slot, list = []);
                if (list.Count < MessagesPerSlot) list.Add(sent);
                if (_bySlot.Count > _slots) _bySlot.Remove(_bySlot.Keys.First());
                break;
            case GetTrace get:
                var wanted = _bySlot.Where(s => s.Key >= get.From && s.Key <= get.To);
                Sender.Tell(new Trace([.. wanted.SelectMany(s => s.Value.OrderBy(m => m.At))]), Self);
                break;
            case MessageSent: break; // another group's, or about no slot, like a heartbeat
            default: Unhandled(message); break;
        }
    }

    private static void MakeSpan(PartDone done)
    {
        if (!ActivityContext.TryParse(done.Trace, null, isRemote: true, out var client)) return;
        using var span = Spans.Source.StartActivity(done.What, ActivityKind.Internal, client,
            [new("node", done.Node.Value), new("slot", done.Slot)], startTime: done.From);
        span?.SetEndTime(done.To.UtcDateTime);
    }
}
