namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Measures how long the replica takes per command, and derives how many commands a client session should have in flight (invariant B2).
/// A command that was sent can no longer be refused, so the excess of a slow state machine must wait in the sessions.
/// </summary>
/// <remarks>Only execution counts. A distant leader or a slow disk also raises the latency, but needs more commands in flight.</remarks>
internal sealed class CommandCost
{
    private const int MinWindow = 4;
    private const int AveragedCommands = 64;
    private const int MaxCommandsPerPeriod = 1024;
    // The execution time of the commands that all sessions together have in flight.
    private static readonly TimeSpan Backlog = TimeSpan.FromMilliseconds(300);

    private readonly Dictionary<long, int> _byClient = []; // recent commands; halved after each period
    private double _sessions = 1;
    private double _seconds;
    private double _commands;
    private int _untimed;
    private (TimeSpan Time, int Commands) _period;

    /// <summary>The number of commands that a session should have in flight at most; 0 if there is no measurement.</summary>
    public int Window => _seconds > 0
        ? (int)Math.Clamp(Backlog.TotalSeconds * _commands / _seconds / _sessions, MinWindow, int.MaxValue) : 0;

    /// <summary>Counts a command that has been executed.</summary>
    public void Count(long client)
    {
        _untimed++;
        _byClient[client] = _byClient.GetValueOrDefault(client) + 1;
    }

    /// <summary>Records the time that the commands took that were counted since the last call.</summary>
    public void Add(TimeSpan took)
    {
        if (_untimed == 0) return;
        (_seconds, _commands) = (_seconds + took.TotalSeconds, _commands + _untimed);
        if (_commands > AveragedCommands) (_seconds, _commands) = (_seconds * AveragedCommands / _commands, AveragedCommands);
        (_period, _untimed) = ((_period.Time + took, _period.Commands + _untimed), 0);
        if (_period.Time >= Backlog || _period.Commands >= MaxCommandsPerPeriod) EndPeriod();
    }

    // Sessions are weighted by their commands, so that many light ones do not shrink the window of a busy one.
    private void EndPeriod()
    {
        var (sum, squares) = (0.0, 0.0);
        foreach (var (client, count) in _byClient.ToList())
        {
            (sum, squares) = (sum + count, squares + ((double)count * count));
            if (count > 1) _byClient[client] = count / 2;
            else _byClient.Remove(client);
        }
        (_sessions, _period) = (sum * sum / squares, default);
    }
}
