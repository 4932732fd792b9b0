using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>What the groups of a backup have received. A sender keeps a message for a while after its receiver has executed it.</summary>
internal sealed class SavedInboxes
{
    private readonly Dictionary<(string Class, int Group), StateStore> _byReceiver = [];

    /// <param name="receiver">The wire name of a group's class.</param>
    /// <param name="group">Its index among the groups of that class, from 0.</param>
    /// <param name="parts">The parts of its state machine's snapshot.</param>
    public void Add(string receiver, int group, IEnumerable<ReadOnlyMemory<byte>> parts)
    {
        var inboxes = _byReceiver[(receiver, group)] = new(new MemoryRows());
        foreach (var (key, value) in parts.SelectMany(StateStore.RowsIn))
            if (key.Span.StartsWith(Keys.Inboxes)) inboxes.Replace(key.Span, value);
    }

    /// <summary>One of pending, delivered and failed; unknown if the backup lacks the receiver's group.</summary>
    /// <param name="key">The key of the message's row.</param>
    /// <param name="message">The message.</param>
    /// <param name="routes">The routes of its sender.</param>
    public string StateOf(ReadOnlySpan<byte> key, StoredMessage message, StateStore routes)
    {
        key = key[Keys.Messages.Length..];
        var (receiver, group, sequence) = (Keys.ReadText(ref key), (int)Keys.ReadNumber(ref key), Keys.ReadNumber(ref key));
        if (routes.Find(Keys.Join(Keys.Routes, Keys.Text(receiver))) is not { IsEmpty: false } route) return "pending";
        if (!_byReceiver.TryGetValue((receiver, group), out var inboxes)) return "unknown";
        var source = Keys.Text(Route.Parser.ParseFrom(route.Span).Source);
        var last = InboxState.Parser.ParseFrom(inboxes.Find(Keys.Join(Keys.Inboxes, source)).Span);
        return Inbox.IsNew(last, message.Epoch, sequence, message.Stamp) || last.Paused.Contains(sequence) ? "pending"
            : last.Failed.Contains(sequence) ? "failed" : "delivered";
    }
}
