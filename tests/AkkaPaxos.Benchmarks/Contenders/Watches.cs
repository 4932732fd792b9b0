using AkkaPaxos.Kv;
using Grpc.Core;
using WatchClient = AkkaPaxos.Kv.Services.Watch.WatchClient;

namespace AkkaPaxos.Benchmarks;

/// <summary>Watches of etcd's API, which stay open until this is disposed.</summary>
internal sealed class Watches : IAsyncDisposable
{
    private const int WatchesPerStream = 100;

    private readonly List<(IDisposable Call, Task Reading)> _streams = [];
    private int _events;

    /// <summary>The events that all of them have received.</summary>
    public int Events => Volatile.Read(ref _events);

    /// <summary>Returns once the node has confirmed each watch.</summary>
    public static async Task<Watches> OpenAsync(WatchClient client, IEnumerable<WatchCreateRequest> requests, CancellationToken cancel)
    {
        var watches = new Watches();
        foreach (var part in requests.Chunk(WatchesPerStream))
        {
            var call = client.Watch(cancellationToken: CancellationToken.None);
            foreach (var request in part) await call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = request }, cancel);
            for (var created = 0; created < part.Length;)
            {
                if (!await watches.ReadNextAsync(call.ResponseStream, cancel))
                    throw new InvalidOperationException("the node closed a watch stream: see its log");
                if (call.ResponseStream.Current.Created) created++;
            }
            watches._streams.Add((call, watches.ReadToEndAsync(call.ResponseStream)));
        }
        return watches;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var (call, _) in _streams) call.Dispose();
        foreach (var (_, reading) in _streams) await reading;
    }

    private async Task<bool> ReadNextAsync(IAsyncStreamReader<WatchResponse> responses, CancellationToken cancel)
    {
        if (!await responses.MoveNext(cancel)) return false;
        Interlocked.Add(ref _events, responses.Current.Events.Count);
        return true;
    }

    private async Task ReadToEndAsync(IAsyncStreamReader<WatchResponse> responses)
    {
        try
        {
            while (await ReadNextAsync(responses, CancellationToken.None))
            {
            }
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Cancelled)
        {
            // It was disposed.
        }
    }
}
