using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Timing;

namespace AkkaPaxos.Placement;

/// <summary>
/// A node's client of the placement group. It drives the node's <see cref="NodeProbes"/>, <see cref="LocalMap"/> and
/// <see cref="MapSubmitter"/>, and passes what they learn to the node's routes and <see cref="HeldGroups"/>.
/// </summary>
/// <remarks>Calls need only the saved map and the probes, so groups keep serving while the placement group has no majority.</remarks>
internal sealed class PlacementAgent : UntypedActor, IWithTimers
{
    public const string Name = "paxos-placement";

    private static readonly TimeSpan BusyInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(10);

    private sealed record Reported(Proto.Report Report) : INodeMessage;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ProblemLog _problemLog = new(Context.GetLogger(), ReportAfter);
    private readonly AgentContext _context;
    private readonly JoinGuard _joining;
    private readonly SuccessorWatch _successors;
    private readonly Arrival _arrival;
    private readonly GracefulStop _stop;
    private readonly StartGate _gate;
    private readonly LocalMap _local;
    private readonly NodeProbes _probes;
    private readonly MapSubmitter _submitter;
    private ClusterBootstrap? _bootstrap;
    private PlacementMaster? _master;
    private TimeSpan? _plannedAt; // null if the map or the locations have changed since
    private (int Answers, bool OwnsId, string? WhyReplaced, bool MayStart) _followed;
    private string? _problem;
    private string? _refusal;
    private bool _isChanging;

    public PlacementAgent(AgentContext context, JoinGuard joining, SuccessorWatch successors, Arrival arrival, GracefulStop stop)
    {
        _context = context;
        _joining = joining;
        _successors = successors;
        _arrival = arrival;
        _stop = stop;
        _gate = new(context, Now);
        _local = new(context, arrival, Context.System.Scheduler, _log);
        _probes = new(context, _local, joining, successors, arrival, stop, Context.System.Scheduler);
        _submitter = new(context, _local, _probes);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    private ClusterMap? Map => _local.Map;

    private NodeId Id => _context.Self.Id;

    private HeldGroups Held => _context.Held;

    private NodeContacts Contacts => _probes.Contacts;

    private NodeLocations Locations => _probes.Locations;

    // Recovered nodes may have joined the Akka cluster of their fenced predecessor, through its seed nodes.
    private IEnumerable<ClusterMember> Hosts => _probes.Candidates.All.Where(member => member.IsHost)
        .ExceptBy(Contacts.Answers.Where(answer => answer.Presence.IsFenced).Select(answer => answer.Node.Address), host => host.Address);

    private bool IsOldestHost => Hosts.FirstOrDefault()?.Address == _context.Self.Address;

    protected override void PreStart()
    {
        TakeReports();
        _local.Load();
        _arrival.Begin(hasSavedMap: _local.Saved is not null);
        if (_local.Saved is { } saved) Learn(saved);
        Self.Tell(Tick.Instance);
    }

    private void TakeReports()
    {
        var self = Self;
        Action<Proto.Report> send = report => self.Tell(new Reported(report), ActorRefs.NoSender);
        foreach (var group in _local.Groups) group.Report = send;
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick: OnTick(); break;
            case ClusterMembers members:
                _probes.OnMembers(members);
                Probe();
                Publish();
                break;
            case ConnectionLost lost:
                Contacts.Invalidate(lost.Address);
                Probe();
                break;
            case AllowBootstrap: _probes.Guard.AllowBootstrap(); break;
            case AnnounceStop:
                _stop.Announce();
                Contacts.Hurry();
                Follow();
                OnTick();
                break;
            case StoredGroups stored: OnStored(stored); break;
            case GroupErased erased:
                Held.OnErased(erased.Name);
                Follow();
                Submit([]);
                break;
            case GroupReplaced replaced:
                Held.OnReplaced(replaced.Name, replaced.Epoch);
                Follow();
                break;
            case SuspendGroup suspend:
                Held.SetSuspended(suspend.Name, suspend.IsSuspended);
                Follow();
                break;
            case RecoveredMap recovered:
                if (Map?.Version < recovered.Map.Version) Learn(recovered.Map);
                break;
            case Reported reported:
                _submitter.Add(reported.Report);
                Submit([]);
                break;
            case MapRead read: OnRead(read); break;
            case MapSubmitted submitted: OnSubmitted(submitted); break;
            case Locate locate:
                if (_probes.Answer(locate, Sender, Self)) Probe();
                break;
            case Located located: OnLocated(located); break;
            default: Unhandled(message); break;
        }
    }

