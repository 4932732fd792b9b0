using System.Diagnostics;
using AkkaPaxos.Cli;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using KVClient = AkkaPaxos.Kv.Services.KV.KVClient;
using MaintenanceClient = AkkaPaxos.Kv.Services.Maintenance.MaintenanceClient;
using WatchClient = AkkaPaxos.Kv.Services.Watch.WatchClient;

namespace AkkaPaxos.Benchmarks;

/// <summary>Nodes that serve etcd's API, all asked by the same client: between two of these only the servers differ.</summary>
internal abstract class GrpcContender : ClientContender
{
    private const int ClientsPerConnection = 32;

    private readonly List<GrpcChannel> _channels = [];
    private (string Url, Process Process)[] _nodes = [];
    private KVClient[][] _clients = []; // by node and connection
    private int _target;

    /// <summary>Where the one that leads serves.</summary>
    protected string Leader => _nodes[_target].Url;

    /// <summary>The URLs of all nodes, separated by commas.</summary>
    public string Endpoints => string.Join(',', _nodes.Select(node => node.Url));

    /// <summary>A client of the leader.</summary>
    public KVClient Kv => _clients[_target][0];

    /// <summary>The time from the start of the first process until every node had acknowledged a write.</summary>
    public TimeSpan StartTime { get; private set; }

    /// <summary>Configures a new cluster, and returns the URL of each node's API.</summary>
    protected abstract IEnumerable<string> Configure(string folder, int nodes);

    /// <summary>Starts the process of a node, numbered from 0.</summary>
    protected abstract Process StartNode(int node);

    /// <summary>Describes what the running cluster makes durable.</summary>
    protected abstract Task<string> DescribeDurability(StatusResponse leader, CancellationToken cancel);

    /// <inheritdoc/>
    public override async Task Start(string folder, int nodes, CancellationToken cancel)
    {
        string[] urls = [.. Configure(folder, nodes)];
        var began = Stopwatch.GetTimestamp();
        _nodes = [.. urls.Select((url, i) => (url, Own(StartNode(i))))];
        StartTime = Stopwatch.GetElapsedTime(began, (await Task.WhenAll(_nodes.Select(node => FirstWrite(node, cancel)))).Max());
        _clients = [.. urls.Select(_ => Array.Empty<KVClient>())];
        await Connect(1, cancel);
        (_target, var status) = await FindLeader(cancel);
        Durability = await DescribeDurability(status, cancel);
    }

    /// <summary>Waits until every node serves writes, and directs the load at the current leader.</summary>
    public async Task Reconnect(CancellationToken cancel)
    {
        await Task.WhenAll(_nodes.Select(node => FirstWrite(node, cancel)));
        (_target, _) = await FindLeader(cancel);
    }

    /// <summary>Runs h2load against the leader.</summary>
    /// <param name="requests">The number of requests; null: as many as fit in the work's duration.</param>
    public Task<ClosedLoop.Outcome> Load(Work work, int? requests, CancellationToken cancel) =>
        H2Load.Run(Kv, Leader, work, requests, ClientsPerConnection, cancel);

    /// <summary>Kills a follower, and returns the time from the start of its new process until it acknowledges a write.</summary>
    public async Task<TimeSpan> RestartFollower(CancellationToken cancel)
    {
        var follower = (_target + 1) % _nodes.Length;
        Kill(_nodes[follower].Process);
        var began = Stopwatch.GetTimestamp();
        _nodes[follower].Process = Own(StartNode(follower));
        return Stopwatch.GetElapsedTime(began, await FirstWrite(_nodes[follower], cancel));
    }

    /// <summary>Kills the leader, and returns the longest time for which a follower acknowledges no write.</summary>
    public async Task<TimeSpan> StallAtFollower(CancellationToken cancel)
    {
        using var probe = new NodeProbe(_nodes[(_target + 1) % _nodes.Length].Url);
        return await probe.LongestStall(() => Kill(_nodes[_target].Process), cancel);
    }

    private static async Task<long> FirstWrite((string Url, Process Process) node, CancellationToken cancel)
    {
        using var probe = new NodeProbe(node.Url);
        return await probe.FirstWrite(node.Process, cancel);
    }

