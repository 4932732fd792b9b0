using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>What a replica has proposed for a slot.</summary>
/// <param name="Value">The value.</param>
/// <param name="Commands">The value's commands; none for a no-op or a configuration.</param>
internal sealed record Proposal(Value Value, IReadOnlyList<PendingCommand> Commands)
{
    /// <summary>The replica's tick at which it was last sent.</summary>
    public long SentAt { get; set; }
}

/// <summary>PMMC's proposals: what a replica has proposed for slots that are not decided, as far as it knows.</summary>
/// <param name="context">What the replica was given.</param>
/// <param name="link">How it sends.</param>
/// <param name="leadersOf">The leaders that get the proposal for a slot.</param>
internal sealed class Proposals(RoleContext context, RoleLink link, Func<long, IReadOnlyList<NodeId>> leadersOf)
{
    // Only the lowest proposals are sent again. Others cannot be executed before them, and all at once would flood leaders that come back.
    private const int Resent = 8;
    private const int SharedOperationBytes = 2 << 10; // smaller commands are not worth decoding again

    private readonly SortedDictionary<long, Proposal> _bySlot = [];
    private long _tick;

    public int Count => _bySlot.Count;

    /// <summary>Bytes of the proposed values.</summary>
    public long Bytes { get; private set; }

    /// <summary>The proposed values, by slot.</summary>
    public IEnumerable<KeyValuePair<long, Value>> Values => _bySlot.Select(p => KeyValuePair.Create(p.Key, p.Value.Value));

    public bool Contains(long slot) => _bySlot.ContainsKey(slot);

    /// <summary>Proposes a batch, which starts with the records that its commands need, if the log lacks them and may have them.</summary>
    public void ProposeBatch(long slot, List<PendingCommand> batch, DecisionLog log)
    {
        var commands = batch.ConvertAll(pending => pending.Command);
        if (!log.State.SendsBack && commands.Exists(command => command.ResultLimit > 0)) commands.Insert(0, ControlRecord.SendBack);
        if (!log.State.KeepsOrder && commands.Exists(command => command.After is not null) && context.Membership.UsesStamps)
            commands.Insert(0, ControlRecord.Order);
        var value = Value.Batch(commands);
        // The value has a copy of each operation, and the memory budget counts only one.
        if (value.Encoded.Length / batch.Count > SharedOperationBytes)
            foreach (var (pending, inValue) in batch.Zip(value.Commands.TakeLast(batch.Count))) pending.Command = inValue;
        Propose(slot, value, batch);
    }

    /// <summary>Proposes a value for a slot.</summary>
    public void Propose(long slot, Value value, IReadOnlyList<PendingCommand> commands)
    {
        var proposal = new Proposal(value, commands);
        _bySlot.Add(slot, proposal);
        Bytes += proposal.Value.Encoded.Length;
        Send(slot, proposal);
    }

    private void Send(long slot, Proposal proposal)
    {
        proposal.SentAt = _tick;
        foreach (var leader in leadersOf(slot))
            link.Tell(leader, "leader", context.Peers.Leader(leader), new Propose(slot, proposal.Value), slot);
    }

    /// <summary>Sends the lowest proposals again, as another node leads.</summary>
    public void SendAgain()
    {
        foreach (var (slot, proposal) in _bySlot.Take(Resent)) Send(slot, proposal);
    }

    /// <summary>A tick has passed: sends those of the lowest proposals again that have waited for so many ticks.</summary>
    public void Tick(long patience)
    {
        _tick++;
        if (_bySlot.Count == 0) return;
        foreach (var (slot, proposal) in _bySlot.Take(Resent).Where(p => _tick - p.Value.SentAt >= patience)) Send(slot, proposal);
    }

    public Proposal? Remove(long slot)
    {
        if (!_bySlot.Remove(slot, out var proposal)) return null;
        Bytes -= proposal.Value.Encoded.Length;
        return proposal;
    }

    public List<Proposal> RemoveAll() => RemoveBelow(long.MaxValue);

    /// <summary>Removes the proposals for the slots below one.</summary>
    public List<Proposal> RemoveBelow(long slot) => [.. _bySlot.Keys.TakeWhile(s => s < slot).ToList().Select(s => Remove(s)!)];
}
