using System.Globalization;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Linearizability;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>This world runs the nodes, clients, network and disks of a seeded cluster, and makes their faults happen.</summary>
internal sealed partial class ClusterWorld : SimulatedWorld
{
    /// <summary>The number of nodes that reconfigurations can add.</summary>
    public const int Spares = 2;

    private const string ClientNode = "clients";
    private readonly int _seed;
    private readonly int _size; // the number of nodes, with the spare ones that may become members
    private readonly List<SimulatedGroup> _groups = [];
    private readonly Dictionary<string, SimulatedGroup> _byName;
    private readonly bool _keepsSystems;
    private readonly ProtocolSettings _protocol;
    private SimulationSettings _settings;
    private readonly Dictionary<(string From, string To, Type Message), Traffic> _traffic = [];
    private string _firstDeadLetter = "";

    /// <param name="seed">All chance comes from it.</param>
    /// <param name="size">The number of nodes that found the cluster.</param>
    /// <param name="settings">The faults and the cluster's other settings.</param>
    /// <param name="keepsSystems">
    /// Whether an actor system serves one life after the other. Then no role may leave anything in its system, or do anything when it is
    /// stopped.
    /// </param>
    public ClusterWorld(int seed, int size, SimulationSettings settings, bool keepsSystems)
        : base(new Random(SeededChance.Seed(seed, "schedule")), settings.Config)
    {
        (_seed, _settings, _keepsSystems, _areIntroduced) = (seed, settings, keepsSystems, settings.RolledBackDisks is not null);
        _size = settings.Reconfigurations is null ? size : size + Spares;
        _disks = new Random(SeededChance.Seed(seed, "disks"));
        _protocol = settings.Protocol ?? MultiPaxosNode.Settings();
        if (settings.Topology is { } topology) _wideArea = new WideAreaNetwork(topology, settings.Jitter ?? topology.Jitter, ClientNode);
        Events = new EventTrail(settings.KeepEvents, settings.KeepSlot);
        Faults = new FaultSchedule(seed, Driver, () => _settings);
        for (var number = 1; number <= settings.Groups; number++) _groups.Add(NewGroup(number, size));
        _byName = _groups.ToDictionary(g => g.Name);
    }

    private SimulatedGroup NewGroup(int number, int size)
    {
        List<int> founders = [.. Enumerable.Range(number - 1, _settings.GroupSize ?? size).Select(i => 1 + i % size)];
        var founding = MultiPaxosNode.Founding(founders.Order(), _protocol.Window, _settings.Quorums, id => Disk($"n{id}"));
        return new SimulatedGroup(number, founding, _size > size ? [.. founders.Union(Enumerable.Range(1, _size))] : founders,
            new ClusterObserver(() => Driver.Now, founding, Disk, _areIntroduced, _settings.Checker)
            {
                Exempt = _settings.Exempt,
                Skips = _settings.Skips,
                RunsChangedRelease = node => ApplicationOf(_groups[number - 1], node).Running is ApplicationFaults.Changed,
                Beside = number == 1 ? null : (SimulatedGroup.NameOf(number), Observer),
            })
        { Versions = _settings.Versions };
    }

    public IReadOnlyList<SimulatedGroup> Groups => _groups;

    /// <summary>The first group's observer, which has the violations and counts of all.</summary>
    public ClusterObserver Observer => First.Observer;

    private SimulatedGroup First => _groups[0];

    // An actor is at /user/node/g2.leader/scout-1, and a record is of paxos-g2-1-leader.
    private SimulatedGroup GroupOf(ActorPath actor) => _groups.Count > 1 && actor.Elements is [_, _, var role, ..]
        ? GroupOfRole(role) : First;

    private SimulatedGroup GroupOfRole(string role) => _byName.GetValueOrDefault(role.Split('.')[0], First);

    private ClusterObserver ObserverOf(ActorPath actor) => GroupOf(actor).Observer;

    private ClusterObserver ObserverOf(string persistenceId) => _groups.Count > 1 && persistenceId.Split('-') is [_, var group, ..]
        ? _byName.GetValueOrDefault(group, First).Observer : Observer;

