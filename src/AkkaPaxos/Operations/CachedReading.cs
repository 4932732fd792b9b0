using System.Diagnostics.Metrics;

namespace AkkaPaxos.Node;

/// <summary>
/// A reading that several observable instruments share. It is kept for a second, so instruments that are collected together describe the
/// same moment.
/// </summary>
/// <param name="ask">Takes the reading, while the collector waits. It has three seconds; a node's status takes two at most.</param>
internal sealed class CachedReading<T>(Func<CancellationToken, Task<T>> ask) where T : class
{
    private const long KeptMilliseconds = 1_000;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private T? _answer;
    private long? _answeredAt;

    /// <summary>The measurement of a node's instrument; none if the reading has failed or lacks the value.</summary>
    public IEnumerable<Measurement<long>> Measure(int node, Func<T, long?> read) =>
        Latest() is { } answer && read(answer) is { } value ? [new Measurement<long>(value, PaxosMeter.NodeTag(node))] : [];

    /// <summary>The reading; null if it has failed.</summary>
    public T? Latest()
    {
        lock (_lock)
        {
            if (Environment.TickCount64 - _answeredAt < KeptMilliseconds) return _answer;
            using var timeout = new CancellationTokenSource(Timeout);
            _answer = Task.Run(() => OrNull(ask, timeout.Token)).GetAwaiter().GetResult();
            _answeredAt = Environment.TickCount64;
            return _answer;
        }
    }

    /// <summary>Takes a reading, and turns a failure into null: an exception would end the collection of other instruments.</summary>
    public static async Task<T?> OrNull(Func<CancellationToken, Task<T>> ask, CancellationToken cancellationToken)
    {
        try
        {
            return await ask(cancellationToken).ConfigureAwait(false);
        }
        catch (Exception)
        {
            return null;
        }
    }
}
