using AkkaPaxos.Cli;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// <c>scripts/bench etcd</c>: the native and the JIT build compared with etcd, and the figures of groups and embedded nodes. The
/// clusters of a comparison run together, and take turns at each measurement.
/// </summary>
internal sealed partial class Scorecard
{
    private const string Native = "native", Jit = "jit", Etcd = "etcd", DotNext = "dotnext";
    private const string Store = "AkkaPaxos.Kv.KvStateMachine, AkkaPaxos.Kv"; // the only state machine in the native build
    private const int Nodes = 3, FirstPuts = 1000, RestartValueSize = 300, GroupCallers = 256, EmbeddedCallers = 1024;
    // The longest load between two compactions: at 400 MB/s it stays below etcd's default quota of 2 GiB.
    private const double MaxSecondsUncompacted = 4;
    private static readonly TimeSpan SettleDeadline = TimeSpan.FromSeconds(5), LongDeadline = TimeSpan.FromMinutes(2);

    private readonly ScorecardOptions _options;
    private readonly TextWriter _progress;
    private readonly CancellationToken _cancel;
    private readonly ScoreTable _withEtcd, _realClients, _withoutEtcd = new((Jit, DotNext));
    private readonly Alternation _alternation = new();
    private readonly SortedSet<string> _durability = [];
    private readonly List<string> _problems = [];

    /// <param name="Program">Its directory or executable; null for this checkout's JIT build, and for etcd.</param>
    private sealed record Server(string Name, string? Program)
    {
        public GrpcContender Create() => Name == Etcd ? new EtcdContender() : new GatewayContender([], Program);
    }

    private sealed record Turn(string System, int Round)
    {
        public override string ToString() => Round == 0 ? System : $"round {Round}, {System}";
    }

    private Scorecard(ScorecardOptions options, Build? other, TextWriter progress, CancellationToken cancel)
    {
        (_options, _progress, _cancel) = (options, progress, cancel);
        (string, string)[] ratios = [(Native, Etcd), (Jit, Etcd)];
        if (other is not null) ratios = [.. ratios, (File.Exists(other.Program) ? Native : Jit, other.Name)];
        (_withEtcd, _realClients) = (new ScoreTable(ratios), new ScoreTable(ratios));
    }

    /// <summary>Measures, and prints the tables even if it is interrupted.</summary>
    /// <param name="progress">Receives each figure as soon as it is measured.</param>
    /// <returns>0, or 1 if a cluster or some of its operations failed.</returns>
    public static async Task<int> Run(ScorecardOptions options, TextWriter output, TextWriter progress, CancellationToken cancel)
    {
        var other = options.Against switch
        {
            null => null,
            var executable when File.Exists(executable) => new Build(Path.GetFileName(executable), Path.GetFullPath(executable)),
            var revision => await Build.OfRevision(revision, cancel),
        };
        string[] systems = other is null ? [Native, Jit, Etcd, DotNext] : [Native, Jit, other.Name, Etcd, DotNext];
        if (systems.Distinct().Count() < systems.Length)
            throw new CliException($"--against: {other!.Name} is the name of another system; rename the file or directory", 2);
        if (options.Only.Except(systems).FirstOrDefault() is { } unknown)
            throw new CliException($"--only: unknown system {unknown}; expected one of {string.Join(", ", systems)}", 2);
        var needsGo = options.Has(GoLoadRow.All.Select(row => row.Name));
        var needsH2Load = options.Has(LoadRow.All.Select(row => row.Name)) || options.Has("first-puts", "idle", "failover");
        var missing = (needsH2Load ? H2Load.Missing : null) ?? (needsGo ? GoLoad.Missing : null)
            ?? (options.Runs(Etcd) ? EtcdContender.Entry.Missing : null);
        if (missing is not null) throw new CliException(missing, 2);

        var servers = new List<Server>();
        if (options.Runs(Native) && options.Rows.Except(["groups", "embedded"]).Any())
            servers.Add(new(Native, (await Build.Native(cancel)).Program));
        if (options.Runs(Jit)) servers.Add(new(Jit, null));
        if (other is not null && options.Runs(other.Name)) servers.Add(new(other.Name, other.Program));
        if (options.Runs(Etcd)) servers.Add(new(Etcd, null));

        var card = new Scorecard(options, other, progress, cancel);
        Comparison.EmptyFolder(options.Directory);
        try
        {
            await card.MeasureServers(servers);
            if (needsGo) await card.MeasureGoLoads(servers);
            if (options.Has(CheckPerf.Row)) await card.MeasureCheckPerf(servers);
            if (options.Has("restart")) await card.MeasureRestarts(servers);
            if (options.Has("groups") && options.Runs(Jit)) await card.MeasureGroups();
            if (options.Has("idle-groups"))
                foreach (var build in servers.Where(server => server.Name is Native or Jit)) await card.MeasureIdleGroups(build);
            if (options.Has("embedded")) await card.MeasureEmbedded();
        }
        finally
        {
            card.Print(systems, output);
        }
        return card._problems.Count == 0 ? 0 : 1;
    }