    public FaultSchedule Faults { get; }

    public EventTrail Events { get; }

    public long Messages { get; private set; }

    /// <summary>The traffic from each node to each other one, by the messages' classes.</summary>
    public IReadOnlyDictionary<(string From, string To, Type Message), Traffic> Traffic => _traffic;

    /// <summary>The clients' history where no order explains it; null otherwise.</summary>
    public HistoryReport? Unexplained { get; private set; }

    public long DeadLetters { get; private set; }

    public TimeSpan TimeToDecide => _settings.TimeToDecide;

    private TimeSpan Now => Driver.Now;

    private IReadOnlyList<SimulatedNode> Members => [.. Nodes.Values.Where(n => n.Name != ClientNode)];

    public override SimulatedSystem SystemFor(Incarnation life) => SimulatedSystem.Ready(life, Config, _keepsSystems);

    public void Start()
    {
        using var _ = Driver.Enter();
        for (var id = 1; id <= _size; id++)
        {
            var (self, name) = (id, $"n{id}");
            var drifts = _settings.ClockDrift > 0 && Faults.Has("clock-drift");
            if (drifts) Faults.Count("clock-drift");
            var drift = drifts ? (new SeededChance(_seed, "clock-drift", id).NextDouble() * 2 - 1) * _settings.ClockDrift : 0;
            var node = new SimulatedNode(this, name, start => RolesOf(start, self))
            {
                RestartRolesAfter = TimeSpan.FromMilliseconds(200),
                TimerRate = 1 + drift,
                Disk = EmptyDisk(name),
            };
            Add(node);
            node.Start();
        }
        var clients = new SimulatedNode(this, ClientNode, start => _groups.SelectMany(group => ClientRoles(group, start)));
        Add(clients);
        clients.Start();
        ScheduleFaults();
        Driver.RunReady(); // every role has to exist before anybody tells it something
    }

    private ProtocolSettings ProtocolOf(SimulatedGroup group, int node) => _protocol with
    {
        MayIdle = _groups.Count > 1,
        LeaderPriority = _settings.GroupSize is null ? _settings.LeaderPriorities?.Invoke(node) ?? _protocol.LeaderPriority
            : node == group.Nodes[0] ? 2 : 1,
    };

    private Func<IStateMachine> StateMachineOf(SimulatedGroup group, string node) =>
        _settings.StateMachine is { } create ? () => group.Comparison.Wrap(node, create)
        : _settings.HasFiles
            ? () => new SimulatedFileStore(node, group.Observer, ApplicationOf(group, node), Node(node).Disk.FilesOf(group.Name),
                () => DiskFails(Node(node), out _), _settings.SyncsLaterState)
            : () => new SimulatedStore(node, group.Observer, ApplicationOf(group, node));

    private IEnumerable<(SimulatedRole Role, RoleContext Context)> Contexts(SimulatedGroup group, NodeStart start, int self,
        Membership membership)
    {
        var lease = group.Masters[start.Name] = new MasterLease { IsWanted = _settings.HasMasters && _protocol.ReadLease > TimeSpan.Zero };
        group.Health[start.Name] = new ReplicaHealth();
        // Two masters can only come about at the moment at which one of them gets a lease.
        lease.Changed += () =>
        {
            if (EpochAt(start.Name) is > 0 and var epoch)
                group.Observer.IsMaster(start.Name, epoch, [.. group.Masters.Keys.Where(n => n != start.Name && EpochAt(n) > 0)]);
        };
        return MultiPaxosNode.Contexts(start, self, membership, ProtocolOf(group, self), StateMachineOf(group, start.Name),
            group.Seed(_seed), _settings.Roles, Disk(start.Name), group,
            electsAtStart: ElectsEarly && (start.Number == 1 || group.Founding.Voters.Count == 1), reusesChildren: ElectsEarly);

        long EpochAt(string node) => Node(node).Current is { } life ? group.Masters[node].By(life.System.Scheduler).Epoch : 0;
    }