    private void OnTick()
    {
        var isBusy = Map is null || !_local.IsCurrent || _isChanging || _stop.IsAnnounced;
        Contacts.IsCalm = !isBusy && Locations.Unreachable.IsEmpty && _master?.HasWork != true;
        Timers.TickAfter(isBusy ? BusyInterval : Context.System.Scheduler.UntilMultipleOf(IdleInterval));
        Probe();
        var problem = Map is { } map ? ProblemWith(map) : TryBootstrap();
        _local.Poll(_stop.IsAnnounced, Self);
        if (_local.WhyNotSaved is not null || _stop.IsAnnounced || _arrival.IsPending) Follow();
        _master = _local.IsMaster ? _master ?? new PlacementMaster(_context.Settings, _log) : null;
        if (!_submitter.IsSubmitting) Submit(PlanIfDue());
        _problem = _local.WhyNotSaved ?? _submitter.WhyNotSubmitted ?? problem;
        if (_problemLog.Update([.. new[] { _problem, _refusal }.OfType<string>(), .. Alerts()], Now))
            _log.Info("the placement is current again");
        Publish();
    }

    private void OnStored(StoredGroups stored)
    {
        if (stored.Scanned.Contains(ClusterMap.PlacementGroup))
        {
            Held.OnStored(stored.Epochs);
            _arrival.OnStored(hasData: stored.Epochs.Count > 0);
            _local.FollowLayouts(Self);
            TakeReports();
        }
        else Held.OnAddedScanned(stored);
        Follow();
    }

    private void OnRead(MapRead read)
    {
        var (newer, isFirst) = _local.OnRead(read);
        if (newer is not null) Learn(newer);
        else if (isFirst) Follow();
    }

    private void OnSubmitted(MapSubmitted submitted)
    {
        if (_submitter.OnSubmitted(submitted) is { } refusal) Refuse(refusal);
        else if (submitted.Result is not null)
        {
            if (_local.Saved is null) Follow();
            _local.StartRead(_stop.IsAnnounced, Self);
        }
    }

    private void OnLocated(Located located)
    {
        if (_probes.IsOtherService(located.Node.Address, located.Deployment)) return;
        var isNews = Contacts.OnAnswer(located, Now);
        // An answer from before this node became the oldest host may predate the proposal of its predecessor.
        if (Map is null && IsOldestHost) _bootstrap?.Add(located, Now);
        if (_local.IsOriginalOfThisNode(located))
            Refuse($"its data directory belongs to node {Id}, which is running at {located.Node.Address}; if the directory is a copy, "
                + "start this node with an empty one, and otherwise stop that process");
        else if (located.Map is { } offered && TryAccept(located, offered))
        {
            _local.OnOffered();
            Learn(offered);
        }
        else if (isNews) Follow();
    }

    private bool TryAccept(Located sender, ClusterMap offered) => Map is { } own
        ? sender.IsSupported && offered.Cluster == own.Cluster && offered.Version > own.Version && offered.Rules >= own.Rules
        : _joining.TryAccept(sender, _probes.Candidates, [.. Contacts.Answers], Now);

