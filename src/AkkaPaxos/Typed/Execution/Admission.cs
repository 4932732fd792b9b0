using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>The messages from this group to one other, or its effects of one type.</summary>
/// <param name="Name">The receiver's class, or the effect.</param>
/// <param name="Group">The receiver's group; null for effects.</param>
/// <param name="Count">The number of pending items.</param>
/// <param name="Bytes">Their size.</param>
/// <param name="WaitDepth">See <see cref="Admission"/>.</param>
internal readonly record struct Backlog(string Name, int? Group, long Count, long Bytes, int WaitDepth = 0)
{
    public override string ToString() => $"{(Group is null ? "effects" : "messages to")} {Name}".TrimEnd();
}

/// <summary>Decides whether the backlogs have room for what one command adds.</summary>
/// <remarks>
/// <para>
/// Invariant (X2): a full backlog refuses callers, and makes accepted work wait, but fails nothing. A backlog is judged as it was before
/// the command, so even the largest command runs once it has drained.
/// </para>
/// <para>
/// Waiting can form a cycle, which the depths find. A backlog's depth is 0 unless its first message waits for another backlog, and then
/// one more than that one's. In a cycle the depths grow without end, so a backlog at <see cref="MaxWaitDepth"/> admits accepted work.
/// </para>
/// </remarks>
/// <param name="limits">The group's limits.</param>
/// <param name="origin">The case of the command; null in an upgrade step, which cannot wait.</param>
/// <param name="hops">The length of the chain of messages that led to it.</param>
/// <param name="keepsWork">False before revision 2, whose rules must be reproduced.</param>
internal sealed class Admission(OutboxLimits limits, OperationCase? origin, int hops, bool keepsWork)
{
    public const int MaxWaitDepth = 8;

    private const int LongChain = 10;
    private const int MaxHopsOfRevision1 = 100;

    // In percent of the limits.
    private const int Full = 100, FullForNewcomers = 200, MessagesWait = 200, EffectsWait = 500, Overflow = 1000;

    // The backlogs that were judged. Most commands add to one, and need no set.
    private (string Name, int? Group)? _first;
    private HashSet<(string Name, int? Group)>? _others;
    private int _added;
    private bool _overflows;

    /// <summary>The reply of a command that must be rolled back and wait; null if it need not.</summary>
    public Reply? Deferral { get; private set; }

    /// <summary>Whether the command belongs to a loop that grows, and that waiting cannot stop.</summary>
    public bool IsRunaway => _overflows && _added > 1 && (hops > LongChain || origin == OperationCase.Answer);

    /// <summary>The chain's length for a message that this command sends.</summary>
    /// <exception cref="InvalidOperationException">Revision 1 ends the chain here.</exception>
    public int ExtendChain(string message)
    {
        // The last message of a chain can still be compensated.
        if (!keepsWork && hops >= MaxHopsOfRevision1 + (origin == OperationCase.OnFailure ? 1 : 0))
            throw new InvalidOperationException($"message {message} would extend a chain of {MaxHopsOfRevision1} messages; finish the "
                + "upgrade of AkkaPaxos, which lifts that limit");
        return Math.Min(hops, int.MaxValue - 1) + 1;
    }

    /// <summary>Call it before each addition.</summary>
    /// <param name="backlog">The backlog.</param>
    /// <param name="isNewcomer">Whether the command's entity has hardly any share in it.</param>
    /// <exception cref="CommandRefusedException">The backlog is full, and the command has a caller.</exception>
    public void Admit(Backlog backlog, Func<bool>? isNewcomer = null)
    {
        if (!keepsWork)
        {
            var isInLongChain = hops > LongChain && origin != OperationCase.OnFailure;
            if (Reaches(backlog, origin == OperationCase.Command ? Full : isInLongChain ? Full / 2 : Overflow)) throw Refusal(backlog);
            return;
        }
        _added++;
        var key = (backlog.Name, backlog.Group);
        if (origin is null || _first == key || _others?.Contains(key) == true) return;
        if (origin != OperationCase.Command) JudgeAcceptedWork(backlog);
        else if (Reaches(backlog, Full) && (Reaches(backlog, FullForNewcomers) || isNewcomer?.Invoke() != true)) throw Refusal(backlog);
        if (_first is null) _first = key;
        else (_others ??= []).Add(key);
    }

    /// <summary>The exception for a caller whose command would add to a full list of parked work.</summary>
    public static CommandRefusedException RefusalFor(ParkedType type) => new($"the parked work of type {type.Name} is at its limit "
        + $"({type.Failed + type.Held} items); fix the cause that `akkapaxos outbox parked` shows, and retry, resume or discard that work")
    {
        IsTemporary = true,
    };

    /// <summary>The rule of revision 5 for a command that adds work of a type whose list of failed items is full.</summary>
    /// <param name="type">That type.</param>
    /// <param name="isOverflowing">Whether the list is so far beyond its limit that it must stop growing.</param>
    /// <exception cref="CommandRefusedException">The command has a caller.</exception>
    public void OnParkedListFull(ParkedType type, bool isOverflowing)
    {
        if (origin == OperationCase.Command) throw RefusalFor(type);
        // A retry is what makes room. A message that waits holds up its whole channel, so it does that last.
        if (origin is null or OperationCase.Retry) return;
        if (isOverflowing || origin is OperationCase.Timer or OperationCase.Answer)
            Deferral ??= Replies.Deferral(RefusalFor(type).Message);
    }

    private void JudgeAcceptedWork(Backlog backlog)
    {
        if (!Reaches(backlog, backlog.Group is null ? EffectsWait : MessagesWait)) return;
        // Effects drain only through their answers and record no depth, so an answer must not wait for anything that may wait for it.
        var mayBeCycle = origin == OperationCase.Answer ? backlog.Group is null || backlog.WaitDepth > 0
            : backlog.WaitDepth >= MaxWaitDepth;
        if (mayBeCycle) _overflows |= Reaches(backlog, Overflow);
        else if (backlog.WaitDepth >= (Deferral?.WaitDepth ?? 0))
        {
            Deferral = Replies.Deferral($"the backlog of {backlog} is full ({backlog.Count}, with {backlog.Bytes} bytes)");
            Deferral.WaitDepth = backlog.WaitDepth + 1;
        }
    }

    private bool Reaches(Backlog backlog, long percent) =>
        100 * backlog.Count >= percent * limits.Backlog || 100 * backlog.Bytes >= percent * limits.BacklogBytes;

    private static CommandRefusedException Refusal(Backlog backlog) => new($"the backlog of {backlog} is full ({backlog.Count}, with "
        + $"{backlog.Bytes} bytes); retry later, and see `akkapaxos outbox status` for the cause")
    {
        IsTemporary = true,
    };
}