    private IEnumerable<SimulatedRole> ClientRoles(SimulatedGroup group, NodeStart node)
    {
        var (prefix, clients, seed) = (group.Prefix, group.Clients, group.Seed(_seed));
        var replicas = group.Nodes.Select(id => node.Peer($"n{id}", $"{prefix}replica")).ToArray();
        yield return new($"{prefix}user", Props.Create(typeof(UserClient), replicas, clients, SeededChance.Seed(seed, "client")));
        yield return new($"{prefix}operator",
            Props.Create(typeof(Operator), replicas, group.Founding, SeededChance.Seed(seed, "operator")));
        yield return new($"{prefix}probe", Props.Create(typeof(Probe), replicas, clients, SeededChance.Seed(seed, "probe")));
        if (_settings.StateMachine is not null) yield break;
        var settings = ClientSettings(group);
        for (var i = 1; i <= settings.Clients; i++)
            yield return new($"{prefix}c{i}", Props.Create(typeof(SimulatedClient), $"c{i}", i, replicas, settings, group,
                SeededChance.Seed(seed, "client", i)));
    }

    // Two groups are busy. Any others have one client with long pauses, so that faults also hit idle groups. The seed picks which of the
    // first three groups that is.
    private SimulationSettings ClientSettings(SimulatedGroup group) =>
        _groups.Count > 2 && _groups.IndexOf(group) is var place && (place > 2 || place == (uint)_seed % 3)
            ? _settings with { Clients = 1, Think = 4 * TickSource.IdleAfter } : _settings;

    public void RunTo(TimeSpan until)
    {
        do Driver.RunReady();
        while (Observer.Violations.Count == 0 && Driver.FireNext(until));
        if (Observer.Violations.Count == 0) Driver.MoveTo(until);
    }

    public void Give(SimulatedOperation operation, int group) => Tell(ClientNode, $"{_groups[group - 1].Prefix}user", operation);

    public string? Leader() => Members.IntersectBy(First.Nodes.Select(id => $"n{id}"), n => n.Name)
        .Select(n => (n.Name, Status: StatusOf(First, n)))
        .Where(n => n.Status is { IsLed: true } && $"n{n.Status.Ballot.Leader}" == n.Name)
        .OrderByDescending(n => n.Status!.Ballot).Select(n => n.Name).FirstOrDefault();

    private static ReplicaStatus? StatusOf(SimulatedGroup group, SimulatedNode node) =>
        node.Current?.Ask($"{group.Prefix}replica", GetReplicaStatus.Instance).OfType<ReplicaStatus>().FirstOrDefault();

    // ---- the end ----

    public void EndFaults()
    {
        _settings = _settings.WithoutFaults();
        _slowUntil.Clear();
        _failingUntil.Clear();
        foreach (var node in _corrupt.Keys.ToList()) Repair(node);
        Heal();
        foreach (var node in Members)
            if (EndApplicationFaults(node.Name)) Redeploy(node);
        foreach (var node in Members.Where(n => n.Current is null && !IsDismissed(n.Name))) Restart(node.Name);
        if (!_areIntroduced) IntroduceMembers();
        foreach (var group in _groups)
        {
            group.Clients.Stopped = true;
            group.Clients.Open["probe"] = 1;
            Tell(ClientNode, $"{group.Prefix}probe", Probe.Begin.Instance);
        }
    }

    /// <summary>The groups whose built-in clients have completed fewer than that many operations, and may begin more.</summary>
    public List<SimulatedGroup> GroupsWithFewerOperations(int count) => _groups.FindAll(g => g.Observer.CanDecide
        && _settings is { StateMachine: null, Clients: > 0 } && g.Clients.Begun < _settings.Operations
        && g.Clients.Written + g.Clients.Read < count && ClientSettings(g).Think < TickSource.IdleAfter);

    /// <summary>A group that has not answered all clients, or whose replicas are not at one slot; null where there is none.</summary>
    public SimulatedGroup? Unquiet() => _groups.Find(group => !IsQuiet(group));

