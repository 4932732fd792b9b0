using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using KVClient = AkkaPaxos.Kv.Services.KV.KVClient;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// Measures when a node serves etcd's API. It sends requests at fixed intervals without waiting for earlier ones, so the result depends
/// neither on a client's timeout nor on whether the server rejects, holds or loses a request that it cannot serve yet.
/// </summary>
internal sealed class NodeProbe(string url) : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan BeforeFault = TimeSpan.FromSeconds(0.5), AfterRecovery = TimeSpan.FromSeconds(0.5);
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(2), RequestDeadline = TimeSpan.FromSeconds(5);
    private static readonly ByteString Key = ByteString.CopyFromUtf8("ready");

    // With an HttpClient of its own, a channel does not back off after a failed connection.
    private readonly GrpcChannel _channel = GrpcChannel.ForAddress(url, new GrpcChannelOptions
    {
        HttpClient = new HttpClient(new SocketsHttpHandler { UseProxy = false, EnableMultipleHttp2Connections = true }),
        DisposeHttpClient = true,
    });

    /// <summary>Returns the timestamp at which a starting node first acknowledges a write.</summary>
    /// <exception cref="TimeoutException">It acknowledged none.</exception>
    /// <exception cref="InvalidOperationException">Its process exited.</exception>
    public async Task<long> FirstWrite(Process node, CancellationToken cancel)
    {
        var (address, clock) = (new Uri(url), Stopwatch.StartNew());
        // A refused connection takes far less CPU time from the starting nodes than a failed gRPC call.
        while (IsAlive() && clock.Elapsed < Deadline && !Listens(address)) await Task.Delay(Interval, cancel);
        return (await Write(acknowledged => IsAlive() && !acknowledged.IsEmpty, cancel)).Min(write => write.Acknowledged);

        bool IsAlive() => node.HasExited ? throw new InvalidOperationException($"the node at {url} exited with {node.ExitCode}") : true;
    }

    /// <summary>Returns the longest time without an acknowledged write from <paramref name="fault"/> until after the recovery.</summary>
    /// <exception cref="TimeoutException">The node did not recover.</exception>
    public async Task<TimeSpan> LongestStall(Action fault, CancellationToken cancel)
    {
        await Write(acknowledged => HasServedFor(BeforeFault, acknowledged, 0), cancel);
        var began = Stopwatch.GetTimestamp();
        var faulting = Task.Factory.StartNew(fault, cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        // A write that was sent as the leader died may still have been committed by it, and is no sign of recovery.
        var ended = faulting.ContinueWith(_ => Stopwatch.GetTimestamp(), TaskScheduler.Default);
        var writes = await Write(acknowledged => ended.IsCompleted && HasServedFor(AfterRecovery, acknowledged, ended.Result), cancel);
        await faulting;
        long[] times = [began, .. writes.Select(write => write.Acknowledged).Order()];
        return times.Zip(times[1..], Stopwatch.GetElapsedTime).Max();
    }

    public void Dispose() => _channel.Dispose();

    private static bool HasServedFor(TimeSpan time, IEnumerable<(long Sent, long Acknowledged)> writes, long sentAfter) =>
        writes.Any(write => write.Sent > sentAfter && Stopwatch.GetElapsedTime(write.Acknowledged) > time);

    private static bool Listens(Uri address)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Connect(address.Host, address.Port);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private async Task<(long Sent, long Acknowledged)[]> Write(
        Func<ConcurrentQueue<(long Sent, long Acknowledged)>, bool> isDone, CancellationToken cancel)
    {
        var (kv, clock, error) = (new KVClient(_channel), Stopwatch.StartNew(), "no answer");
        var acknowledged = new ConcurrentQueue<(long, long)>();
        using var timer = new PeriodicTimer(Interval);
        while (!isDone(acknowledged))
        {
            if (clock.Elapsed > Deadline) throw new TimeoutException($"{url} served no write within {Deadline.TotalSeconds:0} s: {error}");
            _ = Put();
            await timer.WaitForNextTickAsync(cancel);
        }
        return [.. acknowledged];

        async Task Put()
        {
            var sent = Stopwatch.GetTimestamp();
            try
            {
                await kv.PutAsync(new PutRequest { Key = Key }, deadline: DateTime.UtcNow + RequestDeadline, cancellationToken: cancel);
                acknowledged.Enqueue((sent, Stopwatch.GetTimestamp()));
            }
            catch (RpcException e)
            {
                error = e.Status.Detail;
            }
        }
    }
}
