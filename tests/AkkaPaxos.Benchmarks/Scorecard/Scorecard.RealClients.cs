namespace AkkaPaxos.Benchmarks;

// The table of etcd's own clients, which use many keys and connections. Every workload gets a new cluster.
internal sealed partial class Scorecard
{
    private const string Higher = "(higher is better)", Lower = "(lower is better)";

    private async Task MeasureGoLoads(List<Server> servers)
    {
        _progress.WriteLine("building the Go load generator");
        var generator = await GoLoad.Compile(_options.Directory, _cancel);
        foreach (var row in GoLoadRow.All.Where(candidate => _options.Has(candidate.Name)))
            foreach (var (server, round) in Alternate(servers))
            {
                var turn = new Turn(server.Name, round);
                await OnNewCluster(turn, server.Create(), cluster => MeasureGoLoad(turn, cluster, generator, row));
            }
    }

    private async Task MeasureGoLoad(Turn turn, GrpcContender cluster, GoLoad generator, GoLoadRow row)
    {
        if (row.Fill is { } fill) await RunStep(fill, $"{row.Name}, filling the store");
        var before = cluster.Cpu();
        var load = await RunStep(row.Load, row.Name);
        var cpu = cluster.Cpu() - before;
        if (row.Load.Rate == 0) Add($"requests/s {Higher}", load.Succeeded / load.Seconds);
        Add($"node CPU per request, µs {Lower}", cpu.TotalMicroseconds / load.Succeeded);
        Add($"p99 latency, ms {Lower}", load.P99Ms);
        Add($"p99.9 latency, ms {Lower}", load.P999Ms);
        Add($"peak memory, MB {Lower}", cluster.PeakResidentBytes() / 1e6);

        void Add(string label, double figure) => Record(_realClients, turn, $"{row.Label}: {label}", figure);

        async Task<GoLoad.Outcome> RunStep(GoLoadRow.Step step, string name)
        {
            var outcome = await generator.Run(cluster.Endpoints, step, _options.Seconds / ScorecardOptions.DefaultSeconds, _cancel);
            ReportFailures(turn, name, outcome.Failed, outcome.FirstError);
            return outcome;
        }
    }

    private async Task MeasureCheckPerf(List<Server> servers)
    {
        if (CheckPerf.Missing is { } missing)
        {
            _progress.WriteLine($"{missing}: skipping {CheckPerf.Row}");
            return;
        }
        foreach (var (server, round) in Alternate(servers))
        {
            var turn = new Turn(server.Name, round);
            await OnNewCluster(turn, server.Create(), async cluster =>
            {
                var (perSecond, failed, firstError) = await CheckPerf.Run(cluster.Endpoints, _cancel);
                Record(_realClients, turn, $"`etcdctl check perf --load=xl`: writes/s {Higher}", perSecond);
                ReportFailures(turn, CheckPerf.Row, failed, firstError);
            });
        }
    }

    private void ReportFailures(Turn turn, string workload, long failed, string firstError)
    {
        if (failed > 0) Report(turn, $"{workload}: {failed} requests failed and do not count: {Cli.Program.OneLine(firstError)}");
    }
}