    private bool IsQuiet(SimulatedGroup group)
    {
        if (!group.Observer.CanDecide) return true;
        if (group.Clients.Open.Values.Any(open => open > 0) || !group.Observer.IsWhole) return false;
        var slots = SlotsOut(group);
        // Without a total order, equal counts do not imply that the replicas have executed the same commands.
        return slots.All(s => s == slots[0] && s > 0)
            && (group.Observer.Executions.IsTotal || Statuses(group).DistinctBy(s => s?.Checksum).Count() == 1);
    }

    private IEnumerable<ReplicaStatus?> Statuses(SimulatedGroup group) =>
        Members.Where(n => group.Observer.IsMember(n.Name)).Select(n => StatusOf(group, n));

    private List<long> SlotsOut(SimulatedGroup group) => [.. Statuses(group).Select(s => s?.SlotOut ?? 0)];

    /// <summary>The lowest slot that a replica waits for.</summary>
    public long LowestOpen(SimulatedGroup group) => SlotsOut(group).Where(s => s > 0).DefaultIfEmpty(1).Min();

    public string Describe(SimulatedGroup group) =>
        $"{group.Observer.Members}; pending: {string.Join(", ", group.Clients.Open.Select(c => $"{c.Key} {c.Value}"))}; "
        + $"slotOut: {string.Join(", ", Members.Select(n => $"{n.Name} {StatusOf(group, n)?.SlotOut ?? 0}"))}"
        + (group.Observer.Executions.IsTotal ? "" : $"; checksums: {string.Join(", ", Statuses(group).Select(s => $"{s?.Checksum:x}"))}");

    /// <summary>Ends all nodes. The counts stay.</summary>
    public void End()
    {
        using var _ = Driver.Enter();
        foreach (var node in Nodes.Values) node.Crash();
    }

    /// <summary>Makes the checks that need a whole run.</summary>
    public void CheckWhole()
    {
        foreach (var group in _groups) group.Observer.NotifyConverged();
        foreach (var group in _groups) Unexplained = ClientHistory.Check(group.Clients, group.Observer) ?? Unexplained;
        if (_wasCalm)
            Observer.Check("dead letters", DeadLetters == 0,
                () => $"{DeadLetters} in a fault-free run; the first: {_firstDeadLetter}");
    }

    // ---- what nodes do ----

    public override void OnSynced(SimulatedNode node, IReadOnlyList<IDiskOperation> operations)
    {
        foreach (var (persistenceId, payload) in RecordsOf(operations)) ObserverOf(persistenceId).Synced(node.Name, payload);
    }

    public override void OnTold(SimulatedNode node, ActorCell cell, Envelope envelope)
    {
        // The trail saw messages between nodes when they left. Those between the roles of one node are seen only here.
        if (Events.IsKept && Driver.Running is not null && node.Current is { } life)
            Events.ToldWithin(Now, node.Name, life.Speaker(envelope.Sender?.Path), cell.Self.Path, envelope.Message);
        ObserverOf(cell.Self.Path).Told(node, cell.Self.Path, envelope, Driver.Running is not null);
    }

    public override void OnTimer(SimulatedNode node, VirtualTimer timer)
    {
        if (Events.IsKept && timer.Key == "Silence")
            Events.Add(new TimerDue(Now, node.Name, SimulatedNode.RoleOf(timer.Receiver), timer.Key));
    }

    public override void OnFailed(SimulatedNode node, string role, Exception cause)
    {
        Events.Add(new RoleFailed(Now, node.Name, role, cause));
        if (HandleApplicationFailure(node, role, cause)) return;
        var why = cause is SerializationException ? cause.Message : $"{cause}";
        Observer.Violated(cause is InvariantViolationException known ? known.Invariant : "failure", $"{node.Name}/{role}: {why}");
    }

    public override void OnRecoveryFailed(SimulatedNode node, string role, Exception cause)
    {
        if (HandleApplicationFailure(node, role, cause)) return;
        var isExpected = cause is SerializationException ? _corrupt.ContainsKey(node.Name) : cause is IOException && HasJustFailed(node);
        if (!isExpected) OnFailed(node, role, cause);
    }

