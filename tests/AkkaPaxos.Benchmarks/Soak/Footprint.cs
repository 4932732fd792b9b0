using System.Globalization;

namespace AkkaPaxos.Benchmarks;

/// <summary>What a node takes at one point of a soak test.</summary>
/// <param name="Commands">The commands so far.</param>
/// <param name="PerSecond">Their rate since the previous point.</param>
/// <param name="Disk">The bytes of its data directory.</param>
/// <param name="Memory">Its resident bytes.</param>
/// <param name="Restart">The seconds from the start of its process until it is ready.</param>
/// <param name="RestartCpu">Its CPU seconds until then.</param>
/// <param name="Heap">Its live bytes after a full garbage collection, if they were measured.</param>
internal sealed record Footprint(
    int Commands, double PerSecond, double Disk, double Memory, double Restart, double RestartCpu, double? Heap = null)
{
    /// <summary>
    /// Describes each figure that exceeds <paramref name="limit"/> times its earlier value. A restart that takes longer but no more CPU
    /// time has waited for other programs, and does not count.
    /// </summary>
    public IEnumerable<string> GrownSince(Footprint before, double limit) =>
        from part in ((string Name, double? Times)[])
        [
            ("disk", Disk / before.Disk), ("memory", Memory / before.Memory), ("live heap", Heap / before.Heap),
            ("restart", Math.Min(Restart / before.Restart, RestartCpu / before.RestartCpu)),
        ]
        where part.Times > limit
        select string.Create(
            CultureInfo.InvariantCulture, $"a node's {part.Name}: {part.Times:0.0#} times its value after {before.Commands:N0} commands");
}
