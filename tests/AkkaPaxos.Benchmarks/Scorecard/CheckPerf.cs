using System.Globalization;
using System.Text.RegularExpressions;

namespace AkkaPaxos.Benchmarks;

/// <summary><c>etcdctl check perf --load=xl</c>: 1,000 clients put new keys of 1 KiB for a minute, at most 15,000 per second.</summary>
internal static partial class CheckPerf
{
    /// <summary>Its name for <c>--rows</c>.</summary>
    public const string Row = "real-check-perf";

    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(5);

    /// <summary>What to install before it can run, or null.</summary>
    public static string? Missing { get; } = EtcdContender.Installed("etcdctl")
        ? null : "etcdctl is not installed (Debian: apt-get install etcd-client)";

    /// <summary>Runs it against all nodes.</summary>
    public static async Task<(double PerSecond, long Failed, string FirstError)> Run(string endpoints, CancellationToken cancel) =>
        Parse(await ToolRun.Of("etcdctl", ["--endpoints", endpoints, "check", "perf", "--load=xl"], null, Deadline, cancel));

    /// <summary>Reads the report. The exit code is ignored, because it is also 1 if the cluster only misses etcdctl's targets.</summary>
    /// <exception cref="InvalidOperationException">The output has no throughput.</exception>
    public static (double PerSecond, long Failed, string FirstError) Parse(ToolRun run)
    {
        var (throughput, errors) = (Throughput().Match(run.Output), Errors().Matches(run.Output));
        if (!throughput.Success) throw new InvalidOperationException($"etcdctl check perf reported no throughput: {run.LastLine}");
        return (Count(throughput), errors.Sum(error => Count(error)), errors.Count > 0 ? errors[0].Groups["error"].Value : "");
    }

    private static long Count(Match match) => long.Parse(match.Groups["count"].Value, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"Throughput (?:is|too low:) (?<count>\d+) writes/s")]
    private static partial Regex Throughput();

    [GeneratedRegex(@"FAIL: ERROR\((?<error>.*)\) -> (?<count>\d+)")]
    private static partial Regex Errors();
}
