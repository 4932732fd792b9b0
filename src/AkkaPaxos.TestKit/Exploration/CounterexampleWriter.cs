using System.Text;
using AkkaPaxos.TestKit.Diagrams;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.TestKit.Exploration;

/// <summary>Writes a way through an exploration as a scenario file, with the output of the scenario's commands.</summary>
/// <param name="file">The scenario after which the exploration started.</param>
/// <param name="run">Runs a scenario with the roles that are explored.</param>
internal sealed class CounterexampleWriter(ScenarioFile file, Func<ScenarioFile, ScenarioRun> run)
{
    /// <summary>Runs the file's commands and then these.</summary>
    public ScenarioRun Run(IReadOnlyList<string> steps) => run(ScenarioFile.Parse(file.Name, Text("", steps)));

    /// <summary>The counterexample as a text, which <c>akkapaxos scenario run</c> accepts, and as a drawing.</summary>
    /// <param name="what">The violation, in words.</param>
    /// <param name="steps">The commands after those of the file.</param>
    /// <param name="end">Makes the commands that show the outcome.</param>
    public (string Text, string Drawing) Write(string what, IReadOnlyList<string> steps, Func<ScenarioRun, IEnumerable<string>> end)
    {
        var text = Text($"# Found by exploring {Path.GetFileName(file.Name)}:\n# {what}", [.. steps, .. end(Run(steps))]);
        var whole = run(ScenarioFile.Parse(file.Name, text));
        if (whole.FailedCommand is not null) throw new UnrepeatableException("a role");
        return (whole.Rewritten, TextDiagram.Draw(whole.Diagram));
    }

    // The file's own commands stand here without their output, as a run fills that in.
    private string Text(string comment, IReadOnlyList<string> steps)
    {
        var text = new StringBuilder(comment).Append("\n\n");
        var declares = true;
        foreach (var line in file.Lines)
        {
            var isDeclaration = line.Statement is Declaration;
            if (declares && !isDeclaration) text.Append('\n');
            declares = isDeclaration;
            text.Append(line.Text.Trim()).Append('\n');
        }
        text.Append("\n# Counterexample:\n");
        foreach (var step in steps) text.Append(step).Append('\n');
        return text.ToString();
    }
}
