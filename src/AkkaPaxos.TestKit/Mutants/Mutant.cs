using AkkaPaxos.Journal;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Simulation;

[assembly: FaultyRoles]

namespace AkkaPaxos.TestKit.Mutants;

/// <summary>
/// A mutant shows whether a simulation notices a broken rule: it is a variant of the product's roles, or of the journal's log, that breaks
/// one rule of the protocol. <see cref="SimulationSettings.Roles"/> runs one in a simulation. A node refuses to start with one.
/// </summary>
/// <param name="Name">Its name in tables, for example <c>decides-on-minority</c>.</param>
/// <param name="Rule">
/// The rule that it breaks, as <see cref="Violation.Invariant"/> names it; docs/testing/simulation.md lists them.
/// </param>
/// <param name="Flaw">Its flaw, in one sentence.</param>
/// <param name="Roles">Its roles by name, in place of the product's; see <see cref="SimulationSettings.Roles"/>.</param>
public sealed record Mutant(string Name, string Rule, string Flaw, IReadOnlyDictionary<string, Type> Roles)
{
    /// <summary>Makes a faulty folder for the journal's log out of a good one; null where the roles are faulty.</summary>
    internal Func<ILogFolder, ILogFolder>? LogFlaw { get; init; }

    /// <inheritdoc cref="SimulationSettings.LifecycleFlaw"/>
    internal LifecycleFlaw? LifecycleFlaw { get; init; }

    /// <inheritdoc cref="SimulationSettings.SyncsLaterState"/>
    internal bool SyncsLaterState { get; init; }

    /// <inheritdoc cref="SimulationSettings.OrdersWithinLanes"/>
    internal bool OrdersWithinLanes { get; init; }

    /// <inheritdoc cref="SimulationSettings.TrustsDatabase"/>
    internal bool TrustsDatabase { get; init; }

    /// <summary>Whether the journal's log is faulty. Such a mutant runs with <see cref="JournalModel.Log"/> only.</summary>
    public bool IsOfLog => LogFlaw is not null;

