using System.Reflection;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// Reads the probes that the program has added to a user's assemblies. Such an assembly has a class with a thread-static array of flags,
/// and a resource with one line per flag.
/// </summary>
internal sealed class BranchProbes
{
    public const string ClassName = "<BranchProbes>", FieldName = "Hits";

    private readonly List<(FieldInfo Hits, string[] Probes)> _assemblies =
    [
        .. from assembly in UserAssemblies.All
           let hits = assembly.GetType(ClassName)?.GetField(FieldName)
           where hits is not null
           select (hits, new StreamReader(assembly.GetManifestResourceStream(ClassName)!).ReadToEnd().Split('\n')),
    ];

    /// <summary>A probe's line in the resource.</summary>
    /// <param name="type">The outermost class.</param>
    /// <param name="number">Its index in the array.</param>
    /// <param name="place">The file and line of its statement, or its method if there are no symbols; empty within a statement.</param>
    public static string Describe(string type, int number, string place) => $"{type}\t{number}\t{place}";

    /// <summary>Runs a function, and returns the probes that it passed on this thread.</summary>
    public (T Result, List<string> Passed) Record<T>(Func<T> run)
    {
        var flags = _assemblies.ConvertAll(assembly => new bool[assembly.Probes.Length]);
        foreach (var (assembly, hits) in _assemblies.Zip(flags)) assembly.Hits.SetValue(null, hits);
        var result = run();
        return (result, [.. _assemblies.Zip(flags).SelectMany(pair => pair.First.Probes.Where((_, i) => pair.Second[i]))]);
    }

    /// <summary>
    /// The places that never ran. A class that never ran at all, such as a mutant, is not part of the variant. Nor is its checker, much of
    /// which runs only on a violation.
    /// </summary>
    public IEnumerable<string> Missed(IReadOnlySet<string> passed) => _assemblies
        .SelectMany(assembly => assembly.Probes.GroupBy(probe => probe.Split('\t')[0]).Where(type => type.Any(passed.Contains)
            && assembly.Hits.Module.GetType(type.Key.Split(',')[0])?.IsAssignableTo(typeof(ProtocolChecker)) != true))
        .SelectMany(type => type.Except(passed))
        .Select(probe => probe.Split('\t')[2]).Where(place => place.Length > 0).Distinct()
        .OrderBy(place => place.Split(':')[0], StringComparer.Ordinal)
        .ThenBy(place => place.Split(' ')[0].Length) // line 7 comes before line 11
        .ThenBy(place => place, StringComparer.Ordinal);
}
