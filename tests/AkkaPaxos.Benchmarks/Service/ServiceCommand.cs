using System.CommandLine;

namespace AkkaPaxos.Benchmarks.Service;

/// <summary><c>scripts/bench service</c>.</summary>
internal static class ServiceCommand
{
    private const string Overload = "overload";

    public static void AddTo(Command root)
    {
        string[] names = [.. ServiceGrowth.Names, Overload];
        var only = Options.List("--only", "What to measure, comma-separated.", string.Join(',', names));
        only.Validators.Add(result => Options.Each(result, only, names.Contains, $"a list of {string.Join(", ", names)}"));
        var service = new Command("service",
            "Measures a service that is built from the packages, with default settings: at usual sizes, at ten times those, and under "
                + "overload.")
        {
            only,
        };
        service.SetAction(async (parsed, cancel) =>
        {
            var chosen = parsed.GetRequiredValue(only)!.Split(',', StringSplitOptions.TrimEntries);
            var program = await ServiceProgram.BuildAsync(Environment.CurrentDirectory, cancel);
            var folder = Path.GetFullPath(".run/bench/service");
            if (chosen.Any(name => name != Overload)) await ServiceGrowth.RunAsync(program, folder, chosen, cancel);
            if (chosen.Contains(Overload)) await ServiceOverload.RunAsync(program, folder, cancel);
            Comparison.EmptyFolder(folder);
        });
        root.Add(service);
    }
}
