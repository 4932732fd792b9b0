using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The commands that a replica sees through until they are executed. Each one waits in a queue (PMMC figure 1: requests), was passed on to
/// the leader's replica, or stands in one of the replica's <see cref="Proposals"/>.
/// </summary>
/// <remarks>Time is counted in the replica's ticks, one per resend interval: a group with pending commands is never idle.</remarks>
/// <param name="settings">The protocol's settings.</param>
/// <param name="memory">The group's share of the node's memory for requests.</param>
internal sealed class Requests(ProtocolSettings settings, SharedBytes.Share memory)
{
    private const int BytesPerTimeout = 1 << 20; // each MiB of pending commands adds one forward timeout

    private readonly Dictionary<CommandId, PendingCommand> _byId = [];
    private readonly Queue<(PendingCommand Command, long Since)> _passed = new();
    private long _bytes; // of the operations in _byId
    private long _arrived; // how many commands have come
    private long _tick = 1;

    /// <summary>Commands for whichever node leads.</summary>
    public CommandQueue ForLeader { get; } = new(settings.BatchCommands, settings.BatchBytes);

    /// <summary>Commands of which the leader made nothing in time: the replica proposes them to every leader.</summary>
    public CommandQueue ForAllLeaders { get; } = new(settings.BatchCommands, settings.BatchBytes);

    /// <summary>How many commands wait to be proposed or passed on.</summary>
    public int Queued => ForLeader.Count + ForAllLeaders.Count;

    /// <summary>Whether any command is queued, passed on or proposed, and not yet executed.</summary>
    public bool HasPending => _byId.Count > 0;

    /// <summary>The commands that wait, in the order of their turns.</summary>
    public IEnumerable<Command> Waiting => ForAllLeaders.Commands.Concat(ForLeader.Commands);

    /// <summary>Takes a command that is neither executed nor refused. One that it has already is answered to whoever asked last.</summary>
    /// <param name="command">The command.</param>
    /// <param name="client">Whom to answer; null where another replica passed the command on and answers.</param>
    /// <param name="arrivedAt">When it came, for a trace.</param>
    public void Add(Command command, IActorRef? client, DateTimeOffset arrivedAt)
    {
        if (_byId.TryGetValue(command.Id, out var known)) known.Client = client ?? known.Client;
        else if (_bytes + command.Operation.Length <= settings.PendingBytes && memory.HasRoom) // otherwise the client sends it again
        {
            var pending = new PendingCommand(command, client, ++_arrived) { ArrivedAt = arrivedAt, Since = _tick };
            _byId.Add(command.Id, pending);
            _bytes += command.Operation.Length;
            memory.Set(_bytes);
            ForLeader.Add(pending);
        }
    }

    /// <summary>Takes a batch to be proposed for a slot.</summary>
    public List<PendingCommand> TakeToPropose(CommandQueue queue, long slot)
    {
        var batch = queue.TakeBatch();
        foreach (var pending in batch)
        {
            pending.Stage = CommandStage.Proposed;
            pending.Slot = slot;
        }
        return batch;
    }

    /// <summary>Queues the commands again whose slots the replica has skipped, and so will never execute.</summary>
    public void RequeueProposedBelow(long slotOut) => ProposeAgain(InOrder().Where(pending => pending.Slot < slotOut));

    /// <summary>The slot of these commands was decided as something else: they are proposed again, before others.</summary>
    public void ProposeAgain(IEnumerable<PendingCommand> commands)
    {
        foreach (var pending in commands.Where(p => p.Stage == CommandStage.Proposed)) Enqueue(pending, ForLeader.AddFirst);
    }

    /// <summary>Takes a batch to be passed on, which may be empty.</summary>
    /// <remarks>
    /// A command that another replica passed on is dropped: that replica finds the leader itself, and commands passed on twice might
    /// circle.
    /// </remarks>
    /// <param name="to">The node that leads.</param>
    /// <param name="now">The time, for a trace.</param>
    public List<PendingCommand> TakeToPassOn(NodeId to, DateTimeOffset now)
    {
        // Executed commands leave here too, or they would stay until the next tick, and outlive collections of the young heap.
        TrimPassed();
        var batch = ForLeader.TakeBatch();
        foreach (var pending in batch)
        {
            if (pending.Client is null)
            {
                pending.Stage = CommandStage.Done;
                Remove(pending.Command.Id);
                continue;
            }
            (pending.Stage, pending.Since, pending.PassedTo, pending.PassedAt) = (CommandStage.Passed, _tick, to, now);
            _passed.Enqueue((pending, _tick));
        }
        batch.RemoveAll(p => p.Client is null);
        return batch;
    }

