using System.CommandLine;
using AkkaPaxos.Benchmarks.Service;
using Grpc.Core;

namespace AkkaPaxos.Benchmarks.Tenfold;

/// <summary><c>scripts/bench tenfold</c>: finds costs that grow faster than their job.</summary>
internal static class TenfoldCommand
{
    private static readonly TimeSpan FeatureTimeout = TimeSpan.FromMinutes(3);

    public static void AddTo(Command root)
    {
        var program = "";
        Feature[] typed = [.. TypedFeatures.All(() => program)];
        Feature[] features = [.. StoreFeatures.All, .. typed, .. ToolFeatures.All];
        var names = features.Select(feature => feature.Name).ToList();
        var only = Options.List("--only", "The features to measure, comma-separated.", string.Join(',', names));
        only.Validators.Add(result => Options.Each(result, only, names.Contains, $"a list of {string.Join(", ", names)}"));
        var tenfold = new Command("tenfold",
            $"Runs each feature at N and at {Trial.Factor} N, and fails if its CPU time or peak memory grows more than "
                + $"{Increase.Limit} times.")
        {
            only,
        };
        tenfold.SetAction(async (parsed, cancel) =>
        {
            var chosen = parsed.GetRequiredValue(only)!.Split(',', StringSplitOptions.TrimEntries)
                .Select(name => features[names.IndexOf(name)]).ToList();
            if (chosen.Intersect(typed).Any()) program = await ServiceProgram.BuildAsync(Environment.CurrentDirectory, cancel);
            await RunAsync(chosen, cancel);
        });
        root.Add(tenfold);
    }

    private static async Task RunAsync(IEnumerable<Feature> features, CancellationToken cancel)
    {
        // Child processes keep their precompiled code. Optimizing it again would add to the cost at N, and so hide growth.
        Environment.SetEnvironmentVariable("DOTNET_TieredCompilation", "0");
        var root = Comparison.EmptyFolder(Path.GetFullPath(".run/bench/tenfold"));
        Console.WriteLine("| feature | N | CPU at N, s | at 10 N | times | memory at N, MiB | at 10 N | times |");
        Console.WriteLine("|---|---:|---:|---:|---:|---:|---:|---:|");
        List<string> problems = [];
        foreach (var feature in features)
        {
            var folder = Comparison.EmptyFolder(Path.Combine(root, feature.Name));
            if (await MeasureAsync(feature, folder, cancel) is { } problem) problems.Add($"{feature.Name} {problem}");
            else Directory.Delete(folder, recursive: true);
        }
        if (problems.Count > 0) throw new InvalidOperationException($"{string.Join("; ", problems)}: see the logs in {root}");
    }

    // Prints the feature's row, and returns its problem, if any.
    private static async Task<string?> MeasureAsync(Feature feature, string folder, CancellationToken cancel)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(FeatureTimeout);
        try
        {
            var increase = await feature.MeasureAsync(new Trial(feature.Size, folder, timeout.Token));
            var (small, large) = increase;
            Console.WriteLine($"| {feature.Name} | {feature.Size:N0} | {small.CpuSeconds:N2} | {large.CpuSeconds:N2} | {increase.Cpu:N1} "
                + $"| {small.MiB:N0} | {large.MiB:N0} | {increase.Memory:N1} |");
            return increase.IsTooSteep ? $"grows more than {Increase.Limit} times" : null;
        }
        catch (Exception e) when (e is OperationCanceledException or InvalidOperationException or TimeoutException or RpcException)
        {
            cancel.ThrowIfCancellationRequested();
            Console.WriteLine($"| {feature.Name} | {feature.Size:N0} | failed | | | | | |");
            return timeout.IsCancellationRequested
                ? $"did not finish within {FeatureTimeout.TotalMinutes} minutes"
                : $"failed ({e.Message.Split('\n')[0]})";
        }
    }
}
