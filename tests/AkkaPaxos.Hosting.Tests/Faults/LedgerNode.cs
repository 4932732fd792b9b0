using System.Collections.Concurrent;
using System.Text.Json;
using System.Threading.Channels;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>One node of the <see cref="LedgerService"/>: its data directory, its log, and the process that currently runs it.</summary>
internal sealed class LedgerNode(int id, int[] ports, string folder)
{
    private static readonly ServiceReply Down = new(0, false, "the process is not running");

    private readonly ConcurrentQueue<string> _log = [];
    private readonly ConcurrentDictionary<long, TaskCompletionSource<ServiceReply>> _pending = [];
    private volatile Run? _run;
    private long _lastRequest;

    public int Id => id;

    public string DataDirectory { get; } = Directory.CreateDirectory(Path.Combine(folder, $"node-{id}")).FullName;

    /// <summary>What all processes of this node have logged.</summary>
    public IReadOnlyCollection<string> Log => _log;

    public void Start(Release release)
    {
        _log.Enqueue($"--- starting {release}");
        var settings = JsonSerializer.Serialize(new ServiceSettings(id, ports, DataDirectory, release));
        var process = Programs.Start(folder, ["dotnet", typeof(Service).Assembly.Location, LedgerService.Command, settings]);
        var requests = Channel.CreateUnbounded<ServiceRequest>();
        _ = SendAsync(requests.Reader, process.Input);
        _run = new Run(process, requests.Writer, ReceiveAsync(process));
    }

    /// <summary>Sends SIGKILL, if the node is running.</summary>
    public async Task KillAsync()
    {
        if (_run is not { } run) return;
        run.Process.Kill();
        await WaitForExitAsync(run);
    }

    /// <summary>Sends SIGTERM, and expects a clean exit.</summary>
    public async Task StopAsync()
    {
        var run = _run!;
        run.Process.Signal("TERM");
        Assert.Equal(0, await WaitForExitAsync(run));
    }

    public async Task<ServiceReply> CallAsync(Verb verb, string target = "", string text = "")
    {
        if (_run is not { } run) return Down;
        var request = new ServiceRequest(Interlocked.Increment(ref _lastRequest), verb, target, text);
        var reply = _pending[request.Id] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        run.Requests.TryWrite(request);
        await Task.WhenAny(reply.Task, run.Ended);
        _pending.TryRemove(request.Id, out _);
        return reply.Task.IsCompleted ? await reply.Task : Down;
    }

    /// <summary>Repeats a call until it succeeds with an expected answer, or with any answer by default.</summary>
    public async Task<string> RetryAsync(Verb verb, string target = "", string text = "", Func<string, bool>? until = null)
    {
        var reply = Down;
        await Eventually.Holds(
            async () => (reply = await CallAsync(verb, target, text)).IsSuccess && until?.Invoke(reply.Text) != false,
            () => $"{verb} {target} at node {id} still returns: {reply.Text}");
        return reply.Text;
    }

    /// <summary>Returns the state of all groups once it meets a condition.</summary>
    public async Task<GroupReport[]> StatusAsync(Func<GroupReport[], bool> until)
    {
        static GroupReport[] Parse(string json) => JsonSerializer.Deserialize<GroupReport[]>(json)!;
        return Parse(await RetryAsync(Verb.Status, until: json => until(Parse(json))));
    }

    public Task<string> WaitForHealthAsync(string status) =>
        RetryAsync(Verb.Health, until: health => health.StartsWith(status, StringComparison.Ordinal));

    private async Task<int> WaitForExitAsync(Run run)
    {
        var code = await run.Process.WaitForExitAsync();
        await run.Ended.WaitAsync(run.Process.Timeout);
        _run = null;
        run.Requests.Complete();
        run.Process.Dispose();
        _log.Enqueue($"--- exit code {code}");
        return code;
    }

    private static async Task SendAsync(ChannelReader<ServiceRequest> requests, StreamWriter input)
    {
        try
        {
            await using (input)
                await foreach (var request in requests.ReadAllAsync()) await input.WriteLineAsync(JsonSerializer.Serialize(request));
        }
        catch (IOException)
        {
            // The process has ended, which fails the pending calls.
        }
    }

    private async Task ReceiveAsync(ChildProcess process)
    {
        await foreach (var line in process.ReadAllLinesAsync())
        {
            // SIGKILL can cut off the last line.
            if (!line.StartsWith(LedgerService.ReplyPrefix, StringComparison.Ordinal)) _log.Enqueue(line);
            else if (line.EndsWith("\"}", StringComparison.Ordinal))
            {
                var reply = JsonSerializer.Deserialize<ServiceReply>(line.AsSpan(LedgerService.ReplyPrefix.Length))!;
                _pending[reply.Id].SetResult(reply);
            }
        }
    }

    private sealed record Run(ChildProcess Process, ChannelWriter<ServiceRequest> Requests, Task Ended);
}
