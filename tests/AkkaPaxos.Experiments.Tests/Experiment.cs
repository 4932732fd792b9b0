using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using AkkaPaxos.Consensus;
using AkkaPaxos.Experiments.Mencius;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Exploration;
using AkkaPaxos.TestKit.Mutants;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>
/// A variant of the protocol, as its file in <c>hocon/experiments</c> has it: what a node is to be set to, and in the section
/// <c>experiment</c> what is said about it.
/// </summary>
public sealed partial class Experiment
{
    private static readonly string[] Product =
        ["acceptor", "leader", "snapshotter", "replica", "fetcher", "admission", "proposer", "learner", "client"];
    private static readonly JsonSerializerOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private readonly Config _about;
    private readonly SortedDictionary<int, QuorumSystem> _quorums = [];

    private Experiment(string file)
    {
        Name = Path.GetFileNameWithoutExtension(file);
        var config = HoconFile.Load(file, []).Config;
        var whole = config.WithFallback(PaxosSettings.DefaultConfig()).GetConfig("akkapaxos");
        if (!config.HasPath("experiment"))
            throw new ConfigurationException($"{file}: the experiment section is missing");
        _about = config.GetConfig("experiment");
        foreach (var key in (string[])["paper", "about", "nodes", "invariants"])
            if (!_about.HasPath(key)) throw new ConfigurationException($"{file}: experiment.{key} is missing");
        if (ScenariosIn("Explorations") is { Count: > 0 } explorations)
            Decree = new Decree(explorations, new ExplorationSettings
            {
                Drops = _about.GetInt("explore.drops", 1),
                Crashes = _about.GetInt("explore.crashes", 1),
                Retries = _about.GetInt("explore.retries", 0)
            });
        var sections = config.Root.GetObject().Items.Where(i => i.Key != "experiment").OrderBy(i => i.Key, StringComparer.Ordinal);
        Overrides = [.. sections.SelectMany(i => Leaves(Key(i.Key), i.Value))];
        Config = Overrides.Any(o => !ProtocolPattern().IsMatch(o)) ? config : null;
        Quorums = QuorumSystem.Parse(whole.GetString("quorums"));
        Roles = Decree?.Roles ?? new RoleRegistry(whole.GetConfig("role"),
            whole.GetStringList("roles")).Classes.Where(r => !IsProduct(r.Value)).ToDictionary();
        foreach (var (size, quorums) in Section("quorums"))
            _quorums.Add(int.Parse(size, CultureInfo.InvariantCulture), QuorumSystem.Parse(quorums.GetString()));
        // its scenarios set other rules
        Exempt = Decree is null ? AllBut("invariants", Invariants, "C1").ToHashSet() : new HashSet<string>();
        Without = AllBut("faults", Faults, "lost-disk");
        if (Without.FirstOrDefault(f => !SimulationCase.IsFault(f)) is { } unknown)
            throw new ConfigurationException(
                $"{file}: experiment.faults: unknown fault {unknown}; expected one of {string.Join(", ", SimulationCase.FaultKinds)}");
        Mutants = [.. Section("mutants").Select(m => MutantOf(m.Key, _about.GetConfig($"mutants.{m.Key}")))];

        IReadOnlyList<string> AllBut(string key, string text, string example) =>
            AllButPattern().Match(text) is { Success: true } match ? [.. match.Groups["name"].Captures.Select(c => c.Value)]
            : throw new ConfigurationException(
                $"{file}: experiment.{key}: expected \"all\", or \"all but {example}: why\", found \"{text}\"");
    }

    /// <summary>The folder that this checkout is in.</summary>
    /// <exception cref="DirectoryNotFoundException">The program is not in one.</exception>
    public static string Home { get; } = FindHome();

    /// <summary>All, by name.</summary>
    /// <exception cref="HoconFileException">A file cannot be read.</exception>
    /// <exception cref="ConfigurationException">What a file says cannot be.</exception>
    public static IReadOnlyList<Experiment> All => [.. Settings.Select(f => new Experiment(f))];

    private static IEnumerable<string> Settings =>
        Directory.EnumerateFiles(Path.Combine(Home, "hocon", "experiments"), "*.conf").Order(StringComparer.Ordinal);

    /// <summary>The file's name without <c>.conf</c>.</summary>
    public string Name { get; }

    /// <summary>Where it is from.</summary>
    public string Paper => _about.GetString("paper");

    /// <summary>What it found the variant to be worth; empty where it says nothing.</summary>
    public string Claim => _about.GetString("claim", "");