    /// <summary>
    /// All mutants, in the order of the protocol: acceptor, scout, commander, confirmer, leader, replica, snapshotter, fetcher. Then come
    /// those about changes of the members, and those of the journal's log.
    /// </summary>
    public static IReadOnlyList<Mutant> All { get; } =
    [
        Acceptor<PromisesBeforePersist>("promises-before-persist", "S1", "sends Promise before the promise is persisted"),
        Acceptor<AcceptsBeforePersist>("accepts-before-persist", "S1", "sends Accepted before the pvalue is persisted"),
        Acceptor<AcceptsLowerBallot>("accepts-lower-ballot", "A2", "accepts under a ballot below its promise"),
        Acceptor<ForgetsPromise>("forgets-promise", "A1", "does not recover its promises after a restart"),
        Acceptor<ForgetsAccepted>("forgets-accepted", "A3", "does not recover its accepted pvalues after a restart"),
        Acceptor<KeepsFirstAccepted>("keeps-first-accepted", "A3",
            "recovers a slot's first pvalue instead of its last after a restart"),
        Acceptor<PromisesWithoutAccepted>("promises-without-accepted", "A3", "promises without reporting its accepted pvalues"),
        Acceptor<TruncatesTooFar>("truncates-too-far", "A3", "truncates a few slots beyond a majority's snapshots"),
        Acceptor<ForgetsTruncation>("forgets-truncation", "A3", "does not recover its truncation point after a restart"),
        Acceptor<RecallsAnyBallot>("recalls-any-ballot", "R1", "gives its replica a decided slot's pvalue regardless of its ballot"),
        Acceptor<ConfirmsAnyBallot>("confirms-any-ballot", "linearizability",
            "confirms a leader's ballot though it has promised a higher one"),
        Acceptor<BreaksItsLease>("breaks-its-lease", "linearizability", "promises another leader's ballot while it is bound by a lease"),
        Acceptor<ForgetsItsLease>("forgets-its-lease", "linearizability", "forgets after a restart that it may be bound by a lease"),
        Acceptor<ReadsAnotherGroup>("reads-another-group", "S1", "recovers the records of another group's acceptor as its own"),
        Acceptor<ForgetsDigests>("forgets-digests", "U1", "does not recover its replica's execution digests after a restart"),
        Acceptor<SkipsFetchedDecisions>("skips-fetched-decisions", "D1", "does not journal the decisions that only its replica received"),
        Acceptor<IgnoresLogLimit>("ignores-log-limit", "B1", "accepts commands although its log is full"),
        new("trusts-database", "S3", "a node recovers from a database that has failed over to a lagging standby",
            new Dictionary<string, Type>()) { TrustsDatabase = true },
        Scout<AdoptsLowestBallot>("adopts-lowest-ballot", "C2", "the scout picks the pvalue with the lowest ballot, not the highest"),
        Scout<AdoptsOnMinority>("adopts-on-minority", "C2", "the scout treats n/2 of n promises as a majority"),
        Scout<AdoptsFirstPage>("adopts-first-page", "C2", "the scout treats the first page of a promise as complete"),
        Scout<CountsRepeatedPromises>("counts-repeated-promises", "C2", "the scout counts promises instead of distinct acceptors"),
        Scout<CountsRefusalsAsPromises>("counts-refusals-as-promises", "C2", "the scout counts a rejection as a promise"),
        Commander<DecidesOnMinority>("decides-on-minority", "R2", "the commander treats n/2 of n acceptors as a majority"),
        Commander<CountsRepeatedAccepted>("counts-repeated-accepted", "R2", "the commander counts Accepted messages, not their senders"),
        Commander<CountsRefusalsAsAccepted>("counts-refusals-as-accepted", "R2",
            "the commander counts a rejection as an acceptance"),
        Commander<AsksAcceptorsOnce>("asks-acceptors-once", "liveness", "the commander does not retry unanswered requests"),
        Confirmer<ConfirmsUnasked>("confirms-unasked", "linearizability",
            "the leader serves reads without confirming its leadership"),
        Confirmer<ConfirmsOnMinority>("confirms-on-minority", "linearizability", "the confirmer treats n/2 of n acceptors as a quorum"),
        Leader<TrustsItsClock>("trusts-its-clock", "linearizability", "ignores clock drift in its lease"),
        Leader<OutlivesItsLease>("outlives-its-lease", "E3", "remains master after the acceptors' leases expire"),
        Leader<IgnoresFoundPValues>("ignores-found-pvalues", "C2", "proposes the replicas' values and ignores what its scout found"),
        Leader<PrefersOwnProposals>("prefers-own-proposals", "C2", "prefers a replica's proposal to the pvalue that its scout found"),
        Leader<FillsFoundSlots>("fills-found-slots", "C2", "proposes no-ops even for slots where its scout found a pvalue"),
        Leader<StampsFoundPValues>("stamps-found-pvalues", "C2", "stamps the pvalues that its scout found as if they were new"),
        Leader<IgnoresTruncation>("ignores-truncation", "C2", "proposes for slots whose pvalues acceptors have truncated"),
        Leader<ScoutsFromLaterSlot>("scouts-from-later-slot", "C2", "requests pvalues from a later slot than its first proposal"),
        Leader<ReusesRound>("reuses-round", "S2", "does not recover its round after a restart"),
        Leader<SkipsPhaseOne>("skips-phase-one", "C2", "after a preemption, starts commanders in a higher round without a scout"),
        Leader<CommandsEveryProposal>("commands-every-proposal", "C1", "starts a commander for a slot's second proposal too"),
        Leader<LeadsWhileStalled>("leads-while-stalled", "L1", "keeps leading while its disk hangs or its replica is blocked"),
        Leader<LeadsWhileBehind>("leads-while-behind", "L1", "leads although its replica is far behind"),
        Leader<HandsOverWithoutCallers>("hands-over-without-callers", "L2", "hands over at a long query although no caller waits"),
        Leader<TakesOverFromEquals>("takes-over-from-equals", "L2", "takes over from a stalled leader although it is as slow"),
        Leader<AcceptsEveryOffer>("accepts-every-offer", "L2", "takes over from a working leader although its own disk is slow"),
        Replica<ExecutesWithoutSession>("executes-without-session", "R5", "executes a command each time it is decided"),
        Replica<ExecutesUnknownSessions>("executes-unknown-sessions", "R5", "executes commands of unknown sessions"),
        Replica<DeniesExecution>("denies-execution", "R5",
            "reports every command of an unknown session as not executed"),
        Replica<ForgetsAnswers>("forgets-answers", "R5", "discards a client's responses up to its latest command"),
        new("overtakes-large-commands", "R6", "a session lets a small command overtake a large one for the same entity",
            new Dictionary<string, Type>()) { OrdersWithinLanes = true },
        Replica<IgnoresPredecessors>("ignores-predecessors", "R6", "executes a command although its predecessor has lost its slot"),
        Replica<IgnoresResultLimit>("ignores-result-limit", "B1", "keeps any amount of unacknowledged results"),
        Replica<IgnoresEpochs>("ignores-epochs", "E2", "executes a fenced command after its epoch has ended"),
        Replica<SnapshotsLaterState>("snapshots-later-state", "failure",
            "encodes the current state in a snapshot, not the state at its slot"),
        Replica<ExecutesAsTheyArrive>("executes-as-they-arrive", "R3", "executes decisions in the order in which they arrive"),
        Replica<SkipsGaps>("skips-gaps", "R3", "skips a slot whose decision it missed"),
        Replica<DecidesWhatItLearned>("decides-what-it-learned", "R2", "treats a value that its own acceptor accepted as decided"),
        Replica<ReadsLocally>("reads-locally", "linearizability", "answers queries from its local state, however stale"),
        Replica<ReadsTooEarly>("reads-too-early", "linearizability", "requests the read index from the leader but does not wait for it"),
        Replica<RunsBacklogAtOnce>("runs-backlog-at-once", "B2", "runs its whole backlog of queries before the next decision"),
        Replica<ProposesBeyondWindow>("proposes-beyond-window", "R4", "proposes for slots beyond the window"),
        Replica<ExecutesUnlikeOthers>("executes-unlike-others", "R3", "has a state machine whose outcome depends on the node"),
        Replica<SkipsReplayCheck>("skips-replay-check", "U1", "does not compare what it replays with the digests in its journal"),
        Replica<SwallowsStorageErrors>("swallows-storage-errors", "U2", "treats a storage error in a read as a bug in the query"),
        Replica<BlamesTheDisk>("blames-the-disk", "U2", "treats user code's IOException or InvalidDataException as a disk fault"),
        Snapshotter<SnapshotsWithoutSessions>("snapshots-without-sessions", "R3", "leaves the sessions out of its snapshots"),
        Snapshotter<SnapshotsOneSlotLate>("snapshots-one-slot-late", "R3", "labels its snapshot one slot later than its contents"),
        Snapshotter<CountsWhatItWrites>("counts-what-it-writes", "A3",
            "reports a snapshot as saved before its chunks are on disk"),
        Snapshotter<TruncatesAtExecuted>("truncates-at-executed", "A3", "truncates slots that others have executed but not snapshotted"),
        Snapshotter<SavesByReplicasLog>("saves-by-replicas-log", "liveness",
            "takes no snapshot for a full log whose slots only the acceptor holds"),
        Fetcher<NeverCatchesUp>("never-catches-up", "liveness", "ignores the decisions that it fetched"),
        Commander<CommandsFounders>("commands-founders", "M1", "the commander contacts the initial members, not the current voters"),
        Scout<ScoutsFounders>("scouts-founders", "M1", "the scout contacts the initial members, not the current voters"),
        Scout<ScoutsFirstConfiguration>("scouts-first-configuration", "M1", "the scout contacts only the voters of its first slot"),
        Commander<CommandsLatest>("commands-latest", "M1", "the commander contacts the latest voters, regardless of the slot"),
        Scout<ScoutsLatest>("scouts-latest", "M1", "the scout contacts only the latest voters"),
        Commander<CommandsOneSlotLate>("commands-one-slot-late", "M1", "the commander contacts the voters of the previous slot"),
        Commander<CommandsLearners>("commands-learners", "M1", "the commander also contacts learners"),
        Scout<ScoutsLearners>("scouts-learners", "M1", "the scout also contacts learners"),
        Leader<LeadsWhoeverVotes>("leads-whoever-votes", "M1",
            "keeps its ballot after the voters change, without their promises"),
        Leader<CommandsBeyondWindow>("commands-beyond-window", "M1", "starts commanders for slots whose configuration it cannot know yet"),
        Confirmer<ConfirmsByFounders>("confirms-by-founders", "linearizability",
            "the confirmer contacts the initial members, not the current voters"),
        Snapshotter<TruncatesByFounders>("truncates-by-founders", "A3",
            "truncates by the snapshots of the initial members, not the current voters"),
        Snapshotter<TruncatesByLatest>("truncates-by-latest", "A3",
            "truncates by the snapshots of the latest voters, though earlier slots have other voters"),
        Snapshotter<SnapshotsWithoutMembers>("snapshots-without-members", "failure", "omits the membership history from its snapshots"),
        Commander<CountsAnyDisk>("counts-any-disk", "R2", "the commander counts replies from a disk that is not recorded in the log"),
        Scout<CountsPromisesOfAnyDisk>("counts-promises-of-any-disk", "M1",
            "the scout counts a promise from a disk that is not recorded in the log"),
        Replica<GovernsAtOnce>("governs-at-once", "M1", "applies a new configuration from the next slot"),
        Replica<ChangesOutOfTurn>("changes-out-of-turn", "M1", "applies a configuration that is based on an outdated one"),
        Replica<ReadmitsAsVoter>("readmits-as-voter", "M1", "lets a node vote as soon as its new disk is admitted"),
        Replica<AddsAsVoter>("adds-as-voter", "M1", "lets every learner vote as soon as it is added"),
        Replica<ForgetsDisks>("forgets-disks", "M2", "forgets the members' disks at a membership change, and counts any disk"),
        Replica<LeavesWindowOpen>("leaves-window-open", "liveness", "does not fill the window after a change with no-ops"),
        Replica<ChangesVotesTooEarly>("changes-votes-too-early", "M3", "changes voters before a majority has persisted earlier decisions"),
        Replica<IgnoresConfigurations>("ignores-configurations", "M1", "keeps using the initial configuration"),
        Lifecycle("trusts-its-disk", "M2", "uses its disk although its peers know that it is outdated", LifecycleMutants.TrustsItsDisk),
        Lifecycle("stays-on-old-disk", "liveness", "never replaces a disk that it must not use", LifecycleMutants.StaysOnOldDisk),
        Lifecycle("rebuilds-in-place", "liveness", "rebuilds its state on the damaged files", LifecycleMutants.RebuildsInPlace),
        Lifecycle("blames-disk-for-bug", "U2", "gives up its disk if user code throws", LifecycleMutants.BlamesDiskForBug),
        new("checkpoints-later-state", "failure",
            "a state machine's files hold the state at sync time, not at the checkpoint", new Dictionary<string, Type>())
        {
            SyncsLaterState = true
        },
        Log("log-syncs-later", "acknowledges a commit, and syncs it only before the next operation", f => new SyncsLater(f)),
        Log("log-never-syncs", "acknowledges a commit without a sync", f => new NeverSyncs(f)),
        Log("log-never-syncs-names", "starts a segment without syncing its directory", f => new NeverSyncsNames(f)),
        Log("log-begins-unsynced", "names a segment before its header is on disk", f => new BeginsUnsynced(f)),
        Log("log-trusts-second-sync", "retries a failed sync and trusts the result", f => new TrustsSecondSync(f)),
    ];

