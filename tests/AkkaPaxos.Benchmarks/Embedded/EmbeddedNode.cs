using System.Text.Json;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// A node in a process of this program, whose callers are in the same process: what a service that embeds consensus has. It does what lines
/// on its standard input ask for, and answers each with a line of JSON.
/// </summary>
internal abstract class EmbeddedNode
{
    private string[] _keys = [];

    /// <summary>Whether the callers are to be at this node: it leads, or it serves and is the first of several that do.</summary>
    public abstract Task<bool> Leads(CancellationToken cancel);

    /// <summary>Writes a key of the store, and returns when it is acknowledged.</summary>
    protected abstract Task Put(string key, ReadOnlyMemory<byte> value, CancellationToken cancel);

    /// <summary>Reads a key of the store, linearizably.</summary>
    protected abstract Task Get(string key, CancellationToken cancel);

    /// <summary>Serves until its standard input ends.</summary>
    public async Task Serve(CancellationToken cancel)
    {
        while (await Console.In.ReadLineAsync(cancel) is { } line)
        {
            object answer = line switch
            {
                "leads" => await Leads(cancel),
                "allocated" => GC.GetTotalAllocatedBytes(),
                _ when line.Split(' ') is ["fill", var keys, var bytes] => await Fill(int.Parse(keys), int.Parse(bytes), cancel),
                _ when line.Split(' ') is ["read", var key] => await Read(int.Parse(key), cancel),
                _ => await Measure(JsonSerializer.Deserialize<Work>(line)!, cancel),
            };
            await Console.Out.WriteLineAsync(JsonSerializer.Serialize(answer));
            await Console.Out.FlushAsync(cancel);
        }
    }

    /// <summary>The number that a key was made from.</summary>
    protected static int NumberOf(string key) => int.Parse(key.AsSpan("bench-".Length));

    private static string Key(int number) => $"bench-{number:00000000}";

    private async Task<bool> Fill(int keys, int bytes, CancellationToken cancel)
    {
        var value = new byte[bytes];
        new Random(1).NextBytes(value);
        await Parallel.ForAsync(0, keys, new ParallelOptions { MaxDegreeOfParallelism = 256, CancellationToken = cancel },
            async (key, stop) => await Put(Key(key), value, stop));
        return true;
    }

    private async Task<bool> Read(int key, CancellationToken cancel)
    {
        await Get(Key(key), cancel);
        return true;
    }

    private async Task<Figures> Measure(Work work, CancellationToken cancel)
    {
        if (_keys.Length != work.Keys)
        {
            _keys = [.. Enumerable.Range(0, work.Keys).Select(Key)];
            if (work.Op == "get") await ClosedLoop.Run(work.Clients, work.Keys, 0.5,
                (_, key, stop) => Put(_keys[key], new byte[work.ValueSize], stop), cancel);
        }
        var value = new byte[work.ValueSize];
        new Random(1).NextBytes(value);
        Func<int, int, CancellationToken, Task> operation = work.Op == "put"
            ? (_, key, stop) => Put(_keys[key], value, stop)
            : (_, key, stop) => Get(_keys[key], stop);
        if (work.WarmUp > 0) await ClosedLoop.Run(work.Clients, work.Keys, work.WarmUp, operation, cancel);
        return Figures.Of(work, await ClosedLoop.Run(work.Clients, work.Keys, work.Seconds, operation, cancel), null);
    }
}
