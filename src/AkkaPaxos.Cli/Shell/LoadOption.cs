using System.CommandLine;
using System.Text.RegularExpressions;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Cli;

/// <summary><c>--load</c>: assemblies with the user's roles, checkers or state machines.</summary>
internal sealed partial class LoadOption : Option<string[]>
{
    public LoadOption() : base("--load")
    {
        Description = "An assembly with your roles or state machine. May be repeated.";
        HelpName = "FILE.dll";
    }

    /// <summary>Loads the given assemblies, so that settings and scenarios can name their classes.</summary>
    /// <returns>Their full paths.</returns>
    /// <exception cref="CliException">A file cannot be loaded.</exception>
    public IReadOnlyList<string> Load(ParseResult parsed)
    {
        if (parsed.GetValue(this) is not [_, ..] files) return [];
        JitBuild.Require(Name);
        try
        {
            return [.. files.Select(UserAssemblies.Load)];
        }
        catch (FileLoadException e)
        {
            throw new CliException($"{Name} {e.Message}", 2);
        }
    }

    /// <summary>Reads a scenario, and loads each assembly that its settings name, if that is in its directory and not loaded yet.</summary>
    /// <exception cref="CliException">Such an assembly cannot be loaded.</exception>
    public static ScenarioFile ReadScenario(string scenario)
    {
        var folder = Path.GetDirectoryName(Path.GetFullPath(scenario))!;
        foreach (var name in AssemblyOfSetting().Matches(File.ReadAllText(scenario)).Select(match => match.Groups[1].Value))
            try
            {
                var file = Path.Combine(folder, $"{name}.dll");
                if (File.Exists(file) && Dependencies.InProcess(name) is null) UserAssemblies.Load(file);
            }
            catch (FileLoadException e)
            {
                throw new CliException(e.Message, 2);
            }
        return ScenarioFile.Read(scenario);
    }

    [GeneratedRegex(@"^set\s.*,\s*(\w[\w.-]*)""?\s*$", RegexOptions.Multiline)]
    private static partial Regex AssemblyOfSetting();
}
