using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// The phase 1 messages that one group's scout and acceptor on this node sent in the latest election, for <c>akkapaxos trace
/// --election</c>. An election is the highest round, so it includes competing ballots. Thread-safe.
/// </summary>
/// <remarks>It is always on, so it keeps a bounded number of messages, and only their <see cref="MessageText"/>, without values.</remarks>
internal sealed class ElectionTrace
{
    /// <summary>Retries and pages beyond this number are dropped. The scout's outcome is still kept.</summary>
    public const int MaxMessages = 48;

    private readonly Lock _lock = new();
    private readonly List<MessageSent> _messages = [];
    private long _round;

    /// <summary>The round, or 0 if there is none, and its messages in the order of sending.</summary>
    public (long Round, IReadOnlyList<MessageSent> Messages) Latest
    {
        get
        {
            lock (_lock) return (_round, [.. _messages]);
        }
    }

    /// <summary>Records a message from or to the scout of <paramref name="ballot"/>.</summary>
    public void Add(Ballot ballot, MessageSent sent)
    {
        lock (_lock)
        {
            if (ballot.Round < _round) return;
            if (ballot.Round > _round) _messages.Clear();
            _round = ballot.Round;
            if (_messages.Count < MaxMessages || (_messages.Count == MaxMessages && sent.Message is Adopted or Preempted))
                _messages.Add(sent with { Message = MessageText.Of(sent.Message) });
        }
    }

    /// <summary>Forgets the election, because the group has left this node. If it is created again, its rounds start at 1.</summary>
    public void Clear()
    {
        lock (_lock)
        {
            _round = 0;
            _messages.Clear();
        }
    }
}
