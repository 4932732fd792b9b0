using System.IO.Hashing;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>
/// The one application of the swarm, on its placed cluster: its classes, the background work of its nodes, and its latest state.
/// </summary>
/// <remarks>
/// Every first execution is repeated on a copy of the group that runs the newest release, and every replica must agree with that copy.
/// First executions arrive in causal order, so the copies are always a consistent cut.
/// </remarks>
internal sealed class Bank : IDisposable
{
    public const int MaxVersion = 4;

    private static readonly TimeSpan StartInterval = TimeSpan.FromMilliseconds(200);

    private readonly PlacedCluster _cluster;
    private readonly OutboxLimits _limits;
    private readonly Dictionary<string, GroupSet> _sets;
    private readonly Dictionary<(string Type, int Version), MachineFactory> _classes = [];
    private readonly Dictionary<(string Type, int Version), Release> _releases = [];
    private readonly Dictionary<PlacedNode, BankNode> _nodes = [];
    private readonly Dictionary<ClusterObserver, GroupCopy> _copies = []; // by log, because a dropped type may be created again
    private readonly Random _random;

    public Bank(PlacedCluster cluster, OutboxLimits limits, BankFlaw flaw)
    {
        _cluster = cluster;
        _limits = limits;
        _random = PlacedCluster.RandomFor(cluster.Seed, "bank");
        _sets = CoreTypes.Concat(OptionalTypes).ToDictionary(type => type, type => new GroupSet(type, Count: type switch
        {
            Treasury.Name => 0,
            Checking.Name => _random.Pick(1, 1, 2, 3),
            _ => _random.Pick(1, 1, 2, 1),
        }, cluster.Shape.Replicas, StateMachine: type));
        cluster.AddGroups(_sets.Values.SelectMany(set => set.GroupNames));
        cluster.Observer.Disposable.UnionWith(OptionalTypes);
        Flaw = flaw;
        Outside = new(cluster);
    }

    /// <summary>A group has executed something for the first time. The arguments are its type, its name and the entry.</summary>
    public event Action<string, string, RecordedEntry>? Executed;

    /// <summary>The types of every release.</summary>
    public static IReadOnlyList<string> CoreTypes { get; } = [Checking.Name, Savings.Name, Treasury.Name];

    public static IReadOnlyList<string> OptionalTypes { get; } = [Card.Name, Wallet.Name];

    public BankFlaw Flaw { get; }

    public OutsideWorld Outside { get; }

    /// <summary>The types that have been written to and not dropped. Clients and operators leave the others alone.</summary>
    public IEnumerable<string> TypesWithData => _sets.Keys.Where(type => !_cluster.Observer.Disposable.Contains(type));

    public IEnumerable<string> EntityTypesWithData => TypesWithData.Where(type => type != Treasury.Name);

    /// <summary>Null once all types with data have their groups.</summary>
    public string? WhyNotCreated => TypesWithData.Where(type => !IsCreated(type)).Select(type => $"{type} is not created").FirstOrDefault();

    /// <summary>Until then, the groups follow <see cref="Revisions.Outcomes"/>, as an earlier release's log does.</summary>
    public DateTimeOffset RevisedAt { get; set; } = DateTimeOffset.MinValue;

    /// <summary>The running nodes that have a map.</summary>
    public List<BankNode> Nodes => [.. _cluster.Running.Where(node => node.Map is not null).Select(NodeOf)];

    private ClusterMap Map => _cluster.Observer.Map;

    public GroupSet SetOf(string type) => _sets[type];

    public MachineFactory ClassOf(string type, int version) => _classes.GetValueOrDefault((type, version))
        ?? (_classes[(type, version)] = new(() => type switch
        {
            Checking.Name => new Checking(version, _limits),
            Savings.Name => new Savings(version, _limits),
            Treasury.Name => new Treasury(version),
            Card.Name => new Card(version, _limits),
            _ => new Wallet(version, _limits),
        }));

    public Release ReleaseOf(string type, int version) =>
        _releases.GetValueOrDefault((type, version)) ?? (_releases[(type, version)] = Release.Of(ClassOf(type, version).Create()));

    public bool IsCreated(string type) =>
        Map.Sets.GetValueOrDefault(type)?.GroupNames.All(group => Map.Groups[group].Stage == GroupStage.Established) == true;

    public void Dispose()
    {
        foreach (var copy in _copies.Values) copy.Replica.Dispose();
    }

