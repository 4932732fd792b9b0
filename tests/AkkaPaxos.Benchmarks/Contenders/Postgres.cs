using System.ComponentModel;
using System.Diagnostics;
using Npgsql;

namespace AkkaPaxos.Benchmarks;

/// <summary>A private PostgreSQL server. It listens only on a Unix socket in its own data directory.</summary>
internal sealed class Postgres : IDisposable
{
    private const string Installations = "/usr/lib/postgresql";
    private const string CountStandbys = "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'";

    private readonly string _programs;
    private readonly string _data;
    private readonly List<Postgres> _standbys = [];

    private Postgres(string programs, string data) => (_programs, _data) = (programs, data);

    public string Version => Path.GetFileName(Path.GetDirectoryName(_programs))!;

    /// <summary>Has Npgsql's two documented settings for throughput, which are off by default.</summary>
    public string ConnectionString => new NpgsqlConnectionStringBuilder
    {
        Host = _data,
        Port = 5432,
        Username = "postgres",
        MaxAutoPrepare = 20,
        NoResetOnClose = true,
    }.ConnectionString;

    // PostgreSQL refuses to run as root.
    private static string? User => Environment.IsPrivilegedProcess ? "postgres" : null;

    /// <summary>Starts the server, or reports why it cannot and returns null.</summary>
    /// <param name="directory">The parent of its data directory.</param>
    /// <param name="report">Receives the reason.</param>
    /// <param name="schema">SQL to run first; null for none.</param>
    public static Postgres? TryStart(string directory, Action<string> report, string? schema = null)
    {
        var programs = (Directory.Exists(Installations) ? Directory.GetDirectories(Installations) : [])
            .OrderBy(path => double.TryParse(Path.GetFileName(path), out var version) ? version : 0)
            .Select(path => Path.Combine(path, "bin"))
            .LastOrDefault(path => File.Exists(Path.Combine(path, "pg_ctl")));
        if (programs is null)
        {
            report($"there is no PostgreSQL server in {Installations} (Debian: apt-get install postgresql)");
            return null;
        }
        var server = new Postgres(programs, Path.Combine(directory, "postgres"));
        try
        {
            server.Start(schema);
            return server;
        }
        catch (Exception e) when (e is IOException or Win32Exception or NpgsqlException)
        {
            server.Dispose();
            report($"PostgreSQL did not start in {directory}: {e.Message}");
            return null;
        }
    }

    /// <summary>Starts two standbys. Each later commit waits until one of them has synced it, so a majority of three has it.</summary>
    /// <exception cref="IOException">A standby did not start.</exception>
    /// <exception cref="TimeoutException">The standbys did not connect.</exception>
    public async Task AddStandbysAsync(CancellationToken cancel)
    {
        _standbys.AddRange([new(_programs, $"{_data}-2"), new(_programs, $"{_data}-3")]);
        foreach (var standby in _standbys)
        {
            standby.CreateDirectory();
            Run(Path.Combine(_programs, "pg_basebackup"), User, "--host", _data, "--port=5432", "--username=postgres", "--checkpoint=fast",
                "--write-recovery-conf", "--pgdata", standby._data);
            File.Delete(Path.Combine(standby._data, ".s.PGSQL.5432.lock")); // a copy of the primary's
            standby.Serve();
        }
        await using var database = NpgsqlDataSource.Create(ConnectionString);
        await Ask("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'");
        await Ask("SELECT pg_reload_conf()");
        for (var waited = Stopwatch.StartNew(); await Ask(CountStandbys) is not 2L; await Task.Delay(200, cancel))
            if (waited.Elapsed > TimeSpan.FromMinutes(1)) throw new TimeoutException($"the standbys of {_data} did not connect");

        async Task<object?> Ask(string sql)
        {
            await using var command = database.CreateCommand(sql);
            return await command.ExecuteScalarAsync(cancel);
        }
    }

    /// <summary>The CPU time of the server and its standbys, including processes that have ended. It needs Linux.</summary>
    public TimeSpan ReadCpuTime() => _standbys.Aggregate(ReadOwnCpuTime(), (sum, standby) => sum + standby.ReadOwnCpuTime());

    private TimeSpan ReadOwnCpuTime()
    {
        var server = File.ReadLines(Path.Combine(_data, "postmaster.pid")).First();
        return TimeSpan.FromTicks(Directory.EnumerateDirectories("/proc").Sum(process => CpuTimeIfOwn(process).Ticks));

        // In proc_pid_stat(5), counted after the program's name, these are the parent's id, and the times of children that have ended in
        // hundredths of a second.
        TimeSpan CpuTimeIfOwn(string process) =>
            TryReadStat(process) is { } stat && (stat[1] == server || Path.GetFileName(process) == server)
            && ProcessClock.TryRead(int.Parse(Path.GetFileName(process))) is { } own
                ? own + TimeSpan.FromMilliseconds(10 * stat[13..15].Sum(long.Parse)) : TimeSpan.Zero;

        static string[]? TryReadStat(string process)
        {
            try
            {
                return char.IsDigit(Path.GetFileName(process)[0]) ? File.ReadAllText($"{process}/stat").Split(") ")[^1].Split(' ') : null;
            }
            catch (IOException)
            {
                return null; // it has just ended
            }
        }
    }

    public void Dispose()
    {
        _standbys.ForEach(standby => standby.Dispose());
        if (File.Exists(Path.Combine(_data, "postmaster.pid"))) Run(Path.Combine(_programs, "pg_ctl"), User, "-m", "immediate", "stop");
    }

    private void Start(string? schema)
    {
        CreateDirectory();
        Run(Path.Combine(_programs, "initdb"), User, "--auth=trust", "--username=postgres", "--no-locale", "--encoding=UTF8", "--no-sync");
        Serve();
        if (schema is null) return;
        using var database = NpgsqlDataSource.Create(ConnectionString);
        using var command = database.CreateCommand(schema);
        command.ExecuteNonQuery();
    }

    private void CreateDirectory()
    {
        Directory.CreateDirectory(_data);
        Run("chmod", null, "700", _data);
        if (User is not null) Run("chown", null, User, _data);
    }

    // A standby's file is a copy of the primary's, and later lines override earlier ones.
    private void Serve()
    {
        // Enough for three Orleans silos, each with a pool of 100 connections.
        File.AppendAllText(Path.Combine(_data, "postgresql.conf"), $"""
            listen_addresses = ''
            port = 5432
            unix_socket_directories = '{_data.Replace("'", "''")}'
            max_connections = 310
            fsync = on
            synchronous_commit = on

            """);
        Run(Path.Combine(_programs, "pg_ctl"), User, "--wait", "--log", Path.Combine(_data, "server.log"), "start");
    }

    private void Run(string program, string? user, params string[] arguments)
    {
        string[] asUser = user is null ? [] : ["setpriv", $"--reuid={user}", $"--regid={user}", "--init-groups"];
        var (code, _, errors) = Programs.Capture("/", [.. asUser, program, .. arguments], ("PGDATA", _data)).GetAwaiter().GetResult();
        if (code != 0) throw new IOException($"{Path.GetFileName(program)} exited with code {code}: {errors}");
    }
}
