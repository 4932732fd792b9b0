using System.CommandLine;
using AkkaPaxos.TestKit.Diagrams;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos scenario</c>: runs of real actors, written as text; docs/lab/scenarios.md describes the language.</summary>
internal static class ScenarioCommands
{
    public static Command Create(Terminal terminal) =>
        new("scenario", "Runs or draws a scenario file: Paxos step by step.") { Run(terminal), Draw(terminal) };

    private static Command Run(Terminal terminal)
    {
        var (file, load) = (FileArgument(), new LoadOption());
        var rewrite = new Option<bool>("--rewrite")
        {
            Description = "Update the expected output in the file. Its expect commands must still pass.",
        };
        var command = new Command("run", "Runs a scenario and compares its output with the expected output.") { file, rewrite, load };
        command.SetAction(parsed =>
        {
            load.Load(parsed);
            var (path, rewrites) = (parsed.GetRequiredValue(file), parsed.GetValue(rewrite));
            var run = Of(path);
            if (rewrites) TextFile.Rewrite(path, run.Rewritten);
            Report(terminal, path, run.Problems.Where(p => !(rewrites && p.IsOutput)));
            terminal.Text.WriteLine($"{path}: ok");
        });
        return command;
    }

    private static Command Draw(Terminal terminal)
    {
        var (file, load) = (FileArgument(), new LoadOption());
        var format = TraceCommand.Format();
        var command = new Command("draw", "Runs a scenario and draws its messages as a sequence diagram.") { file, format, load };
        command.SetAction(parsed =>
        {
            load.Load(parsed);
            var path = parsed.GetRequiredValue(file);
            var run = Of(path);
            terminal.Text.Write(run.Diagram.Draw(parsed.GetValue(format)));
            // A drawing does not care for output that differs from the file's, but for commands that could not be run.
            Report(terminal, path, run.Problems.Where(p => !p.IsOutput));
        });
        return command;
    }

    private static void Report(Terminal terminal, string path, IEnumerable<ScenarioProblem> problems)
    {
        var failed = problems.ToList();
        foreach (var problem in failed) terminal.Error.WriteLine($"{path}:{problem.Line}: {problem.Text}");
        if (failed.Count > 0) throw new CliException($"{path}: {failed.Count} of its commands failed");
    }

    private static Argument<string> FileArgument() => new("file") { Description = "A scenario file.", HelpName = "FILE" };

    private static ScenarioRun Of(string path) => ExploreCommand.Reading(path, () => ScenarioRun.Of(LoadOption.ReadScenario(path)));
}
