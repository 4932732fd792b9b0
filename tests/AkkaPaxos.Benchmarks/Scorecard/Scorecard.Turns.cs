using System.Net.Sockets;
using Grpc.Core;

namespace AkkaPaxos.Benchmarks;

// How clusters start, take turns and end. One cluster's failure must not cost the figures of the others.
internal sealed partial class Scorecard
{
    /// <summary>A cluster that starts in its first turn, and gets no turn after a failure.</summary>
    private sealed class Entrant<T>(Turn turn, T cluster, string folder) : IRunningSystem where T : Contender
    {
        private TimeSpan _cpu;

        /// <summary>Its system, and the round that it was created for.</summary>
        public Turn Turn => turn;

        public T Cluster => cluster;

        public string Folder => folder;

        public bool HasStarted { get; set; }

        public bool HasFailed { get; set; }

        public TimeSpan Cpu()
        {
            try
            {
                return _cpu = cluster.Cpu();
            }
            catch (InvalidOperationException)
            {
                return _cpu; // a node has exited, which fails the cluster's next turn
            }
        }
    }

    private async Task InEachRound(List<Server> servers, Func<IReadOnlyList<Entrant<GrpcContender>>, Task> measure)
    {
        for (var round = 1; round <= _options.Rounds; round++) await OnNewClusters(servers, round, measure);
    }

    /// <param name="round">0 if the clusters do not belong to one round.</param>
    private Task OnNewClusters(List<Server> servers, int round, Func<IReadOnlyList<Entrant<GrpcContender>>, Task> measure) =>
        OnNewClusters(Alternation.Order(servers, round).Select(server => (new Turn(server.Name, round), server.Create())), measure);

    private async Task OnNewClusters<T>(IEnumerable<(Turn Turn, T Cluster)> clusters, Func<IReadOnlyList<Entrant<T>>, Task> measure)
        where T : Contender
    {
        List<Entrant<T>> entrants =
        [
            .. from each in clusters
               let folder = Comparison.EmptyFolder(Path.Combine(_options.Directory, $"{each.Turn.System}-{_problems.Count}"))
               select new Entrant<T>(each.Turn, each.Cluster, folder),
        ];
        try
        {
            await measure(entrants);
        }
        finally
        {
            foreach (var entrant in entrants.Where(entrant => !entrant.HasFailed))
            {
                await entrant.Cluster.DisposeAsync();
                Directory.Delete(entrant.Folder, recursive: true);
            }
        }
    }

    private Task TakeTurns<T>(IReadOnlyList<Entrant<T>> entrants, Func<Entrant<T>, Task> turn) where T : Contender =>
        TakeTurns(entrants, 1, (entrant, _) => turn(entrant));

    private Task TakeTurns<T>(IReadOnlyList<Entrant<T>> entrants, int turns, Func<Entrant<T>, int, Task> turn) where T : Contender =>
        _alternation.RunAsync(entrants, turns, (entrant, number) => Try(entrant, () => turn(entrant, number)), _cancel);

    private async Task Try<T>(Entrant<T> entrant, Func<Task> work) where T : Contender
    {
        if (entrant.HasFailed) return;
        try
        {
            if (!entrant.HasStarted)
            {
                entrant.HasStarted = true;
                await entrant.Cluster.Start(entrant.Folder, Nodes, _cancel);
                _durability.Add(entrant.Cluster.Durability.Replace(entrant.Folder + Path.DirectorySeparatorChar, ""));
            }
            await work();
        }
        catch (Exception e) when (e is IOException or TimeoutException or InvalidOperationException or HttpRequestException
            or SocketException or RpcException or OperationCanceledException)
        {
            _cancel.ThrowIfCancellationRequested();
            Report(entrant.Turn, $"{Cli.Program.OneLine(e.Message)}; logs are in {entrant.Folder}");
            entrant.HasFailed = true;
            await entrant.Cluster.DisposeAsync();
        }
    }
}
