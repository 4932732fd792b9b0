using System.CommandLine;
using static AkkaPaxos.Benchmarks.Service.ServiceCost;

namespace AkkaPaxos.Benchmarks.Service;

/// <summary><c>scripts/bench service</c>.</summary>
internal static class ServiceCommand
{
    private const string Cost = "cost", Overload = "overload", Export = "export";

    public static void AddTo(Command root)
    {
        string[] names = [Cost, .. ServiceGrowth.Names, Overload, Export];
        var only = Options.List("--only", "What to measure, comma-separated.", string.Join(',', names));
        only.Validators.Add(result => Options.Each(result, only, names.Contains, $"a list of {string.Join(", ", names)}"));
        var columns = new Option<string[]>("--columns")
        {
            Description = $"The setups in a table of cost, which run together and take turns: {Standbys} (PostgreSQL with two), "
                + $"{OneServer} (PostgreSQL), {Default} (no setting), {Plain} (that with the project file of dotnet new web), or a number "
                + "of groups. Ratios are to the first. Repeat the option for further tables.",
            HelpName = "A,B,...",
            DefaultValueFactory = _ => [$"{Standbys},{Default},4,64", $"{Default},{Plain},{OneServer}"],
        };
        columns.Validators.Add(result => Options.Each(result, columns, IsColumn,
            $"a list of {Standbys}, {OneServer}, {Default}, {Plain} and numbers of groups from 1 to {MaxGroups}"));
        var rounds = Options.Number("--rounds", "For cost, the number of turns of 2 s that each setup gets at each rate.", 5, 1, 1000);
        var warmUp = Options.Number("--warm-up", "For cost, the seconds of load on each setup before the first round.", 40, 1, 3600);
        var plot = new Option<string?>("--plot")
        {
            Description = "Draws the latencies in the first table of cost against throughput as an SVG.",
            HelpName = "FILE.svg",
        };
        var against = new Option<string?>("--against")
        {
            Description = "Instead compares the cost with that of another commit, or of a directory with its published service.",
            HelpName = "REV",
        };
        var service = new Command("service",
            "Measures a service that is built from the packages, with default settings: compared with PostgreSQL, at usual sizes, at ten "
                + "times those, under overload, and during an export.")
        {
            only,
            columns,
            rounds,
            warmUp,
            plot,
            against,
        };
        service.Validators.Add(result =>
        {
            var hasOthers = ((Option[])[only, columns, plot]).Any(option => result.GetResult(option) is { Implicit: false });
            if (hasOthers && result.GetResult(against) is not null)
                result.AddError("--against cannot be combined with --only, --columns or --plot");
        });
        service.SetAction(async (parsed, cancel) =>
        {
            var other = parsed.GetValue(against) is { } revision ? await ServiceProgram.OfRevisionAsync(revision, cancel) : null;
            var chosen = other is null ? Split(parsed.GetRequiredValue(only)!) : [];
            var program = await ServiceProgram.BuildAsync(Environment.CurrentDirectory, cancel);
            var folder = Path.GetFullPath(".run/bench/service");
            var cost = new ServiceCost(program, folder, parsed.GetValue(rounds), TimeSpan.FromSeconds(parsed.GetValue(warmUp)));
            if (other is not null) await cost.RunAgainstAsync(other, cancel);
            if (chosen.Contains(Cost))
                await cost.RunAsync([.. parsed.GetRequiredValue(columns).Select(Split)], parsed.GetValue(plot), cancel);
            if (chosen.Intersect(ServiceGrowth.Names).Any()) await ServiceGrowth.RunAsync(program, folder, chosen, cancel);
            if (chosen.Contains(Overload)) await ServiceOverload.RunAsync(program, folder, cancel);
            if (chosen.Contains(Export)) await ServiceExport.RunAsync(program, folder, cancel);
            Comparison.EmptyFolder(folder);
        });
        root.Add(service);
    }

    private static string[] Split(string list) => list.Split(',', StringSplitOptions.TrimEntries);
}
