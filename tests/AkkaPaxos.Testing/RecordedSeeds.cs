using System.Globalization;
using Xunit;
using Xunit.Abstractions;

namespace AkkaPaxos.Testing;

/// <summary>
/// A file with the seed that last found each fault, as lines of a name and a seed. A search runs only if that seed no longer finds it.
/// </summary>
/// <param name="file">The file's path from the root of the repository.</param>
public sealed class RecordedSeeds(params string[] file)
{
    private const int MaxSeed = 300;
    private readonly string _path = Repository.PathOf(file);
    private readonly Lock _writing = new();

    /// <summary>Asserts that a seed finds a fault. A search can take minutes, so <c>scripts/test</c> prints which seed to record.</summary>
    /// <param name="name">The fault's name in the file.</param>
    /// <param name="isFoundBy">Whether a run with this seed finds it.</param>
    /// <param name="output">The test's output.</param>
    public void AssertFound(string name, Func<int, bool> isFoundBy, ITestOutputHelper output)
    {
        var recorded = Read().GetValueOrDefault(name);
        if (recorded > 0 && isFoundBy(recorded)) return;
        var seed = Enumerable.Range(1, MaxSeed).FirstOrDefault(isFoundBy);
        Assert.True(seed > 0, $"none of the seeds 1 to {MaxSeed} finds {name}");
        if (Environment.GetEnvironmentVariable("AKKAPAXOS_REWRITE") == "1") Write(name, seed);
        else output.WriteLine($"{Path.Combine(file)} is outdated: record {name} {seed}, or run with AKKAPAXOS_REWRITE=1");
    }

    private SortedDictionary<string, int> Read() =>
        new(Lines().Where(l => !l.StartsWith('#')).ToDictionary(l => l[..l.LastIndexOf(' ')],
            l => int.Parse(l[l.LastIndexOf(' ')..], CultureInfo.InvariantCulture)), StringComparer.Ordinal);

    private string[] Lines()
    {
        lock (_writing) return File.ReadAllLines(_path);
    }

    private void Write(string name, int seed)
    {
        lock (_writing)
        {
            var seeds = Read();
            seeds[name] = seed;
            File.WriteAllLines(_path, [.. Lines().Where(l => l.StartsWith('#')), .. seeds.Select(s => $"{s.Key} {s.Value}")]);
        }
    }
}
