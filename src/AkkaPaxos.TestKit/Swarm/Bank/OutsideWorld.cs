using AkkaPaxos.TestKit.Placed;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>The systems behind the bank's effects. They are slow, lose connections, and check what they get (X1, X3).</summary>
internal sealed class OutsideWorld
{
    private const int AttemptsPerFailure = 8;
    private static readonly TimeSpan MaxPayment = TimeSpan.FromSeconds(16), MaxNotice = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan MaxTravel = TimeSpan.FromMilliseconds(50);

    private readonly PlacedCluster _cluster;
    private readonly Random _random;
    private readonly Dictionary<Notice, (Guid Id, long Sequence)> _notices = [];
    private readonly HashSet<Notice> _delivered = [];
    private ulong _runners;

    public OutsideWorld(PlacedCluster cluster)
    {
        _cluster = cluster;
        _random = PlacedCluster.RandomFor(cluster.Seed, "effects");
        Fakes = new TestApplication()
            .AddEffect<Notice>((notice, _) => new Noticed(notice.Number))
            .AddEffect<Dues>((dues, _) => new Collected(dues.Name, dues.Periods))
            .AddEffect<Invoice>((_, _) => new Filed())
            .AddEffect<Payment>((payment, _) => IsApproved(payment) ? new Paid(payment.Invoice) : throw new ArgumentException("declined"))
            .AddEffect<PhoneCall>((_, context) => AnswerOrHangUp(context))
            .AddEffect<Parcel>((_, context) => AnswerOrHangUp(context));
    }

    /// <summary>The answers, without delays and lost connections. It has no classes.</summary>
    public TestApplication Fakes { get; }

    public PaymentProvider Provider { get; } = new(effect => effect is Payment payment && IsApproved(payment));

    /// <summary>The payments whose handlers have returned a success, and their nodes.</summary>
    public List<(PlacedNode Node, Payment Payment)> Successes { get; } = [];

    /// <summary>How long each payment takes while no connection is lost; null if both are left to chance.</summary>
    public TimeSpan? CalmPayment { get; set; }

    /// <summary>The effect handlers of a new process.</summary>
    public Typed.NodeEffects NewHandlers(PlacedNode node, IEnumerable<Typed.Contract> contracts) =>
        new(2 * _runners++, contracts, (effect, context, _) => PerformAsync(node, effect, context));

    private static bool IsApproved(Payment payment) => payment.Invoice % 5 > 0;

    private Remark AnswerOrHangUp(EffectContext context) =>
        _random.Next(5) < 2 ? new(context.EntityId) : throw new IOException($"{context.EntityId} has hung up");

    private async Task<ICommand?> PerformAsync(PlacedNode node, object effect, EffectContext context)
    {
        if (effect is Notice notice) CheckOrder(notice, context);
        await TravelAsync(MaxTravel * _random.NextDouble()).ConfigureAwait(false);
        var duration = effect is not Payment ? TimeSpan.Zero : CalmPayment ?? MaxPayment * _random.NextDouble();
        var request = Provider.RequestAsync(effect, context.Id, duration, node.Waiter);
        _cluster.Observer.Check("X3", Provider.Problem is null, () => Provider.Problem!);
        await request.ConfigureAwait(false);
        var answer = await Fakes.Effects.RunAsync(effect, context, CancellationToken.None).ConfigureAwait(false);
        await TravelAsync((effect is Notice ? MaxNotice : MaxTravel) * Math.Pow(_random.NextDouble(), 3)).ConfigureAwait(false);
        if (effect is Notice delivered) _delivered.Add(delivered);
        if (effect is Payment payment) Successes.Add((node, payment));
        return answer;

        // The request may be lost, and so may its response.
        async Task TravelAsync(TimeSpan time)
        {
            await node.Waiter.Delay(time, CancellationToken.None).ConfigureAwait(false);
            if (CalmPayment is not null || _random.Next(AttemptsPerFailure) > 0) return;
            _cluster.Faults.Count("failed-effect");
            throw new IOException("the simulation has dropped the connection");
        }
    }

    private void CheckOrder(Notice notice, EffectContext context)
    {
        var previous = notice with { Number = notice.Number - 1 };
        _notices.TryAdd(notice, (context.Id, context.Sequence));
        _cluster.Observer.Check("X3", _notices[notice] == (context.Id, context.Sequence), () => $"{notice} got another id or number");
        var isInTurn = notice.Number == 1 || (_delivered.Contains(previous) && _notices[previous].Sequence < context.Sequence);
        _cluster.Observer.Check("X1", isInTurn, () => $"{notice} has overtaken the previous one, or has a lower number");
    }
}
