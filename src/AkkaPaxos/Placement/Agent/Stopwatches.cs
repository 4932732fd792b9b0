namespace AkkaPaxos.Placement;

/// <summary>Measures for how long each of some conditions has held without interruption.</summary>
internal sealed class Stopwatches<T> where T : notnull
{
    private Dictionary<T, TimeSpan> _since = [];

    public IReadOnlyDictionary<T, TimeSpan> Since => _since;

    public void Keep(IEnumerable<T> holding, TimeSpan now) =>
        _since = holding.Distinct().ToDictionary(condition => condition, condition => _since.GetValueOrDefault(condition, now));

    public TimeSpan? Elapsed(T condition, TimeSpan now) => _since.TryGetValue(condition, out var since) ? now - since : null;
}
