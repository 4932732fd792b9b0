using System.Diagnostics;

namespace AkkaPaxos.Benchmarks.Service;

/// <summary>A column of <see cref="ServiceCost"/>: the web instances of the service, and whatever stores its accounts.</summary>
internal abstract class ServiceSetup : IRunningSystem, IDisposable
{
    private const int Accounts = 10_000;

    /// <summary>The title of its column, once it has started.</summary>
    public abstract string Name { get; }

    public abstract IReadOnlyList<ServiceNode> Nodes { get; }

    /// <summary>Returns when all instances serve.</summary>
    public abstract Task StartAsync(CancellationToken cancel);

    public virtual TimeSpan Cpu() => ProcessClock.Read(Nodes.Select(node => node.Process));

    /// <summary>Adds to a random account at a random instance, and returns whether that has succeeded.</summary>
    public Task<bool> DepositAsync(CancellationToken cancel) => DepositAsync(Nodes[Random.Shared.Next(Nodes.Count)], cancel);

    public int CountElections() => Nodes.Sum(node => File.ReadLines(node.LogFile).Count(line => line.Contains(" is active with ballot ")));

    public abstract void Dispose();

    private static Task<bool> DepositAsync(ServiceNode node, CancellationToken cancel) =>
        node.TryPostAsync($"/accounts/a{Random.Shared.Next(Accounts)}/deposits?amount=1", cancel);

    /// <summary>Entities on three nodes.</summary>
    /// <param name="groups">The number of groups; null for the default.</param>
    internal sealed class OnEntities(string name, string program, string folder, int? groups) : ServiceSetup
    {
        private readonly ServiceCluster _cluster = new(program, folder, null, groups is null ? [] : [$"--Groups={groups}"]);

        public override string Name => name;

        public override IReadOnlyList<ServiceNode> Nodes => _cluster.Nodes;

        public override Task StartAsync(CancellationToken cancel) => _cluster.StartAsync(cancel);

        public override void Dispose() => _cluster.Dispose();
    }

    /// <summary>One instance on one PostgreSQL server, or three on a server with two standbys.</summary>
    internal sealed class OnPostgres(string program, string folder, bool hasStandbys) : ServiceSetup
    {
        private static readonly string Schema = "CREATE TABLE accounts (id text PRIMARY KEY, balance bigint); "
            + $"INSERT INTO accounts SELECT 'a' || n, 0 FROM generate_series(0, {Accounts - 1}) n; ANALYZE";

        // The server's user cannot enter a checkout in root's home directory, and the path of a Unix socket must be short.
        private readonly string _data = Path.Combine("/var/tmp", $"akkapaxos-bench-{Guid.NewGuid().ToString()[..8]}");
        private readonly List<ServiceNode> _nodes = [];
        private Postgres? _server;

        public override string Name => $"PostgreSQL {_server?.Version}, {(hasStandbys ? "two standbys" : "one server")}";

        public override IReadOnlyList<ServiceNode> Nodes => _nodes;

        /// <exception cref="InvalidOperationException">PostgreSQL is not installed, or did not start.</exception>
        public override async Task StartAsync(CancellationToken cancel)
        {
            _server = Postgres.TryStart(Comparison.EmptyFolder(_data), problem => throw new InvalidOperationException(problem), Schema)!;
            if (hasStandbys) await _server.AddStandbysAsync(cancel);
            Comparison.EmptyFolder(folder);
            _nodes.AddRange(Enumerable.Range(1, hasStandbys ? 3 : 1).Select(number => new ServiceNode(number, folder)));
            _nodes.ForEach(node => node.Start(program, [], [$"--Postgres={_server.ConnectionString}"], null));
            foreach (var node in _nodes) await WaitUntilServingAsync(node, cancel);
        }

        public override TimeSpan Cpu() => base.Cpu() + (_server?.ReadCpuTime() ?? TimeSpan.Zero);

        public override void Dispose()
        {
            _nodes.ForEach(node => node.Dispose());
            _server?.Dispose();
            if (Directory.Exists(_data)) Directory.Delete(_data, recursive: true);
        }

        private static async Task WaitUntilServingAsync(ServiceNode node, CancellationToken cancel)
        {
            for (var waited = Stopwatch.StartNew(); !await DepositAsync(node, cancel); await Task.Delay(200, cancel))
            {
                node.ThrowIfExited();
                if (waited.Elapsed > TimeSpan.FromMinutes(1))
                    throw new TimeoutException($"the service on PostgreSQL did not answer within a minute: see {node.LogFile}");
            }
        }
    }
}