    /// <summary>
    /// Whether a violation shows that the checks have noticed the flaw. A role that throws does not show that, unless <see cref="Rule"/>
    /// says that it should.
    /// </summary>
    public bool IsCaughtBy(Violation? violation) =>
        violation is not null && (violation.Invariant == Rule || violation.Invariant is not ("failure" or "unhandled"));

    /// <summary>The mutant with this name.</summary>
    /// <exception cref="KeyNotFoundException">There is no such mutant.</exception>
    public static Mutant Named(string name) =>
        All.FirstOrDefault(m => m.Name == name) ?? throw new KeyNotFoundException($"unknown mutant {name}");

    /// <inheritdoc/>
    public override string ToString() => Name;

    private static Mutant Acceptor<T>(string name, string rule, string flaw) where T : Acceptor =>
        Of("acceptor", typeof(T), name, rule, flaw);

    private static Mutant Leader<T>(string name, string rule, string flaw) where T : Leader => Of("leader", typeof(T), name, rule, flaw);

    private static Mutant Replica<T>(string name, string rule, string flaw) where T : Replica => Of("replica", typeof(T), name, rule, flaw);

    private static Mutant Snapshotter<T>(string name, string rule, string flaw) where T : Snapshotter =>
        Of("snapshotter", typeof(T), name, rule, flaw);

    private static Mutant Fetcher<T>(string name, string rule, string flaw) where T : Fetcher => Of("fetcher", typeof(T), name, rule, flaw);

    private static Mutant Scout<T>(string name, string rule, string flaw) where T : Scout => Leader<LeaderWithScout<T>>(name, rule, flaw);

    private static Mutant Commander<T>(string name, string rule, string flaw) where T : Commander =>
        Leader<LeaderWithCommander<T>>(name, rule, flaw);

    private static Mutant Confirmer<T>(string name, string rule, string flaw) where T : Confirmer =>
        Leader<LeaderWithConfirmer<T>>(name, rule, flaw);

    private static Mutant Lifecycle(string name, string rule, string flaw, LifecycleFlaw change) =>
        new(name, rule, $"a node {flaw}", new Dictionary<string, Type>()) { LifecycleFlaw = change };

    private static Mutant Log(string name, string flaw, Func<ILogFolder, ILogFolder> folder) =>
        new(name, "S1", $"the log journal {flaw}", new Dictionary<string, Type>()) { LogFlaw = folder };

    private static Mutant Of(string role, Type type, string name, string rule, string flaw) =>
        new(name, rule, flaw, new Dictionary<string, Type> { [role] = type });
}
