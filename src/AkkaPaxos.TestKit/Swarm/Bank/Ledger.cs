using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>A command for an entity of the <see cref="Bank"/>.</summary>
internal sealed record Order(string Type, string Entity, ICommand Command)
{
    /// <summary>How long its idempotency key lasts. The default outlasts all jumps of the clocks.</summary>
    public TimeSpan KeyLifetime { get; init; } = TimeSpan.FromDays(100 * 365);

    /// <summary>Called with the answer, unless that is a refusal.</summary>
    public Action<Reply>? Answered { get; init; }

    public override string ToString() => $"{Command.GetType().Name}{(Command as IRequest)?.Id} for {Entity} of {Type}";
}

/// <summary>What the bank's clients have ordered and were promised, and the checks of the bank's books against that.</summary>
internal sealed class Ledger(PlacedCluster cluster, Bank bank)
{
    private readonly List<Entry> _unanswered = [];
    private readonly Dictionary<(string Type, string Entity), List<Entry>> _acknowledged = [];
    private int _lastId;

    /// <summary>The number of orders that the bank has executed and answered.</summary>
    public long Answered { get; private set; }

    /// <summary>The orders that have neither been answered nor refused.</summary>
    public IEnumerable<Order> Unanswered => _unanswered.Select(entry => entry.Order);

    /// <summary>An id for an <see cref="IRequest"/>.</summary>
    public int NextId() => ++_lastId;

    /// <summary>All money is accounted for, and all work is done once. It holds whenever nothing is pending or parked.</summary>
    /// <exception cref="InvalidOperationException">It does not hold.</exception>
    public static bool RequireBalance(ApplicationState state) =>
        WhyUnbalanced(BooksOf(state)) is { } why ? throw new InvalidOperationException(why) : true;

    /// <inheritdoc cref="RequireBalance" path="/summary"/>
    public static string? WhyUnbalanced(IReadOnlyList<Books> books) =>
        books.Select(each => each.Problem).FirstOrDefault(problem => problem is not null)
        ?? (books.Sum(each => each.Balance - each.Deposited) is not 0 and var surplus ? $"the money is off by {surplus}" : null)
        ?? (books.Sum(each => each.Open) is not 0 and var open ? $"work was lost or repeated: {open} items are open" : null);

    /// <summary>The books of the entities that exchange money, and of the treasury.</summary>
    public static List<Books> BooksOf(ApplicationState state) =>
    [
        .. state.Entities<Checking>().Concat(state.Entities<Savings>()).Append(state.StateMachine<Treasury>())
            .Select(view => view.Query(new GetBooks())),
    ];

    /// <summary>Submits an order. <see cref="Retry"/> repeats it with the same key through any node, until it has an answer.</summary>
    public void Submit(Order order)
    {
        _unanswered.Add(new(order, $"{order.Entity} {NextId()}"));
        Attempt(_unanswered[^1]);
    }

    public void Retry()
    {
        foreach (var entry in _unanswered.FindAll(entry => entry.Caller?.IsAlive != true)) Attempt(entry);
    }

    /// <summary>Submits the first acknowledged request of some entities again, as a client does that has missed the answer.</summary>
    public void Repeat(int entities)
    {
        _unanswered.AddRange(_acknowledged.Values.Take(entities).Select(entries => new Entry(entries[0].Order, entries[0].Key)));
        Retry();
    }

    /// <summary>Releases the bank from its promises about a type that an operator has dropped.</summary>
    public void Forget(string type)
    {
        _unanswered.RemoveAll(entry => entry.Order.Type == type);
        foreach (var entity in _acknowledged.Keys.Where(entity => entity.Type == type).ToList()) _acknowledged.Remove(entity);
    }

    /// <summary>Reads an entity through a node, and checks its books.</summary>
    /// <exception cref="PaxosException">There was no answer.</exception>
    public async Task ReadAsync(BankNode node, string type, string entity)
    {
        var known = _acknowledged.GetValueOrDefault((type, entity))?.ToList() ?? [];
        var books = await node.QueryAsync(type, entity, new GetBooks()).ConfigureAwait(false);
        var missing = known.Find(entry => !books.Requests.Contains(((IRequest)entry.Order.Command).Id));
        cluster.Observer.Check("books", books.Problem is null, () => $"in {entity} of {type}, {books.Problem}");
        cluster.Observer.Check("books", missing is null, () => $"a read through {node.Node.Machine} lacks {missing!.Order}");
    }

    /// <summary>The entities that have acknowledged a request.</summary>
    public List<(string Type, string Entity)> Customers => [.. _acknowledged.Keys];

    private void Attempt(Entry entry)
    {
        var order = entry.Order;
        if (bank.AnyNodeWith(order.Type) is not { } node) return;
        if (node.Release.Version == 1 && order.Command is Deposit { IsForeign: true })
        {
            _unanswered.Remove(entry); // that release does not offer it
            return;
        }
        entry.Caller = node.Node;
        _ = node.RunAsync(async () =>
        {
            try
            {
                var options = new CommandOptions { IdempotencyKey = entry.Key, IdempotencyKeyLifetime = order.KeyLifetime };
                OnReply(entry, node, await node.SubmitAsync(order.Type, order.Entity, order.Command, options).ConfigureAwait(false));
            }
            finally
            {
                entry.Caller = null;
            }
        });
    }

    // After a refusal the client gives up. An earlier attempt may still take effect, which the books allow.
    private void OnReply(Entry entry, BankNode node, Reply reply)
    {
        var order = entry.Order;
        if (!_unanswered.Remove(entry)) return;
        if (reply.Status == Status.Refused)
        {
            cluster.Faults.Count("refusal");
            cluster.Observer.Check("progress", order.Command is not Deposit { IsForeign: false },
                () => $"{order} was refused: {reply.Message}");
            return;
        }
        Answered++;
        order.Answered?.Invoke(reply);
        if (order.Command is not IRequest request) return;
        var isRight = reply.Status == Status.Ok && node.Release.ClassOf(order.Type).Codec.Result<int>(reply) == request.Id;
        cluster.Observer.Check("books", isRight, () => $"{order} {RecordedEntry.OutcomeOf(reply)}");
        _acknowledged.TryAdd((order.Type, order.Entity), []);
        _acknowledged[(order.Type, order.Entity)].Add(entry);
    }

    private sealed class Entry(Order order, string key)
    {
        public Order Order => order;

        public string Key => key;

        /// <summary>The node of the attempt that is in flight; null if there is none.</summary>
        public PlacedNode? Caller { get; set; }
    }
}
