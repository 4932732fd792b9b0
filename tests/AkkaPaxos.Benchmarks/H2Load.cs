using System.Buffers.Binary;
using System.Globalization;
using System.Text.RegularExpressions;
using AkkaPaxos.Cli;
using AkkaPaxos.Kv;
using Google.Protobuf;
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
    private static readonly TimeSpan Overtime = TimeSpan.FromMinutes(2);

    /// <summary>Why it cannot be run here, and what to install; null where it can.</summary>
    public static string? Missing { get; } = EtcdContender.Installed("h2load")
        ? null : "h2load is not installed (Debian: apt-get install nghttp2-client)";

    /// <summary>Runs callers each of whom sends the next request when the last one is answered.</summary>
    /// <param name="kv">
    /// Of the node that they ask, to find out how much of it was done: of what h2load counts as answered some may be errors.
    /// </param>
    /// <param name="url">Of the same node.</param>
    /// <param name="work">
    /// What they do: <c>put</c>, <c>get</c> or <c>page</c>. The load continues from the warm-up into the measurement, so that the requests
    /// in flight at its start make up for those at its end. Rejections during the warm-up count as errors too.
    /// </param>
    /// <param name="requests">The number of requests; null: as many as fit in the work's duration.</param>
    /// <param name="perConnection">Callers that share a connection, at most.</param>
    /// <exception cref="InvalidOperationException">It failed.</exception>
    public static async Task<ClosedLoop.Outcome> Run(KVClient kv, string url, Work work, int? requests, int perConnection,
        CancellationToken cancel)
    {
        var (value, isPut, warmUp) = (new byte[work.ValueSize], work.Op == "put", TimeSpan.FromSeconds(work.WarmUp));
        new Random(1).NextBytes(value);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("bench"), Value = ByteString.CopyFrom(value) };
        var get = work.Op == "page" ? KeySpace.Page(work.Keys) : new RangeRequest { Key = put.Key, CountOnly = isPut };
        if (work.Op == "get") await kv.PutAsync(put, cancellationToken: cancel);
        var before = await kv.RangeAsync(get, cancellationToken: cancel);

        var folder = Directory.CreateTempSubdirectory("h2load-");
        try
        {
            var (request, answers, said) =
                (Path.Combine(folder.FullName, "request"), Path.Combine(folder.FullName, "answers"), Path.Combine(folder.FullName, "said"));
            await File.WriteAllBytesAsync(request, Frame(isPut ? put : get), cancel);
            var connections = Enumerable.Range((work.Clients + perConnection - 1) / perConnection, work.Clients)
                .First(c => work.Clients % c == 0);
            string[] arguments =
            [
                requests is null ? $"--duration={Math.Ceiling(1000 * (work.WarmUp + work.Seconds))}ms" : $"--requests={requests}",
                "--clients", $"{connections}",
                "--max-concurrent-streams", $"{work.Clients / connections}", "--data", request,
                "--log-file", answers, "--header", "content-type: application/grpc", "--header", "te: trailers",
                $"{url}/etcdserverpb.KV/{(isPut ? "Put" : "Range")}",
            ];
            var process = Started.Start(said, "h2load", arguments);
            try
            {
                await process.WaitForExitAsync(cancel).WaitAsync(warmUp + TimeSpan.FromSeconds(work.Seconds) + Overtime, cancel);
            }
            finally
            {
                Started.Kill(process);
            }
            if (process.ExitCode != 0) throw new InvalidOperationException($"h2load: {Started.LastLine(said)}");
            var (latencies, answered) = await ReadLog(answers, warmUp, cancel);
            var after = await kv.RangeAsync(get, cancellationToken: cancel);
            var summary = Summary().Match(await File.ReadAllTextAsync(said, cancel));
            if (!summary.Success) throw new InvalidOperationException($"h2load printed no summary: {Started.LastLine(said)}");
            var took = double.Parse(summary.Groups["time"].Value, CultureInfo.InvariantCulture)
                * TimeSpan.FromMicroseconds(summary.Groups["unit"].Value switch { "us" => 1, "ms" => 1000, _ => 1_000_000 });
            var bytes = long.Parse(summary.Groups["bytes"].Value, CultureInfo.InvariantCulture);
            var done = isPut ? after.Header.Revision - before.Header.Revision : bytes / (FrameHead + before.CalculateSize());
            var refused = Math.Clamp(answered - done, 0, latencies.Count);
            var error = refused > 0 ? "rejected by the node; h2load reports no reason" : null;
            return new ClosedLoop.Outcome(latencies, refused, error, took - warmUp);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    // Each line has a request's start and duration in microseconds, and its HTTP status.
    private static async Task<(Latencies AfterWarmUp, long Answered)> ReadLog(string log, TimeSpan warmUp, CancellationToken cancel)
    {
        var (latencies, answered, first) = (new Latencies(), 0L, (long?)null);
        await foreach (var line in File.ReadLinesAsync(log, cancel))
        {
            if (line.Split('\t') is not [var startText, "200", var microsText, ..]) continue;
            var start = long.Parse(startText, CultureInfo.InvariantCulture);
            var micros = long.Parse(microsText, CultureInfo.InvariantCulture);
            first ??= start;
            answered++;
            if (start + micros - first >= warmUp.TotalMicroseconds) latencies.Add(TimeSpan.FromMicroseconds(micros));
        }
        return (latencies, answered);
    }

    private static byte[] Frame(IMessage message)
    {
        var frame = new byte[FrameHead + message.CalculateSize()];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - FrameHead);
        message.WriteTo(frame.AsSpan(FrameHead));
        return frame;
    }

    [GeneratedRegex(@"^finished in (?<time>[\d.]+)(?<unit>[mu]?s),.*\((?<bytes>\d+)\) data$",
        RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Summary();
}
