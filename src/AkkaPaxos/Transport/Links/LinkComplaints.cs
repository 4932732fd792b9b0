using Akka.Event;

namespace AkkaPaxos.Links;

/// <summary>
/// Logs what is wrong with connections: at most one line a minute for each reason, and ten in all. So somebody who scans ports cannot fill
/// the log.
/// </summary>
/// <param name="log">Gives the log anew for each line, as a log that an actor system gave while it started stays silent later.</param>
internal sealed class LinkComplaints(Func<ILoggingAdapter> log)
{
    private const int MostReasons = 10;
    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);
    private readonly Lock _gate = new();
    private readonly Dictionary<string, DateTimeOffset> _said = []; // of the last minute
    private int _unsaid;

    /// <summary>Logs a line, or counts it where there were enough.</summary>
    /// <param name="what">What happened.</param>
    /// <param name="why">Why.</param>
    public void Say(string what, string why)
    {
        lock (_gate)
        {
            var now = DateTimeOffset.UtcNow;
            foreach (var (reason, at) in _said)
                if (now - at >= Pause) _said.Remove(reason);
            if (_said.Count >= MostReasons || !_said.TryAdd(why, now))
            {
                _unsaid++;
                return;
            }
            log().Info("{0}: {1}{2}", what, why, _unsaid > 0 ? $" ({_unsaid} more such messages suppressed)" : "");
            _unsaid = 0;
        }
    }
}
