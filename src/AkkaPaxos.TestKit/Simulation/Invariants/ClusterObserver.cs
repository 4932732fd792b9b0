using System.Globalization;
using System.Runtime.InteropServices;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// The judge of one log in scenarios, the playground, searches and simulations. It passes each step to the families of invariants
/// (docs/testing/simulation.md), and collects their verdicts: an invariant holds, is violated, or lacks its <see cref="Evidence"/>.
/// </summary>
internal sealed class ClusterObserver
{
    private readonly Func<TimeSpan> _now;
    private readonly Type? _checker;
    private readonly Dictionary<string, long> _checks = new(StringComparer.Ordinal);
    private readonly OrderedDictionary<(string Invariant, Evidence Proof), Func<string>> _suspected = [];

    public ClusterObserver(Func<TimeSpan> now, Configuration founding, Func<string, DiskId> disk, bool hasHandshakes, Type? checker)
    {
        _now = now;
        _checker = checker;
        DiskOf = disk;
        Log = new ChosenLog(founding, IsChosen);
        Steps = new StandardSteps(this);
        Acceptors = new AcceptorInvariants(this);
        Ballots = new BallotInvariants(this);
        Values = new ValueInvariants(this);
        Replicas = new ReplicaInvariants(this, founding.Window);
        Epochs = new EpochInvariants(this);
        Order = new OrderInvariant(this);
        Membership = new MembershipInvariants(this);
        Disks = new NodeDisks(this, founding, hasHandshakes);
        Log.Reconfigured += Membership.OnChosen;
        Seen = EvidenceRules.SuppliedBy(Roles);
    }

    public ChosenLog Log { get; }
    public StandardSteps Steps { get; }
    public AcceptorInvariants Acceptors { get; }
    public BallotInvariants Ballots { get; }
    public ValueInvariants Values { get; }
    public ReplicaInvariants Replicas { get; }
    public EpochInvariants Epochs { get; }
    public OrderInvariant Order { get; }

    public ResultInvariant Results => field ??= new ResultInvariant(this);
    public MembershipInvariants Membership { get; }
    public NodeDisks Disks { get; }

    /// <summary>Checks what the built-in store executes, and what its clients are told.</summary>
    public ExecutionObserver Executions => field ??= new ExecutionObserver(this, Checker?.Order ?? ExecutionOrder.Total);

    /// <summary>The latencies that the built-in clients see.</summary>
    public LatencyRecorder Latencies => field ??= new LatencyRecorder(_now);

    // ---- the run ----

    /// <summary>The custom roles by name.</summary>
    public IReadOnlyDictionary<string, Type> Roles
    {
        get;
        init
        {
            field = value;
            Seen = EvidenceRules.SuppliedBy(value);
        }
    } = new Dictionary<string, Type>();

    /// <summary>The variant's own checker; null if it has none.</summary>
    public ProtocolChecker? Checker => _checker is null ? null : field ??= ProtocolChecker.Create(_checker, this);

    /// <summary>For a further group its name, and the first group's observer, which collects all violations and counts.</summary>
    public (string Group, ClusterObserver First)? Beside { get; init; }

    /// <summary>The invariants that are not checked, by name.</summary>
    public IReadOnlySet<string> Exempt { get; init; } = new HashSet<string>();

    /// <summary>See <see cref="SimulationSettings.Skips"/>.</summary>
    public Func<object, SkippedSlots?>? Skips { get; init; }

    /// <summary>Whether acceptors must honor read leases as the standard one does.</summary>
    public bool ChecksLeases { get; init; }

    /// <summary>Whether a node runs a release that executes past operations differently.</summary>
    public required Func<string, bool> RunsChangedRelease { get; init; }

    /// <summary>Whether a node has had another's address, and so may get requests that were meant for a voter.</summary>
    public Func<string, bool>? HasReusedAddress { get; init; }

    /// <summary>A node's present disk.</summary>
    public Func<string, DiskId> DiskOf { get; }

    /// <summary>How violations show a value.</summary>
    public Func<Value, string> Show { get; set; } = static value => $"{value}";

    /// <summary>The caller's number for the present step, such as a scenario's line; 0 if it has none.</summary>
    public int Step { get; set; }

    public TimeSpan Now => _now();

    /// <summary>The latest configuration that is chosen.</summary>
    public Configuration Members => Log.History.Latest;

    public static NodeId IdOf(string node) => new(int.Parse(node.AsSpan(1), CultureInfo.InvariantCulture));

    public bool IsMember(string node) => Members.Find(IdOf(node)) is not null;

    /// <inheritdoc cref="EvidenceRules.IsStandard"/>
    public bool IsStandard(string role) => EvidenceRules.IsStandard(Roles, role);

    // ---- verdicts ----

    public List<Violation> Violations { get; } = [];

    /// <summary>Receives every violation instead of <see cref="Violations"/>, with its describer and its earlier step, or 0.</summary>
    public Action<Violation, Func<string>, int>? Report { get; init; }

    /// <summary>The number of times that each invariant was checked, which shows an idle run.</summary>
    public IReadOnlyDictionary<string, long> Checks => _checks;

    /// <summary>What the roles are known to make visible.</summary>
    public Evidence Seen
    {
        get;
        set
        {
            if (field == value) return;
            field = value;
            foreach (var suspect in _suspected.Keys.Where(suspect => Sees(suspect.Proof)).ToList())
                if (_suspected.Remove(suspect, out var what)) Check(suspect.Invariant, false, what);
        }
    }

    public bool Sees(Evidence evidence) => (Seen & evidence) == evidence;