    public override void OnCorruptRead(SimulatedNode node, object? payload) => Observer.Check("corruption", payload is null,
        () => $"{node.Name} read {payload} from its disk without detecting a flipped bit");

    public override void OnPublished(SimulatedNode node, object what)
    {
        switch (what)
        {
            case UnhandledMessage { Message: Decided or Recall or RecordExecuted }: break; // a custom acceptor need not know these
            case UnhandledMessage { Message: PeerLost }: break; // nor a custom leader this
            case UnhandledMessage m:
                Observer.Violated("unhandled", $"{node.Name}: {m.Recipient.Path.ToStringWithoutAddress()} does not handle {m.Message}");
                break;
            case DeadLetter m:
                if (DeadLetters++ == 0) _firstDeadLetter = $"{m.Message} to {m.Recipient.Path.ToStringWithoutAddress()}";
                // A replica's slotOut counts also while the leader beside it is down.
                if (m.Message is Executed executed) ObserverOf(m.Recipient.Path).ExecutedAtLeast(node.Name, executed.SlotOut);
                break;
            // A node has to log an error where its disk refuses a write or has a flipped bit. Its gatekeeper has to log one where the disk
            // counts for nothing or the node is no member. A faulty release causes errors too.
            case Error e when !_corrupt.ContainsKey(node.Name) && !RunsFaultyRelease(node.Name)
                && !HasJustFailed(node) && !e.LogSource.Contains($"{Gatekeeper.Role}/", StringComparison.Ordinal):
                Observer.Violated("failure", $"{node.Name}: {e}");
                break;
        }
    }

    // ---- the nodes' disks and their faults ----

    private readonly Random _disks;
    private readonly SortedDictionary<string, TimeSpan> _failedAt = new(StringComparer.Ordinal); // the last refusal of a write, by node
    private readonly SortedDictionary<string, TimeSpan> _slowUntil = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, TimeSpan> _failingUntil = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, List<Action>> _corrupt = new(StringComparer.Ordinal); // repairs of flipped bits
    private readonly Dictionary<string, int> _disksLost = [];

    private SimulatedDisk EmptyDisk(string name)
    {
        var disk = new SimulatedDisk();
        if (_settings.Journal == JournalModel.Log) disk.Log = LogOn(disk, name);
        return disk;
    }

    // Segments are small, so that many begin and are removed in a run.
    private SimulatedLog LogOn(SimulatedDisk disk, string name)
    {
        var chance = new SeededChance(_seed, "log", int.Parse(name[1..], CultureInfo.InvariantCulture));
        var size = chance.Next(2) == 0 ? 12 << 10 : 64 << 10;
        return new SimulatedLog(disk, size, new Random(chance.Next(int.MaxValue)), _settings.LogFlaw)
        {
            Fails = () => DiskFails(Node(name), out _),
            Compared = difference => Observer.Check("S1", difference is null,
                () => $"{name}'s journal differs from what it acknowledged: {difference}"),
            Found = operations =>
            {
                foreach (var operation in operations) operation.Apply(disk);
                Node(name).Synced(operations);
            },
            CorruptRead = payload => OnCorruptRead(Node(name), payload),
        };
    }

    public override TimeSpan SyncDelay(SimulatedNode node) => HangOf(node) ?? _settings.SyncDelay ?? TimeSpan.FromMicroseconds(
        _slowUntil.TryGetValue(node.Name, out var until) && until > Now ? _disks.Next(20_000, 300_000) : _disks.Next(50, 2000));

    // A snapshot's writer works beside its snapshotter, for seconds where the state is a single part. So others get turns meanwhile.
    public override TimeSpan TurnDelay(string path) =>
        path.Contains("snapshotter/writer-", StringComparison.Ordinal)
            ? TimeSpan.FromMicroseconds(_disks.Next(100, 10_000)) : BlockOf(path);

    public override bool DiskFails(SimulatedNode node, out bool stored)
    {
        stored = false;
        if (!_failingUntil.TryGetValue(node.Name, out var until) || until <= Now || _disks.Next(3) > 0) return false;
        Faults.Count("failed-write");
        _failedAt[node.Name] = Now;
        stored = _disks.Next(2) == 0;
        return true;
    }

