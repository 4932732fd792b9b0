using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Placement;

/// <summary>What a node gives its <see cref="PlacementAgent"/>.</summary>
/// <param name="Self">The node, with the names of its sets.</param>
/// <param name="IsHost">Whether it holds groups. Otherwise it only routes.</param>
/// <param name="Settings">The settings.</param>
/// <param name="Groups">All placed groups that it has configured, including the placement group.</param>
/// <param name="Members">The addresses in <c>akkapaxos.members</c>. They may have data, so bootstrap waits for them.</param>
/// <param name="Session">Its session with the placement group.</param>
/// <param name="Host">The node.</param>
/// <param name="Held">Runs its groups.</param>
/// <param name="Draw">Returns a random number.</param>
/// <param name="Publish">Receives the agent's state after each change.</param>
internal sealed record AgentContext(NodeRecord Self, bool IsHost, PlacementSettings Settings, IReadOnlyList<PlacedGroup> Groups,
    IReadOnlyList<string> Members, PaxosSession Session, IPlacementHost Host, HeldGroups Held, Func<ulong> Draw,
    Action<AgentState> Publish);

/// <summary>What an agent knows.</summary>
/// <param name="Map">The latest map; null if it has none.</param>
/// <param name="Members">The members of the Akka cluster.</param>
/// <param name="Problem">Why the map is missing or may be stale; null if it is current.</param>
internal sealed record AgentState(ClusterMap? Map, ClusterMembers Members, string? Problem);

/// <summary>
/// A node's client of the placement group. It polls the <see cref="ClusterMap"/> and passes it to the node's routes and
/// <see cref="HeldGroups"/>, and it submits the node's registration, its leaders' reports and, on the master, the plans.
/// </summary>
/// <remarks>
/// No call waits for the agent, so groups keep serving while the placement group has no majority. The agent then asks other members of the
/// Akka cluster for a newer map, which is also how a new node finds the placement group.
/// </remarks>
internal sealed class PlacementAgent(AgentContext context) : UntypedActor, IWithTimers
{
    public const string Name = "paxos-placement";

    private const int MembersAskedAtOnce = 3;
    private static readonly TimeSpan BusyInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RejoinAfter = TimeSpan.FromMinutes(1);

    private sealed record Reported(Proto.Report Report) : INodeMessage;

    private sealed record Read(ReadOnlyMemory<byte>? Result) : INodeMessage;

    private sealed record Submitted(ReadOnlyMemory<byte>? Result, Proto.Changes Changes) : INodeMessage;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly NodeRecord _self = context.Self;
    private readonly GroupSet[] _sets = [.. context.Groups.Select(group => group.Set).Distinct()];
    private readonly SortedDictionary<string, Proto.Report> _reports = new(StringComparer.Ordinal);
    private ClusterBootstrap? _bootstrap;
    private PlacementMaster? _master;
    private ClusterMembers _members = ClusterMembers.None;
    private ImmutableSortedSet<NodeId> _unreachable = [];
    private ClusterMap? _map;
    private ClusterMap? _saved;
    private long? _confirmedVersion; // of this process's first linearizable read
    private TimeSpan? _readAt;
    private TimeSpan _togetherAt;
    private (string? Text, TimeSpan Since, bool IsLogged) _problem;
    private string? _whyNotSaved;
    private string? _foreigner;
    private int _nextMember;
    private bool _isReading;
    private bool _isSubmitting;
    private bool _isRegistered;

    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    private bool IsCurrent => Now - _readAt < StaleAfter;

    private bool IsMaster => IsCurrent && _map?.Groups[ClusterMap.PlacementGroup].Leader == _self.Id && _members.All.Length > 0;

    private bool StoresPlacementGroup => context.Held.Stored?.Contains(ClusterMap.PlacementGroup) == true;

    private bool IsOldestHost => _members.All.FirstOrDefault(member => member.IsHost)?.Address == _self.Address;

