using System.CommandLine;
using System.Globalization;
using System.Text.RegularExpressions;
using AkkaPaxos.TestKit.Experiments;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Workloads;

namespace AkkaPaxos.Cli;

/// <summary>One variant with one value of the swept parameter, and its runs.</summary>
internal sealed record SweepPoint(string Variant, string Value, IReadOnlyList<SimulationCase> Runs);

/// <summary>What a sweep runs and measures.</summary>
/// <param name="Parameter">The swept parameter.</param>
/// <param name="Points">The points, by variant and then by value.</param>
/// <param name="WarmUp">Operations that start earlier are not measured.</param>
internal sealed record SweepPlan(string Parameter, IReadOnlyList<SweepPoint> Points, TimeSpan WarmUp);

/// <summary>The options of <c>akkapaxos sweep</c> that determine its runs.</summary>
internal sealed partial class SweepOptions
{
    private readonly Option<string?> _variants = CliOption.Text("--variants", "NAMES",
        "The variants, separated by commas: plain, shipped experiments, or paths of .conf files. Default: plain.");

    private readonly Option<string> _vary = new("--vary")
    {
        Description = "The parameter and its values, such as conflicts=0%,25%. It is a setting such as akkapaxos.window, or one of "
            + "reads, keys, zipf, conflicts, locality, clients, nodes, drop, jitter, topology and profile.",
        HelpName = "NAME=VALUES",
        Required = true,
    };

    private readonly Option<string?> _profile = CliOption.Text("--profile", "PROFILE",
        "Which faults to inject. moderate: occasional ones; calm: none; swarm, liveness or all: as for simulate. Default: moderate.");

    private readonly Option<string?> _without = CliOption.Text("--without", "FAULTS", "Kinds of fault to disable, separated by commas.");
    private readonly Option<string?> _clients = CliOption.Text("--clients", "N", "The number of clients. Default: as in the topology.");
    private readonly Option<string?> _nodes = CliOption.Text("--nodes", "N",
        "The number of nodes. Default: as in the topology, or the variant's.");
    private readonly Option<string?> _runs = CliOption.Text("--runs", "N", "How many seeds to run for each variant and value. Default: 3.");
    private readonly Option<int?> _seed = CliOption.Of<int?>("--seed", "S", "The first seed. Default: 1.");

    private readonly Option<string[]> _set = CliOption.Of<string[]>("--set", "KEY=VALUE",
        "A setting for all variants, such as akkapaxos.batch.commands=1. May be repeated.");

    private readonly Option<TimeSpan?> _time = CliOption.Duration("--time",
        "The virtual time of each run, including the warm-up. Default: 30s.");

    private readonly Option<TimeSpan?> _warmUp = CliOption.Duration("--warm-up",
        "Operations that start before this virtual time are checked but not measured. Default: 10s.");

    private readonly StudyOptions _study = new();

    public IEnumerable<Option> All => [_variants, _vary, .. Parameters, _without, _set, _runs, _seed, _time, _warmUp];

    private IEnumerable<Option<string?>> Parameters => [.. _study.All, _clients, _nodes, _profile];

    /// <summary>Reads and validates the whole plan, so that no mistake shows only after some runs.</summary>
    /// <exception cref="CliException">An option is invalid.</exception>
    public SweepPlan Read(ParseResult parsed)
    {
        var (time, warmUp) = (parsed.GetValue(_time) ?? TimeSpan.FromSeconds(30), parsed.GetValue(_warmUp) ?? TimeSpan.FromSeconds(10));
        if (warmUp >= time)
            throw Invalid($"--time: {time.TotalSeconds} s leaves nothing to measure after the --warm-up of {warmUp.TotalSeconds} s");
        if (parsed.GetRequiredValue(_vary).Split('=', 2, StringSplitOptions.TrimEntries) is not [var parameter, var values])
            throw Invalid("--vary: expected a parameter and its values, such as conflicts=0%,25%,100%");
        var variants = Items(_variants, parsed.GetValue(_variants) ?? "plain").ConvertAll(Variants.Resolve);
        if (variants.Find(variant => variant.IsSingleDecree) is { } singleDecree)
            throw Invalid($"--variants: {singleDecree.Name} is a variant of single-decree Paxos, which has no log to measure");
        if (variants.CountBy(variant => variant.Name).FirstOrDefault(name => name.Value > 1).Key is { } repeated)
            throw Invalid($"--variants: two variants are named {repeated}; rename one of the files");
        var varied = Parameters.FirstOrDefault(option => option.Name == $"--{parameter}");
        if (varied is not null && parsed.GetValue(varied) is not null)
            throw Invalid($"{varied.Name} cannot be combined with --vary {parameter}");
        if (varied is null) RequireSetting(_vary, parameter, variants);
        var settings = parsed.GetValue(_set) ?? [];
        foreach (var setting in settings) RequireSetting(_set, setting.Split('=')[0].Trim(), variants);
        if (settings.Any(setting => setting.Split('=')[0].Trim() == parameter))
            throw Invalid($"--set {parameter} cannot be combined with --vary {parameter}");
        var (first, count) = (parsed.GetValue(_seed) ?? 1, Number(_runs, parsed.GetValue(_runs), 100_000) ?? 3);
        if (first > int.MaxValue - count + 1) throw Invalid($"--seed: {count} runs from {first} exceed the highest seed, {int.MaxValue}");
        var seeds = Enumerable.Range(first, count);
        return new(parameter, [.. variants.SelectMany(_ => Items(_vary, values), Point)], warmUp);

        SweepPoint Point(Experiment variant, string value)
        {
            var configure = VariantOptions.Settings(varied is null ? [.. settings, $"{parameter}={value}"] : settings, variant.Config,
                hasCustomRoles: variants.Any(any => any.Roles.Count > 0));
            var runs = seeds.Select(seed => Run(variant, seed, option => option == varied ? value : parsed.GetValue(option)));
            return new(variant.Name, value, [.. runs.Select(run => configure(run with { Time = time }))]);
        }
    }