    // A role hears of a failed write only when the sync would have been done, so its errors may come a little later.
    private bool HasJustFailed(SimulatedNode node) =>
        _failedAt.TryGetValue(node.Name, out var at) && Now < at + TimeSpan.FromSeconds(1) + (_hadStalls ? 2 * MaxStall : TimeSpan.Zero);

    private bool CorruptSomeRecord(SeededChance chance)
    {
        var node = Someone(ref chance);
        if (node.Disk.Corrupt(chance) is not { } repair) return false;
        if (!_corrupt.TryGetValue(node.Name, out var repairs)) _corrupt.Add(node.Name, repairs = []);
        repairs.Add(repair);
        if (node.Current is not null) Crash(node, ref chance);
        RestartLater(node, ref chance);
        Faults.After(_settings.Downtime + _settings.PartitionTime * chance.NextDouble(), () => Repair(node.Name));
        return true;
    }

    private void Repair(string name)
    {
        if (!_corrupt.Remove(name, out var repairs)) return;
        foreach (var repair in repairs) repair();
    }

    // After each loss the node's new disk has another id.
    private DiskId Disk(string node) => new(SeededChance.Key(_seed, $"disk {_disksLost.GetValueOrDefault(node)} of {node}"));

    // The node comes back with an empty disk. One that was removed from the members waits until it is added again.
    private void LoseDisk(SimulatedNode node, ref SeededChance chance)
    {
        if (node.Current is not null) Crash(node, ref chance);
        node.Disk = EmptyDisk(node.Name);
        _corrupt.Remove(node.Name);
        _copies.Remove(node.Name);
        _disksLost[node.Name] = _disksLost.GetValueOrDefault(node.Name) + 1;
        foreach (var group in _groups) group.Observer.DiskLost(node.Name);
        RestartAsMember(node, ref chance);
    }

    private void RestartAsMember(SimulatedNode node, ref SeededChance chance)
    {
        EndApplicationFaults(node.Name); // without its journal no node can tell that a release changes history
        if (_areIntroduced)
            foreach (var group in GroupsOf(node.Name).Where(g => !g.Observer.IsMember(node.Name))) Dismiss(group, node.Name);
        if (!IsDismissed(node.Name)) RestartLater(node, ref chance);
    }

    // The groups of a node share its disk, so each of them must be able to do without it.
    private bool AllGroupsTolerateLoss(string node) => _groups.TrueForAll(g => g.Observer.ToleratesLoss(node));

    private bool MayLoseDisk(string node) => _groups.Exists(g => g.Observer.IsMember(node)) && AllGroupsTolerateLoss(node);

    // ---- introductions: other nodes judge a disk, which may be an older copy, before its node's roles run ----

    private const int Copies = 3; // the number of older copies that are kept of each disk

    private readonly bool _areIntroduced;
    // The disks at earlier crashes, with what each group had recorded of the disk.
    private readonly Dictionary<string, List<(SimulatedDisk Disk, Dictionary<SimulatedGroup, DiskMemory> Memory)>> _copies = [];
    private readonly HashSet<string> _havePutAside = []; // the nodes that have put a disk aside themselves

    /// <summary>This state machine only stands in a node's file. The simulation gives the node's roles another one.</summary>
    public sealed class NoStateMachine : IStateMachine
    {
        /// <inheritdoc/>
        public ulong Checksum => 0;

        /// <inheritdoc/>
        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => default;

        /// <inheritdoc/>
        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => default;

        /// <inheritdoc/>
        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => () => [];

        /// <inheritdoc/>
        public void Restore(ReadOnlyMemory<byte> part)
        {
        }
    }

