using System.Text.Json;

namespace AkkaPaxos.Benchmarks.Tenfold;

/// <summary>The commands that need no cluster.</summary>
internal static class ToolFeatures
{
    public static IReadOnlyList<Feature> All { get; } =
    [
        Tool("check-history", 20_000, (folder, n) => ["check-history", Write(folder, "history.json", History(n)), "--model=register"]),
        Tool("scenario", 140, (folder, n) => ["scenario", "run", Write(folder, "long.scenario", Scenario(n)), "--rewrite"]),
        // Each membership change lengthens every later handshake, so with them two sizes would grow at once.
        Tool("simulate", 50, (_, seconds) =>
            ["simulate", "--seed=1", "--profile=light", "--nodes=3", "--without=reconfiguration", $"--time={seconds}s"]),
    ];

    private static Feature Tool(string name, int size, Func<string, int, string[]> arguments) => new(name, size,
        trial => trial.InNewProcessesAsync(n => Usage.OfToolAsync(trial.Folder, arguments(trial.Folder, n), trial.Cancel)));

    private static string Write(string folder, string name, IEnumerable<string> lines)
    {
        var file = Path.Combine(folder, name);
        File.WriteAllLines(file, lines);
        return file;
    }

    // Five clients of a correct register invoke together, and take effect in a random order. 2 % of the writes time out.
    private static IEnumerable<string> History(int operations)
    {
        var random = new Random(1);
        int? value = null;
        foreach (var round in Enumerable.Range(0, operations).Chunk(5))
        {
            var calls = round.Select(number => (Number: number, IsWrite: random.Next(2) == 0)).ToArray();
            foreach (var (number, isWrite) in calls) yield return Event(number, "invoke", isWrite, isWrite ? number : null);
            random.Shuffle(calls);
            foreach (var (number, isWrite) in calls)
            {
                if (isWrite) value = number;
                yield return Event(number, isWrite && random.Next(50) == 0 ? "info" : "ok", isWrite, value);
            }
        }

        static string Event(int process, string type, bool isWrite, int? value) =>
            JsonSerializer.Serialize<object?[]>([process, type, isWrite ? "write" : "read", value]);
    }

    private static IEnumerable<string> Scenario(int values) =>
    [
        "protocol multipaxos", "clients c", "nodes n1 n2 n3", "hide heartbeats", "elect l1", "run until quiet",
        .. Enumerable.Range(1, values).Select(n => $"propose c -> r1 V{n}\nrun until quiet\nexpect slot {n} chosen V{n}"),
    ];
}
