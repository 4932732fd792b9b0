using System.CommandLine;
using System.Globalization;

namespace AkkaPaxos.Benchmarks;

/// <summary>The command line.</summary>
internal sealed record Options(string[] Only, int[] Clients, int Rounds, double Seconds, double WarmUp, int Entries, string Directory)
{
    public static void AddTo(Command command, Func<Options, CancellationToken, Task<int>> run)
    {
        var isTransfers = command.Name == Transfers.Name;
        string[] parts = isTransfers ? Transfers.Contenders : [.. Throughput.Contenders, SnapshotPause.Name];
        var only = Add("--only", string.Join(',', parts), "The parts to run.", "some of " + string.Join(',', parts),
            text => text.Split(',').All(parts.Contains));
        var clients = Add("--clients", "1,64,256", "The numbers of concurrent callers.", "whole numbers from 1 to 10000, such as 1,64",
            text => text.Split(',').All(count => IsWhole(count, 10_000)));
        var rounds = Add("--rounds", "5", "The number of turns that each contender gets with each number of callers.",
            "a whole number from 1 to 1000", text => IsWhole(text, 1000));
        var seconds = Add("--seconds", isTransfers ? "5" : "1.5", "The duration of one turn.", "a number from 0.1 to 120",
            text => IsSeconds(text, 0.1));
        var warmUp = Add("--warm-up", "10", "Seconds of load on each contender before the first round.", "a number from 0 to 120",
            text => IsSeconds(text, 0));
        var entries = Add("--entries", "1000000", "The number of entries in the snapshot.", "a whole number from 1 to 10000000",
            text => IsWhole(text, 10_000_000));
        entries.Hidden = isTransfers;
        // Unlike /tmp, /var/tmp is on a disk; unlike a home directory, the user postgres can reach it.
        var directory = Add("--directory", "/var/tmp", "The parent of the run's temporary data directory.", "an existing directory",
            System.IO.Directory.Exists);

        command.SetAction((parsed, cancellationToken) =>
        {
            string Text(Option<string> option) => parsed.GetRequiredValue(option);
            return run(new Options(Text(only).Split(','), [.. Text(clients).Split(',').Select(int.Parse).Distinct()],
                int.Parse(Text(rounds)), double.Parse(Text(seconds)), double.Parse(Text(warmUp)), int.Parse(Text(entries)),
                Path.GetFullPath(Text(directory))), cancellationToken);
        });

        Option<string> Add(string name, string byDefault, string description, string expected, Func<string, bool> isValid)
        {
            var option = new Option<string>(name) { Description = description, DefaultValueFactory = _ => byDefault };
            option.Validators.Add(result =>
            {
                if (result.Tokens is [var given] && !isValid(given.Value)) result.AddError($"{name} must be {expected}");
            });
            command.Add(option);
            return option;
        }
    }

    private static bool IsWhole(string text, int max) => int.TryParse(text, out var number) && number >= 1 && number <= max;

    private static bool IsSeconds(string text, double min) =>
        double.TryParse(text, NumberStyles.Float, null, out var seconds) && seconds >= min && seconds <= 120;
}