    // A spare node's file names the node itself beside the founders of the cluster. The founders' quorums may have no room for one more, so
    // that file has majorities instead.
    private Config FileOf(SimulatedGroup group, int self) =>
        ConfigurationFactory.ParseString(string.Create(CultureInfo.InvariantCulture, $$"""
        akkapaxos {
          node-id = {{self}}
          group = {{group.Name}}
          window = {{group.Founding.Window}}
          leader.priority = {{ProtocolOf(group, self).LeaderPriority}}
          quorums = "{{(group.Founding.Ids.Contains(new NodeId(self)) ? group.Founding.Quorums : QuorumSystem.Majority)}}"
          members = [{{string.Join(", ", group.Founding.Members.Select(m => m.Id.Value).Union([self]).Select(MemberOf))}}]
          state-machine = "{{typeof(NoStateMachine).AssemblyQualifiedName}}"
        }
        """));

    private static string MemberOf(int id) => $$"""{ id = {{id}}, address = "akka://n{{id}}" }""";

    private IEnumerable<SimulatedGroup> GroupsOf(string node) => _groups.Where(g => g.Nodes.Any(id => $"n{id}" == node));

    private IEnumerable<SimulatedGroup> GroupsRunBy(string node) => GroupsOf(node).Where(g => !g.Dismissed.Contains(node));

    /// <summary>Whether a node has left all its groups, and so stays down.</summary>
    private bool IsDismissed(string node) => GroupsOf(node).Any() && !GroupsRunBy(node).Any();

    // As on a real node, each group has its own handshake and its own record of the disk.
    private IEnumerable<SimulatedRole> IntroducedRoles(SimulatedGroup group, NodeStart start, int self)
    {
        var (name, number, settings) = (start.Name, start.Number, new PaxosSettings(FileOf(group, self)));
        var roles = Contexts(group, start, self, settings.Membership).ToList();
        var stores = roles.ConvertAll(r => r.Context.Store);
        var context = roles[0].Context with { Store = new StoreWatch() };
        var (gate, hasPredecessor) = (group.Prefix + Gatekeeper.Role, _havePutAside.Contains(name));
        Func<NodeId, IActorRef> others = id => start.Peer($"n{id}", gate);
        Action<Gatekeeper.Unfitness> unfit = why => Faults.After(TimeSpan.Zero, () => OnUnfit(group, name, number, why));
        yield return new SimulatedRole(gate, Props.Create(typeof(Gatekeeper),
            settings, context, others, stores, hasPredecessor, Numbers(group, name, number), _settings.TrustsOwnDisk, unfit, null));
        foreach (var (role, _) in roles) yield return role with { Gate = gate };
    }

    private IEnumerable<SimulatedRole> Roles(SimulatedGroup group, NodeStart start, int self)
    {
        // A node that ends forgets the configurations that it learned from others.
        var membership = group.Memberships[start.Name] = new Membership(group.Founding);
        foreach (var id in group.Nodes)
        {
            membership.Version.SetSupported(new NodeId(id),
                _settings.OldRelease && !_settings.HasMasters ? ProtocolVersion.Initial : ClusterVersion.OfThisRelease);
            membership.HasPriority(new NodeId(id), ProtocolOf(group, id).LeaderPriority);
        }
        return Contexts(group, start, self, membership).Select(role => role.Role);
    }

    // Once all faults have ended, nodes without introductions tell each other their configurations too. Otherwise nobody might ever lead:
    // the only node that has executed a change may have lost the decisions and its vote, while the new voters do not know of the change.
    private void IntroduceMembers() => Faults.After(Introduction.Interval, () =>
    {
        foreach (var known in _groups.Select(g => g.Memberships.Where(m => Node(m.Key).Current is not null).Select(m => m.Value).ToList()))
            foreach (var membership in known)
                foreach (var other in known) membership.Learn(other.History);
        IntroduceMembers();
    });

    // An empty disk draws its id first, and then a number for its first start. Any other disk draws only a number for the next start.
    private Func<ulong> Numbers(SimulatedGroup group, string name, int start)
    {
        var (isId, drawn) = (false, 0);
        return () =>
        {
            isId = group.Observer.MemoryOf(name).Own is null && !isId;
            return isId ? Disk(name).Value : SeededChance.Key(group.Seed(_seed), $"number {++drawn} of start {start} of {name}");
        };
    }

