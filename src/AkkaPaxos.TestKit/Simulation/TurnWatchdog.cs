using System.Collections.Concurrent;
using System.Diagnostics;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Detects a simulated actor that never returns from a message. Its thread cannot be stopped, so the caller abandons it.</summary>
/// <param name="maxTurn">The CPU time for which an actor may handle one message.</param>
internal sealed class TurnWatchdog(TimeSpan maxTurn)
{
    public static readonly TimeSpan DefaultMaxTurn = TimeSpan.FromSeconds(20);

    // An actor that blocks looks like a process that gets no CPU time, so it gets this many times as long as one that loops.
    private const int BlockedFactor = 30;

    private static readonly AsyncLocal<TurnWatchdog?> Current = new();

    private readonly ConcurrentDictionary<int, SimulationDriver> _driverOfThread = [];

    /// <summary>Records that the calling thread now runs this simulation.</summary>
    public static void OnEnter(SimulationDriver driver) => Current.Value?._driverOfThread[Environment.CurrentManagedThreadId] = driver;

    /// <summary>Starts work, and watches its simulations on any thread, except those that it starts under another watchdog.</summary>
    public Task<T> Start<T>(TaskFactory workers, Func<T> work) => workers.StartNew(() =>
    {
        Current.Value = this;
        return work();
    });

    /// <summary>Waits for the result of work from <see cref="Start"/>.</summary>
    /// <exception cref="TimeoutException">An actor loops or blocks. The message ends with <paramref name="advice"/>.</exception>
    public T Wait<T>(Task<T> work, Func<string> advice, CancellationToken cancellationToken)
    {
        var poll = maxTurn / 10;
        var turns = new Dictionary<int, (SimulationDriver Driver, long Steps, TimeSpan Cpu, TimeSpan Since)>();
        for (var now = TimeSpan.Zero; Task.WaitAny([work], (int)poll.TotalMilliseconds, cancellationToken) < 0; now += poll)
            foreach (var (thread, driver) in _driverOfThread)
            {
                if (Debugger.IsAttached || driver is not { Running: { } actor, Steps: var steps }) continue;
                var cpu = Environment.CpuUsage.TotalTime;
                if (!turns.TryGetValue(thread, out var turn) || (turn.Driver, turn.Steps) != (driver, steps))
                    turns[thread] = turn = (driver, steps, cpu, now);
                var stalled = now - turn.Since;
                if (stalled >= (cpu - turn.Cpu >= maxTurn ? 1 : BlockedFactor) * maxTurn)
                    throw new TimeoutException($"{actor} loops or blocks: one message has taken {stalled.TotalSeconds} s; {advice()}");
            }
        _driverOfThread.Clear();
        return work.GetAwaiter().GetResult();
    }
}
