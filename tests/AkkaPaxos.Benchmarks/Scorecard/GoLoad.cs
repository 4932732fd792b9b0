using System.Globalization;
using System.Text.Json;

namespace AkkaPaxos.Benchmarks;

/// <summary>Builds and runs <c>load.go</c>, the load generator that uses etcd's own Go client.</summary>
internal sealed class GoLoad(string program)
{
    private const string GoPath = "/usr/share/gocode";
    private static readonly TimeSpan BuildDeadline = TimeSpan.FromMinutes(10), Overtime = TimeSpan.FromMinutes(2);

    /// <summary>What to install before it can be built, or null.</summary>
    public static string? Missing { get; } = EtcdContender.Installed("go") && Directory.Exists($"{GoPath}/src/go.etcd.io/etcd/clientv3")
        ? null : "etcd's Go client is not installed (Debian: apt-get install golang-go golang-etcd-server-dev)";

    /// <summary>Builds it in a folder. Go caches the libraries, so only the first build takes a minute.</summary>
    /// <exception cref="InvalidOperationException">The build failed.</exception>
    public static async Task<GoLoad> Compile(string folder, CancellationToken cancel)
    {
        var (executable, source) = (Path.Combine(folder, "load"), Path.Combine(AppContext.BaseDirectory, "Scorecard", "load.go"));
        var environment = new Dictionary<string, string> { ["GO111MODULE"] = "off", ["GOPATH"] = GoPath, ["GOFLAGS"] = "" };
        var run = await ToolRun.Of("go", ["build", "-o", executable, source], environment, BuildDeadline, cancel);
        return run.ExitCode == 0 ? new GoLoad(executable) : throw new InvalidOperationException($"cannot build load.go: {run.LastLine}");
    }

    /// <summary>Runs a step against all nodes.</summary>
    /// <param name="scale">The factor for the step's duration.</param>
    /// <exception cref="InvalidOperationException">It could not connect, a watch ended, or no request succeeded.</exception>
    public async Task<Outcome> Run(string endpoints, GoLoadRow.Step step, double scale, CancellationToken cancel)
    {
        var seconds = scale * step.Seconds;
        string[] arguments =
        [
            "-endpoints", endpoints, "-seconds", seconds.ToString(CultureInfo.InvariantCulture), "-rate", $"{step.Rate}",
            .. step.Flags.Split(' '),
        ];
        var run = await ToolRun.Of(program, arguments, null, TimeSpan.FromSeconds(seconds) + Overtime, cancel);
        return run.ExitCode == 0 && run.LastLine.StartsWith('{') ? JsonSerializer.Deserialize<Outcome>(run.LastLine)!
            : throw new InvalidOperationException($"load.go {step.Flags} exited with {run.ExitCode}: {run.LastLine}");
    }

    /// <summary>What <c>load.go</c> prints. The latencies are those of the requests that succeeded.</summary>
    internal sealed record Outcome(long Succeeded, long Failed, string FirstError, double Seconds, double P99Ms, double P999Ms);
}
