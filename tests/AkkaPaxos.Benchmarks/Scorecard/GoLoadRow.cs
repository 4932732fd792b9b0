namespace AkkaPaxos.Benchmarks;

/// <summary>A workload of the scorecard with many keys and connections, which <see cref="GoLoad"/> runs on a new cluster.</summary>
/// <param name="Name">Its name for <c>--rows</c>.</param>
/// <param name="Label">Its text in the table.</param>
/// <param name="Load">The measured step.</param>
/// <param name="Fill">The step that fills the store before it.</param>
internal sealed record GoLoadRow(string Name, string Label, GoLoadRow.Step Load, GoLoadRow.Step? Fill = null)
{
    /// <summary>All such workloads.</summary>
    public static IReadOnlyList<GoLoadRow> All { get; } =
    [
        new("real-first-puts", "the first 75,000 puts of 256 bytes", new("-op put -connections 100 -size 256 -keys 75000 -once", 1)),
        new("real-put", "puts of 256 bytes, 100 connections", new("-op put -connections 100 -size 256", 10)),
        new("real-put-1000-connections", "puts of 1 KiB, 1,000 connections", new("-op put -connections 1000 -size 1024", 15)),
        new("real-get", "reads of 20,000 keys", new("-op get -connections 100 -keys 20000", 8),
            Fill: new("-op put -size 256 -keys 20000 -all-keys", 5)),
        new("real-update", "watched updates of 2 KiB", new("-op update -connections 30 -callers 300 -size 2048 -keys 20000", 15)),
        new("real-steady", "steady 2,000 puts/s of 1 KiB", new("-op put -connections 30 -size 1024", 30, Rate: 2000),
            Fill: new("-op put -size 1024", 15)),
    ];

    /// <summary>One run of <c>load.go</c>.</summary>
    /// <param name="Flags">Its flags, separated by spaces.</param>
    /// <param name="Seconds">Its duration. That of a row is for the default of <c>--seconds</c>.</param>
    /// <param name="Rate">Requests per second; 0: as many as possible.</param>
    internal sealed record Step(string Flags, double Seconds, int Rate = 0)
    {
        private const double MaxSliceSeconds = 2.5;

        /// <summary>The number of turns that it takes. The first puts take one, because the JIT would catch up in a pause.</summary>
        public int Slices => Flags.Contains("-once", StringComparison.Ordinal) ? 1 : (int)Math.Ceiling(Seconds / MaxSliceSeconds);

        public Step Scaled(double factor) => this with { Seconds = factor * Seconds };
    }
}
