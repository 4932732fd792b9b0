namespace AkkaPaxos.Benchmarks;

/// <summary>A row of the scorecard that is the throughput of one kind of request from h2load.</summary>
/// <param name="Name">Its name for <c>--rows</c>.</param>
/// <param name="Label">Its text in the table.</param>
/// <param name="Op">The operation, as <see cref="H2Load"/> takes it.</param>
internal sealed record LoadRow(string Name, string Label, string Op, int Clients, int ValueSize)
{
    /// <summary>The number of keys in a page.</summary>
    public const int PageKeys = 500;

    /// <summary>All such rows. Large values come last, because they leave the most behind.</summary>
    public static IReadOnlyList<LoadRow> All { get; } =
    [
        new("put-1", "puts/s of 256 bytes, 1 client", "put", 1, 256),
        new("put-64", "puts/s of 256 bytes, 64 clients", "put", 64, 256),
        new("put-256", "puts/s of 256 bytes, 256 clients", "put", 256, 256),
        new("get-1", "linearizable reads/s, 1 client", "get", 1, 256),
        new("get-64", "linearizable reads/s, 64 clients", "get", 64, 256),
        new("get-256", "linearizable reads/s, 256 clients", "get", 256, 256),
        new("pages", "pages/s of 500 keys of 1 KB, 16 clients", "page", 16, 1000),
        new("put-4k", "puts/s of 4 KiB, 16 clients", "put", 16, 4 << 10),
        new("put-64k", "puts/s of 64 KiB, 16 clients", "put", 16, 64 << 10),
        new("put-1m", "puts/s of 1 MiB, 16 clients", "put", 16, 1 << 20),
    ];

    /// <summary>This load for a given time.</summary>
    public Work For(double seconds, double warmUp = 0) => new(Op, Clients, seconds, warmUp, ValueSize, PageKeys, ByH2Load: true);
}
