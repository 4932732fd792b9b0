using System.Diagnostics;
using AkkaPaxos.Cli;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using Reservations;

namespace AkkaPaxos.Benchmarks;

/// <summary>Measures how long the snapshot of a large typed map delays commands, on a durable cluster of one.</summary>
internal static class SnapshotPause
{
    public const string Name = "snapshot";

    private const int EntriesPerFill = 1000;
    private const int WritesBetweenCaptures = 1000;

    /// <summary>One caller's commands during a period.</summary>
    /// <param name="GcMs">The longest time for which the garbage collector paused the process during one command.</param>
    public sealed record Period(double Seconds, long Commands, double P99Ms, double MaxMs, double GcMs);

    public sealed record Round(double CaptureMs, Period With, Period Without);

    public sealed record Put(int First, int Count) : ICommand<int>;

    public sealed record TimeCapture : IQuery<double>;

    public sealed class LargeHall : ReplicatedStateMachine
    {
        public LargeHall()
        {
            var seats = Map<string, Booking>("seats");
            var lastNumber = Value<long>("last-number");
            Command<Put, int>((put, context) =>
            {
                foreach (var seat in Enumerable.Range(put.First, put.Count).Select(i => $"seat-{i:00000000}"))
                    seats[seat] = new Booking(seat, "customer", ++lastNumber.Value, context.Time);
                return seats.Count;
            });
            // A query runs on the replica's thread, as the capture of a real snapshot does.
            Query<TimeCapture, double>(_ =>
            {
                var start = Stopwatch.GetTimestamp();
                ((IStateMachine)this).Snapshot();
                return Stopwatch.GetElapsedTime(start).TotalMilliseconds;
            });
        }
    }

    /// <summary>Starts the node, and prints its measurements.</summary>
    public static async Task RunAsync(Options options, string directory, CancellationToken cancellationToken)
    {
        Console.Error.WriteLine($"filling a map with {options.Entries:N0} entries and saving snapshots");
        var nodes = await NodeProcess.StartClusterAsync(Name, LocalPorts.Free(1), _ => Path.Combine(directory, Name), cancellationToken);
        var rounds = await nodes[0].AskAsync<Round[]>(new Request.Snapshots(options), cancellationToken);

        Console.WriteLine($"\nSnapshots of a typed map with {options.Entries:N0} entries, on one durable node.\n");
        Console.WriteLine($"The capture blocks the replica for (ms): {string.Join(", ", rounds.Select(r => $"{r.CaptureMs:N3}"))}\n");
        const string Columns = "{0,-24}{1,9:N2}{2,10:N0}{3,9:N2}{4,12:N2}{5,21:N2}";
        Console.WriteLine(Columns, "one caller's commands", "seconds", "commands", "p99 ms", "longest ms", "longest GC pause ms");
        foreach (var (index, round) in rounds.Index())
        {
            Print($"during snapshot {index + 1}", round.With);
            Print("  without a snapshot", round.Without);
        }

        static void Print(string title, Period p) => Console.WriteLine(Columns, title, p.Seconds, p.Commands, p.P99Ms, p.MaxMs, p.GcMs);
    }

    /// <summary>Measures inside the node's process.</summary>
    public static async Task<Round[]> MeasureAsync(Paxos paxos, Options options)
    {
        var hall = Replicated.Get<LargeHall>(paxos);
        for (var first = 0; first < options.Entries; first += EntriesPerFill)
            await hall.SubmitAsync(new Put(first, Math.Min(EntriesPerFill, options.Entries - first)));
        GC.Collect(); // so that no period pays for the fill
        await CallUntilAsync(Task.Delay(TimeSpan.FromSeconds(options.Seconds)), WriteAsync);

        var rounds = new Round[options.Rounds];
        for (var i = 0; i < rounds.Length; i++)
        {
            await Task.WhenAll(Enumerable.Range(0, WritesBetweenCaptures).Select(_ => WriteAsync()));
            var capture = await hall.QueryAsync(new TimeCapture());
            var with = await CallUntilAsync(paxos.SaveSnapshotAsync(), WriteAsync);
            rounds[i] = new Round(capture, with, await CallUntilAsync(Task.Delay(TimeSpan.FromSeconds(with.Seconds)), WriteAsync));
        }
        return rounds;

        async Task WriteAsync()
        {
            var count = await hall.SubmitAsync(new Put(Random.Shared.Next(options.Entries), 1));
            if (count != options.Entries) throw new InvalidOperationException($"the map has {count} entries instead of {options.Entries}");
        }
    }

    private static async Task<Period> CallUntilAsync(Task end, Func<Task> command)
    {
        var (latencies, clock, longestGc) = (new Latencies(), Stopwatch.StartNew(), TimeSpan.Zero);
        // Each command is timed from the end of the previous one, so that no pause falls between two.
        var (time, gc) = (clock.Elapsed, GC.GetTotalPauseDuration());
        do
        {
            await command();
            var (timeAfter, gcAfter) = (clock.Elapsed, GC.GetTotalPauseDuration());
            latencies.Add(timeAfter - time);
            if (gcAfter - gc > longestGc) longestGc = gcAfter - gc;
            (time, gc) = (timeAfter, gcAfter);
        }
        while (!end.IsCompleted);
        await end;
        return new Period(time.TotalSeconds, latencies.Count, latencies.Quantile(0.99).TotalMilliseconds, latencies.Max.TotalMilliseconds,
            longestGc.TotalMilliseconds);
    }
}