    /// <summary>
    /// Another node leads: commands that were passed on may be lost with the leader before, and all that waited for a leader has one.
    /// </summary>
    public void AnotherLeads()
    {
        while (_passed.TryDequeue(out var passed))
            if (IsStillPassed(passed)) Enqueue(passed.Command, ForLeader.AddFirst);
        while (ForAllLeaders.Peek() is not null) Enqueue(ForAllLeaders.Take(), ForLeader.AddFirst);
    }

    /// <summary>A command is executed, or known to be.</summary>
    /// <returns>Null where the replica does not see it through.</returns>
    public PendingCommand? Executed(Command command)
    {
        if (Remove(command.Id) is not { } pending) return null;
        // A command in a queue leaves it. One in a proposal stays there, and is not proposed again.
        if (pending.Stage == CommandStage.Queued) pending.Queue!.Drop(pending);
        else pending.Stage = CommandStage.Done;
        return pending;
    }

    /// <summary>Drops the commands that another replica has answered, as later commands of their clients show (B1).</summary>
    public void DropAnswered()
    {
        foreach (var ofClient in _byId.Values.Select(p => p.Command).Where(c => c.Client > 0).ToLookup(c => c.Client))
        {
            var oldest = ofClient.Max(command => command.Oldest);
            foreach (var command in ofClient.Where(command => command.Sequence < oldest)) Executed(command);
        }
        TrimPassed();
    }

    private void TrimPassed()
    {
        while (_passed.TryPeek(out var passed) && !IsStillPassed(passed)) _passed.Dequeue();
    }

    private PendingCommand? Remove(CommandId id)
    {
        if (!_byId.Remove(id, out var pending)) return null;
        _bytes -= pending.Command.Operation.Length;
        memory.Set(_bytes);
        return pending;
    }

    /// <summary>All commands, in the order in which they arrived.</summary>
    public List<PendingCommand> InOrder() => [.. _byId.Values.OrderBy(p => p.Number)];

    /// <summary>
    /// A tick has passed. The replica gives up on the leader where nothing came of what it passed on, and where no node leads.
    /// </summary>
    /// <param name="leadership">Which node leads.</param>
    /// <param name="congestion">See <see cref="MemoryBudget.Congestion"/>.</param>
    public void Tick(Leadership leadership, long congestion)
    {
        _tick++;
        // Many bytes take long to arrive, and sending them once more would make it longer.
        var timeoutTicks = settings.ForwardTicks * Math.Max(1 + (_bytes / BytesPerTimeout), congestion);
        while (_passed.TryPeek(out var passed) && (!IsStillPassed(passed) || _tick - passed.Since >= timeoutTicks))
        {
            _passed.Dequeue();
            // Where the leader is reached by way of another node, a proposal to every leader would not reach the one that leads.
            if (IsStillPassed(passed)) Enqueue(passed.Command, leadership.IsRelayed ? ForLeader.AddFirst : ForAllLeaders.Add);
        }
        while (!leadership.IsLed && ForLeader.Peek() is { } waiting && _tick - waiting.Since >= timeoutTicks)
            Enqueue(ForLeader.Take(), ForAllLeaders.Add);
    }

    private static bool IsStillPassed((PendingCommand Command, long Since) passed) =>
        passed.Command.Stage == CommandStage.Passed && passed.Command.Since == passed.Since;

    private void Enqueue(PendingCommand pending, Action<PendingCommand> add)
    {
        pending.Since = _tick;
        add(pending);
    }
}

/// <summary>Where a command stands that a replica sees through.</summary>
internal enum CommandStage
{
    /// <summary>It waits in a <see cref="CommandQueue"/>.</summary>
    Queued,

    /// <summary>It was passed on to the leader's replica.</summary>
    Passed,

    /// <summary>It is in a proposal of this replica.</summary>
    Proposed,

    /// <summary>It is executed, or dropped.</summary>
    Done,
}

/// <summary>A command that a replica sees through.</summary>
/// <param name="command">The command.</param>
/// <param name="client">Whom to answer.</param>
/// <param name="number">How many commands had come with it: the order of arrival.</param>
internal sealed class PendingCommand(Command command, IActorRef? client, long number)
{
    public Command Command { get; } = command;

    /// <summary>The client that asked last; null where another replica passed the command on and answers.</summary>
    public IActorRef? Client { get; set; } = client;

    public long Number { get; } = number;

    public CommandStage Stage { get; set; }

    /// <summary>The replica's tick at which the command entered its stage.</summary>
    public long Since { get; set; }

    /// <summary>The slot for which it was last proposed.</summary>
    public long Slot { get; set; }

    /// <summary>The queue in which it waits, or last waited.</summary>
    public CommandQueue? Queue { get; set; }

