using System.CommandLine;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using AkkaPaxos.TestKit.Mutants;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.TestKit.Swarm;
using NodeId = AkkaPaxos.Consensus.NodeId;
using QuorumSystem = AkkaPaxos.Consensus.QuorumSystem;

namespace AkkaPaxos.Cli;

/// <summary>
/// <c>akkapaxos simulate</c>: runs simulated clusters under seeded faults, and shrinks, keeps and replays the runs that fail.
/// </summary>
internal static class SimulateCommand
{
    private const int RunsUnlessTold = 100;
    private const int MutantRunsUnlessTold = 1000;

    /// <summary>The exit code if no run completed a client operation.</summary>
    private const int Inconclusive = 3;

    private sealed record Options(
        Option<int?> Runs, Option<int?> Seed, Option<SimulationProfile?> Profile, Option<JournalModel?> Journal,
        Option<int?> Nodes, Option<QuorumSystem?> Quorums, Option<TimeSpan?> Time, Option<string?> Without,
        Option<int?> Clients, Option<long?> Operations, Option<TimeSpan?> From, Option<TimeSpan?> Until,
        Option<string?> Mutant, Option<bool> Mutants,
        Option<int?> Threads, Option<string?> Keep, Option<int?> Groups, Option<bool> Files)
    {
        public VariantOptions Variant { get; } = new();

        public StudyOptions Study { get; } = new();

        public Option<bool> Placement { get; } = new("--placement")
        {
            Description = "Simulate entity groups that move between 9 to 30 nodes, with joins, drains and faults. It takes --runs, --seed, "
                + "--nodes, --groups, --time, --without, --mutant and --threads.",
        };

        public Option<bool> Search { get; } = new("--search")
        {
            Description = "Follow each seed with walks, and with short runs whose faults aim at the roles' messages, journal "
                + "events and timers, as experiment --check does.",
        };

        public Option<string[]> Inject { get; } = new("--inject")
        {
            Description = "Faults that an event triggers, such as send:Accept,from=2s/crash:peer,for=50ms. May be repeated. "
                + "docs/testing/search.md has the syntax.",
            HelpName = "EVENT/FAULT",
        };

        public Option<TimeSpan?> OperationsFrom { get; } =
            CliOption.Duration("--operations-from", "The virtual time at which clients begin their operations.");

        public Option<int?> MaxFailures { get; } = CliOption.Of<int?>("--max-failures", "N",
            "The most nodes that fail permanently when L1 is checked. Default: any minority that leaves a quorum.");

        public IEnumerable<Option> All =>
        [
            Runs, Seed, Profile, Journal, Nodes, Groups, Files, Quorums, Time, Mutant, Mutants, Threads, Keep, Without, MaxFailures,
            Clients, Operations, OperationsFrom, From, Until, Search, Inject, .. Study.All, .. Variant.All,
        ];
    }

    /// <summary>The options that say what one run is, and how to read them: null if no seed is given.</summary>
    /// <remarks>The caller adds a <see cref="LoadOption"/>, and loads its assemblies before it reads the run.</remarks>
    internal static (IReadOnlyList<Option> Options, Func<ParseResult, SimulationCase?> Case) OfOneRun()
    {
        var options = NewOptions();
        return ([.. options.All.Except([options.Runs, options.Mutants, options.Threads, options.Keep, options.Search])],
            parsed => parsed.GetValue(options.Seed) is { } seed ? options.Variant.Read(parsed)(Case(options, parsed, seed)) : null);
    }

