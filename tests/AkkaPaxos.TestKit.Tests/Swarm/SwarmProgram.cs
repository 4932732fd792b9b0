using System.Diagnostics;
using AkkaPaxos.TestKit.Swarm;

namespace AkkaPaxos.TestKit.Tests.Swarm;

/// <summary><c>scripts/swarm</c>: runs seeds of profiles or mutants, with a line for each, and the events of a single one.</summary>
internal static class SwarmProgram
{
    public static int Run(string[] args)
    {
        var names = args.FirstOrDefault()?.Split(',') ?? [];
        var known = Profile.All.Select(profile => profile.Name).Concat(SwarmMutant.All.Select(mutant => mutant.Name));
        if (args.Length is not (2 or 3) || names.Except(known).Any() || !int.TryParse(args[1], out var first)
            || !int.TryParse(args.ElementAtOrDefault(2) ?? "1", out var count) || count < 1)
        {
            Console.Error.WriteLine("usage: scripts/swarm NAME[,NAME...] SEED [COUNT], where a name is a profile "
                + $"({string.Join(", ", Profile.All)}) or a mutant of swarm.seeds");
            return 2;
        }
        return names.Sum(name => Run(name, first, count)) == 0 ? 0 : 1;
    }

    /// <returns>The number of seeds that have failed. A mutant runs only until one has caught it.</returns>
    private static int Run(string name, int first, int count)
    {
        var mutant = SwarmMutant.All.FirstOrDefault(each => each.Name == name);
        var (runs, failures, cpuBefore) = (0, 0, Environment.CpuUsage.TotalTime);
        while (runs < count && (mutant is null || failures == 0))
        {
            var (seed, watch) = (first + runs++, Stopwatch.StartNew());
            var outcome = (mutant?.CaseOf(seed) ?? new(Profile.All.Single(profile => profile.Name == name), seed)).Run();
            foreach (var line in count == 1 ? outcome.Events : []) Console.WriteLine(line);
            Console.WriteLine($"seed {seed}, {outcome.VirtualTime.TotalSeconds:0} s in {watch.Elapsed.TotalSeconds:0.0} s, "
                + $"{string.Join(' ', outcome.Features)}: {outcome.Violation?.ToString() ?? "no violation"}");
            if (mutant?.IsCaughtBy(outcome) ?? outcome.Violation is not null) failures++;
        }
        var cpu = (Environment.CpuUsage.TotalTime - cpuBefore) / runs;
        Console.WriteLine($"{name}: {failures} of {runs} seeds failed, with {cpu.TotalSeconds:0.0} s of CPU time each");
        return failures;
    }
}
