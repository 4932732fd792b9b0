using System.CommandLine;
using System.Globalization;
using AkkaPaxos.TestKit.Exploration;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos explore</c>: visits every state that may follow a scenario.</summary>
internal static class ExploreCommand
{
    public static Command Create(Terminal terminal)
    {
        var file = new Argument<string>("file")
        {
            Description = "A single-decree Paxos or Multi-Paxos scenario file. The search starts after its last command.",
            HelpName = "FILE"
        };
        var drops = Number("--drops", "How many messages may be lost. Multi-Paxos has no limit.", 1);
        var crashes = new Option<int?>("--crashes")
        {
            Description = "How many times a node may crash. Default: 1, and 0 in Multi-Paxos.",
            HelpName = "N"
        };
        var retries = Number("--retries", "How many times each proposer or leader may retry after a rejection or a crash.", 0);
        var time = Number("--time", "The timeout, in seconds.", 60);
        var command = new Command("explore", """
            Model-checks Paxos with reordering, losses and crashes.

            Losses and crashes are limited by a budget. Exits with 1 if a state
            violates an invariant, and with 3 if the search times out before it has
            visited all states.
            """)
        {
            file, drops, crashes, retries, time,
        };
        command.SetAction(parsed =>
        {
            var path = parsed.GetRequiredValue(file);
            var result = Explore(path, new ExplorationSettings
            {
                Drops = Checked(drops, parsed.GetValue(drops), 1000),
                Crashes = parsed.GetValue(crashes) is { } given ? Checked(crashes, given, 1000) : null,
                Retries = Checked(retries, parsed.GetValue(retries), 1000),
                Time = TimeSpan.FromSeconds(Checked(time, parsed.GetValue(time), 1_000_000)),
            });
            var size = string.Create(CultureInfo.InvariantCulture,
                $"{result.States:N0} states, {result.Steps:N0} transitions, {result.RoleSteps:N0} distinct role transitions");
            if (result.Violation is { } violation)
            {
                terminal.Text.WriteLine($"# {size}\n{result.Counterexample}");
                foreach (var line in result.Drawing!.TrimEnd('\n').Split('\n')) terminal.Text.WriteLine($"# {line}");
                throw new CliException($"{path}: {violation}");
            }
            if (!result.IsComplete)
                throw new CliException($"{path}: no violation in {size}, but the search timed out; increase --time", 3);
            terminal.Text.WriteLine($"{path}: no violation in {size}");
        });
        return command;
    }

    private static Option<int> Number(string name, string description, int value) =>
        new(name) { Description = description, HelpName = "N", DefaultValueFactory = _ => value };

    private static int Checked(Option option, int value, int most) =>
        value >= 0 && value <= most ? value : throw new CliException($"{option.Name}: {value} is not between 0 and {most}", 2);

    private static ExplorationResult Explore(string path, ExplorationSettings settings)
    {
        try
        {
            return Explorer.Explore(ScenarioFile.Read(path), settings);
        }
        catch (ScenarioException e)
        {
            throw new CliException(e.Message, 2);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException or UnauthorizedAccessException)
        {
            throw new CliException($"{path}: {e.Message}", 2);
        }
    }
}
