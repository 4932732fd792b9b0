using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;
using Change = AkkaPaxos.Placement.Proto.Regroup;
using Reply = AkkaPaxos.Typed.Proto.Reply;

namespace AkkaPaxos.TestKit.Tests.Regrouping;

/// <summary>
/// One seed: an operator keeps regrouping two types of <see cref="Teller"/> and canceling that, while they call each other and all faults
/// of a placed cluster happen. Afterwards every regrouping must end, and the books must balance.
/// </summary>
internal sealed class RegroupingRun : IDisposable
{
    private const int Tellers = 6, MaxGroups = 4, MaxPairs = 150;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan PairInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan FaultTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan TimeToSettle = TimeSpan.FromSeconds(180);

    private readonly Random _random;
    private readonly Dictionary<string, MachineFactory> _classes;
    private readonly Dictionary<PlacedNode, RegroupingNode> _nodes = [];
    private readonly List<Request> _requests = [];
    private readonly Dictionary<Payment, (Guid Id, long Sequence)> _payments = [];
    private readonly HashSet<Payment> _completed = [];
    private readonly HashSet<ulong> _switched = [], _canceled = [], _reopened = [];
    private int _pairs;

    public RegroupingRun(int seed)
    {
        _random = PlacedCluster.RandomFor(seed, "regrouping");
        // All clocks skip ahead at once, which a node would take for a fault of its own clock.
        var shape = new ClusterShape(5, _random.Next(MaxGroups) + 1, PlacementCase.Protocol + "\nleader.max-clock-skew = off")
        {
            Routers = 1,
            OtherSets = [new("west", _random.Next(2) + 1, 3, "store")],
        };
        _classes = new() { [shape.Entities.Name] = new(() => new East()), ["west"] = new(() => new West()) };
        // Once a clock has jumped ahead, regroupings are canceled. So only some seeds have that fault.
        string[] without =
        [
            "destroyed-group", "changed-contract", .. seed % 8 == 0 ? (string[])[] : ["clock-jump"],
        ];
        var versions = new MemberVersions { HasWaited = true };
        foreach (var id in shape.Ids) versions.Set(id, int.MaxValue, ReleaseStage.Running);
        var faults = new PlacementCase(seed) { Without = without }.DrawFaults(_random);
        // A slow disk keeps a command in flight while its successor is submitted.
        if (seed % 2 == 1) faults = faults with { SlowDisks = TimeSpan.FromSeconds(1) };
        // Naming a state machine disables the faults of the simulator's own one.
        Cluster = new(seed, shape, faults with { HasFiles = false, StateMachine = () => new East(), Versions = versions })
        {
            NewEntities = (_, group) => NewMachine(group[..group.LastIndexOf('-')]),
        };
    }

    private sealed record Request(string Set, string Entity, Work Work)
    {
        public PlacedNode? Caller { get; set; }

        public bool IsAcknowledged { get; set; }
    }

    public PlacedCluster Cluster { get; }

    /// <inheritdoc cref="RegroupingNode.LostTable"/>
    public char? LostTable { get; init; }

    /// <inheritdoc cref="ObservedMachine.HidesRetries"/>
    public bool HidesRetries { get; init; }

    /// <summary>The number of pairs of pipelined commands that were both acknowledged.</summary>
    public int OrderedPairs { get; private set; }

    /// <summary>The number of regroupings that have switched, and that were canceled.</summary>
    public (int Switched, int Canceled) Outcomes => (_switched.Count, _canceled.Count);

    private PlacementObserver Observer => Cluster.Observer;

    private IEnumerable<GroupSet> Sets => _classes.Keys.Select(name => Observer.Map.Sets[name]);

