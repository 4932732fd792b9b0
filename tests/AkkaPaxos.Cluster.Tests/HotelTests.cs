using System.Diagnostics;
using System.Globalization;
using AkkaPaxos.Cli;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>The application in <c>tests/Hotel</c> on three processes that have no seed nodes.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "akka")]
public sealed class HotelTests(ITestOutputHelper output) : RealProcesses
{
    private const int Size = 3, FirstContactPort = 8558, CleanersAndManager = 4;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    private readonly List<SampleNode> _created = [];
    private readonly List<SampleNode> _nodes = []; // those of them that have not been retired
    private readonly Dictionary<SampleNode, int> _restarts = []; // Akka.Management's server cannot bind a port in TIME_WAIT
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private string _release = "";
    private bool _hasLeases = true;
    private int _rooms = 150 * Size;
    private int _bookings;

    private sealed record Note(long Ticks, string Host, string Actor, bool IsStart);

    [FactWhereNamespacesArePermitted]
    public async Task No_actor_runs_twice_through_a_rolling_deployment_a_kill_and_a_partition()
    {
        using var network = new NetworkNamespaces(Size);
        await RunAsync(network.Hosts, async () =>
        {
            foreach (var node in _nodes)
            {
                await TerminateAsync(node);
                await RejoinAsync(node);
            }

            var killed = await BusiestAsync();
            await killed.StopAsync("KILL", Timeout);
            await File.AppendAllLinesAsync(NotesOf(killed), Running().Where(note => note.Host == HostOf(killed))
                .Select(note => $"{DateTime.UtcNow.Ticks} {note.Host} {note.Actor} stop").ToList());
            await AwaitActorsAsync("after a kill", without: killed);
            await RejoinAsync(killed);

            var isolated = await BusiestAsync();
            network.Isolate(isolated.Local, _nodes.Select(node => node.Local));
            await AwaitActorsAsync("after a partition", without: isolated);
            await WaitAsync($"node {isolated} still runs", () => Task.FromResult(isolated.UnexpectedExitCode is not null));
            network.Heal();
            await RejoinAsync(isolated);
        });
    }

    // The log has the time that the shards were away.
    [Theory, InlineData(false), InlineData(true)]
    public Task After_SIGTERM_no_shard_has_to_ask_for_its_lease_again(bool hasLeases)
    {
        _hasLeases = hasLeases;
        return RunAsync(Enumerable.Range(0, Size).Select(_ => OwnAddress()), async () =>
        {
            var before = CountRetries();
            var manager = Running().Single(note => note.Actor == "manager").Host;
            await TerminateAsync(_nodes.First(node => HostOf(node) != manager));
            Assert.Equal(before, CountRetries());
        });

        int CountRetries() =>
            _nodes.Sum(node => File.ReadLines(node.Local.LogFile).Count(line => line.Contains("Failed to get lease")));
    }

    [Fact]
    public Task The_state_survives_the_replacement_of_all_nodes_a_full_restart_and_a_restore()
    {
        _rooms = 6;
        return RunAsync(Enumerable.Range(0, Size).Select(_ => OwnAddress()), async () =>
        {
            foreach (var old in _nodes.ToList())
            {
                await RejoinAsync(Create(OwnAddress()));
                await TerminateAsync(old);
                old.Wipe();
                _nodes.Remove(old);
            }

            await StopAllAsync();
            await StartAllAsync(mustInitialize: false);

            var backup = Path.Combine(Folder, "backup");
            Assert.True((await _nodes[0].SendAsync(HttpMethod.Post, $"/backup?file={backup}")).IsSuccess);
            await StopAllAsync();
            _nodes.Clear();
            for (var count = 0; count < Size; count++) Create(OwnAddress());
            await Configured(_nodes[^1]).RestoreInOwnSystemAsync(backup);
            await StartAllAsync(mustInitialize: false);
        });
    }

    private async Task RunAsync(IEnumerable<LocalHost> hosts, Func<Task> operate)
    {
        _release = await SampleNode.BuildAsync("Hotel", "tests");
        try
        {
            foreach (var host in hosts) Create(host);
            await StartAllAsync(mustInitialize: true);
            await operate();
            Running();
        }
        finally
        {
            _created.ForEach(node => node.Dispose());
        }
    }

    private SampleNode Create(LocalHost host)
    {
        var number = _created.Count + 1;
        _created.Add(new(number, host, Path.Combine(Folder, $"node{number}"), _release));
        _nodes.Add(_created[^1]);
        File.WriteAllText(NotesOf(_created[^1]), "");
        return _created[^1];
    }

    private void CountRestart(SampleNode node) => _restarts[node] = _restarts.GetValueOrDefault(node) + 1;

