using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Net.Client;
using KVClient = AkkaPaxos.Kv.Services.KV.KVClient;
using LeaseClient = AkkaPaxos.Kv.Services.Lease.LeaseClient;
using WatchClient = AkkaPaxos.Kv.Services.Watch.WatchClient;

namespace AkkaPaxos.Benchmarks.Tenfold;

/// <summary>The features of the key-value store, through etcd's API of a new node. Each round overwrites the previous one's keys.</summary>
internal sealed class StoreFeatures(Trial trial, GatewayContender node, GrpcChannel channel)
{
    private const int Callers = 64, ValueBytes = 100, KeysPerPage = 500;
    private const int Repeats = 10; // a read is too cheap to measure only once

    private static readonly ByteString Value = ByteString.CopyFrom(new byte[ValueBytes]);

    private readonly KVClient _kv = new(channel);
    private readonly WatchClient _watch = new(channel);
    private readonly LeaseClient _leases = new(channel);

    public static IReadOnlyList<Feature> All { get; } =
    [
        InNode("puts", 3_000, (store, keys) => store.ForEachAsync(keys, n => store.PutAsync(n, lease: 0))),
        InNode("transactions", 30_000, (store, keys) => store.FillAsync(keys)),
        AfterFilling("pages", 20_000, store => store.ListAsync(KeysPerPage)),
        AfterFilling("range", 20_000, store => store.ListAsync(limit: 0)),
        AfterFilling("backup", 30_000, store => store.SaveAsync()),
        Of("watches-opened", 5_000, store => store.MeasureOpeningAsync()),
        Prepared("watches-resumed", 2_000, (store, watches) => store.PrepareResumingAsync(watches)),
        Prepared("watches-closed", 5_000, (store, watches) => store.PrepareClosingAsync(watches)),
        InNode("leases-granted", 2_000, (store, leases) => store.GrantAsync(leases, seconds: 3600)),
        InNode("leases-expired", 2_000, (store, leases) => store.GrantAndExpireAsync(leases)),
        Tool("get-prefix", 30_000, store => store.GetAsync()),
        Tool("restore", 30_000, store => store.SaveAndRestoreAsync()),
    ];

    private Trial Trial => trial;

    private string Backup => Path.Combine(trial.Folder, "backup");

    private static Feature Of(string name, int size, Func<StoreFeatures, Task<Increase>> measure) => new(name, size, async trial =>
    {
        await using var node = new GatewayContender([]);
        await node.Start(trial.Folder, 1, trial.Cancel);
        return await measure(new StoreFeatures(trial, node, node.Channel(node.Endpoints)));
    });

    private static Feature Prepared(string name, int size, Func<StoreFeatures, int, Task<Func<Task>>> prepare) =>
        Of(name, size, store => store.MeasureNodeAsync(n => prepare(store, n)));

    private static Feature InNode(string name, int size, Func<StoreFeatures, int, Task> work) =>
        Prepared(name, size, (store, n) => Task.FromResult(() => work(store, n)));

    private static Feature AfterFilling(string name, int size, Func<StoreFeatures, Task> read) => Prepared(name, size, async (store, n) =>
    {
        await store.FillAsync(n);
        return async () =>
        {
            for (var i = 0; i < Repeats; i++) await read(store);
        };
    });

    private static Feature Tool(string name, int size, Func<StoreFeatures, Task<Usage>> run) =>
        Of(name, size, store => store.Trial.InNewProcessesAsync(async keys =>
        {
            await store.FillAsync(keys);
            return await run(store);
        }));

    private Task<Increase> MeasureNodeAsync(Func<int, Task<Func<Task>>> prepare) => trial.InNodeAsync(node.Processes[0], prepare);

    private Task FillAsync(int keys) => KeySpace.Fill(_kv, keys, ValueBytes, trial.Cancel);

    private Task ForEachAsync(int count, Func<int, Task> call) => Parallel.ForAsync(0, count,
        new ParallelOptions { MaxDegreeOfParallelism = Callers, CancellationToken = trial.Cancel }, async (n, _) => await call(n));

    private Task<PutResponse> PutAsync(int number, long lease) =>
        _kv.PutAsync(new() { Key = KeySpace.Key(number), Value = Value, Lease = lease }, cancellationToken: trial.Cancel).ResponseAsync;

    // As Kubernetes lists: all pages at the revision of the first, while the store moves on.
    private async Task ListAsync(int limit)
    {
        var request = KeySpace.Page(limit);
        while (await _kv.RangeAsync(request, cancellationToken: trial.Cancel) is { More: true } page)
        {
            if (request.Revision == 0)
            {
                request.Revision = page.Header.Revision;
                await PutAsync(0, lease: 0);
            }
            request.Key = ByteString.CopyFrom([.. page.Kvs[^1].Key, 0]);
        }
    }

    private Task<Watches> WatchOneKeyAsync(int count) =>
        Watches.OpenAsync(_watch, Enumerable.Repeat(new WatchCreateRequest { Key = KeySpace.Key(0) }, count), trial.Cancel);

    private Task<Increase> MeasureOpeningAsync()
    {
        Watches? open = null;
        return MeasureNodeAsync(async count =>
        {
            if (open is not null) await open.DisposeAsync();
            return async () => open = await WatchOneKeyAsync(count);
        });
    }

    private async Task<Func<Task>> PrepareClosingAsync(int count)
    {
        var watches = await WatchOneKeyAsync(count);
        return () => watches.DisposeAsync().AsTask();
    }

    // Each watch has missed one change, of a key of its own.
    private async Task<Func<Task>> PrepareResumingAsync(int count)
    {
        var missed = (await PutAsync(0, lease: 0)).Header.Revision + 1;
        await FillAsync(count);
        var requests = Enumerable.Range(0, count).Select(n => new WatchCreateRequest { Key = KeySpace.Key(n), StartRevision = missed });
        return async () =>
        {
            await using var watches = await Watches.OpenAsync(_watch, requests, trial.Cancel);
            await trial.WaitUntilAsync(() => Task.FromResult(watches.Events == count));
        };
    }

    private Task GrantAsync(int count, int seconds) => ForEachAsync(count, async n =>
        await PutAsync(n, (await _leases.LeaseGrantAsync(new() { TTL = seconds }, cancellationToken: trial.Cancel)).ID));

    private async Task GrantAndExpireAsync(int count)
    {
        await GrantAsync(count, seconds: 2);
        await trial.WaitUntilAsync(async () => (await _kv.RangeAsync(KeySpace.Page(1), cancellationToken: trial.Cancel)).Count == 0);
    }

    private Task<Usage> GetAsync() => RunToolAsync("get", "--prefix", KeySpace.Prefix, "--endpoints", node.Endpoints);

    private Task<Usage> SaveAsync()
    {
        File.Delete(Backup);
        return RunToolAsync("snapshot", "save", Backup, "--endpoints", node.Endpoints);
    }

    private async Task<Usage> SaveAndRestoreAsync()
    {
        await SaveAsync();
        var data = Comparison.EmptyFolder(Path.Combine(trial.Folder, "restored"));
        return await RunToolAsync("snapshot", "restore", Backup, "--data-dir", data);
    }

    private Task<Usage> RunToolAsync(params string[] arguments) => Usage.OfToolAsync(trial.Folder, arguments, trial.Cancel);
}