    private void Print(string[] systems, TextWriter output)
    {
        output.WriteLine($"Each system has {Nodes} nodes, which share this machine with the client. {_alternation.Summary}");
        _realClients.Print(systems, output);
        _withEtcd.Print(systems, output);
        _withoutEtcd.Print(systems, output);
        output.WriteLine();
        foreach (var line in _durability.Concat(_problems)) output.WriteLine($"- {line}");
    }

    private async Task MeasureServers(List<Server> servers)
    {
        var loads = LoadRow.All.Where(row => _options.Has(row.Name)).ToList();
        if (loads.Count == 0 && !_options.Has("start", "first-puts", "idle", "failover")) return;
        // An uncounted start reads each program into the page cache, and has the JIT compile this process's client.
        if (_options.Has("start")) await OnNewClusters(servers, 0, entrants => TakeTurns(entrants, _ => Task.CompletedTask));
        await InEachRound(servers, async entrants =>
        {
            await TakeTurns(entrants, entrant => MeasureNewCluster(entrant.Turn, entrant.Cluster));
            if (_options.Has("idle")) await MeasureIdle(entrants);
            if (loads.Count > 0 || _options.Has("failover")) await TakeTurns(entrants, entrant => WarmUp(entrant.Cluster));
            foreach (var row in loads) await TakeTurns(entrants, entrant => MeasureLoad(entrant.Turn, entrant.Cluster, row));
            if (_options.Has("failover")) await TakeTurns(entrants, entrant => MeasureFailover(entrant.Turn, entrant.Cluster));
        });
    }

    private async Task MeasureNewCluster(Turn turn, GrpcContender cluster)
    {
        if (_options.Has("start")) Record(_withEtcd, turn, "time until three new nodes serve, s", cluster.StartTime.TotalSeconds);
        if (!_options.Has("first-puts", "idle")) return;
        var puts = await cluster.Load(LoadRow.All[0].For(0), FirstPuts, _cancel);
        if (puts.Latencies.Count - puts.Errors is var done and < FirstPuts)
            throw new InvalidOperationException($"only {done} of the first {FirstPuts} puts succeeded");
        if (_options.Has("first-puts")) Record(_withEtcd, turn, "time for the first 1,000 sequential puts, s", puts.Took.TotalSeconds);
    }

    private Task MeasureIdle(IReadOnlyList<Entrant<GrpcContender>> entrants) => WhenIdle(entrants, 3 * _options.Seconds, (entrant, cpu) =>
    {
        Record(_withEtcd, entrant.Turn, "idle CPU per node, % of a core", cpu);
        Record(_withEtcd, entrant.Turn, "idle memory per node, MB", entrant.Cluster.ResidentBytes() / 1e6);
        Record(_withEtcd, entrant.Turn, "idle private memory per node, MB", entrant.Cluster.PrivateBytes() / 1e6);
    });

    private async Task MeasureFailover(Turn turn, GrpcContender cluster)
    {
        await cluster.Reconnect(_cancel);
        var stall = await cluster.StallAtFollower(_cancel);
        Record(_withEtcd, turn, "longest write stall after SIGKILL of the leader, ms", stall.TotalMilliseconds);
    }

