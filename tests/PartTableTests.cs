using System.Reflection;
using AkkaPaxos.Testing;

namespace AkkaPaxos;

/// <summary>Compiled into every test project: checks that project's tests against <c>tests/parts</c>.</summary>
public sealed class PartTableTests
{
    private const string Rest = "*", Repeat = "Repeat";

    private static readonly Assembly Project = Assembly.GetExecutingAssembly();

    private static readonly (string Part, string Selector)[] Entries =
    [
        .. from line in File.ReadLines(Repository.PathOf("tests", "parts"))
           let words = line.Split('#')[0].Split(' ', StringSplitOptions.RemoveEmptyEntries)
           where words.Length > 2 && $"AkkaPaxos.{words[1]}" == Project.GetName().Name
           from selector in words[2..]
           select (words[0], selector),
    ];

    private static readonly MethodInfo[] Tests =
    [
        .. Project.GetTypes().Where(type => !type.IsAbstract || type.IsSealed).SelectMany(type => type.GetMethods())
            .Where(method => method.IsDefined(typeof(FactAttribute))),
    ];

    [Fact]
    public void Every_test_belongs_to_exactly_one_part() => AssertNone(
        from test in Tests
        let named = Entries.Where(entry => Names(entry.Selector, test)).ToList()
        let parts = (named.Count > 0 ? named : Entries.Where(entry => entry.Selector == Rest)).Select(entry => entry.Part).ToHashSet()
        where parts.Count != 1
        select $"{test.ReflectedType} belongs to {(parts.Count == 0 ? "no part" : string.Join(" and ", parts))}: name it in one row");

    [Fact]
    public void Every_entry_of_the_table_selects_a_test() => AssertNone(
        from entry in Entries
        where entry.Selector != Rest && !Tests.Any(test => Names(entry.Selector, test) || RepeatsOf(test).Contains(entry.Selector))
        select $"{entry.Selector} in part {entry.Part} selects no test of {Project.GetName().Name}: correct or remove it");

    [Fact]
    public void Every_repeat_trait_is_selected_by_a_part() => AssertNone(
        from test in Tests
        from repeat in RepeatsOf(test)
        where !Entries.Any(entry => entry.Selector == repeat)
        select $"{test.ReflectedType} has the trait {repeat}, which no row selects: correct the trait, or add it to a row");

    // The same comparison as the filter FullyQualifiedName~.SELECTOR. of scripts/test.
    private static bool Names(string selector, MethodInfo test) =>
        $"{test.ReflectedType}.{test.Name}".Contains($".{selector}.", StringComparison.OrdinalIgnoreCase);

    private static IEnumerable<string> RepeatsOf(MethodInfo test) =>
        from trait in test.CustomAttributes.Concat(test.ReflectedType!.CustomAttributes)
        where trait.AttributeType == typeof(TraitAttribute) && Equals(trait.ConstructorArguments[0].Value, Repeat)
        select $"{Repeat}={trait.ConstructorArguments[1].Value}";

    private static void AssertNone(IEnumerable<string> problems)
    {
        var report = string.Join('\n', problems.Distinct().Select(problem => $"tests/parts: {problem}"));
        Assert.True(report.Length == 0, report);
    }
}