    private static Options NewOptions() =>
        new(
            new("--runs")
            {
                Description = $"How many seeds to run, starting at --seed. Default: {RunsUnlessTold}, and 1 with --seed.",
                HelpName = "N",
            },
            new(SimulationCase.SeedOption)
            {
                Description = "The first seed. A seed determines the whole run. Default: a random seed, which is printed.",
                HelpName = "S"
            },
            new("--profile")
            {
                Description =
                    "Which faults to inject. swarm: a random subset, then none; liveness: all, then none; all: as liveness, with "
                    + "disk rollbacks in every seed; moderate: occasional ones; light: few, with a light load "
                    + "at every node; calm: none; walk: many short runs in which any timer can fire next. Default: swarm.",
                HelpName = "swarm|liveness|all|moderate|light|calm|walk",
                CustomParser = a => Parsers.OneOf<SimulationProfile>(a, "profile"),
            },
            new("--journal")
            {
                Description =
                    "The journal to simulate. sql: a table; a crash loses whole events that were not synced. log: the files of "
                    + "akkapaxos.journal = log; a crash loses sectors and file names that were not synced. Default: sql.",
                HelpName = "sql|log",
                CustomParser = a => Parsers.OneOf<JournalModel>(a, "journal"),
            },
            new("--nodes") { Description = "The number of nodes. Default: as in the topology, or 3 or 5 by the seed.", HelpName = "N" },
            new("--quorums")
            {
                Description =
                    "The quorums, as in akkapaxos.quorums, such as \"flexible(4, 2)\" with --nodes 5. Default: majority.",
                HelpName = "QUORUMS",
                CustomParser = Parsers.Quorums,
            },
            CliOption.Duration("--time", "The virtual time at which the faults end, such as 15s, 500ms or 1h. Default: 15s."),
            new("--without")
            {
                Description = "Faults to disable, separated by commas: a kind (drop) or a numbered fault (crash.2).",
                HelpName = "FAULTS",
            },
            new("--clients") { Description = "The number of clients. Default: depends on the profile.", HelpName = "N" },
            new("--operations") { Description = "The maximum total number of client operations.", HelpName = "N" },
            CliOption.Duration("--message-faults-from", "Drop, duplicate, delay and reorder messages only after this virtual time."),
            CliOption.Duration("--message-faults-until", "Drop, duplicate, delay and reorder messages only until this virtual time."),
            new("--mutant")
            {
                Description = "Run a mutant: roles that break one rule. --mutants lists the names.",
                HelpName = "NAME"
            },
            new("--mutants")
            {
                Description =
                    $"Run every mutant, and print how many of {MutantRunsUnlessTold} seeds (--runs) catch it. Exits with 1 if a mutant "
                        + "is never caught.",
            },
            new("--threads") { Description = "The number of parallel runs. Default: one per core.", HelpName = "N" },
            new("--keep")
            {
                Description = "Save a failing run in this directory, as a file with the options that replay it.",
                HelpName = "DIR"
            },
            new("--groups") { Description = "How many groups share the nodes, their disks and their links. Default: 1.", HelpName = "N" },
            new("--files") { Description = "Use a state machine that stores its state in its own files." });

    public static Command Create(Terminal terminal)
    {
        var (options, load) = (NewOptions(), new LoadOption());
        var command = new Command("simulate", """
            Checks every invariant in simulated clusters with faults.

            The clusters run the real roles in virtual time. A failing run is shrunk
            and printed as a command that replays it, with a sequence diagram of its
            last events. Exits with 1 on a violation, and with 3 if no run completed
            a client operation.
            """);
        foreach (var option in options.All.Append(options.Placement).Append(load).Append(JsonOutput.Reports())) command.Add(option);
        // The runs have a thread of their own, as Ctrl-C reaches an action only once it has returned its task.
        command.SetAction((parsed, cancel) => Task.Run(() =>
        {
            if (parsed.GetValue(options.Search)) BranchInstrumenter.Enable(terminal.Error);
            load.Load(parsed);
            return Run(terminal, options, parsed, cancel);
        }, cancel));
        return command;
    }