    /// <exception cref="SimulationFailedException">A check failed.</exception>
    public void Execute()
    {
        foreach (var machine in Cluster.Machines) Cluster.Start(machine);
        Cluster.RunFor(BootstrapGuard.ListenTime);
        Await("convergence", () => Observer.Map.Rules < ClusterMap.RegroupingRules ? "the placement is not upgraded"
            : Convergence.Missing(Cluster));
        Serve();
        SubmitPairs();
        var faults = new PlacementFaults(Cluster);
        faults.Begin(_random);
        for (var end = Cluster.Now + FaultTime; Cluster.Now < end && Observer.Violation is null;)
        {
            AddRequest();
            if (_random.Next(4) == 0) Read(AnySet(), AnyTeller(), _ => { });
            if (_random.Next(8) == 0) Operate(Observer.Map.Sets[AnySet()]);
            if (_random.Next(40) == 0) RetryParked();
            Cluster.RunFor(1.5 * Interval * _random.NextDouble());
        }

        faults.End();
        foreach (var machine in Cluster.Machines) machine.Node.ClockOffset = TimeSpan.Zero;
        Await("regrouping", () => Sets.FirstOrDefault(set => set.Regrouping is not null) is { } set ? $"{set} is not finished" : null);
        // The first requests are repeated, so their idempotency keys must have moved.
        foreach (var request in _requests.Take(Tellers)) request.IsAcknowledged = false;
        Await("P2", () => _requests.Find(request => !request.IsAcknowledged) is { } open ? $"{open.Work.Id} has no answer" : null);
        Cluster.SkippedTime += TimeSpan.FromHours(1); // a clock that had jumped has delayed the timers
        AwaitBalancedBooks();
        Await("convergence", () => Convergence.Missing(Cluster));
    }

    public void Dispose() => Cluster.Dispose();

    // A group that has lost too many disks must stay safe, but need not serve.
    private void Await(string invariant, Func<string?> missing)
    {
        Cluster.Await(invariant, () => Observer.Destroyed.Count == 0 ? missing() : null, TimeToSettle);
        if (Observer.Violation is { } violation) throw new SimulationFailedException(Cluster.Seed, $"{violation}");
    }

    private IStateMachine NewMachine(string set) =>
        HidesRetries ? new ObservedMachine(_classes[set].Create(), _ => { }) { HidesRetries = true } : _classes[set].Create();

    private string AnySet() => _classes.Keys.ElementAt(_random.Next(_classes.Count));

    private string AnyTeller() => $"t{_random.Next(Tellers)}";

    private RegroupingNode? AnyNode() =>
        Cluster.Running.Where(node => node.Map is not null).ToList() is [_, ..] nodes ? HostOf(nodes[_random.Next(nodes.Count)]) : null;

    private RegroupingNode HostOf(PlacedNode node)
    {
        if (_nodes.TryGetValue(node, out var known)) return known;
        var effects = new NodeEffects((ulong)_nodes.Count, _classes.Values.Select(each => each.Contract),
            (effect, context, _) => PayAsync(node, (Payment)effect, context));
        return _nodes[node] = new(node, _classes, effects) { LostTable = LostTable };
    }

    private void Serve()
    {
        foreach (var node in Cluster.Running) HostOf(node).StartServices(Fail);
        foreach (var request in _requests.Where(request => !request.IsAcknowledged && request.Caller?.IsAlive != true)) Submit(request);
        foreach (var regrouping in Sets.Select(set => set.Regrouping))
            if (regrouping is { Stage: not RegroupingStage.Copying })
                (regrouping.Stage == RegroupingStage.Switched ? _switched : _canceled).Add(regrouping.Id);
        Cluster.Faults.After(Interval, Serve);
    }

    private void Fail(Exception e) => Observer.Violated("failure", $"{e}");

    private void Start(Func<RegroupingNode, Task> work)
    {
        if (AnyNode() is { } node) _ = RunAsync();

        async Task RunAsync()
        {
            try
            {
                await work(node).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                if (e is not PaxosException) Fail(e);
            }
        }
    }

    // ---- the operator ----