    /// <summary>Why an invariant has not been checked so far; null if it has.</summary>
    public string? WhyNotChecked(string invariant)
    {
        if (Exempt.Contains(invariant)) return "exempt";
        var isOfChecker = Checker?.Invariants.ContainsKey(invariant) == true;
        if (!isOfChecker && EvidenceRules.Invariants.Contains(invariant)) return EvidenceRules.Missing(invariant, Seen);
        if (_checks.ContainsKey(invariant)) return null;
        return isOfChecker ? $"saw no call of Check in {_checker!.Name}" : "saw no check of that name";
    }

    public void Check(string invariant, bool holds, Func<string> what, int earlierStep = 0)
    {
        CountCheck(invariant);
        if (holds || Exempt.Contains(invariant)) return;
        if (Report is null) Violated(invariant, what());
        else Report(new Violation(Now, invariant, what()), what, earlierStep);
    }

    /// <summary>
    /// Checks a condition that means something only if the roles supply some evidence. If they have not done so yet, a failure counts
    /// once they do, because a role that shows one kind of step shows all of that kind.
    /// </summary>
    public void CheckGiven(Evidence evidence, string invariant, bool holds, Func<string> what)
    {
        if (Sees(evidence)) Check(invariant, holds, what);
        else if (!holds) _suspected.TryAdd((invariant, evidence), what);
    }

    public void Violated(string invariant, string what)
    {
        if (Beside is var (group, first)) first.Violated(invariant, $"group {group}: {what}");
        else if (Report is not null) Report(new Violation(Now, invariant, what), () => what, 0);
        // The first violation counts. One that makes all later events wrong need not be reported a thousand times.
        else if (Violations.Count < 10) Violations.Add(new Violation(Now, invariant, what));
    }

    public void CountCheck(string invariant)
    {
        if (!Exempt.Contains(invariant)) Count(invariant);
    }

    public void Count(string name) => CollectionsMarshal.GetValueRefOrAddDefault((Beside?.First ?? this)._checks, name, out _)++;

    // ---- events ----

    /// <summary>A journal event or snapshot has become durable.</summary>
    public void Synced(string node, object payload)
    {
        Notify((node, payload), static (to, e) => to.OnStored(e.node, e.payload));
        Steps.OnStored(node, payload);
    }

    /// <summary>A message was put into a mailbox.</summary>
    /// <param name="node">The receiver's node.</param>
    /// <param name="receiver">The receiving actor.</param>
    /// <param name="envelope">The message and its sender.</param>
    /// <param name="isFromActor">Whether an actor of the same node sent it, and not the network or a timer.</param>
    public void Told(SimulatedNode node, ActorPath receiver, Envelope envelope, bool isFromActor)
    {
        var message = envelope.Message;
        if (isFromActor) NotifySent(node.Name, node.Name, message);
        if (envelope.Sender is not SimulatedLink
            && message is Accepted or Promise or Accept or Prepare or Executed or Propose or Decision or Recalled)
            CheckMessage(node, message, envelope.Sender?.Path, receiver);
    }

    /// <summary>A message was sent over the network.</summary>
    public void Sent(Frame frame)
    {
        NotifySent(frame.From.Name, frame.To, frame.Message);
        if (ChecksLeases && frame.Message is Confirmed { Lease.Ticks: > 0 } grant) Acceptors.OnLeaseGranted(frame.From, grant, frame.To);
        CheckMessage(frame.From, frame.Message, frame.Sender, frame.Target);
    }

    /// <summary>All that a node had on disk is gone.</summary>
    public void DiskLost(string node)
    {
        Notify(node, static (to, name) => to.OnDiskLost(name));
        Disks.Forget(node);
        Acceptors.Forget(node);
        Replicas.ForgetDigests(node);
        Steps.Forget(node);
    }

    private void CheckMessage(SimulatedNode from, object message, ActorPath? sender, ActorPath receiver)
    {
        var skipped = Skips?.Invoke(message) ?? Ask(message, static (own, m) => own.SkippedBy(m));
        if (skipped is { } slots) Values.OnSkipped(from.Name, slots);
        Steps.OnSent(from, message, sender, receiver);
    }

    // ---- the variant's checker ----

    public void NotifySent(string from, string to, object message) =>
        Notify((from, to, message), static (own, e) => own.OnSent(e.from, e.to, e.message));

    public void NotifyConverged() => Notify(0, static (own, _) => own.OnConverged());

    private void Notify<T>(T argument, Action<ProtocolChecker, T> call) => Ask<(T Argument, Action<ProtocolChecker, T> Call), object>(
        (argument, call), static (own, e) =>
        {
            e.Call(own, e.Argument);
            return null;
        });

    // The checker runs inside a role or a journal, where its exception would look like a crash or a failed write.
    private TResult? Ask<T, TResult>(T argument, Func<ProtocolChecker, T, TResult?> call)
    {
        if (Checker is not { } own) return default;
        try
        {
            return call(own, argument);
        }
        catch (Exception e)
        {
            Violated((e as InvariantViolationException)?.Invariant ?? "failure", $"the checker {_checker!.Name} threw: {e}");
            return default;
        }
    }

    private bool IsChosen(PValue pvalue, IReadOnlySet<NodeId> acceptors, Configuration governing) =>
        Ask((pvalue, acceptors, governing), static bool? (own, e) => own.IsChosen(e.pvalue, e.acceptors, e.governing))
        ?? governing.Phase2.IsMetBy(acceptors);

    public bool IsAdopted(Ballot ballot, IReadOnlySet<NodeId> acceptors, Configuration governing) =>
        Ask((ballot, acceptors, governing), static bool? (own, e) => own.IsAdopted(e.ballot, e.acceptors, e.governing))
        ?? governing.Phase1.IsMetBy(acceptors);
}
