namespace AkkaPaxos.Benchmarks;

// The table of etcd's own clients, which use many keys and connections. Every workload gets new clusters in each round.
internal sealed partial class Scorecard
{
    private async Task MeasureGoLoads(List<Server> servers)
    {
        _progress.WriteLine("building the Go load generator");
        var generator = await GoLoad.Compile(_options.Directory, _cancel);
        foreach (var row in GoLoadRow.All.Where(candidate => _options.Has(candidate.Name)))
            await InEachRound(servers, entrants => MeasureGoLoad(entrants, generator, row));
    }

    // A round's figures are those of all its slices together, so that they include the cold start and the rare pauses.
    private async Task MeasureGoLoad(IReadOnlyList<Entrant<GrpcContender>> entrants, GoLoad generator, GoLoadRow row)
    {
        var scale = _options.Seconds / ScorecardOptions.DefaultSeconds;
        if (row.Fill is { } fill)
            await TakeTurns(entrants, async entrant =>
            {
                using var run = generator.Start(entrant.Cluster.Endpoints, fill.Scaled(scale), slices: 1);
                var outcome = await run.NextSlice(_cancel);
                ReportFailures(entrant.Turn, $"{row.Name}, filling the store", outcome.Failed, outcome.FirstError);
            });
        var step = row.Load.Scaled(scale);
        Dictionary<Turn, GoLoad.Run> runs = [];
        var cpu = entrants.ToDictionary(entrant => entrant.Turn, _ => TimeSpan.Zero);
        try
        {
            await TakeTurns(entrants, step.Slices, async (entrant, slice) =>
            {
                var before = entrant.Cluster.Cpu();
                if (slice == 1) runs[entrant.Turn] = generator.Start(entrant.Cluster.Endpoints, step, step.Slices);
                var soFar = await runs[entrant.Turn].NextSlice(_cancel);
                // Without the pause, the work that a slice leaves behind would be part of the next one.
                if (slice < step.Slices) await Alternation.SettleAsync(entrant, _cancel);
                cpu[entrant.Turn] += entrant.Cluster.Cpu() - before;
                if (slice == step.Slices) RecordGoLoad(entrant, row, soFar, cpu[entrant.Turn]);
            });
        }
        finally
        {
            foreach (var run in runs.Values) run.Dispose();
        }
    }

    private void RecordGoLoad(Entrant<GrpcContender> entrant, GoLoadRow row, GoLoad.Outcome load, TimeSpan cpu)
    {
        ReportFailures(entrant.Turn, row.Name, load.Failed, load.FirstError);
        if (row.Load.Rate == 0) Add("requests/s", load.Succeeded / load.Seconds);
        Add("CPU per request, µs", cpu.TotalMicroseconds / load.Succeeded);
        Add("p99 latency, ms", load.P99Ms);
        Add("p99.9 latency, ms", load.P999Ms);
        Add("peak memory, MB", entrant.Cluster.PeakResidentBytes() / 1e6);

        void Add(string label, double figure) => Record(_realClients, entrant.Turn, new(label, row.Label), figure);
    }

    private async Task MeasureCheckPerf(List<Server> servers)
    {
        if (CheckPerf.Missing is { } missing)
        {
            _progress.WriteLine($"{missing}: skipping {CheckPerf.Row}");
            return;
        }
        await InEachRound(servers, entrants => TakeTurns(entrants, async entrant =>
        {
            var (perSecond, failed, firstError) = await CheckPerf.Run(entrant.Cluster.Endpoints, _cancel);
            Record(_realClients, entrant.Turn, new("writes/s", "`etcdctl check perf --load=xl`"), perSecond);
            ReportFailures(entrant.Turn, CheckPerf.Row, failed, firstError);
        }));
    }

    private void ReportFailures(Turn turn, string workload, long failed, string firstError)
    {
        if (failed > 0) Report(turn, $"{workload}: {failed} requests failed and do not count: {Cli.Program.OneLine(firstError)}");
    }
}