    // ---- the nodes ----

    /// <summary>Starts the background work of each group that arrives on a node from now on.</summary>
    public void Serve()
    {
        foreach (var ended in _nodes.Keys.Where(node => !node.IsAlive).ToList()) _nodes.Remove(ended);
        foreach (var node in _cluster.Running.ToList()) NodeOf(node).StartServices();
        _cluster.Faults.After(StartInterval, Serve);
    }

    public BankNode NodeOf(PlacedNode node) => _nodes.GetValueOrDefault(node) ?? (_nodes[node] = new(this, node));

    /// <summary>A random node that has some types; null if there is none, or if one of them is not created.</summary>
    public BankNode? AnyNodeWith(params IReadOnlyList<string> types) =>
        types.All(IsCreated) && Nodes.FindAll(node => types.All(node.Release.Has)) is [_, ..] nodes ? _random.Pick(nodes) : null;

    public IStateMachine NewReplica(Machine machine, MachineFactory release, string group)
    {
        var type = release.Contract.Name;
        return new ObservedMachine(release.Create(), entry => Observe(machine, type, group, entry))
        {
            Applying = (operation, at) => ThrowIfPoisoned(machine, type, group, operation, at),
            MaxRevision = at => at.Time < RevisedAt ? Revisions.Outcomes : Flaw.MaxRevision,
            HidesRetries = Flaw.HidesRetries,
        };
    }

    // Poison strikes accepted work that is first in a new slot. A later copy in that slot is poisoned too, and an earlier one has run.
    private void ThrowIfPoisoned(Machine machine, string type, string group, ReadOnlyMemory<byte> operation, AppliedAt at)
    {
        if (_cluster.PoisonOf(group) is not { IsArmed: true } poison) return;
        var call = Call.Parser.ParseFrom(operation.Span);
        var maySkip = CallCases.OfOperation(call, at).IsAcceptedWork() && Checking.Unordered.Contains(call.Name);
        poison.ThrowIfPoisoned(XxHash3.HashToUInt64(operation.Span, seed: at.Slot), at.Slot,
            maySkip && at.Slot > CopyOf(_cluster.Observer.LogOn(machine, group)!, type).Replica.At.Slot);
    }

    // ---- the latest state ----

    /// <summary>The latest state of a created type's groups, in their order. It changes as the run continues.</summary>
    public List<ObservedGroup> GroupsOf(string type) =>
    [
        .. Map.Sets[type].GroupNames.Select((group, index) =>
            new ObservedGroup(CopyOf(_cluster.Observer.LogOf(group)!, type).Replica, index, Map.Sets[type].Count) { Name = group }),
    ];

    /// <summary>The latest state of all types with data.</summary>
    public List<ObservedGroup> Groups => [.. TypesWithData.SelectMany(GroupsOf)];

    /// <summary>The newest release of the types with data, with the outside world as its fakes.</summary>
    public TestApplication Application =>
        TypesWithData.Aggregate(Outside.Fakes, (application, type) => application.Add(ClassOf(type, MaxVersion)))
            .AddInvariant("books", Ledger.RequireBalance);

    /// <inheritdoc cref="Groups"/>
    public ApplicationState State => new(Application, Groups.Select(group => group.Replica));

    /// <summary>A group that has a message or an effect to deliver; null if none has.</summary>
    public string? FindPendingWork() =>
        Groups.Find(group => group.Replica.Work != OutboxWork.None) is { } busy ? $"the outbox of {busy.Name} is not empty" : null;

    private GroupCopy CopyOf(ClusterObserver log, string type) =>
        _copies.GetValueOrDefault(log) ?? (_copies[log] = new(new(ClassOf(type, MaxVersion)), new()));

    private void Observe(Machine machine, string type, string group, RecordedEntry entry)
    {
        if (_cluster.Observer.Violation is not null) return;
        var (replica, log) = CopyOf(_cluster.Observer.LogOn(machine, group)!, type);
        var first = log.AddIfNew(entry, replica.Release.Contract);
        var difference = (first ?? replica.Repeat(entry)).DifferenceTo("on another replica", entry, $"on {machine}");
        _cluster.Observer.Check("U1", difference is null, () => $"in group {group}, {difference}");
        if (first is null) Executed?.Invoke(type, group, entry);
    }

    private sealed record GroupCopy(LocalReplica Replica, RecordedLog Log);
}
