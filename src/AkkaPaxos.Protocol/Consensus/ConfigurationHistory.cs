using System.Collections.Immutable;

namespace AkkaPaxos.Consensus;

/// <summary>A configuration and the slots that it governs.</summary>
/// <param name="From">The first of them; the next one's is their end.</param>
/// <param name="Configuration">The configuration.</param>
/// <param name="QuorumsFrom">The first slot with the same quorums: lower if earlier configurations had them too.</param>
public sealed record Governing(long From, Configuration Configuration, long QuorumsFrom)
{
    /// <summary>The encoding of consensus.proto.</summary>
    internal Proto.Governing ToProto() => new() { From = From, Configuration = Configuration.ToProto(), QuorumsFrom = QuorumsFrom };

    /// <summary>What <see cref="ToProto"/> made.</summary>
    /// <exception cref="FormatException">It governs nothing.</exception>
    internal static Governing FromProto(Proto.Governing encoded) =>
        new(encoded.From, Configuration.FromProto(encoded.Configuration), encoded.QuorumsFrom);
}

/// <summary>
/// The configuration that governs each slot, up to some position in the log. It is immutable and part of the replicated state: equal logs
/// give equal histories.
/// </summary>
public sealed class ConfigurationHistory
{
    /// <summary>How many of the latest configurations <see cref="Abridged"/> keeps.</summary>
    internal const int RecentCount = 4;

    private readonly ImmutableArray<Governing> _entries;

    private ConfigurationHistory(ImmutableArray<Governing> entries) => _entries = entries;

    /// <summary>The history of a new cluster: <paramref name="founding"/> governs from slot 1.</summary>
    public ConfigurationHistory(Configuration founding) : this([new Governing(1, founding, 1)])
    {
    }

    /// <summary>The history with these entries.</summary>
    /// <exception cref="FormatException">The entries are empty or out of order.</exception>
    public static ConfigurationHistory Of(IEnumerable<Governing> entries)
    {
        ImmutableArray<Governing> all = [.. entries];
        if (all.IsEmpty) throw new FormatException("the configuration history is empty");
        for (var i = 1; i < all.Length; i++)
            if (all[i].From <= all[i - 1].From || all[i].Configuration.Version <= all[i - 1].Configuration.Version)
                throw new FormatException(
                    $"the configuration history is out of order: {all[i].Configuration} from slot {all[i].From} follows "
                        + $"{all[i - 1].Configuration} from slot {all[i - 1].From}");
        return new ConfigurationHistory(all);
    }

    /// <summary>All, by the slots that they govern.</summary>
    public IReadOnlyList<Governing> Entries => _entries;

    /// <summary>The one that was decided last; it may govern later slots only.</summary>
    public Configuration Latest => _entries[^1].Configuration;

    /// <summary>The current or former member with this id; null if no known configuration has it.</summary>
    public Member? FindLast(NodeId node)
    {
        for (var i = _entries.Length - 1; i >= 0; i--)
            if (_entries[i].Configuration.Find(node) is { } member) return member;
        return null;
    }

    /// <summary>The first slot that <see cref="Latest"/> governs.</summary>
    public long LatestFrom => _entries[^1].From;

    /// <summary>The first slot from which on votes are counted as in <see cref="Latest"/>.</summary>
    public long QuorumsFrom => _entries[^1].QuorumsFrom;

    /// <summary>The configuration that governs a slot; for older slots, the oldest one kept.</summary>
    public Configuration At(long slot) => _entries[IndexAt(slot)].Configuration;

    /// <summary>Those that govern a slot or a later one.</summary>
    public IEnumerable<Configuration> From(long slot) => _entries.Skip(IndexAt(slot)).Select(e => e.Configuration);

    /// <summary>
    /// Whether it has every configuration that governs a slot or a later one. A replica that began with a snapshot lacks some earlier ones.
    /// </summary>
    public bool IsWholeFrom(long slot) =>
        IndexAt(slot) is var index
            && _entries[index].From <= slot && Latest.Version - _entries[index].Configuration.Version == _entries.Length - 1 - index;

    /// <summary>Those that govern slots from <paramref name="from"/> to <paramref name="to"/>.</summary>
    public IEnumerable<Configuration> Between(long from, long to) => From(from).Take(1 + IndexAt(to) - IndexAt(from));

    /// <summary>
    /// Returns the history with a configuration that a slot decided. It takes effect only if it directly follows the latest, so the second
    /// of two concurrent changes is ignored. Entries that govern only earlier slots are dropped.
    /// </summary>
    public ConfigurationHistory Decided(long slot, Configuration configuration) =>
        configuration.Version != Latest.Version + 1 || configuration.Window != Latest.Window
            ? this
            : new ConfigurationHistory([.. _entries.Skip(IndexAt(slot)), After(_entries[^1], slot + configuration.Window, configuration)]);

    private static Governing After(Governing before, long from, Configuration configuration) =>
        new(from, configuration, configuration.HasQuorumsOf(before.Configuration) ? before.QuorumsFrom : from);

    /// <summary>
    /// The history with the entries that only <paramref name="other"/> has: earlier ones, and ones between two, as a replica that begins
    /// with a snapshot does not know each.
    /// </summary>
    /// <returns>This one where it knows all of that.</returns>
    internal ConfigurationHistory With(ConfigurationHistory other)
    {
        Governing[] missing = [.. other._entries.Where(e => _entries.All(known => known.From.CompareTo(e.From) is var order and not 0
            && order == known.Configuration.Version.CompareTo(e.Configuration.Version)))];
        return missing.Length == 0 ? this : new([.. _entries.Concat(missing).OrderBy(e => e.From)]);
    }

    /// <summary>The part that a node records on its disk and sends in hellos. Its size does not depend on the cluster's age.</summary>
    /// <remarks>
    /// No quorum depends on the rest (M1): a role acts on a slot only once its own replica has read that slot's configuration from the log.
    /// Besides the latest configurations, it has the first, which identifies a cluster that has no record of its bootstrap; the last ones
    /// that name this node and its disk, by which peers recognize it long after its removal; and the last with the highest id.
    /// </remarks>
    internal ConfigurationHistory Abridged(NodeId node, DiskId disk)
    {
        if (_entries.Length <= RecentCount + 1) return this;
        var highest = HighestId;
        Governing?[] kept =
        [
            _entries[0],
            _entries.LastOrDefault(entry => entry.Configuration.Find(node) is not null),
            _entries.LastOrDefault(entry => entry.Configuration.Find(node)?.Disk == disk),
            _entries.Last(entry => entry.Configuration.Ids[^1] == highest),
            .. _entries[^RecentCount..],
        ];
        return new([.. kept.OfType<Governing>().DistinctBy(entry => entry.From).OrderBy(entry => entry.From)]);
    }

    /// <summary>The highest id in any of the configurations.</summary>
    internal NodeId HighestId => _entries.Max(entry => entry.Configuration.Ids[^1]);

    private int IndexAt(long slot)
    {
        var index = _entries.Length - 1;
        while (index > 0 && _entries[index].From > slot) index--;
        return index;
    }
}
