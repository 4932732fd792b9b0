using System.CommandLine;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Experiments;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Cli;

/// <summary>The options that put a protocol variant into a simulated run. <see cref="SimulationCase.Arguments"/> writes them.</summary>
internal sealed class VariantOptions
{
    private readonly RoleOption _roles = new();

    private readonly Option<string?> _checker = CliOption.Text("--checker", "CLASS",
        "A ProtocolChecker with the invariants of your roles, such as My.Checker,MyAssembly.");

    private readonly Option<string[]> _exempt = CliOption.Of<string[]>("--exempt", "NAMES",
        "Invariants that do not apply to your roles and are not checked, separated by commas.");

    private readonly Option<string[]> _set = CliOption.Of<string[]>("--set", "KEY=VALUE",
        "A protocol setting such as akkapaxos.window=8, or one that your roles read. May be repeated.");

    public IEnumerable<Option> All => [_roles, _checker, _exempt, _set];

    /// <summary>The keys of <c>--set</c> that the simulator's standard roles ignore, although a real node would not.</summary>
    public static IEnumerable<string> IgnoredKeys(Config? config) => config is null ? []
        : MisplacedKeys.Leaves([], config.Root).Select(leaf => HoconText.Join(leaf.Path)).Except(SimulationCase.ProtocolKeys)
            .Where(key => PaxosSettings.Keys.Contains(key) || key.StartsWith("akkapaxos.role.", StringComparison.Ordinal));

    /// <summary>Names the settings of an experiment that only its own roles, or only real nodes, can read.</summary>
    public static void WarnOfNotSimulated(string name, Config? config, TextWriter text)
    {
        if (VariantKeys.NotSimulated(config).ToList() is [_, ..] keys)
            text.WriteLine($"note: in virtual time, only custom roles of {name} can read {string.Join(", ", keys)}");
    }

    /// <summary>Reads the options once. The result applies them to a run, so that all runs share their configuration object.</summary>
    /// <exception cref="CliException">An option is invalid.</exception>
    public Func<SimulationCase, SimulationCase> Read(ParseResult parsed)
    {
        var (roles, checker) = (_roles.Classes(parsed), parsed.GetValue(_checker) is { } name ? Checker(name) : null);
        var configure = Settings(parsed.GetValue(_set) ?? [], null, hasCustomRoles: roles is { Count: > 0 });
        var exempt = (parsed.GetValue(_exempt) ?? [])
            .SelectMany(names => names.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)).ToHashSet();
        if (new SimulationCase(0) { Checker = checker, Exempt = exempt }.WhyNotExemptible is { } why)
            throw new CliException($"{_exempt.Name}: {why}", 2);
        return run => configure(run with { Roles = roles, Checker = checker, Exempt = exempt });
    }

    /// <summary>Parses <c>key=value</c> settings once. The result applies them to a run, on top of a variant's configuration.</summary>
    /// <exception cref="HoconFileException">A setting is malformed.</exception>
    public static Func<SimulationCase, SimulationCase> Settings(IReadOnlyList<string> settings, Config? variant, bool hasCustomRoles)
    {
        if (settings.Count == 0) return run => run with { Config = variant };
        var given = HoconFile.Load(null, new Dictionary<string, string>(), settings).Config;
        var protocol = SimulationCase.ProtocolKeys.Where(given.HasPath).ToDictionary(key => key, key => given.GetString(key));
        var config = variant is null ? given : given.WithFallback(variant);
        if (VariantKeys.FindMistake(given, hasCustomRoles) is { } mistake) throw new CliException($"--set {mistake}", 2);
        return run =>
        {
            run = run with { Config = config, Protocol = protocol.UnionBy(run.Protocol, setting => setting.Key).ToDictionary() };
            _ = run.Settings(); // rejects invalid values before any run starts
            return run;
        };
    }

    private Type Checker(string name)
    {
        var type = RoleRegistry.Load(name, _checker.Name, typeof(ProtocolChecker));
        return type.GetConstructor([]) is not null ? type
            : throw new CliException($"{_checker.Name}: class {type.FullName} has no public constructor without parameters", 2);
    }
}