    private void Operate(GroupSet set)
    {
        if (set.Regrouping is not null && _random.Next(6) > 0) return;
        var change = set.Regrouping is { } running ? new Change { Id = running.Id, Cancel = "of the test" }
            : new Change { Id = (ulong)_random.NextInt64(1, long.MaxValue), Begin = _random.Next(MaxGroups) + 1 };
        change.Set = set.Name;
        Cluster.Note($"the operator asks for {change}");
        var changes = new Placement.Proto.Changes { Cluster = Observer.Map.Cluster };
        changes.Changes_.Add(new Placement.Proto.Change { Regroup = change });
        Start(node => node.CallAsync(ClusterMap.PlacementGroup, changes.ToByteArray(), CallKind.Command));
    }

    private void RetryParked() => Start(node => Task.WhenAll(_classes.Keys.SelectMany(node.GroupsOf).ToList().Select(async group =>
    {
        var outbox = node.OutboxOf(group);
        var view = await outbox.QueryAsync(new() { Kind = OutboxQuery.Types.Kind.Parked, Limit = 100 }, isLocal: false)
            .ConfigureAwait(false);
        await Task.WhenAll(view.Parked.Select(item => outbox.RetryAsync(item.Id, item.Command is not null))).ConfigureAwait(false);
    })));

    // ---- clients ----

    private void AddRequest()
    {
        var kind = (WorkKind)_random.Next(Enum.GetValues<WorkKind>().Length);
        var note = new string('x', kind != WorkKind.Note ? 0 : _random.Next(20) == 0 ? 20_000 : 300); // a long one moves in pieces
        _requests.Add(new(AnySet(), AnyTeller(), new(_requests.Count, kind, _random.Next(2) == 0, AnyTeller(), note)));
        Submit(_requests[^1]);
    }

    // It is repeated with the same key through any node, until it has an answer.
    private void Submit(Request request) => Start(async node =>
    {
        var codec = _classes[request.Set].Codec;
        var options = new CommandOptions { IdempotencyKey = $"{request.Work.Id}", IdempotencyKeyLifetime = TimeSpan.FromDays(1) };
        request.Caller = node.Node;
        try
        {
            var reply = await CallAsync(node, request.Set, request.Entity, codec.Command(request.Work, options), CallKind.Command)
                .ConfigureAwait(false);
            request.IsAcknowledged = true;
            Observer.Check("answer", reply.Status == Status.Ok && codec.Result<int>(reply) == request.Work.Id,
                () => $"request {request.Work.Id} got the answer {reply}");
        }
        finally
        {
            request.Caller = null;
        }
    });

    // Groups stop refusing commands at the end of a regrouping, perhaps between two that are in flight.
    private void SubmitPairs()
    {
        foreach (var set in Sets.Where(set => set.Regrouping is { Stage: not RegroupingStage.Copying }))
            if (_pairs < MaxPairs && !IsOpen(set)) SubmitPair(set.Name, $"pair{_pairs++}");
        Cluster.Faults.After(PairInterval, SubmitPairs);
    }

    private bool IsOpen(GroupSet set) => _reopened.Contains(set.Regrouping!.Id);

    private void SubmitPair(string set, string entity) => Start(async node =>
    {
        var codec = _classes[set].Codec;
        var regrouping = Observer.Map.Sets[set].Regrouping!.Id;
        var first = TakeNumberAsync();
        await node.Waiter.Delay(2 * PairInterval * _random.NextDouble(), CancellationToken.None).ConfigureAwait(false);
        var second = await TakeNumberAsync().ConfigureAwait(false);
        if (await first.ConfigureAwait(false) is not { } number || second is null) return;
        _reopened.Add(regrouping);
        OrderedPairs++;
        Observer.Check("R6", number < second, () => $"{entity} of {set} executed its second command before its first");

        async Task<int?> TakeNumberAsync()
        {
            var call = codec.Command(new TakeNumber(), options: null);
            (call.Entity, call.TraceParent) = (entity, "");
            return await node.SubmitInOrderAsync(set, call).ConfigureAwait(false) is { Status: Status.Ok } reply
                ? codec.Result<int>(reply) : null;
        }
    });

