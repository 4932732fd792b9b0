using static System.FormattableString;

namespace AkkaPaxos.Node;

/// <summary>Rounded sizes and durations for operators.</summary>
internal static class Units
{
    public static string Bytes(long bytes) => Math.Abs(bytes) switch
    {
        < 1 << 10 => Invariant($"{bytes} B"),
        < 1 << 20 => Invariant($"{bytes / 1024.0:0.0} KiB"),
        < 1 << 30 => Invariant($"{bytes / 1024.0 / 1024:0.0} MiB"),
        _ => Invariant($"{bytes / 1024.0 / 1024 / 1024:0.0} GiB"),
    };

    public static string Duration(TimeSpan time) =>
        time.TotalSeconds < 100 ? Invariant($"{time.TotalSeconds:0} s") : Invariant($"{time.TotalMinutes:0} min");
}
