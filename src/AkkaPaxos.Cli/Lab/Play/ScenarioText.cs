using System.Text.RegularExpressions;

namespace AkkaPaxos.Cli;

/// <summary>Prepares a scenario from a file for the page, which knows only its text.</summary>
internal static partial class ScenarioText
{
    /// <summary>Resolves the path in an <c>experiment</c> line, which is relative to the file.</summary>
    public static string WithFullPaths(string text, string file) =>
        ExperimentPath().Replace(text, path => Path.GetFullPath(path.Value, Path.GetDirectoryName(Path.GetFullPath(file))!));

    [GeneratedRegex(@"(?<=^[ \t]*experiment[ \t]+)\S.*\.(?i:conf)(?=\s*$)", RegexOptions.Multiline)]
    private static partial Regex ExperimentPath();
}