    private void OnUnfit(SimulatedGroup group, string name, int start, Gatekeeper.Unfitness why)
    {
        var node = Node(name);
        if (node.Current is null || node.Starts != start || group.Dismissed.Contains(name)) return;
        var chance = new SeededChance(_seed, $"{why} of {name}", start);
        if (why == Gatekeeper.Unfitness.Disk)
        {
            // The gatekeeper reports again each second.
            if (_groups.TrueForAll(g => g == group || g.Observer.IsRolledBack(name) || g.Observer.ToleratesLoss(name)))
                SetAside(node, ref chance);
        }
        else if (why == Gatekeeper.Unfitness.Stranger && _groups.Count == 1)
        {
            // An operator starts the node again, and may have added it to the members meanwhile.
            Crash(node, ref chance);
            Faults.After(TimeSpan.FromSeconds(1 + chance.NextDouble()), () =>
            {
                if (node.Current is null && !IsDismissed(name)) Restart(name);
            });
        }
        else
        {
            if (why == Gatekeeper.Unfitness.Dismissed) Faults.Count("dismissed");
            if (GroupsRunBy(name).Any(g => g != group)) Tell(name, group.Prefix + Gatekeeper.Role, new Gatekeeper.Leave());
            else Crash(node, ref chance);
            Dismiss(group, name);
        }
    }

    private void SetAside(SimulatedNode node, ref SeededChance chance)
    {
        Faults.Count("set-aside");
        _havePutAside.Add(node.Name);
        LoseDisk(node, ref chance);
    }

    // The operator who adds the node to the group again also restarts it with that group. Until then no node finds the others through it,
    // and it bootstraps no second cluster with other empty nodes.
    private void Dismiss(SimulatedGroup group, string name)
    {
        if (group.Dismissed.Add(name)) StartOnceMember(group, name);
    }

    private void StartOnceMember(SimulatedGroup group, string name) => Faults.After(TimeSpan.FromSeconds(1), () =>
    {
        if (!group.Observer.IsMember(name))
        {
            StartOnceMember(group, name);
            return;
        }
        var (node, chance) = (Node(name), new SeededChance(_seed, $"return of {name}", Now.Ticks));
        // Otherwise this group would come to depend on a disk that another group needs replaced.
        if (_groups.Exists(g => g != group && g.Observer.IsRolledBack(name))) SetAside(node, ref chance);
        if (node.Current is not null) Crash(node, ref chance);
        group.Dismissed.Remove(name);
        Restart(name);
    });

    private void KeepCopy(SimulatedNode node)
    {
        if (!_areIntroduced || node.Name == ClientNode || _corrupt.ContainsKey(node.Name)) return;
        if (!_copies.TryGetValue(node.Name, out var copies)) _copies.Add(node.Name, copies = []);
        var copy = node.Disk.Copy();
        if (node.Disk.Log is { } log)
        {
            copy.Log = LogOn(copy, node.Name);
            copy.Log.CopyFrom(log);
        }
        copies.Add((copy, _groups.ToDictionary(g => g, g => g.Observer.MemoryOf(node.Name))));
        if (copies.Count > Copies) copies.RemoveAt(0);
    }

    private bool RollBackSomeDisk(SeededChance chance)
    {
        var node = Someone(ref chance);
        if (_corrupt.ContainsKey(node.Name) || !MayLoseDisk(node.Name) || !_copies.TryGetValue(node.Name, out var copies)) return false;
        var groups = _groups.FindAll(g => g.Observer.IsMember(node.Name));
        var older = copies.FindAll(c => groups.TrueForAll(g => c.Memory[g].Own is { } own && own != g.Observer.MemoryOf(node.Name).Own));
        if (older.Count == 0) return false;
        var (disk, memory) = older[chance.Next(older.Count)];
        if (node.Current is not null) Crash(node, ref chance);
        node.Disk = disk;
        _copies.Remove(node.Name);
        foreach (var group in _groups) group.Observer.RolledBack(node.Name, memory[group]);
        RestartAsMember(node, ref chance);
        return true;
    }
}