    private async Task WarmUp(GrpcContender cluster)
    {
        if (_options.WarmUp == 0) return;
        foreach (var row in LoadRow.All.Where(row => row.Clients == 64))
            await cluster.Load(row.For(_options.WarmUp / 2), null, _cancel);
        await KeySpace.Compact(cluster.Kv, _cancel);
        await cluster.Settle(SettleDeadline, _cancel);
    }

    private async Task MeasureLoad(Turn turn, GrpcContender cluster, LoadRow row)
    {
        await cluster.Reconnect(_cancel);
        if (row.Op == "page") await KeySpace.Fill(cluster.Kv, LoadRow.PageKeys, row.ValueSize, _cancel);
        var (perSecond, failed) = await Load(cluster, row);
        Record(_withEtcd, turn, row.Label, perSecond);
        if (failed > 0) Report(turn, $"{row.Name}: {failed} requests were rejected and do not count");
        if (row.Op == "put") await KeySpace.Compact(cluster.Kv, _cancel);
        await cluster.Settle(SettleDeadline, _cancel);
    }

    private async Task<(double PerSecond, long Failed)> Load(GrpcContender cluster, LoadRow row)
    {
        var slices = row.ValueSize < 4096 ? 1 : (int)Math.Ceiling((_options.Seconds + (_options.WarmUp / 10)) / MaxSecondsUncompacted);
        var work = row.For(_options.Seconds / slices, _options.WarmUp / 10 / slices);
        var runs = new List<ClosedLoop.Outcome>();
        while (runs.Count < slices)
        {
            if (runs.Count > 0) await KeySpace.Compact(cluster.Kv, _cancel);
            runs.Add(await cluster.Load(work, null, _cancel));
        }
        var failed = runs.Sum(run => run.Errors);
        return ((runs.Sum(run => run.Latencies.Count) - failed) / runs.Sum(run => run.Took.TotalSeconds), failed);
    }

    // Filling takes longer than all restarts together, so all rounds use the same clusters.
    private Task MeasureRestarts(List<Server> servers) => OnNewClusters(servers, 0, async entrants =>
    {
        await TakeTurns(entrants, async entrant =>
        {
            _progress.WriteLine($"{entrant.Turn}: writing {_options.Keys:N0} keys");
            await KeySpace.Fill(entrant.Cluster.Kv, _options.Keys, RestartValueSize, _cancel);
            await entrant.Cluster.Settle(LongDeadline, _cancel);
        });
        await TakeTurns(entrants, _options.Rounds, async (entrant, round) =>
        {
            await entrant.Cluster.Reconnect(_cancel);
            Record(_withEtcd, entrant.Turn with { Round = round }, $"restart of a killed follower with {_options.Keys:N0} keys, s",
                (await entrant.Cluster.RestartFollower(_cancel)).TotalSeconds);
            await entrant.Cluster.Settle(SettleDeadline, _cancel);
        });
    });

    private Task MeasureGroups()
    {
        const string One = "1-group", Many = "16-groups";
        Dictionary<Turn, double> perSecond = [];
        return WriteEmbedded([(One, EmbeddedContender.Entities("memory", 1)), (Many, EmbeddedContender.Entities("memory", 16))],
            GroupCallers, 256, (turn, figures) =>
            {
                perSecond[turn] = figures.PerSecond;
                var ours = turn with { System = Jit };
                Record(_withoutEtcd, ours, $"entity writes/s, {GroupCallers} callers, {turn.System.Replace('-', ' ')}", figures.PerSecond);
                if (perSecond.TryGetValue(new(One, turn.Round), out var one) && perSecond.TryGetValue(new(Many, turn.Round), out var many))
                    Record(_withoutEtcd, ours, "16 groups / 1 group", many / one);
            });
    }

