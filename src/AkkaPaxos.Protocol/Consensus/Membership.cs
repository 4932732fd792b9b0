using System.Collections.Immutable;

namespace AkkaPaxos.Consensus;

/// <summary>
/// The configurations that a node knows. All its roles look up a slot's voters, leaders and replicas here, and so agree (M1). The replica
/// updates it from the log.
/// </summary>
/// <remarks>
/// It only grows, even if the replica restarts, because a decided configuration stays decided. A slot's configuration is known once the
/// slots up to <see cref="Configuration.Window"/> before it are executed; a leader proposes nothing before that (R4). Configurations from
/// before the node's start may be missing. Thread-safe.
/// </remarks>
public sealed class Membership
{
    private readonly Lock _changing = new();
    private volatile ConfigurationHistory _founding;
    private volatile ConfigurationHistory _history;
    private volatile ImmutableDictionary<NodeId, int> _priorities = ImmutableDictionary<NodeId, int>.Empty;

    /// <summary>The membership of a new cluster with these initial members.</summary>
    /// <exception cref="ArgumentException">As <see cref="Configuration"/>'s.</exception>
    public Membership(IEnumerable<Member> members) : this(new Configuration(members))
    {
    }

    /// <summary>The membership of a new cluster with this initial configuration.</summary>
    public Membership(Configuration founding) : this(new ConfigurationHistory(founding))
    {
    }

    /// <summary>The membership that a log has produced.</summary>
    public Membership(ConfigurationHistory history)
    {
        _founding = _history = history;
        Version = new(this);
        Clocks = new(this);
        Runtimes = new(this);
    }

    /// <summary>Raised after a new configuration is learned, on the caller's thread.</summary>
    public event Action? Learned;

    /// <summary>Called after anything that may have changed <see cref="Members"/>, on the caller's thread.</summary>
    internal Action? Changed { get; set; }

    /// <summary>The history before the first slot.</summary>
    public ConfigurationHistory Founding => _founding;

    /// <summary>All that is known.</summary>
    public ConfigurationHistory History => _history;

    /// <summary>The members of the latest configuration that is known, by id.</summary>
    public IReadOnlyList<Member> Members => Latest.Members;

    /// <summary>The latest configuration that is known; it may govern later slots only.</summary>
    public Configuration Latest => _history.Latest;

    /// <summary>The configuration that governs a slot.</summary>
    public Configuration At(long slot) => _history.At(slot);

    /// <summary>The nodes whose acceptors vote on <paramref name="slot"/>, by id.</summary>
    public IReadOnlyList<NodeId> Acceptors(long slot) => At(slot).Voters;

    /// <summary>The acceptors whose promises make a leader for <paramref name="slot"/>.</summary>
    public Quorum Phase1(long slot) => At(slot).Phase1;

    /// <summary>The acceptors whose acceptance decides <paramref name="slot"/>.</summary>
    public Quorum Phase2(long slot) => At(slot).Phase2;

    /// <summary>The nodes whose leaders may propose for <paramref name="slot"/>, by id.</summary>
    public IReadOnlyList<NodeId> Leaders(long slot) => At(slot).Voters;

    /// <summary>
    /// The nodes whose replicas learn <paramref name="slot"/>, by id. This includes members of later configurations, which need it to catch
    /// up.
    /// </summary>
    public IReadOnlyList<NodeId> Replicas(long slot)
    {
        var history = _history;
        return history.LatestFrom <= slot ? history.Latest.Ids : [.. history.From(slot).SelectMany(c => c.Ids).Distinct().Order()];
    }

    /// <summary>
    /// Whether leaders stamp their proposals (<see cref="Stamp"/>), and replicas propose the records that change how the log is executed.
    /// Always true on a node. Scenarios and role tests run without, as in the paper, because both take slots.
    /// </summary>
    public bool UsesStamps { get; internal set; }

    /// <summary>The releases that the members run.</summary>
    internal ClusterVersion Version { get; }

    /// <summary>The runtimes that they run on.</summary>
    internal Runtimes Runtimes { get; }

    /// <summary>Whether a node is known to have been a member, but is not in the latest configuration.</summary>
    internal bool IsRemoved(NodeId node) => Latest.Find(node) is null && History.FindLast(node) is not null;

    /// <summary>The highest id of any current or former member. Nodes keep it on disk, and exchange it in hellos.</summary>
    internal NodeId HighestId => new(Math.Max(History.HighestId.Value, Founding.HighestId.Value));

    /// <summary>Whether a known configuration has this id, or a missing one might.</summary>
    internal bool MayHaveUsed(NodeId node) =>
        History.FindLast(node) is not null || (!History.IsWholeFrom(1) && node.Value <= HighestId.Value);

    /// <summary>The attributes in this node's options; null if it has none.</summary>
    internal ConfiguredAttributes? Configured { get; set; }

    /// <summary>The clocks of the other members.</summary>
    internal PeerClocks Clocks { get; }

    /// <summary>
    /// The priority that a node last reported (<c>akkapaxos.leader.priority</c>), or 1. The highest is preferred as leader, and 0 never
    /// leads.
    /// </summary>
    public int PriorityOf(NodeId node) => _priorities.GetValueOrDefault(node, 1);

    /// <summary>From the introduction: the priority that a node says it has.</summary>
    internal void HasPriority(NodeId node, int priority)
    {
        if (PriorityOf(node) == priority) return;
        lock (_changing) _priorities = _priorities.SetItem(node, priority);
    }

    /// <summary>Sets the cluster's initial configuration, which the node's settings may lack. Call it before the roles start.</summary>
    public void Found(Configuration founding)
    {
        lock (_changing)
        {
            _founding = new ConfigurationHistory(founding);
            if (Latest.Version == 0) _history = _founding;
        }
        Changed?.Invoke();
    }

    /// <summary>Adds the configurations that the replica has read from the log.</summary>
    /// <returns>Whether any of them is new.</returns>
    public bool Learn(ConfigurationHistory history)
    {
        lock (_changing)
        {
            var known = history.Latest.Version > Latest.Version ? history.With(_history) : _history.With(history);
            if (ReferenceEquals(known, _history)) return false;
            _history = known;
        }
        Changed?.Invoke();
        Learned?.Invoke();
        return true;
    }
}
