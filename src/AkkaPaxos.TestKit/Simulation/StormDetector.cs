namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Detects messages that multiply, with which virtual time would all but stand still.</summary>
internal sealed class StormDetector
{
    /// <summary>The name of the violation.</summary>
    public const string Name = "storm";

    // Per virtual second. Five standard nodes under faults send about 2,000, and a measurement sends fewer than 100 per request.
    // A large cluster exceeds the first limit without any fault, because its links grow with the square of its nodes.
    private const int MaxMessages = 100_000, MessagesPerRequest = 1000, MessagesPerLink = 1000;

    private readonly Dictionary<Type, int> _counts = [];
    private TimeSpan _since;
    private long _messages;
    private long _requests;

    /// <summary>Counts a message between nodes.</summary>
    /// <param name="now">The virtual time.</param>
    /// <param name="message">The message.</param>
    /// <param name="isRequest">Whether a client has sent it.</param>
    /// <param name="links">The number of directed links that have carried a message so far.</param>
    /// <returns>A description of the storm; null if there is none.</returns>
    public string? Add(TimeSpan now, object message, bool isRequest, int links)
    {
        if (now - _since >= TimeSpan.FromSeconds(1))
        {
            _since = now;
            _messages = _requests = 0;
            _counts.Clear();
        }
        if (isRequest) _requests++;
        if (++_messages < MaxMessages / 2) return null;
        _counts[message.GetType()] = _counts.GetValueOrDefault(message.GetType()) + 1;
        if (_messages < MaxMessages || _messages < _requests * MessagesPerRequest || _messages < links * MessagesPerLink) return null;
        var most = _counts.OrderByDescending(count => count.Value).TakeWhile(count => count.Value * 10 >= _counts.Values.Max());
        return $"{_messages:N0} messages within a second, mostly {string.Join(" and ", most.Select(count => count.Key.Name))}; "
            + "look for handlers that answer each other, or that send to all nodes for each message";
    }
}