    private SampleNode Configured(SampleNode node)
    {
        var contacts = string.Join(',', _nodes.Select(one => $"{HostOf(one)}:{FirstContactPort + _restarts.GetValueOrDefault(one)}"));
        node.Settings = [$"--Contacts={contacts}", $"--Notes={NotesOf(node)}", $"--Leases={_hasLeases}"];
        return node;
    }

    private async Task StartAllAsync(bool mustInitialize)
    {
        _nodes.ForEach(CountRestart);
        foreach (var node in _nodes) Configured(node).StartInOwnSystem("hotel", []);
        if (mustInitialize) await SendAsync(_nodes[0], HttpMethod.Post, "/paxos/placement/init");
        foreach (var node in _nodes) await SendAsync(node, HttpMethod.Get, "/readyz");
        await AwaitActorsAsync("after the start", without: null);
        await BookAsync(_nodes[0]);
    }

    private Task StopAllAsync() => Task.WhenAll(_nodes.Select(node => node.StopAsync("TERM", Timeout)));

    private async Task RejoinAsync(SampleNode node)
    {
        CountRestart(node);
        Configured(node).StartInOwnSystem("hotel", []);
        await SendAsync(node, HttpMethod.Get, "/readyz");
        await BookAsync(node);
    }

    private Task TerminateAsync(SampleNode node) =>
        Task.WhenAll(node.StopAsync("TERM", Timeout), AwaitActorsAsync($"after SIGTERM to node {node}", without: node));

    private async Task BookAsync(SampleNode node) =>
        Assert.Equal((true, $"{++_bookings}"), await node.SendAsync(HttpMethod.Post, "/book?bytes=200000"));

    private async Task<SampleNode> BusiestAsync()
    {
        await AwaitActorsAsync("before a fault", without: null);
        var counts = Running().CountBy(note => note.Host).ToDictionary();
        return _nodes.MaxBy(node => counts.GetValueOrDefault(HostOf(node)))!;
    }

    private async Task AwaitActorsAsync(string when, SampleNode? without)
    {
        var (began, gone) = (_clock.Elapsed, without is null ? null : HostOf(without));
        var moving = Running().Count(note => note.Host == gone);
        await AwaitAsync("rooms", note => note.Actor.StartsWith("room"), _rooms);
        output.WriteLine($"{_clock.Elapsed.TotalSeconds,4:0} s  {when}, {moving} actors had to move, and all rooms ran after "
            + $"{(_clock.Elapsed - began).TotalSeconds:0.0} s");
        await AwaitAsync("actors", _ => true, _rooms + CleanersAndManager);

        Task AwaitAsync(string what, Func<Note, bool> counts, int count) => WaitAsync($"not all {what} run {when}", async () =>
        {
            await _nodes.First(node => node != without).SendAsync(HttpMethod.Post, $"/visit?count={_rooms}");
            return Running().Count(note => note.Host != gone && counts(note)) == count;
        });
    }

    /// <summary>The starts of the actors that run now. It fails if one has ever run on two nodes at once.</summary>
    private List<Note> Running()
    {
        // The files are read one after the other, so a later start may be seen without the stop before it.
        var now = DateTime.UtcNow.Ticks;
        var notes = _created.SelectMany(node => File.ReadAllText(NotesOf(node)).Split('\n')[..^1]).Select(line => line.Split(' '))
            .Select(words => new Note(long.Parse(words[0], CultureInfo.InvariantCulture), words[1], words[2], words[3] == "start"));
        Dictionary<string, Note> running = [];
        foreach (var note in notes.Where(note => note.Ticks < now).OrderBy(note => note.Ticks))
            if (!note.IsStart) running.Remove(note.Actor);
            else Assert.True(running.TryAdd(note.Actor, note), $"{note} happened after {running[note.Actor]} without a stop.");
        return [.. running.Values];
    }

    private static string HostOf(SampleNode node) => node.Local.Host.Address;

    private static string NotesOf(SampleNode node) => Path.Combine(node.Local.Folder, "notes");

    private Task SendAsync(SampleNode node, HttpMethod method, string path) =>
        WaitAsync($"{path} fails at node {node}", async () =>
        {
            Assert.True(node.UnexpectedExitCode is null, $"Node {node} has exited; see {node.Local.LogFile}");
            return (await node.SendAsync(method, path)).IsSuccess;
        });

    private async Task WaitAsync(string otherwise, Func<Task<bool>> condition)
    {
        for (var waited = Stopwatch.StartNew(); !await condition(); await Task.Delay(300))
            if (waited.Elapsed > Timeout)
                Assert.Fail(string.Join('\n', _nodes.SelectMany(node => File.ReadLines(node.Local.LogFile).TakeLast(10)
                    .Prepend($"Node {node}:")).Prepend($"After {Timeout.TotalSeconds} s, {otherwise}.")));
    }
}
