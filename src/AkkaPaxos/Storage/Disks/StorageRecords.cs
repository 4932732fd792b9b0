using System.Text;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// What an external journal records about the location of a node's data. Rows cannot be moved aside like files, so a new disk is a new
/// generation: its persistence ids end in <c>~GENERATION</c>, and earlier rows stay as they are. Generation 0 has no suffix.
/// </summary>
/// <remarks>
/// Each group or entity type has a copy, because any of them may be removed from the node. A record is "KIND GENERATION TEXT" in UTF-8,
/// because every actor system can deserialize bytes. Every failure of the journal is an <see cref="IOException"/>.
/// </remarks>
internal sealed class StorageRecords
{
    private const string InUse = "in-use", SetAside = "set-aside", Stale = "stale", Own = "own";

    private sealed record Entry(string Group, string Kind, long Generation, string Text);

    private readonly OfflineStores _stores;
    private readonly NodeId _node;
    private readonly IReadOnlyList<string> _groups;
    private readonly List<Entry> _entries = [];

    /// <summary>Reads the records.</summary>
    /// <param name="stores">The stores, in generation 0.</param>
    /// <param name="node">The node's id.</param>
    /// <param name="groups">See <see cref="GroupsOf"/>.</param>
    public StorageRecords(OfflineStores stores, NodeId node, IReadOnlyList<string> groups)
    {
        _stores = stores;
        _node = node;
        _groups = groups;
        foreach (var group in groups) stores.Replay(IdOf(group), (record, _) => _entries.Add(Parse(group, record)));
    }

    /// <summary>The generation that has the node's data.</summary>
    public long Generation => _entries.Select(entry => entry.Generation).DefaultIfEmpty().Max();

    /// <summary>Which acknowledged write that generation lacks; null if none is known.</summary>
    public string? Loss => _entries.Find(entry => entry.Kind == Stale && entry.Generation == Generation)?.Text;

    /// <summary>The groups that have had an earlier disk, and so must not bootstrap.</summary>
    public IReadOnlySet<string> SetAsideGroups => _entries.Where(entry => entry.Kind == SetAside).Select(entry => entry.Group).ToHashSet();

    /// <summary>The names under which a node has records and claims: its groups, with one name for all groups of an entity type.</summary>
    public static IReadOnlyList<string> GroupsOf(NodeSettings node) =>
        [.. node.Groups.Select(group => group.PartOf ?? group.Group).Distinct()];

    /// <summary>The id under which a generation stores the data of a persistence id.</summary>
    public static string IdIn(long generation, string persistenceId) => generation == 0 ? persistenceId : $"{persistenceId}~{generation}";

    /// <summary>An unused generation. It is the time, because a generation may have rows although its record is missing.</summary>
    public static long GenerationAfter(long generation) => Math.Max(generation + 1, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    /// <summary>The deployments that have chosen to store this node's data in their data directories.</summary>
    public IEnumerable<string> WithOwnStorage => _entries.Where(entry => entry.Kind == Own).Select(entry => entry.Text);

    public void RecordOwnStorage(string deployment) => Append(Own, 0, deployment);

    /// <summary>Makes a generation the current one. The first of its writes does that for all groups.</summary>
    public void RecordInUse(long generation) => Append(InUse, generation, "");

    /// <summary>Makes an empty generation the current one.</summary>
    public void RecordSetAside(long generation, string reason) => Append(SetAside, generation, reason);

    public void RecordLoss(long generation, string loss) => Append(Stale, generation, loss);

    private void Append(string kind, long generation, string text)
    {
        foreach (var entry in _groups.Select(group => new Entry(group, kind, generation, text)).Except(_entries).ToList())
        {
            _stores.Append(IdOf(entry.Group), Encoding.UTF8.GetBytes($"{kind} {generation} {text}"));
            _entries.Add(entry);
        }
    }

    private Entry Parse(string group, object record) =>
        record is byte[] bytes && Encoding.UTF8.GetString(bytes).Split(' ', 3) is [var kind, var number, var text]
        && long.TryParse(number, out var generation)
            ? new Entry(group, kind, generation, text) : throw new IOException($"{IdOf(group)} has an unknown record");

    private string IdOf(string group) => RoleContext.PersistenceId(group, _node, "storage-records");
}
