using System.Diagnostics;

namespace AkkaPaxos.Benchmarks;

/// <summary>A running system that takes part in an <see cref="Alternation"/>.</summary>
internal interface IRunningSystem
{
    /// <summary>The CPU time that its processes have used so far.</summary>
    TimeSpan Cpu();
}

/// <summary>
/// Lets running systems take short turns, because a shared host can be twice as fast a minute later. The turns of one round are the pairs
/// whose ratios a <see cref="ScoreTable"/> shows. Only one system has load at a time.
/// </summary>
/// <remarks>
/// A waiting system is not suspended, because on resuming it would suspect its peers and elect new leaders. So a turn begins only when the
/// previous system has finished its background work, and <see cref="Summary"/> reports what the waiting systems still used.
/// </remarks>
internal sealed class Alternation
{
    private const double QuietShare = 0.15; // of a core; an idle cluster uses up to half of that
    private static readonly TimeSpan SettleDeadline = TimeSpan.FromSeconds(3);

    private TimeSpan _elapsed, _waitingCpu;

    /// <summary>Explains the tables of all turns so far.</summary>
    public string Summary => "Figures are medians. A ratio is taken within each round, and the range of the ratios is in parentheses. "
        + $"During the turns, the waiting systems together used {(_elapsed > TimeSpan.Zero ? 100 * _waitingCpu / _elapsed : 0):N1} % "
        + $"of one of the {Environment.ProcessorCount} cores.";

    /// <summary>The order in a round, counted from 1. Every other round is reversed, so that a steady drift favors no system.</summary>
    public static IEnumerable<T> Order<T>(IEnumerable<T> systems, int round) => round % 2 == 1 ? systems : systems.Reverse();

    /// <summary>The share of a core that each system uses from now on. All are measured at once.</summary>
    public static Task<double[]> IdleSharesAsync(IEnumerable<IRunningSystem> systems, TimeSpan length, CancellationToken cancel) =>
        Task.WhenAll(systems.Select(system => ProcessClock.ShareAsync(system.Cpu, length, cancel)));

    /// <summary>Gives each system one turn.</summary>
    public Task OnceAsync<T>(IReadOnlyList<T> systems, Func<T, Task> turn, CancellationToken cancel) where T : IRunningSystem =>
        RunAsync(systems, 1, (system, _) => turn(system), cancel);

    /// <summary>Gives each system a turn in each round.</summary>
    /// <param name="turn">Receives the system and the round. It measures the system's CPU time itself, around the load that counts.</param>
    public async Task RunAsync<T>(IReadOnlyList<T> systems, int rounds, Func<T, int, Task> turn, CancellationToken cancel)
        where T : IRunningSystem
    {
        for (var round = 1; round <= rounds; round++)
            foreach (var system in Order(systems, round))
            {
                var before = CpuOfOthers(system);
                var clock = Stopwatch.StartNew();
                await turn(system, round);
                _elapsed += clock.Elapsed;
                _waitingCpu += CpuOfOthers(system) - before;
                await SettleAsync(system, cancel);
            }

        TimeSpan CpuOfOthers(T system) => TimeSpan.FromTicks(systems.Except([system]).Sum(other => other.Cpu().Ticks));
    }

    /// <summary>Waits for the work that a turn has left behind, as <see cref="RunAsync"/> does after each.</summary>
    public static Task SettleAsync(IRunningSystem system, CancellationToken cancel) =>
        ProcessClock.SettleAsync(system.Cpu, QuietShare, SettleDeadline, cancel);
}
