using System.Text.RegularExpressions;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Cli;

/// <summary>Reads scenario files for the lab's commands, together with the user's assemblies that they name.</summary>
internal static partial class ScenarioLoader
{
    /// <summary>Reads a scenario, and loads each assembly that its settings name, if that is in its directory and not loaded yet.</summary>
    /// <exception cref="CliException">Such an assembly cannot be loaded.</exception>
    public static ScenarioFile Read(string scenario)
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
