using AkkaPaxos.Cli;
using Npgsql;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A test that starts its own PostgreSQL servers.</summary>
public sealed class FactWithPostgresProgramsAttribute : FactAttribute
{
    public FactWithPostgresProgramsAttribute() =>
        Skip = PostgresPair.Tools is null ? "it needs PostgreSQL in /usr/lib/postgresql (Debian: apt-get install postgresql)" : null;
}

/// <summary>A private PostgreSQL primary with an asynchronous streaming standby. A failover gives the standby the primary's port.</summary>
internal sealed class PostgresPair : IDisposable
{
    private const string Installations = "/usr/lib/postgresql";

    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-postgres-").FullName;
    private readonly int _port = Ports.Free();
    private readonly int _standbyPort = Ports.Free();

    public static string? Tools { get; } = (Directory.Exists(Installations) ? Directory.GetDirectories(Installations) : [])
        .Order().Select(version => Path.Combine(version, "bin")).LastOrDefault(tools => File.Exists(Path.Combine(tools, "pg_ctl")));

    private string Primary => Path.Combine(_folder, "primary");

    private string Standby => Path.Combine(_folder, "standby");

    private string ConnectionString => $"Host=127.0.0.1;Port={_port};Database=postgres;Username=paxos";

    /// <summary>Starts both servers, and makes them the stores of some nodes.</summary>
    public async Task CreateForAsync(params IEnumerable<LocalNode> nodes)
    {
        if (Environment.IsPrivilegedProcess) Programs.RunUtility("chown", "postgres", _folder);
        Run("initdb", Primary, "--username=paxos", "--auth=trust", "--no-locale", "--no-sync", "--wal-segsize=1");
        File.AppendAllText(Path.Combine(Primary, "postgresql.conf"), """
            listen_addresses = '127.0.0.1'
            unix_socket_directories = ''
            shared_buffers = 16MB
            wal_keep_size = 64MB
            wal_retrieve_retry_interval = 200ms
            """);
        StartPrimary();
        await AddStandbyAsync();
        foreach (var node in nodes)
            foreach (var store in (string[])["journal", "snapshot-store"])
                File.AppendAllLines(node.ConfigFile,
                    [$$"""akka.persistence.{{store}}.sql { provider-name = PostgreSQL, connection-string = "{{ConnectionString}}" }"""]);
    }

    public void StartPrimary() => Start(Primary, _port);

    /// <summary>Shuts the primary down, which first sends all of its log to a running standby.</summary>
    public void StopPrimary() => Stop(Primary, "fast");

    public void CrashPrimary() => Stop(Primary, "immediate");

    /// <summary>Makes the standby miss all later writes.</summary>
    public async Task StopStandbyAsync()
    {
        await WaitForStandbyAsync();
        Stop(Standby, "fast");
    }

    public async Task WaitForStandbyAsync()
    {
        await QueryAsync("CHECKPOINT"); // flushes asynchronous commits
        var written = await QueryAsync("SELECT pg_current_wal_lsn()::text");
        var caughtUp = $"SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND flush_lsn >= '{written}'";
        await Eventually.Holds(async () => await QueryAsync(caughtUp) == "1", () => "the standby does not catch up");
    }

    /// <summary>Replaces the stopped primary with the standby, and adds a new standby.</summary>
    public async Task PromoteAsync()
    {
        Stop(Standby, "fast");
        Directory.Delete(Primary, recursive: true);
        Directory.Move(Standby, Primary);
        File.WriteAllText(Path.Combine(Primary, "postgresql.auto.conf"), ""); // it would stream from itself
        StartPrimary();
        Run("pg_ctl", Primary, "--wait", "promote");
        await AddStandbyAsync();
    }

    public async Task<string> QueryAsync(string sql)
    {
        await using var connection = new NpgsqlConnection($"{ConnectionString};Pooling=false");
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand(sql, connection);
        return $"{await command.ExecuteScalarAsync()}";
    }

    public void Dispose()
    {
        Stop(Standby, "immediate");
        CrashPrimary();
        Directory.Delete(_folder, recursive: true);
    }

    private Task AddStandbyAsync()
    {
        Run("pg_basebackup", Standby, "--host=127.0.0.1", $"--port={_port}", "--username=paxos", "--write-recovery-conf", "--no-sync",
            "--checkpoint=fast");
        Start(Standby, _standbyPort);
        return WaitForStandbyAsync();
    }

    private static void Start(string data, int port) => Run("pg_ctl", data, "--wait", $"--log={data}.log", "-o", $"-p {port}", "start");

    private static void Stop(string data, string mode)
    {
        if (File.Exists(Path.Combine(data, "postmaster.pid"))) Run("pg_ctl", data, "--wait", $"--mode={mode}", "stop");
    }

    // PostgreSQL refuses to run as root.
    private static void Run(string tool, string data, params string[] arguments)
    {
        string[] asUser = Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"] : [];
        var (code, output, error) = Programs.Capture("/", [.. asUser, Path.Combine(Tools!, tool), "-D", data, .. arguments])
            .GetAwaiter().GetResult();
        Assert.True(code == 0, $"{tool} exited with code {code}: {output}{error}");
    }
}
