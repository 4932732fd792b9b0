using System.CommandLine;
using System.Globalization;
using AkkaPaxos.TestKit.Workloads;

namespace AkkaPaxos.Cli;

/// <summary>The options that describe a <see cref="Workload"/>.</summary>
internal sealed class WorkloadOptions
{
    public Option<string?> Reads { get; } = CliOption.Text("--reads", "SHARE", "The share of reads, such as 25%. Default: 0%.");

    public Option<string?> Keys { get; } = CliOption.Text("--keys", "N", "The number of distinct keys. Default: 10000.");

    public Option<string?> Zipf { get; } = CliOption.Text("--zipf", "S",
        "The Zipf exponent of key popularity, such as 0.99. Default: 0 (uniform).");

    public Option<string?> Conflicts { get; } = CliOption.Text("--conflicts", "SHARE",
        "The share of operations on one hot key. Without --locality, the others use keys that no other client uses.");

    public Option<string?> Locality { get; } = CliOption.Text("--locality", "SHARE",
        "The share of operations on keys whose home is the client's region.");

    public IReadOnlyList<Option> All => [Reads, Keys, Zipf, Conflicts, Locality];

    /// <summary>The workload; null if none of the options is given.</summary>
    /// <exception cref="CliException">A value is invalid.</exception>
    public Workload? Read(ParseResult parsed)
    {
        Workload? workload = null;
        foreach (var option in All.Cast<Option<string?>>())
            if (parsed.GetValue(option) is { } text) workload = With(workload ?? new Workload(), option.Name[2..], text);
        return workload;
    }

    /// <summary>Sets one parameter, which has the name of its option without the dashes.</summary>
    /// <exception cref="CliException">The value is invalid.</exception>
    public static Workload With(Workload workload, string parameter, string text) => parameter switch
    {
        "reads" => workload with { Reads = Share("--reads", text) },
        "conflicts" => workload with { Conflicts = Share("--conflicts", text) },
        "locality" => workload with { Locality = Share("--locality", text) },
        "keys" => int.TryParse(text, CultureInfo.InvariantCulture, out var keys) && keys is >= 1 and <= 10_000_000
            ? workload with { Keys = keys }
            : throw new CliException($"--keys: {text} is not a whole number from 1 to 10000000", 2),
        "zipf" => double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var zipf) && zipf is >= 0 and <= 10
            ? workload with { Zipf = zipf }
            : throw new CliException($"--zipf: \"{text}\" is not an exponent from 0 to 10, such as 0.99", 2),
        _ => throw new ArgumentOutOfRangeException(nameof(parameter), parameter, "not a parameter of a workload"),
    };

    /// <summary>Checks that the workload has enough keys for these clients and regions.</summary>
    /// <exception cref="CliException">It does not.</exception>
    public static void Validate(Workload workload, int clients, int regions)
    {
        try
        {
            workload.Validate(clients, regions);
        }
        catch (ArgumentException e)
        {
            throw new CliException($"--{e.Message}", 2);
        }
    }

    /// <summary>Parses a share: <c>25%</c> or <c>0.25</c>.</summary>
    /// <exception cref="CliException">The text is not a share.</exception>
    public static double Share(string option, string text)
    {
        var (digits, whole) = text.EndsWith('%') ? (text[..^1], 100) : (text, 1);
        return decimal.TryParse(digits, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number) && number <= whole
            ? (double)(number / whole)
            : throw new CliException($"{option}: \"{text}\" is not a share from 0% to 100%, such as 25% or 0.25", 2);
    }
}