    /// <summary>What differs, in a line.</summary>
    public string About => _about.GetString("about");

    /// <summary>Which invariants of the simulation hold for it, and why others do not apply.</summary>
    public string Invariants => _about.GetString("invariants");

    /// <summary>Those that do not apply, by name.</summary>
    public IReadOnlySet<string> Exempt { get; }

    /// <summary>Which faults of the simulation it bears, and why it does not bear others.</summary>
    public string Faults => _about.GetString("faults", "all");

    /// <summary>Those that it does not bear, by kind.</summary>
    public IReadOnlyList<string> Without { get; }

    /// <summary>The number of nodes that its settings are for.</summary>
    public int Nodes => _about.GetInt("nodes");

    /// <summary>What explores it, where it is a variant of single-decree Paxos; null: it runs on nodes.</summary>
    public Decree? Decree { get; }

    /// <summary>What it sets on a node, each as <c>key=value</c>.</summary>
    public IReadOnlyList<string> Overrides { get; }

    /// <summary>What its roles read of their nodes' configuration; null where that is only who they are and whose votes suffice.</summary>
    public Config? Config { get; }

    /// <summary>What the nodes of a cluster of some size are given.</summary>
    public IReadOnlyList<string> SettingsFor(int nodes) =>
    [
        .. Overrides.Where(o => !o.StartsWith("akkapaxos.quorums=", StringComparison.Ordinal)), $"akkapaxos.quorums=\"{QuorumsOf(nodes)}\"",
        // messages of one's own are written as JSON: nobody has registered them
        "akka.actor.serialization-settings.allow-unregistered-types=on",
    ];

    /// <summary>
    /// Lets node processes that this one starts find the experiments' classes: the program that users run does so by way of .NET's startup
    /// hook.
    /// </summary>
    internal static void LetNodesFindThem() =>
        Environment.SetEnvironmentVariable("DOTNET_STARTUP_HOOKS", Path.Combine(AppContext.BaseDirectory, "AkkaPaxos.Experiments.dll"));

    /// <summary>Whose votes suffice.</summary>
    public QuorumSystem Quorums { get; }

    /// <summary>The roles that are not the product's, by name.</summary>
    public IReadOnlyDictionary<string, Type> Roles { get; }

    /// <summary>The variant with one rule broken, which a simulation is to notice.</summary>
    public IReadOnlyList<Mutant> Mutants { get; }

    /// <summary>Its scenarios: runs that are drawn.</summary>
    public IReadOnlyList<string> Scenarios => ScenariosIn("Scenarios");

    /// <summary>Lines of its own roles that are neither empty nor a comment.</summary>
    public int Lines => Files.Sum(LinesOf);

    /// <summary>Those of a file.</summary>
    internal static int LinesOf(string file) =>
        File.ReadLines(file).Select(l => l.Trim()).Count(l => l.Length > 0 && !l.StartsWith("//", StringComparison.Ordinal));

    /// <summary>The files of its own roles.</summary>
    public IReadOnlyList<string> Files => _about.GetString("folder", "") is { Length: > 0 } folder
        ? [.. Directory.EnumerateFiles(Path.Combine(Home, "src", "AkkaPaxos.Experiments", folder), "*.cs").Order(StringComparer.Ordinal)]
        : [];

    /// <summary>The one that a file describes, wherever that is.</summary>
    /// <exception cref="HoconFileException">The file cannot be read.</exception>
    /// <exception cref="ConfigurationException">What it says cannot be.</exception>
    internal static Experiment In(string file) => new(file);

    /// <summary>The one with a name.</summary>
    /// <exception cref="KeyNotFoundException">There is none; says which there are.</exception>
    /// <exception cref="HoconFileException">Its file cannot be read.</exception>
    /// <exception cref="ConfigurationException">What its file says cannot be.</exception>
    public static Experiment Named(string name) =>
        Settings.FirstOrDefault(f => Path.GetFileNameWithoutExtension(f) == name) is { } file ? new Experiment(file)
        : throw new KeyNotFoundException(
            $"unknown experiment {name}; available: {string.Join(", ", Settings.Select(Path.GetFileNameWithoutExtension))}");

    /// <summary>Whose votes suffice in a cluster of another size; null: the experiment has none of it.</summary>
    public QuorumSystem? QuorumsOf(int nodes) =>
        _quorums.Count == 0 ? Quorums.Against([.. Enumerable.Range(1, nodes).Select(id => new NodeId(id))]) is null ? Quorums : null
        : _quorums.GetValueOrDefault(nodes);

