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

    /// <summary>Starts the first slice of a step against all nodes.</summary>
    public Run Start(string endpoints, GoLoadRow.Step step, int slices)
    {
        var child = Programs.Start(".",
        [
            program, "-endpoints", endpoints, "-seconds", step.Seconds.ToString(CultureInfo.InvariantCulture), "-slices", $"{slices}",
            "-rate", $"{step.Rate}", .. step.Flags.Split(' '),
        ]);
        child.Timeout = TimeSpan.FromSeconds(step.Seconds) + Overtime;
        Started.Add(child.Process);
        return new Run(child);
    }

    /// <summary>A process of <c>load.go</c>, which keeps its connections and watches between slices.</summary>
    internal sealed class Run(ChildProcess child) : IDisposable
    {
        private bool _isPaused;

        /// <summary>Returns the outcome of all slices so far, when one more has ended.</summary>
        /// <exception cref="IOException">It could not connect, a watch ended, or no request succeeded.</exception>
        public async Task<Outcome> NextSlice(CancellationToken cancel)
        {
            if (_isPaused && !child.Process.HasExited) await child.Input.WriteLineAsync();
            _isPaused = true;
            return JsonSerializer.Deserialize<Outcome>(await child.ReadLineAsync().WaitAsync(cancel))!;
        }

        public void Dispose()
        {
            Started.Kill(child.Process);
            child.Dispose();
        }
    }

    /// <summary>What <c>load.go</c> prints. The latencies are those of the requests that succeeded.</summary>
    internal sealed record Outcome(long Succeeded, long Failed, string FirstError, double Seconds, double P99Ms, double P999Ms);
}