    private static int Run(Terminal terminal, Options options, ParseResult parsed, CancellationToken cancel)
    {
        var threads = AtLeast(options.Threads, parsed.GetValue(options.Threads), 1) ?? Environment.ProcessorCount;
        var runs = AtLeast(options.Runs, parsed.GetValue(options.Runs), 1);
        var seed = parsed.GetValue(options.Seed);
        if (parsed.GetValue(options.Placement))
            return PlacementSimulation.Run(terminal, PlacementCaseOf(options, parsed, seed ?? RandomSeed()),
                runs ?? (seed is null ? RunsUnlessTold : 1), threads, cancel);
        if (parsed.GetValue(options.Mutants))
        {
            if (options.All.Except([options.Mutants, options.Journal, options.Runs, options.Seed, options.Threads])
                .FirstOrDefault(o => parsed.GetResult(o) is { Implicit: false })
                is { } other)
                throw new CliException($"{other.Name} cannot be combined with --mutants, which always uses the swarm profile", 2);
            return Mutants(terminal, parsed.GetValue(options.Journal) ?? default, seed ?? 1, runs ?? MutantRunsUnlessTold, threads, cancel);
        }
        var report = new SimulationReport(terminal);
        var variant = options.Variant.Read(parsed);
        var first = variant(Case(options, parsed, seed ?? RandomSeed()));
        if (VariantOptions.IgnoredKeys(first.Config).ToList() is [_, ..] ignored)
            terminal.Error.WriteLine($"warning: only custom roles read --set, so the standard roles ignore {string.Join(", ", ignored)}");
        var count = runs ?? (seed is null ? RunsUnlessTold : 1);
        var cases = Enumerable.Range(0, count).Select(i => variant(Case(options, parsed, unchecked(first.Seed + i))));
        var untriggered = first.Injections.Select(injection => $"{injection}").ToHashSet();
        var unmatched = first.Injections.SelectMany(injection => injection.Steps).Select(step => step.Only).OfType<string>().ToHashSet();
        if (untriggered.Count > 0 && parsed.GetValue(options.Search))
            throw new CliException("--inject cannot be combined with --search, which chooses the injections", 2);
        var campaign = parsed.GetValue(options.Search)
            ? report.Watch(count * GuidedSearch.RunsPerSeed(first), advance => Campaign.Search(cases, threads, advance, cancel))
            : report.Watch(count, advance => Campaign.Observe(cases, threads, outcome =>
            {
                untriggered.ExceptWith(outcome.Completed.Select(injection => $"{injection}"));
                unmatched.ExceptWith(outcome.RolesAndMessages);
                advance();
            }, cancel));
        report.Print(campaign, first, count);
        foreach (var injection in campaign.Failed is null ? untriggered : [])
            terminal.Error.WriteLine($"warning: --inject {injection} was never triggered, or only in part; "
                + "check the event's name, and that --time and --without allow each fault");
        foreach (var name in campaign.Failed is null ? unmatched : [])
            terminal.Error.WriteLine($"warning: only={name} matched no role and no message between nodes; check its spelling");
        // A shrunk run may need no operation, and its replay is a regression test.
        if (campaign.IsInconclusive && first.Operations != 0)
            throw new CliException("no client operation completed, so this is not a pass; run more seeds, or check that your roles "
                + "answer clients with --profile calm", Inconclusive);
        if (campaign.Failed is not { } failed) return 0;
        var keep = parsed.GetValue(options.Keep);
        throw new CliException(report.Failed(failed, keep, cancel));
    }

    private static int RandomSeed() => RandomNumberGenerator.GetInt32(1, 1_000_000_000);