    /// <summary>The same, where there must be some.</summary>
    /// <exception cref="ArgumentException">There are none.</exception>
    public QuorumSystem RequireQuorums(int nodes) =>
        QuorumsOf(nodes) ?? throw new ArgumentException($"{Name} has no quorums for {nodes} nodes: its file lists other sizes");

    /// <summary>The slots of which a message of a variant says that their owner skips them.</summary>
    internal static SkippedSlots? Skips(object message) =>
        message is Skip skip ? new SkippedSlots(new Ballot(skip.Round, new NodeId(skip.Leader)), skip.Slots) : null;

    /// <summary>A run of the simulation, of each other seed with the other journal.</summary>
    /// <param name="seed">All chance comes from it.</param>
    /// <param name="mutant">What is wrong with it; null: nothing.</param>
    /// <param name="nodes">How many; null: as many as it is for.</param>
    /// <exception cref="ArgumentException">It has no quorums for so many.</exception>
    public SimulationCase Case(int seed, Mutant? mutant = null, int? nodes = null) => new(seed)
    {
        Nodes = nodes ?? Nodes,
        Quorums = nodes is { } size ? RequireQuorums(size) : Quorums,
        Journal = seed % 2 == 0 ? JournalModel.Sql : JournalModel.Log,
        Roles = mutant?.Roles ?? Roles,
        Config = Config,
        Exempt = Exempt,
        Without = Without,
        Skips = Skips,
    };

    /// <inheritdoc/>
    public override string ToString() => Name;

    // Its roles take the place of some of the experiment's.
    private Mutant MutantOf(string name, Config mutant) => new(name, mutant.GetString("breaks"), mutant.GetString("flaw"),
        Roles.Keys.Union(Product.Where(mutant.HasPath))
            .ToDictionary(role => role, role => mutant.HasPath(role)
                ? Type.GetType(mutant.GetString(role), throwOnError: true)! : Roles[role]));

    // NAME.scenario and NAME-more.scenario, unless another experiment's name says more of it.
    private IReadOnlyList<string> ScenariosIn(string folder) =>
        [.. Directory.EnumerateFiles(Path.Combine(Home, "tests", "AkkaPaxos.Experiments.Tests", folder), $"{Name}*.scenario")
            .Where(f => OwnerOf(Path.GetFileNameWithoutExtension(f)) == Name).Order(StringComparer.Ordinal)];

    private static string? OwnerOf(string scenario) =>
        Settings.Select(f => Path.GetFileNameWithoutExtension(f))
            .Where(name => scenario == name || scenario.StartsWith($"{name}-", StringComparison.Ordinal)).MaxBy(name => name.Length);

    private IEnumerable<KeyValuePair<string, HoconValue>> Section(string key) =>
        _about.HasPath(key) ? _about.GetConfig(key).AsEnumerable().Select(e => KeyValuePair.Create(e.Key.Trim('"'), e.Value)) : [];

    private static IEnumerable<string> Leaves(string key, HoconValue value) => value.IsObject()
        ? value.GetObject().Items.OrderBy(i => i.Key, StringComparer.Ordinal).SelectMany(i => Leaves($"{key}.{Key(i.Key)}", i.Value))
        : [$"{key}={Text(value)}"];

    private static string Text(HoconValue value) =>
        value.IsObject() ? $"{{ {string.Join(", ", value.GetObject().Items.Select(i => $"{Key(i.Key)} = {Text(i.Value)}"))} }}"
        : value.IsArray() ? $"[{string.Join(", ", value.GetArray().Select(Text))}]" : Quoted(value.GetString());

    private static string Key(string key) => key.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_') ? key : Quoted(key.Trim('"'));

    private static string Quoted(string text) => JsonSerializer.Serialize(text, Plain);

    // Its roles, and whose votes suffice.
    [GeneratedRegex(@"^akkapaxos\.(quorums|roles|role\.[^=]+)=")]
    private static partial Regex ProtocolPattern();

    [GeneratedRegex(@"^all( but (?<name>[\w-]+)(, (?<name>[\w-]+))*: .+)?$")]
    private static partial Regex AllButPattern();

    private static bool IsProduct(Type role) => role.Assembly == typeof(RoleRegistry).Assembly;

    private static string FindHome()
    {
        for (var at = AppContext.BaseDirectory; at is not null; at = Path.GetDirectoryName(at))
            if (File.Exists(Path.Combine(at, "AkkaPaxos.sln"))) return at;
        throw new DirectoryNotFoundException(
            $"no experiments found above {AppContext.BaseDirectory}: run scripts/experiment from a checkout");
    }
}