    /// <returns>What the bootstrap waits for.</returns>
    private string? TryBootstrap()
    {
        var candidates = _probes.Candidates;
        _probes.Guard.LearnRequest(candidates, Contacts.Answers);
        if (_joining.WhyMisdirected(candidates, Contacts.Answers, Now) is { } reason) return reason;
        if (_probes.Guard.WhyNotJoined(Contacts.Answers, Now) is { } declined) return declined;
        if (candidates.All.IsEmpty)
            return "this node has found no cluster; check its discovery or akka.cluster.seed-nodes, whose first node starts a new one";
        var hosts = Hosts.ToList();
        var own = _probes.Describe(withCondition: false);
        if (_probes.Members.All.IsEmpty && own.Objection.Length > 0) return own.Objection;
        _bootstrap ??= new ClusterBootstrap(_local.Sets.Single(set => set.Name == ClusterMap.PlacementGroup),
            () => ClusterId.Create(Context.System.Scheduler.Now, _context.Draw()));
        if (IsOldestHost) _bootstrap.Add(own, Now);
        else if (hosts.Count >= _context.Settings.Replicas)
            return ClusterBootstrap.WhyBlocked(own, Contacts.Answers.Where(answer => hosts.Exists(h => h.Address == answer.Node.Address)))
                ?? $"this node is waiting for {hosts[0].Address} to bootstrap the placement; see its log";
        var (proposal, problem) = _bootstrap.TryPropose(hosts, Now);
        if (proposal is null) return problem;
        _log.Info("bootstrapping a new cluster, with its placement group on nodes {0}",
            string.Join(", ", proposal.Groups[ClusterMap.PlacementGroup].Voters));
        Learn(proposal);
        return null;
    }

    private void Probe()
    {
        _probes.SendDue(Self);
        if (_followed != Reassess()) Follow();
    }

    private (int Answers, bool OwnsId, string? WhyReplaced, bool MayStart) Reassess()
    {
        if (Map is not null) _successors.Update(Map, Contacts.Answers);
        _gate.Update(Map, Contacts.Answers, Now);
        return (Contacts.Answers.Count(), _local.OwnsId, _probes.WhyReplaced, _gate.Admits(Map) && !_local.IsVerifyingMove);
    }

    private void Learn(ClusterMap map)
    {
        if (_local.WhyIncompatible(map) is { } why)
        {
            Refuse(why);
            return;
        }
        _local.Learn(map, Self);
        TakeReports();
        Follow();
    }

    // A plan visits every group, so an idle cluster makes few. A change of the map or of the reachable nodes causes one at the next tick.
    private IReadOnlyList<Proto.Change> PlanIfDue()
    {
        if (_master is null || (Contacts.IsCalm && Now - _plannedAt < NodeContacts.CalmInterval)) return [];
        _plannedAt = Now;
        return _master.Plan(Map!, Contacts.Locate(Map!, _probes.Describe(withCondition: true)), Now);
    }

    private void Submit(IReadOnlyList<Proto.Change> plans)
    {
        if (_submitter.Submit(plans, Self) is { } refusal) Refuse(refusal);
    }

    private void Refuse(string reason)
    {
        _context.Host.Refuse(reason);
        Timers.CancelAll();
        Become(_ => true);
    }

    /// <summary>Acts on the latest map and answers.</summary>
    private void Follow()
    {
        _local.Save(_submitter.IsRegistered);
        _probes.UpdateLocations();
        _followed = Reassess();
        if (_local.IsCurrent && _submitter.IsRegistered && _local.OwnsId) _arrival.Update(Map!, Locations.Answers);
        var knowsAllHosts = _local.HasReadSinceStop
            && !Locations.Unreachable.Any(node => Contacts.IsUntried(Locations.Nodes[node].Address));
        _stop.Update(_followed.WhyReplaced is null ? Map : null, Locations.Answers, knowsAllHosts);
        _isChanging = Map?.UsedSets.Any(set => set.Regrouping is not null || Map.GroupsOf(set).Any(IsChanging)) == true;
        _plannedAt = null;
        UpdateRoutes();
        // A stopping node keeps what it has, in case the hosts that take its groups are stopped next.
        var mayErase = _local.Saved?.Version >= _local.ConfirmedVersion && !_stop.IsAnnounced;
        if (_successors.Fence is not null) Held.StopAll();
        else if (_followed.MayStart) Held.Follow(_local.Saved, mayErase, Self);
        Publish();
    }