    private void Read(string set, string entity, Action<Books> answered) => Start(async node =>
    {
        var known = _requests.FindAll(request => request.IsAcknowledged && (request.Set, request.Entity) == (set, entity));
        var codec = _classes[set].Codec;
        var reply = await CallAsync(node, set, entity, codec.Query(new GetBooks()), CallKind.Read).ConfigureAwait(false);
        var books = codec.Result<Books>(reply);
        Observer.Check("books", books.Problem is null, () => $"in {entity} of {set}, {books.Problem}");
        Observer.Check("linearizability", known.TrueForAll(request => books.Requests.Contains(request.Work.Id)),
            () => $"a read of {entity} of {set} lacks an acknowledged write");
        answered(books);
    });

    private static async Task<Reply> CallAsync(RegroupingNode node, string set, string entity, Call call, CallKind kind)
    {
        var groups = node.GroupsOf(set);
        // The test's own trace id would change context.Random from run to run.
        (call.Entity, call.Groups, call.TraceParent) = (entity, groups.Count, "");
        var reply = await node.CallAsync(groups[PaxosEntities.GroupIndexOf(entity, groups.Count)], call, kind).ConfigureAwait(false);
        return reply.IsRegrouping ? throw new RegroupingException(set) : reply;
    }

    // Two equal rounds of reads show a state in which nothing was in flight.
    private void AwaitBalancedBooks()
    {
        var (round, previous, startedAt) = (new Dictionary<(string, string), Books>(), "", Cluster.Now - TimeToSettle);
        var missing = "the books have not been read";
        Await("X1", () =>
        {
            if (round.Count == _classes.Count * Tellers)
            {
                var open = string.Join(' ', round.OrderBy(books => books.Key).Select(books => books.Value.Open));
                var isBalanced = round.Values.Sum(books => books.Open) == 0
                    && round.Values.Sum(books => books.Payments) == _completed.Count;
                if (isBalanced && open == previous) return null;
                (previous, missing) = (open, $"work is lost or was repeated; the open work of the tellers is {open}");
            }
            else if (Cluster.Now - startedAt < TimeSpan.FromSeconds(4)) return missing;

            Cluster.SkippedTime += TimeSpan.FromSeconds(10); // shortens the backoff of effects
            RetryParked();
            var reads = round = [];
            startedAt = Cluster.Now;
            foreach (var (set, teller) in _classes.Keys.SelectMany(set => Enumerable.Range(0, Tellers).Select(index => (set, $"t{index}"))))
                Read(set, teller, books => reads[(set, teller)] = books);
            return missing;
        });
    }

    // ---- the outside system ----

    private async Task<ICommand?> PayAsync(PlacedNode node, Payment payment, EffectContext context)
    {
        var previous = payment with { Number = payment.Number - 1 };
        _payments.TryAdd(payment, (context.Id, context.Sequence));
        Observer.Check("X3", _payments[payment] == (context.Id, context.Sequence), () => $"{payment} got another id or number");
        Observer.Check("X3", _payments.Count(other => other.Value.Id == context.Id) == 1, () => $"{payment} has the id of another one");
        Observer.Check("X1", payment.Number == 1 || (_completed.Contains(previous) && _payments[previous].Sequence < context.Sequence),
            () => $"{payment} has overtaken the previous one, or has a lower number");
        await node.Waiter.Delay(TimeSpan.FromSeconds(3) * Math.Pow(_random.NextDouble(), 3), CancellationToken.None).ConfigureAwait(false);
        if (_random.Next(8) == 0) throw new IOException("the simulation has dropped the connection");
        _completed.Add(payment);
        return new Paid(payment.Number);
    }
}