    /// <summary>When it came; set only where tracing is on.</summary>
    public DateTimeOffset ArrivedAt { get; set; }

    /// <summary>The node to which it was passed on; <see cref="NodeId.None"/> where it was not.</summary>
    public NodeId PassedTo { get; set; }

    /// <summary>When it was passed on; set only where tracing is on.</summary>
    public DateTimeOffset PassedAt { get; set; }
}

/// <summary>
/// Commands that wait to be proposed or passed on, batch by batch. A command that is executed meanwhile stays in the queue, which skips it
/// when its turn comes.
/// </summary>
internal sealed class CommandQueue(int batchCommands, long batchBytes)
{
    private readonly Queue<PendingCommand> _again = new(); // commands that come before the others, such as those that lost their slot
    private readonly Queue<PendingCommand> _queue = new();

    public int Count { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>Bytes of the batch that would be taken next, or somewhat more.</summary>
    public long NextBytes => Math.Min(Bytes, Math.Max(batchBytes, Peek()?.Command.Operation.Length ?? 0));

    /// <summary>The commands that wait, in the order of their turns.</summary>
    public IEnumerable<Command> Commands =>
        _again.Concat(_queue).Where(p => p.Stage == CommandStage.Queued && p.Queue == this).Select(p => p.Command);

    /// <summary>Whether what waits fills a batch.</summary>
    public bool IsFull => Count >= batchCommands || Bytes >= batchBytes;

    public void Add(PendingCommand pending) => Add(pending, _queue);

    /// <summary>Puts a command before all that were added, and after those that were put there before.</summary>
    public void AddFirst(PendingCommand pending) => Add(pending, _again);

    private void Add(PendingCommand pending, Queue<PendingCommand> queue)
    {
        (pending.Stage, pending.Queue) = (CommandStage.Queued, this);
        queue.Enqueue(pending);
        Count++;
        Bytes += pending.Command.Operation.Length;
    }

    /// <summary>A command that waits here is done.</summary>
    public void Drop(PendingCommand pending)
    {
        pending.Stage = CommandStage.Done;
        Count--;
        Bytes -= pending.Command.Operation.Length;
        _ = Peek(); // frees the done commands at the head
    }

    /// <summary>Takes a batch: as many commands as fill it, and at least one where any waits.</summary>
    public List<PendingCommand> TakeBatch()
    {
        var batch = new List<PendingCommand>(Math.Min(Count, batchCommands));
        var bytes = 0L;
        while (batch.Count < batchCommands
            && Peek() is { } next && (batch.Count == 0 || bytes + next.Command.Operation.Length <= batchBytes))
        {
            bytes += next.Command.Operation.Length;
            batch.Add(Take());
        }
        return batch;
    }

    /// <summary>The commands of the batch that would be taken next.</summary>
    public List<Command> First()
    {
        var (first, bytes) = (new List<Command>(), 0L);
        foreach (var command in Commands)
        {
            bytes += command.Operation.Length;
            if (first.Count > 0 && (first.Count == batchCommands || bytes > batchBytes)) break;
            first.Add(command);
        }
        return first;
    }

    /// <summary>The command whose turn is next; null where none waits.</summary>
    public PendingCommand? Peek()
    {
        while (_again.TryPeek(out var next) || _queue.TryPeek(out next))
        {
            if (next.Stage == CommandStage.Queued) return next;
            if (!_again.TryDequeue(out _)) _queue.Dequeue();
        }
        return null;
    }

    /// <summary>Takes the command that <see cref="Peek"/> returned.</summary>
    public PendingCommand Take()
    {
        if (!_again.TryDequeue(out var next)) next = _queue.Dequeue();
        Count--;
        Bytes -= next.Command.Operation.Length;
        return next;
    }
}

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
/// <param name="leadership">Which node leads.</param>
internal sealed class Proposals(RoleContext context, RoleLink link, Leadership leadership)
{
    // Only the lowest proposals are sent again. Others cannot be executed before them, and all at once would flood leaders that come back.
    private const int Resent = 8;

    private readonly SortedDictionary<long, Proposal> _bySlot = [];
    private long _tick;

    public int Count => _bySlot.Count;

    /// <summary>Bytes of the proposed values.</summary>
    public long Bytes { get; private set; }

    /// <summary>The proposed values, by slot.</summary>
    public IEnumerable<KeyValuePair<long, Value>> Values => _bySlot.Select(p => KeyValuePair.Create(p.Key, p.Value.Value));

    public bool Contains(long slot) => _bySlot.ContainsKey(slot);

    /// <summary>Proposes a value for a slot: to the leader beside the replica if that one leads, and else to all.</summary>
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
        foreach (var leader in leadership.IsHere ? [context.Self] : context.Membership.Leaders(slot))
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