    protected override void PreStart()
    {
        var self = Self;
        foreach (var group in context.Groups) group.Report = report => self.Tell(new Reported(report), ActorRefs.NoSender);
        if (context.Host.Load() is { } saved) Learn(_saved = saved);
        Self.Tell(Tick.Instance);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick: OnTick(); break;
            case ClusterMembers members:
                _members = members;
                Follow();
                break;
            case StoredGroups stored:
                context.Held.OnStored(stored.Names);
                Follow();
                break;
            case GroupErased erased:
                context.Held.OnErased(erased.Name);
                Submit([]);
                break;
            case Reported { Report: var report }:
                _reports[report.Group] = report;
                Submit([]);
                break;
            case Read read: OnRead(read); break;
            case Submitted submitted: OnSubmitted(submitted); break;
            case Locate locate:
                var isNewer = _map is not null
                    && (locate.Cluster == 0 || (locate.Cluster == _map.Cluster && locate.Version < _map.Version));
                Sender.Tell(new Located(_self, _map?.Cluster ?? 0, isNewer ? _map : null, ObjectionToBootstrap() ?? ""), Self);
                break;
            case Located located: OnLocated(located); break;
            default: Unhandled(message); break;
        }
    }

    private void OnTick()
    {
        var isBusy = _map is null || !IsCurrent || _map.Groups.Values.Any(IsChanging);
        Timers.TickAfter(isBusy ? BusyInterval : IdleInterval);
        var problem = IsCurrent ? null : AskMembers();
        NoteProblem(_whyNotSaved ?? problem);
        StartRead();
        if (_map is null) return;
        if (_whyNotSaved is not null) Follow();
        _master = IsMaster ? _master ?? new PlacementMaster(context.Settings, context.Host, _log) : null;
        if (!_isSubmitting) Submit(_master?.Plan(_map, _members, Now) ?? []);
        RejoinIfApart();
    }

    private bool IsChanging(GroupRecord group) => group.Stage != GroupStage.Established || group.IsMoving
        || group.NextLeader != NodeId.None || group.Departures.Keys.Any(node => !_unreachable.Contains(node));

    // ---- learning the map ----

    /// <returns>Why the map is missing or may be stale.</returns>
    private string? AskMembers()
    {
        if (_members.All.IsEmpty && _map is null)
            return "this node has not joined an Akka cluster; check its discovery or akka.cluster.seed-nodes, whose first node must run";
        var hosts = _members.All.Where(member => member.IsHost).ToList();
        var isProposer = _map is null && IsOldestHost;
        var others = hosts.FindAll(host => host.IsReachable && (isProposer || host.Address != _self.Address));
        for (var asked = 0; asked < others.Count && (isProposer || asked < MembersAskedAtOnce); asked++)
            context.Host.AgentAt(others[_nextMember = (_nextMember + 1) % others.Count].Address)
                .Tell(new Locate(_map?.Cluster ?? 0, _map?.Version ?? 0), Self);
        if (_map is not null)
            return _foreigner is not null
                ? $"this node and {_foreigner} belong to different clusters; check their data directories and seed nodes"
                : $"the placement group does not answer, so groups keep serving but do not move; its nodes are "
                    + string.Join(", ", _map.Groups[ClusterMap.PlacementGroup].Voters.Select(node => _map.Nodes[node].Address));
        _bootstrap ??= new ClusterBootstrap(_sets.Single(set => set.Name == ClusterMap.PlacementGroup), context.Draw);
        if (!isProposer && hosts.Count >= context.Settings.Replicas)
            return ObjectionToBootstrap() ?? $"this node is waiting for {hosts[0].Address} to bootstrap the placement; see its log";
        var (proposal, problem) = _bootstrap.TryPropose(hosts, Now);
        if (proposal is null) return problem;
        _log.Info("bootstrapping a new cluster, with its placement group on nodes {0}",
            string.Join(", ", proposal.Groups[ClusterMap.PlacementGroup].Voters));
        Learn(proposal);
        return null;
    }

    private string? ObjectionToBootstrap() =>
        !context.Settings.MayBootstrap ? "no node has a placement, and akkapaxos.placement.bootstrap is off; start the nodes with the data"
        : context.Members.Except([_self.Address, .. _members.All.Select(member => member.Address)]).FirstOrDefault() is { } absent
        ? $"placement starts once every node of akkapaxos.members has enabled it, and {absent} has not joined the Akka cluster"
        : context.Held.Stored is null ? "it has not read its journal yet"
        : StoresPlacementGroup ? "it has data of a placement group, and is waiting for a majority of that group; start its other nodes"
        : null;

    private void OnLocated(Located located)
    {
        // An answer from before this node became the oldest host may predate the proposal of its predecessor.
        if (_map is null && IsOldestHost) _bootstrap?.Add(located, Now);
        else if (_map is not null && located.Cluster != 0 && located.Cluster != _map.Cluster) _foreigner = located.Node.Address;
        if (located.Map is { } map && (_map is null || (map.Cluster == _map.Cluster && map.Version > _map.Version))) Learn(map);
    }

    private void StartRead()
    {
        // If every node has lost its saved map, those that store the placement group still find it.
        if (_isReading || (_map is null && !StoresPlacementGroup)) return;
        _isReading = true;
        var self = Self;
        context.Session.Send(new Proto.Read { Since = _map?.Version ?? -1 }.ToByteArray(), CallKind.Read,
            result => self.Tell(new Read(result), ActorRefs.NoSender));
    }

    private void OnRead(Read read)
    {
        _isReading = false;
        if (read.Result is not { } result || Proto.Map.Parser.ParseFrom(result.Span) is not { Cluster: not 0 } changes) return;
        if (_map is not null && changes.Cluster != _map.Cluster)
        {
            Refuse("its saved placement belongs to another cluster; check its data directory");
            return;
        }
        (_readAt, _foreigner) = (Now, null);
        var isFirst = _confirmedVersion is null;
        _confirmedVersion ??= changes.Version;
        if (_map is null || changes.Version > _map.Version) Learn((_map ?? ClusterMap.Empty).Merge(changes.ToMap()));
        else if (isFirst) Follow();
    }

    private void Learn(ClusterMap map)
    {
        if (_sets.Select(own => map.Sets.GetValueOrDefault(own.Name)?.DifferenceOf(own)).OfType<string>().FirstOrDefault() is { } why)
        {
            Refuse(why);
            return;
        }
        _map = map;
        Follow();
    }

    private void Refuse(string reason)
    {
        context.Host.Refuse(reason);
        Timers.CancelAll();
        Become(_ => true);
    }

    // ---- acting on it ----

    private void Follow()
    {
        var reachable = _members.All.Where(member => member.IsReachable).Select(member => member.Address).ToHashSet();
        var nodes = _map?.Nodes ?? ClusterMap.Empty.Nodes;
        ImmutableSortedSet<NodeId> unreachable = [.. nodes.Values.Where(node => !reachable.Contains(node.Address)).Select(node => node.Id)];
        if (!unreachable.SetEquals(_unreachable)) _unreachable = unreachable;
        Save();
        // If the saved map was lost, data that it does not explain may be left from an abandoned creation, which must get no call.
        var mayAdopt = _confirmedVersion is not null || context.Members.Count > 1;
        foreach (var group in context.Groups)
        {
            var isUnmanaged = (mayAdopt || group.Name == ClusterMap.PlacementGroup) && context.Held.IsUnmanaged(group, _map);
            group.Update(new(_map?.Groups.GetValueOrDefault(group.Name), nodes, _unreachable, isUnmanaged), _confirmedVersion is not null);
        }
        context.Held.Follow(_saved, _saved?.Version >= _confirmedVersion, Self);
        context.Publish(new AgentState(_map, _members, _problem.Text));
    }

    // A saved map proves that this node's data belongs to the cluster, so it is saved only once the cluster has accepted the node.
    private void Save()
    {
        if (_map is null || ReferenceEquals(_map, _saved) || _map.Nodes.GetValueOrDefault(_self.Id) is not { } own) return;
        var isAccepted = own.IsRegistered && (_isRegistered || _saved is not null);
        if (own.Address != _self.Address || !(isAccepted || _map.Groups[ClusterMap.PlacementGroup].HasMember(_self.Id))) return;
        try
        {
            context.Host.Save(_map);
            (_saved, _whyNotSaved) = (_map, null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _whyNotSaved = $"the placement cannot be saved, so this node starts and deletes no group: {e.OneLine()}";
        }
    }

    private void NoteProblem(string? problem)
    {
        if (problem != _problem.Text)
        {
            if (_problem.IsLogged && problem is null) _log.Info("the placement is current again");
            _problem = (problem, Now, false);
            context.Publish(new AgentState(_map, _members, problem));
        }
        if (problem is null || _problem.IsLogged || Now - _problem.Since < ReportAfter) return;
        _problem.IsLogged = true;
        _log.Warning("{0}", problem);
    }

    // Akka never merges clusters. A first seed node forms its own if it restarts while it is cut off.
    private void RejoinIfApart()
    {
        var voters = _map!.Groups[ClusterMap.PlacementGroup].Voters;
        var together = voters.Count(node => _members.All.Any(member => member.Address == _map.Nodes[node].Address));
        if (!IsCurrent || _members.All.IsEmpty || 2 * together > voters.Count) _togetherAt = Now;
        else if (Now - _togetherAt > RejoinAfter) context.Host.Restart("this node is in another Akka cluster than the placement group");
    }

    // ---- changing it ----

    private void Submit(IReadOnlyList<Proto.Change> plans)
    {
        if (_isSubmitting || _map is null) return;
        var changes = new Proto.Changes { Cluster = _map.Cluster };
        if (_map.Version == 0) changes.Changes_.Add(new Proto.Change { Initialize = _map.ToProto() });
        if (Registration() is { } register) changes.Changes_.Add(new Proto.Change { Register = register });
        changes.Changes_.Add(_reports.Values.Select(report => new Proto.Change { Report = report }));
        changes.Changes_.Add(context.Held.Erased.Select(erased => new Proto.Change { Erased = erased }));
        changes.Changes_.Add(plans);
        _reports.Clear();
        if (changes.Changes_.Count == 0) return;
        _isSubmitting = true;
        var self = Self;
        context.Session.Send(changes.ToByteArray(), CallKind.Command,
            result => self.Tell(new Submitted(result, changes), ActorRefs.NoSender));
    }

    private Proto.Register? Registration() =>
        !context.IsHost || context.Held.Stored is not { } stored || (_isRegistered && _map!.Nodes.ContainsKey(_self.Id)) ? null : new()
        {
            Node = _self.ToProto(),
            Sets = { _sets.Select(MapEncoding.ToProto) },
            Stored = { stored },
            // An initial member of the placement group runs that group before it can register.
            HasRegistered = _saved?.Nodes.GetValueOrDefault(_self.Id) is { } own
                && (own.IsRegistered || stored.All(name => name == ClusterMap.PlacementGroup)),
        };

    private void OnSubmitted(Submitted submitted)
    {
        _isSubmitting = false;
        if (submitted.Result is not { } result) return;
        var refusals = Proto.Outcome.Parser.ParseFrom(result.Span).Refusals;
        foreach (var (_, refusal) in submitted.Changes.Changes_.Zip(refusals).Where(outcome => outcome.First.Register is not null))
        {
            _isRegistered = refusal.Length == 0;
            if (_isRegistered) continue;
            Refuse(refusal);
            return;
        }
        if (_saved is null) Follow();
        StartRead();
    }
}