    private SimulationCase Run(Experiment variant, int seed, Func<Option<string?>, string?> valueOf)
    {
        var without = valueOf(_without) is { } faults ? Items(_without, faults) : [];
        if (without.Find(fault => !SimulationCase.IsFault(fault)) is { } unknown)
            throw Invalid($"--without: unknown fault \"{unknown}\"; expected one of {string.Join(", ", SimulationCase.FaultKinds)}");
        var run = _study.Apply(variant.Case(seed) with
        {
            Profile = Profile(valueOf(_profile) ?? nameof(SimulationProfile.Moderate)),
            Without = [.. variant.Without.Union(without)],
            Clients = Number(_clients, valueOf(_clients), 10_000),
            Workload = new Workload(),
        }, valueOf);
        var nodes = Number(_nodes, valueOf(_nodes), 25) ?? run.Nodes;
        return run with
        {
            Nodes = nodes,
            Quorums = variant.QuorumsOf(nodes)
                ?? throw Invalid($"{variant.Name} has no quorums for {nodes} nodes; try --nodes {variant.Nodes}"),
        };
    }

    // A misspelled key would give a flat line that looks like a result.
    private void RequireSetting(Option option, string key, List<Experiment> variants)
    {
        if (SimulationCase.ProtocolKeys.Contains(key)) return;
        if (CustomKey().IsMatch(key) && variants.Exists(variant => variant.Config?.HasPath(key) == true)) return;
        if (key == "akkapaxos.quorums")
            throw Invalid($"{option.Name}: {key} is part of a variant; use --variants, such as plain,flexible-quorums or your own files");
        var names = option == _vary && !key.Contains('.')
            ? [.. Parameters.Select(parameter => parameter.Name[2..]), "a setting such as akkapaxos.window"] : SimulationCase.ProtocolKeys;
        throw Invalid($"{option.Name}: unknown parameter \"{key}\"; expected a key of a variant's file, or: {string.Join(", ", names)}");
    }

    private static SimulationProfile Profile(string name) =>
        name.All(char.IsLetter) && Enum.TryParse<SimulationProfile>(name, ignoreCase: true, out var profile) ? profile
            : throw Invalid($"--profile: unknown profile \"{name}\"; expected one of "
                + string.Join(", ", Enum.GetNames<SimulationProfile>()).ToLowerInvariant());

    private static List<string> Items(Option option, string text)
    {
        List<string> items = [.. text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Distinct()];
        return items.Count > 0 ? items : throw Invalid($"{option.Name}: expected values separated by commas");
    }

    private static int? Number(Option option, string? text, int max) => text is null ? null
        : int.TryParse(text, CultureInfo.InvariantCulture, out var number) && number >= 1 && number <= max ? number
        : throw Invalid($"{option.Name}: {text} is not a whole number from 1 to {max}");

    private static CliException Invalid(string message) => new(message, 2);

    // Roles and quorums are what a variant consists of, so they are varied with --variants.
    [GeneratedRegex(@"^(?!experiment\.|akkapaxos\.(roles?|quorums|load)(\.|$))[\w-]+(\.[\w-]+)+$")]
    private static partial Regex CustomKey();
}
