using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// Checks the Multi-Paxos nodes of a <see cref="SteppingNetwork"/>, and decides which violations fail the caller's step.
/// </summary>
internal sealed class SteppingChecks(SteppingNetwork network)
{
    private readonly Dictionary<string, DiskId> _disks = []; // of the Multi-Paxos nodes
    private readonly List<Violation> _violations = [];
    private Configuration? _founding;
    private Violation? _unreported;
    private bool _hasCustomReplica;

    /// <summary>The observer; null until the first Multi-Paxos node has started.</summary>
    public ClusterObserver? Observer { get; private set; }

    /// <summary>Whether the caller has broken an assumption of Paxos, so that violations are expected.</summary>
    public bool IsProvoked { get; private set; }

    public IReadOnlyList<Violation> Violations => _violations;

    /// <summary>How <see cref="Explanations"/> show a value; null for the way of the violations.</summary>
    public Func<Value, string>? Show { get; set; }

    /// <summary>For each violated invariant, its text and the earlier step that it contradicts, or 0.</summary>
    public Dictionary<string, (string Text, int EarlierStep)> Explanations { get; } = [];

    /// <inheritdoc cref="SteppingNetwork.NotChecked"/>
    public OrderedDictionary<string, string> NotChecked => new(
        from invariant in EvidenceRules.Invariants.Union(Observer?.Checker?.Invariants.Keys ?? []).Except(network.Exempt)
        let why = Observer is null ? "saw no roles of MultiPaxosNode" : Observer.WhyNotChecked(invariant)
        where why is not null && !Explanations.ContainsKey(invariant)
        select KeyValuePair.Create(invariant, why));

    /// <summary>The observer of a node; null unless it is a Multi-Paxos node.</summary>
    public ClusterObserver? ObserverOf(string node) => _disks.ContainsKey(node) ? Observer : null;

    public void Add(string node, Configuration founding, DiskId disk, IReadOnlyDictionary<string, Type> customRoles)
    {
        _disks[node] = disk;
        _founding ??= founding;
        _hasCustomReplica |= customRoles.ContainsKey("replica");
        IsProvoked |= !_founding.Equals(founding) || customRoles.Values.Any(role => role.Assembly == GetType().Assembly); // mutants
        Observer ??= new ClusterObserver(() => network.Now, founding, name => _disks.GetValueOrDefault(name), false, network.Checker)
        {
            Roles = customRoles,
            Exempt = network.Exempt,
            RunsChangedRelease = _ => false,
            Report = Record,
        };
        _ = Observer.Checker; // a wrong class fails here, and not in the middle of an actor's turn
    }

    public void Sent(Frame frame)
    {
        if (ObserverOf(frame.From.Name) is { } observer)
        {
            // Scenarios of earlier releases count this as the vote of an acceptor that has its own journal events.
            if (frame is { Message: Learned learned, FromRole: "acceptor" })
                observer.Acceptors.CountUnlessJournaled(frame.From.Name, learned.PValue);
            observer.Sent(frame);
            return;
        }
        Injected(frame.Message);
        Observer?.NotifySent(frame.From.Name, frame.To, frame.Message);
    }

    public void DiskLost(string node)
    {
        IsProvoked = true;
        ObserverOf(node)?.DiskLost(node);
    }

    /// <summary>Notes a message from outside the cluster. A forged vote or decision breaks the assumptions of Paxos.</summary>
    public void Injected(object message)
    {
        IsProvoked |= message is Prepare or Promise or Accept or Accepted or Adopted or Learned or Decision or Decisions;
        if (message is Reconfigure { Force: true } forced) Observer?.Membership.OnForced(forced.Changes);
    }

    /// <exception cref="InvariantViolationException">The last step has caused a violation that the caller cannot have intended.</exception>
    public void ThrowIfViolated()
    {
        if (_unreported is not { } violation) return;
        _unreported = null;
        throw new InvariantViolationException(violation.Invariant, violation.What);
    }

    private void Record(Violation violation, Func<string> describe, int earlierStep)
    {
        if (_violations.Exists(known => known.Invariant == violation.Invariant)) return;
        _violations.Add(violation);
        // Scenario files record the text with command ids, and the playground shows the commands' words.
        var usual = Observer!.Show;
        Observer.Show = Show ?? usual;
        Explanations[violation.Invariant] = (describe(), earlierStep);
        Observer.Show = usual;
        if (network.ThrowsOnViolation && !IsProvoked && HoldsForEveryVariant(violation.Invariant)) _unreported ??= violation;
    }

    // A custom replica may execute a slot without a vote: in Mencius, the slot's owner can skip it.
    public bool HoldsForEveryVariant(string invariant) =>
        invariant is "R1" or "failure" || (invariant == "R2" && !_hasCustomReplica)
        || Observer!.Checker?.Invariants.ContainsKey(invariant) == true;
}