    private void UpdateRoutes()
    {
        var screening = new RouteScreening(Map ?? ClusterMap.Empty, Locations, _context.Releases, _followed.WhyReplaced, _context.IsHost);
        _refusal = screening.Refusal ?? (Map is null ? null : _submitter.WhyNewSetWaits(Map));
        var isConfirmed = _local.ConfirmedVersion is not null;
        // If the saved map was lost, data that it does not explain may be left from an abandoned creation, which must get no call.
        var mayAdopt = isConfirmed || _context.Members.Count > 1;
        foreach (var group in _local.Groups)
        {
            var isUnmanaged = (mayAdopt || group.Name == ClusterMap.PlacementGroup) && Held.IsUnmanaged(group, Map);
            group.Update(new(Map?.Groups.GetValueOrDefault(group.Name), Locations.Nodes, Locations.Unreachable, isUnmanaged)
            {
                Excluded = screening.ExcludedFrom(group.Set.Name),
                Displaced = Locations.Displaced,
                RestoredReplicas = RestoredGroups.ReplicasOf(group.Set, group.Name, Map, _context.Origin),
            }, isConfirmed);
        }
    }

    private bool IsChanging(GroupRecord group) => group.Stage != GroupStage.Established || group.IsMoving || group.NextLeader != NodeId.None
        || group.Departures.Keys.Except(group.Recovery?.Absent ?? []).Any(Locations.Answers.ContainsKey);

    private void Publish()
    {
        _probes.Releases.Update(isUnsettled: _arrival.IsPending || _stop.IsAnnounced || _refusal is not null || !_submitter.IsRegistered);
        var state = new AgentState(Map, _probes.Members, _problem)
        {
            Locations = Locations,
            Peers = [.. _probes.Peers],
            Releases = _probes.Releases.Read,
            Foreign = [.. _probes.Foreign.Select(answer => answer.Node.Address)],
            WhyNewcomerWaits = _arrival.WhyPending,
            WhyReleaseStalls = _followed.WhyReplaced is null ? _refusal ?? _arrival.Omission : null,
            Stop = _stop.Verdict,
            IsCurrent = _local.IsCurrent,
            IsMaster = _local.IsMaster,
            Refusal = _successors.Fence ?? _refusal,
            IsFenced = _successors.Fence is not null,
            Alerts = [.. Alerts(), .. _master?.Alerts ?? []],
            Repairs = _master?.Repairs ?? [],
        };
        _probes.Rollout.Update(state, _probes.IsNewCluster, Contacts.Answers, Now);
        // The application's shards and singletons need their leases, so its deployment must not run ahead of the request.
        var awaitsRequest = Map is null && _local.Self.Sets.Contains(ClusterMap.LeaseGroup) && !_probes.Guard.RequestsBootstrap;
        _context.Publish(state with { RolloutExcuse = awaitsRequest ? null : _probes.Rollout.Excuse });
    }

    private string? ProblemWith(ClusterMap map)
    {
        if (_successors.Fence is not null) return null;
        return _local.IsCurrent ? _submitter.WhyRegistrationWaits() ?? _submitter.WhySetWaits(map) ?? _submitter.WhySetIsGone(map)
            : "the placement group does not answer, so no group is moved or repaired; its nodes are "
                + string.Join(", ", map.Groups[ClusterMap.PlacementGroup].Voters.Select(node => Locations.Nodes[node].Address));
    }

    private IEnumerable<string> Alerts()
    {
        if (_successors.Fence is not null) yield break;
        foreach (var alert in _probes.Alerts()) yield return alert;
        if (!_context.IsHost && Map?.Nodes.GetValueOrDefault(Id) is { IsDraining: false })
            yield return $"node {Id} is registered as a host, but lacks the Akka role \"{_context.Settings.Role}\", so it gets no new "
                + "groups; correct akkapaxos.placement.role or its roles, or drain it";
        if (Held.Kept.Count > 0)
            yield return $"node {Id} keeps its fenced replica of {string.Join(", ", Held.Kept)}, which may have writes that "
                + "the recovery lacks, and gets no new one; copy its data directory if you need those, and then run "
                + $"`akkapaxos placement discard {Id}`";
        if (Held.Replacing.Any())
            yield return $"node {Id} has not finished the recovery of {string.Join(", ", Held.Replacing)} yet; if this "
                + "lasts, see its log, and restart it if a command blocks the old replica";
    }
}