    /// <inheritdoc/>
    protected override Task Connect(int clients, CancellationToken cancel)
    {
        for (var node = 0; node < _nodes.Length; node++)
            while (_clients[node].Length * ClientsPerConnection < clients)
                _clients[node] = [.. _clients[node], new KVClient(Channel(_nodes[node].Url))];
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    protected override Task Put(int client, ByteString key, ByteString value, CancellationToken cancel) =>
        Call(client, kv => kv.PutAsync(new PutRequest { Key = key, Value = value }, cancellationToken: cancel));

    /// <inheritdoc/>
    protected override Task Get(int client, ByteString key, CancellationToken cancel) =>
        Call(client, kv => kv.RangeAsync(new RangeRequest { Key = key }, cancellationToken: cancel));

    /// <inheritdoc/>
    public override async Task<Figures> Measure(Work work, CancellationToken cancel)
    {
        if (work.Op == "get-follower") return await MeasureAtFollower(work with { Op = "get" }, cancel) with { Op = work.Op };
        if (work.Op == "put-told") return await MeasureUntilTold(work, cancel);
        if (!work.ByH2Load) return await base.Measure(work, cancel);
        if (work.WarmUp > 0) await Load(work with { Seconds = work.WarmUp, WarmUp = 0 }, null, cancel);
        var cpu = Cpu();
        var run = await Load(work with { WarmUp = 0 }, null, cancel);
        return Figures.Of(work, run, null, Cpu() - cpu);
    }

    private async Task<Figures> MeasureAtFollower(Work work, CancellationToken cancel)
    {
        var leader = _target;
        _target = (leader + 1) % _nodes.Length;
        var figures = await Measure(work, cancel);
        _target = leader;
        return figures;
    }

    // Each caller writes a key of its own, and goes on once its watch has told of that write.
    private async Task<Figures> MeasureUntilTold(Work work, CancellationToken cancel)
    {
        await Connect(work.Clients, cancel);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var (watch, value) = (new WatchClient(Channel(Leader)), ByteString.CopyFrom(new byte[work.ValueSize]));
        List<(ByteString Key, IAsyncStreamReader<WatchResponse> Told)> callers = [];
        while (callers.Count < work.Clients)
        {
            var (key, call) = (ByteString.CopyFromUtf8($"told-{callers.Count}"), watch.Watch(cancellationToken: ended.Token));
            await call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = key } }, cancel);
            await call.ResponseStream.MoveNext(cancel);
            callers.Add((key, call.ResponseStream));
        }
        if (work.WarmUp > 0) await ClosedLoop.Run(work.Clients, 1, work.WarmUp, PutUntilTold, cancel);
        var cpu = Cpu();
        var run = await ClosedLoop.Run(work.Clients, 1, work.Seconds, PutUntilTold, cancel);
        await ended.CancelAsync();
        return Figures.Of(work, run, null, Cpu() - cpu);

        async Task PutUntilTold(int client, int _, CancellationToken stop)
        {
            var ((key, told), kv) = (callers[client], _clients[_target][client % _clients[_target].Length]);
            var put = await kv.PutAsync(new PutRequest { Key = key, Value = value }, cancellationToken: stop);
            while (told.Current.Events is not [.., var last] || last.Kv.ModRevision < put.Header.Revision)
                if (!await told.MoveNext(cancel)) throw new IOException($"{Leader} closed a watch");
        }
    }

    /// <summary>Shorter than etcd's own 7 s, after which it refuses what a leader that is gone was to do.</summary>
    protected override TimeSpan CallPatience => TimeSpan.FromMilliseconds(500);

    /// <inheritdoc/>
    protected override async Task KillLeader(CancellationToken cancel) => Kill(_nodes[(await FindLeader(cancel)).Node].Process);

    /// <inheritdoc/>
    protected override async Task<IAsyncDisposable> Watch(IReadOnlyList<ByteString> keys, CancellationToken cancel) =>
        await Watches.OpenAsync(new WatchClient(Channel(Leader)), keys.Select(key => new WatchCreateRequest { Key = key }), cancel);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        foreach (var channel in _channels) channel.Dispose();
    }

    /// <summary>A new channel, which is disposed with this contender.</summary>
    public GrpcChannel Channel(string url)
    {
        var channel = GrpcChannel.ForAddress(url, new GrpcChannelOptions { MaxReceiveMessageSize = null });
        _channels.Add(channel);
        return channel;
    }

    // To the leader; when that one is gone, or silent, to the next.
    private async Task Call<T>(int client, Func<KVClient, AsyncUnaryCall<T>> send)
    {
        var target = _target;
        try
        {
            using var call = send(_clients[target][client % _clients[target].Length]);
            await call.ResponseAsync;
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.Unavailable or StatusCode.Cancelled)
        {
            Interlocked.CompareExchange(ref _target, (target + 1) % _nodes.Length, target);
            throw;
        }
    }

    private async Task<(int Node, StatusResponse Status)> FindLeader(CancellationToken cancel)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < Patience;)
        {
            foreach (var (i, node) in _nodes.Index())
            {
                cancel.ThrowIfCancellationRequested();
                using var channel = GrpcChannel.ForAddress(node.Url);
                try
                {
                    var status = await new MaintenanceClient(channel).StatusAsync(new StatusRequest(), cancellationToken: cancel);
                    if (status.Leader != 0 && status.Leader == status.Header.MemberId) return (i, status);
                }
                catch (RpcException e) when (e.StatusCode == StatusCode.Unavailable)
                {
                    // It is still starting, or gone: another one leads.
                }
            }
            await Task.Delay(TimeSpan.FromMilliseconds(50), cancel);
        }
        throw new TimeoutException($"no leader within {Patience.TotalSeconds:0} s");
    }
}
