using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Xunit;

namespace My_Idea.Tests;

/// <summary>Fails a test whose role loops forever. Its thread cannot be stopped, so the rest of its stage fails too.</summary>
public static class Watchdog
{
    private static readonly ConcurrentDictionary<string, string> FailureByStage = [];

    // The default is for a simulation of a whole cluster. That takes seconds, and many times as long on a busy machine.
    public static void ForEach<T>(
        IEnumerable<T> cases, Action<T> run, Func<string> describe, int maxSecondsPerCase = 180, [CallerFilePath] string stage = "")
    {
        if (FailureByStage.TryGetValue(stage, out var failure)) Assert.Fail(failure);
        var seconds = 0;
        var work = Task.Factory.StartNew(() =>
        {
            foreach (var next in cases)
            {
                run(next);
                Interlocked.Exchange(ref seconds, 0);
            }
        }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        while (Task.WaitAny([work], TimeSpan.FromSeconds(1)) < 0)
        {
            if (Interlocked.Increment(ref seconds) < maxSecondsPerCase || Debugger.IsAttached) continue;
            failure = $"L1 is violated: a role has not finished in {maxSecondsPerCase} s; look for an endless loop\n{describe()}";
            Assert.Fail(FailureByStage.GetOrAdd(stage, failure));
        }
        work.GetAwaiter().GetResult();
    }
}