    private static string[] FaultsWithout(Options options, ParseResult parsed) =>
        parsed.GetValue(options.Without)?.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) ?? [];

    private static SwarmCase PlacementCaseOf(Options options, ParseResult parsed, int seed)
    {
        Option[] known =
            [options.Runs, options.Seed, options.Nodes, options.Groups, options.Time, options.Without, options.Mutant, options.Threads];
        if (options.All.Except(known).FirstOrDefault(o => parsed.GetResult(o) is { Implicit: false }) is { } other)
            throw new CliException(
                $"{other.Name} cannot be combined with --placement, which takes {string.Join(", ", known.Select(o => o.Name))}", 2);
        return new SwarmCase(Profile.Placement, seed)
        {
            Nodes = AtLeast(options.Nodes, parsed.GetValue(options.Nodes), SwarmCase.MinNodes),
            Groups = AtLeast(options.Groups, parsed.GetValue(options.Groups), 1),
            Time = parsed.GetValue(options.Time),
            Without = PlacementSimulation.RequireKnown(FaultsWithout(options, parsed)),
            Mutant = parsed.GetValue(options.Mutant) is { } mutant ? PlacementSimulation.MutantNamed(mutant) : null,
        };
    }

    private static SimulationCase Case(Options options, ParseResult parsed, int seed)
    {
        var one = new SimulationCase(seed);
        var mutant = parsed.GetValue(options.Mutant);
        if (mutant is not null && Mutant.All.All(m => m.Name != mutant))
            throw new CliException($"--mutant: unknown mutant {mutant}; expected one of {string.Join(", ", Mutant.All)}", 2);
        var without = FaultsWithout(options, parsed);
        foreach (var fault in without)
            if (!SimulationCase.IsFault(fault))
                throw new CliException(
                    $"--without: unknown fault \"{fault}\"; expected KIND or KIND.N, with one of these kinds: "
                        + string.Join(", ", SimulationCase.FaultKinds),
                    2);
        one = options.Study.Apply(one with
        {
            Profile = parsed.GetValue(options.Profile) ?? one.Profile,
            Clients = AtLeast(options.Clients, parsed.GetValue(options.Clients), 1),
        }, parsed.GetValue);
        one = one with
        {
            Nodes = AtLeast(options.Nodes, parsed.GetValue(options.Nodes), 1) ?? one.Nodes,
            Quorums = parsed.GetValue(options.Quorums)
        };
        if (one.Quorums?.Against([.. Enumerable.Range(1, one.Nodes).Select(id => new NodeId(id))]) is { } against)
            throw new CliException($"--quorums: {against}; set the number of nodes with --nodes", 2);
        return one with
        {
            Journal = parsed.GetValue(options.Journal) ?? one.Journal,
            Time = parsed.GetValue(options.Time) ?? one.Time,
            Groups = AtLeast(options.Groups, parsed.GetValue(options.Groups), 1),
            HasFiles = parsed.GetValue(options.Files),
            Without = without,
            MaxFailures = AtLeast(options.MaxFailures, parsed.GetValue(options.MaxFailures), 1),
            Operations = AtLeast(options.Operations, parsed.GetValue(options.Operations), 0),
            OperationsFrom = parsed.GetValue(options.OperationsFrom) ?? default,
            Injections = [.. (parsed.GetValue(options.Inject) ?? []).Select(Injection)],
            MessageFaultsFrom = parsed.GetValue(options.From),
            MessageFaultsUntil = parsed.GetValue(options.Until),
            Mutant = mutant,
        };
    }

    private static FaultInjection Injection(string text)
    {
        try
        {
            return FaultInjection.Parse(text);
        }
        catch (FormatException e)
        {
            throw new CliException($"--inject {text}: {e.Message}", 2);
        }
    }

    private static int Mutants(Terminal terminal, JournalModel journal, int seed, int runs, int threads, CancellationToken cancel)
    {
        var table = new MutantTable(terminal.Text, Mutant.All);
        var missed = new List<string>();
        foreach (var mutant in Mutant.All)
        {
            var score = MutantScore.Of(mutant, seed, runs, threads, journal, cancel);
            table.Add(score);
            terminal.Report(() => new JsonObject { ["mutant"] = mutant.Name, ["runs"] = score.Runs, ["caught"] = score.Caught });
            if (score.Caught == 0) missed.Add(mutant.Name);
        }
        if (missed.Count > 0) throw new CliException($"none of {runs} seeds caught {string.Join(", ", missed)}");
        return 0;
    }

    private static T? AtLeast<T>(Option<T?> option, T? value, T least) where T : struct, IComparable<T> =>
        value is { } given && given.CompareTo(least) < 0
            ? throw new CliException(string.Create(CultureInfo.InvariantCulture, $"{option.Name}: {given} is less than {least}"), 2)
            : value;
}