    // One round: starting so many groups takes long, and their CPU time and memory hardly depend on the machine's other load.
    private Task MeasureIdleGroups(Server build)
    {
        string[] settings = [$"akkapaxos.groups.idle.state-machine=\"{Store}\"", $"akkapaxos.groups.idle.count={_options.Groups}"];
        var plain = new Turn(build.Name, 1);
        var crowded = new Turn($"{build.Name}-idle-groups", 1);
        (Turn, GatewayContender)[] clusters = [(plain, new([], build.Program)), (crowded, new(settings, build.Program))];
        return OnNewClusters(clusters, async entrants =>
        {
            await TakeTurns(entrants, async entrant =>
            {
                await entrant.Cluster.WaitUntilReady(LongDeadline, _cancel);
                await entrant.Cluster.Settle(LongDeadline, _cancel);
            });
            List<(double Cpu, double Memory)> idle = [];
            // By default two minutes, in which each group wakes once.
            await WhenIdle(entrants, 80 * _options.Seconds, (entrant, cpu) => idle.Add((cpu, entrant.Cluster.ResidentBytes() / 1e6)));
            if (idle is not [var without, var with]) return;
            Record(_withoutEtcd, plain, $"{_options.Groups:N0} idle groups: additional CPU per node, % of a core", with.Cpu - without.Cpu);
            Record(_withoutEtcd, plain, $"{_options.Groups:N0} idle groups: additional memory per node, MB", with.Memory - without.Memory);
        });
    }

    private Task MeasureEmbedded()
    {
        const string HashTable = "hash-table";
        List<(string, EmbeddedContender)> clusters = [];
        if (_options.Runs(Jit)) clusters.Add((Jit, EmbeddedContender.AkkaPaxos("embedded", [])));
        if (_options.Runs(DotNext)) clusters.Add((DotNext, EmbeddedContender.DotNext(flush: true)));
        if (_options.Runs(Jit)) clusters.Add((HashTable, EmbeddedContender.Entities("table", 1)));
        return WriteEmbedded(clusters, EmbeddedCallers, 16, (turn, figures) =>
        {
            var (column, state) = turn.System == HashTable ? (turn with { System = Jit }, "hash table") : (turn, "key-value store");
            Record(_withoutEtcd, column, $"embedded {state}: writes/s of 16 bytes, {EmbeddedCallers:N0} callers", figures.PerSecond);
            Record(_withoutEtcd, column, $"embedded {state}: writes per core-second of all nodes", 1e6 / figures.NodeMicros ?? 0);
        });
    }

    // Embedded nodes are not precompiled. Three of them on two cores need about 25 s for that, so all rounds use the same clusters.
    private Task WriteEmbedded(
        List<(string Name, EmbeddedContender Cluster)> clusters, int callers, int valueSize, Action<Turn, Figures> record) =>
        OnNewClusters(clusters.Select(each => (new Turn(each.Name, 0), each.Cluster)), async entrants =>
        {
            var work = new Work("put", callers, _options.Seconds, _options.WarmUp / 10, valueSize, 10_000);
            await TakeTurns(entrants, entrant => entrant.Cluster.Measure(work with { Seconds = 6 * _options.WarmUp, WarmUp = 0 }, _cancel));
            await TakeTurns(entrants, _options.Rounds, async (entrant, round) =>
            {
                var turn = entrant.Turn with { Round = round };
                var figures = await entrant.Cluster.Measure(work, _cancel);
                if (figures.Errors > 0) Report(turn, $"{figures.Errors} embedded writes failed and do not count: {figures.FirstError}");
                record(turn, figures);
            });
        });

    /// <param name="record">Receives each cluster that is still whole, and the percentage of a core that a node has used.</param>
    private async Task WhenIdle<T>(IReadOnlyList<Entrant<T>> entrants, double seconds, Action<Entrant<T>, double> record)
        where T : Contender
    {
        await Task.Delay(TimeSpan.FromSeconds(2 * _options.WarmUp), _cancel); // a new group quiesces after about 7 s
        foreach (var (entrant, share) in entrants.Zip(await Alternation.IdleSharesAsync(entrants, TimeSpan.FromSeconds(seconds), _cancel)))
            await Try(entrant, () =>
            {
                record(entrant, 100 * share / Nodes);
                return Task.CompletedTask;
            });
    }

    private void Record(ScoreTable table, Turn turn, ScoreRow row, double figure)
    {
        table.Add(row, turn.System, turn.Round, figure);
        _progress.WriteLine($"{turn}: {row}: {ScoreTable.Format(figure)}");
    }

    private void Report(Turn turn, string problem)
    {
        _problems.Add($"{turn}: {problem}");
        _progress.WriteLine(_problems[^1]);
    }
}
