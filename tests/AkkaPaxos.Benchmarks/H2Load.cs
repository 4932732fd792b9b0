using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using AkkaPaxos.Cli;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;
using KVClient = AkkaPaxos.Kv.Services.KV.KVClient;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// nghttp2's load generator as the caller. .NET's client takes some 40 µs of processor time for a call, where three nodes take some 70, and
/// so hides a part of what there is between two servers; this one takes 5. It sends one and the same request again and again, so all
/// callers write or read one key.
/// </summary>
internal static partial class H2Load
{
    private const int FrameHead = 5; // of a message in gRPC: whether it is compressed, and its length

    /// <summary>Why it cannot be run here, and what to install; null where it can.</summary>
    public static string? Missing { get; } = EtcdContender.Installed("h2load")
        ? null : "h2load is not installed (Debian: apt-get install nghttp2-client)";

    /// <summary>Runs callers each of whom sends the next request when the last one is answered.</summary>
    /// <param name="kv">
    /// Of the node that they ask, to find out how much of it was done: of what h2load counts as answered some may be errors.
    /// </param>
    /// <param name="url">Of the same node.</param>
    /// <param name="work">What they do; its warm-up is not.</param>
    /// <param name="perConnection">Callers that share a connection, at most.</param>
    /// <exception cref="InvalidOperationException">It failed.</exception>
    public static async Task<ClosedLoop.Outcome> Run(KVClient kv, string url, Work work, int perConnection, CancellationToken cancel)
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("bench"), Value = ByteString.CopyFrom(new byte[work.ValueSize]) };
        var get = new RangeRequest { Key = put.Key };
        // a channel that found the node starting pauses before it tries again
        await kv.PutAsync(put, new CallOptions(cancellationToken: cancel).WithWaitForReady());
        var before = await kv.RangeAsync(get, cancellationToken: cancel);

        var folder = Directory.CreateTempSubdirectory("h2load-");
        try
        {
            var (request, answers, said) =
                (Path.Combine(folder.FullName, "request"), Path.Combine(folder.FullName, "answers"), Path.Combine(folder.FullName, "said"));
            await File.WriteAllBytesAsync(request, Frame(work.Op == "get" ? get : put), cancel);
            var connections = Enumerable.Range((work.Clients + perConnection - 1) / perConnection, work.Clients)
                .First(c => work.Clients % c == 0);
            string[] arguments =
            [
                "--duration", work.Seconds.ToString(CultureInfo.InvariantCulture), "--clients", $"{connections}",
                "--max-concurrent-streams", $"{work.Clients / connections}", "--data", request,
                "--log-file", answers, "--header", "content-type: application/grpc", "--header", "te: trailers",
                $"{url}/etcdserverpb.KV/{(work.Op == "get" ? "Range" : "Put")}",
            ];
            var clock = Stopwatch.StartNew();
            var process = Started.Start(said, "h2load", arguments);
            try
            {
                await process.WaitForExitAsync(cancel);
            }
            finally
            {
                Started.Kill(process);
            }
            var took = clock.Elapsed;
            if (process.ExitCode != 0) throw new InvalidOperationException($"h2load: {Started.LastLine(said)}");
            var latencies = new Latencies();
            await foreach (var line in File.ReadLinesAsync(answers, cancel))
                if (line.Split('\t') is [_, "200", var micros])
                    latencies.Add(TimeSpan.FromMicroseconds(long.Parse(micros, CultureInfo.InvariantCulture)));

            var after = await kv.RangeAsync(get, cancellationToken: cancel);
            var bytes = long.Parse(DataBytes().Match(await File.ReadAllTextAsync(said, cancel)).Groups[1].Value,
                CultureInfo.InvariantCulture);
            var done = work.Op == "get" ? bytes / (FrameHead + before.CalculateSize()) : after.Header.Revision - before.Header.Revision;
            var refused = Math.Max(0, latencies.Count - done);
            return new ClosedLoop.Outcome(latencies, refused, refused > 0 ? "rejected by the node; h2load reports no reason" : null, took);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static byte[] Frame(IMessage message)
    {
        var frame = new byte[FrameHead + message.CalculateSize()];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - FrameHead);
        message.WriteTo(frame.AsSpan(FrameHead));
        return frame;
    }

    [GeneratedRegex(@"\((\d+)\) data$", RegexOptions.Multiline)]
    private static partial Regex DataBytes();
}
