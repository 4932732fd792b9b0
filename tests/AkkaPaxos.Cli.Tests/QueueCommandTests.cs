using System.Diagnostics;
using System.Text;
using Akka.Configuration;
using AkkaPaxos.Client;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Tests;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Checks that watch, lock and elect print what etcdctl 3.4 prints.</summary>
public sealed class QueueCommandTests : IAsyncLifetime
{
    private const string Deleted = "its lease has ended or its key was deleted";
    private const string Stopped = "sh was stopped, so check what it has left undone";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly FakeNode _node = new();
    private readonly List<Running> _running = [];
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private HttpGateway _gateway = null!;

    public async Task InitializeAsync() =>
        _gateway = await HttpGateway.StartAsync(_node,
            new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway { port = 0, request-timeout = 60s }")));

    public async Task DisposeAsync()
    {
        Directory.Delete(_folder, recursive: true);
        await _gateway.DisposeAsync();
    }

    /// <summary>A command that goes on until it is told to stop.</summary>
    private sealed class Running : IDisposable
    {
        private readonly MemoryStream _output = new();
        private readonly MemoryStream _error = new();
        private readonly CancellationTokenSource _stop = new();
        private readonly Task<int> _code;

        public Running(params string[] arguments)
        {
            var output = Stream.Synchronized(_output);
            var terminal = new Terminal(null, output, new StreamWriter(output)
            {
                AutoFlush = true
            }, new StreamWriter(Stream.Synchronized(_error)) { AutoFlush = true });
            _code = Task.Run(() => Program.Run(arguments, terminal, _stop.Token));
        }

        public Task Prints(string expected) => Has(_output, expected);

        private async Task Has(MemoryStream stream, string expected)
        {
            using var patience = new CancellationTokenSource(Patience);
            while (Text(stream) != expected)
            {
                if (_code.IsCompleted || patience.IsCancellationRequested)
                    Assert.Fail($"\"{Text(stream)}\" instead of \"{expected}\" {Text(_error)}");
                await Task.Delay(5);
            }
        }

        // A synchronized stream locks the one that it wraps.
        private static string Text(MemoryStream stream)
        {
            lock (stream) return Encoding.UTF8.GetString(stream.ToArray());
        }

        public Task<int> End() => _code.WaitAsync(Patience);

        public async Task<int> Stop()
        {
            await _stop.CancelAsync();
            return await End();
        }

        public async Task Fails(string error)
        {
            Assert.Equal(1, await End());
            Assert.Equal($"akkapaxos: {error}\n", Text(_error));
        }

        public override string ToString() =>
            $"{Text(_output)}{Text(_error)}{(_code.IsCompleted ? $"and ended: {_code.Status}" : "and goes on")}";

        public void Dispose() => _stop.Cancel();
    }

    private Running Start(string command) => Start([.. command.Split(' '), "--endpoints", _gateway.Address]);

    private Running Start(params string[] arguments)
    {
        _running.Add(new Running(arguments));
        return _running[^1];
    }

    private async Task<string> Do(string command) => (await Run([.. command.Split(' '), "--endpoints", _gateway.Address])).Output;

    private async Task UntilThereAre(int keys, string prefix)
    {
        using var patience = new CancellationTokenSource(Patience);
        for (string there; (there = await Do($"get --prefix {prefix} --count-only")) != $"{keys}\n"; await Task.Delay(20))
            if (patience.IsCancellationRequested)
                Assert.Fail($"{keys} keys were to be there, and it says {there}; the commands say: {string.Join(" / ", _running)}");
    }

    [Fact]
    public async Task Changes_are_printed_until_it_is_told_to_stop()
    {
        await Do("put a 1");
        using var watch = Start("watch --prefix a --rev 2 --prev-kv");
        await watch.Prints("PUT\na\n1\n");
        await Do("put a 2");
        await Do("put b 2");
        await Do("del a");
        await watch.Prints("PUT\na\n1\nPUT\na\n1\na\n2\nDELETE\na\n2\na\n\n");
        Assert.Equal(130, await watch.Stop());
        using var json = Start("-w json watch a --rev 5");
        await json.Prints("""{"Header":{"cluster_id":14841639068965178418,"member_id":2,"revision":5,"raft_term":7},"Events":"""
            + """[{"type":1,"kv":{"key":"YQ==","mod_revision":5}}],"CompactRevision":0,"Canceled":false,"Created":false}""" + "\n");
        await Do("compaction 4");
        var late = await Run("watch", "a", "--rev", "2", "--endpoints", _gateway.Address);
        Assert.Equal((1, "akkapaxos: the required revision has been compacted: the oldest revision that can be watched is 4"),
            (late.Code, late.ErrorLines[0]));
    }

    [Fact]
    public async Task A_lock_is_held_until_it_is_told_to_stop_or_a_command_ends()
    {
        using var first = Start("lock name");
        await UntilThereAre(1, "name/");
        var key = (await Do("get --prefix name/ --keys-only")).TrimEnd('\n');
        await first.Prints($"{key}\n\n");
        using var gone = Start("lock name");
        await UntilThereAre(2, "name/");
        var second = Run("lock", "name", "--endpoints", _gateway.Address, "--", "sh", "-c", "test $ETCD_LOCK_REV -gt 1 && exit 7");
        await UntilThereAre(3, "name/");
        Assert.Equal(130, await gone.Stop());
        await UntilThereAre(2, "name/");
        Assert.False(second.IsCompleted);
        Assert.Equal(0, await first.Stop());
        Assert.Equal(7, (await second.WaitAsync(Patience)).Code);
        await UntilThereAre(0, "name/");
        Assert.Equal("found 0 leases\n", await Do("lease list"));
    }

    [Fact]
    public async Task Who_has_lost_the_lease_of_a_lock_is_told_so()
    {
        using var held = Start("lock name --ttl 5");
        await UntilThereAre(1, "name/");
        // The command prints its key once it has the lock, and not only a place in the queue.
        await held.Prints($"{(await Do("get --prefix name/ --keys-only")).TrimEnd('\n')}\n\n");
        await RevokeLease();
        await held.Fails($"the lock was lost because {Deleted}");
    }

    // The processes of these commands append their IDs to a file, and end with its folder.
    private string[] Lock(int ttl, string script) =>
    [
        "lock", "name", "--ttl", $"{ttl}", "--endpoints", _gateway.Address, "--", "sh", "-c",
        $"cd \"$1\"; job='echo $$ >>ids; while test -e ids; do sleep 0.1; done'; {script}", "sh", _folder,
    ];

    private async Task<string[]> Started(int processes)
    {
        var file = Path.Combine(_folder, "ids");
        await Eventually.Holds(() => File.Exists(file) && File.ReadAllLines(file).Length == processes, () => string.Join(" / ", _running));
        return await File.ReadAllLinesAsync(file);
    }

    private static bool Runs(string id)
    {
        try
        {
            return !File.ReadAllText($"/proc/{id}/stat").Contains(") Z ");
        }
        catch (IOException)
        {
            return false;
        }
    }

    [FactOnLinux, Trait("Cost", "process")]
    public async Task A_lost_lock_stops_all_processes_of_its_command_also_after_a_signal()
    {
        // One is detached, and one has no environment and ignores SIGTERM, which ends its parent.
        using var held = Start(Lock(20, """
            (setsid sh -c "$job" &); env -i sh -c "trap '' TERM; $job" &
            trap 'touch terminated; exit 0' TERM; eval "$job"
            """));
        using var unrelated = Programs.Start(_folder, ["sleep", "600"]);
        var processes = await Started(3);
        _ = held.Stop();
        await RevokeLease();
        await held.Fails($"the lock was lost because {Deleted}; {Stopped}");
        await Eventually.Holds(() => !processes.Any(Runs));
        Assert.True(File.Exists(Path.Combine(_folder, "terminated")));
        Assert.False(unrelated.Process.HasExited);
    }

    [FactOnLinux, Trait("Cost", "process")]
    public async Task A_command_is_stopped_if_the_key_of_its_lock_is_deleted()
    {
        using var held = Start(Lock(600, "eval \"$job\""));
        await Started(1);
        await Do("del --prefix name/");
        await held.Fails($"the lock was lost because {Deleted}; {Stopped}");
    }

    [FactOnLinux, Trait("Cost", "full")]
    public async Task A_command_outlasts_the_TTL_and_is_stopped_once_the_store_is_silent()
    {
        using var held = Start(Lock(5, "eval \"$job\""));
        var process = (await Started(1))[0];
        var before = _node.Submitted;
        await Eventually.Holds(() => _node.Submitted >= before + 4);
        Assert.True(Runs(process));
        _node.Stalled = true;
        await held.Fails($"the lock was lost because its lease was not renewed in time (no endpoint answers); {Stopped}");
        await Eventually.Holds(() => !Runs(process));
    }

    [FactOnLinux, Trait("Cost", "full")]
    public async Task A_command_ends_if_akkapaxos_is_killed()
    {
        using var program = Programs.Start(_folder,
            [.. LocalNodeProcess.CommandOf(AppContext.BaseDirectory), .. Lock(600, "(setsid sh -c \"$job\" &); eval \"$job\"")]);
        var processes = await Started(2);
        program.Process.Kill();
        await Eventually.Holds(() => !processes.Any(Runs));
    }

    [FactOnLinux, Trait("Cost", "full")]
    public async Task A_detached_command_ends_if_the_process_group_is_killed()
    {
        using var program = Programs.Start(_folder,
            ["setsid", .. LocalNodeProcess.CommandOf(AppContext.BaseDirectory), .. Lock(600, "setsid sh -c \"$job\" & wait")]);
        var process = (await Started(1))[0];
        Programs.RunUtility(["bash", "-c", $"kill -KILL -- -{program.Process.Id}"]);
        await Eventually.Holds(() => !Runs(process));
    }

    [FactOnLinux, Trait("Cost", "process")]
    public async Task A_completed_command_may_leave_a_daemon()
    {
        using var held = Start(Lock(600, "setsid sh -c \"$job\" & exit 7"));
        Assert.Equal(7, await held.End());
        Assert.True(Runs((await Started(1))[0]));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(10)]
    [InlineData(3600)]
    public void A_holder_has_stopped_before_its_lease_can_expire(int ttl)
    {
        var renewal = new LeaseTerm(1, ttl, Stopwatch.GetTimestamp());
        Assert.True(renewal.UntilStop + renewal.TimeToStop <= TimeSpan.FromSeconds(ttl * 0.9));
        Assert.Equal(TimeSpan.Zero, (renewal with { SentAt = renewal.SentAt - (ttl * Stopwatch.Frequency) }).TimeToStop);
    }

    private async Task RevokeLease() => await Do($"lease revoke {(await Do("lease list")).Split('\n')[1]}");

    [Fact]
    public async Task Who_is_elected_leads_until_it_is_told_to_stop()
    {
        using var first = Start("elect name one");
        await UntilThereAre(1, "name/");
        var one = await Do("get --prefix name/");
        await first.Prints(one);
        using var json = Start("elect name -l --json");
        await json.Prints(await Do("get --prefix name/ -w json"));
        using var second = Start("elect name two");
        await UntilThereAre(2, "name/");
        using var listens = Start("elect name -l");
        await listens.Prints(one);
        Assert.Equal(0, await first.Stop());
        var two = await Do("get --prefix name/");
        Assert.EndsWith("two\n", two);
        await second.Prints(two);
        await listens.Prints(one + two);
        Assert.Equal((2, "akkapaxos: specify either PROPOSAL or --listen"), await Run("elect", "name") is var wrong
            ? (wrong.Code, wrong.ErrorLines[0]) : default);
    }
}
