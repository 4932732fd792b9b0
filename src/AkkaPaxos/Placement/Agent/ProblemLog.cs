using Akka.Event;

namespace AkkaPaxos.Placement;

/// <summary>Logs each problem once, after it has lasted for a while. Starting nodes cause problems that pass.</summary>
internal sealed class ProblemLog(ILoggingAdapter log, TimeSpan delay)
{
    private readonly Stopwatches<string> _problems = new();
    private readonly HashSet<string> _logged = [];

    /// <returns>Whether the last problem that was logged has just ended.</returns>
    public bool Update(IReadOnlyList<string> problems, TimeSpan now)
    {
        var hadLogged = _logged.Count > 0;
        _problems.Keep(problems, now);
        _logged.IntersectWith(problems);
        foreach (var problem in problems.Where(problem => _problems.Elapsed(problem, now) >= delay && _logged.Add(problem)))
            log.Warning("{0}", problem);
        return hadLogged && problems.Count == 0;
    }
}
