namespace AkkaPaxos.Node;

/// <summary>
/// Keeps the results that a session expects within half of its <see cref="Consensus.Command.ResultLimit"/>, beyond which its commands
/// would be sent back. Types with large results count by their own estimates, so that they do not slow down the others (B2).
/// </summary>
internal sealed class ResultWindow
{
    private const int AveragedResults = 32;

    private readonly Queue<int> _unacknowledged = new(); // the estimate of each command; 0 for a small one
    private long _largeBytes;
    private double _averageBytes; // of the other commands; raised when commands are sent back
    private int _flight;          // the commands in flight when the last one was sent

    public bool HasRoom(int limit) =>
        _unacknowledged.Count == 0 || _largeBytes + ((_unacknowledged.Count + 0.5) * _averageBytes) <= limit / 2.0;

    public void OnSent(ClientCall command)
    {
        var bytes = command is { IsExpensive: true, Estimate: { } estimate } ? estimate.Bytes : 0;
        _unacknowledged.Enqueue(bytes);
        _largeBytes += bytes;
        _flight = _unacknowledged.Count;
    }

    public void OnResult(ClientCall command, int bytes)
    {
        var unexpected = command is { IsExpensive: true, Estimate.IsLarge: true } ? 0 : bytes;
        _averageBytes += (unexpected - _averageBytes) / AveragedResults;
        command.Estimate?.Add(bytes);
    }

    /// <summary>Halves the window.</summary>
    public void OnSentBack(int limit) => _averageBytes = Math.Max(_averageBytes, (double)limit / _flight);

    /// <summary>Forgets the earlier commands, whose results the next command acknowledges.</summary>
    public void KeepLatest(long commands)
    {
        while (_unacknowledged.Count > commands) _largeBytes -= _unacknowledged.Dequeue();
    }
}
