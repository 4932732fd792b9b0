namespace AkkaPaxos.TestKit.Swarm;

/// <summary>A client's command. Its entity records the id, which is also the result and the idempotency key.</summary>
internal interface IRequest : ICommand<int>
{
    int Id { get; }
}

/// <summary>Brings money into the bank. Only version 2 can carry a foreign currency.</summary>
internal sealed record Deposit(int Id, int Amount, bool IsForeign, [Since(2)] string Currency = Deposit.Domestic) : IRequest
{
    public const string Domestic = "EUR";
}

/// <summary>Returns how many such commands the entity has executed before.</summary>
internal sealed record TakeNumber : ICommand<int>;

internal sealed record GetBooks : IQuery<Books>;

/// <summary>What an entity knows about itself. The sums over all entities are checked by the <see cref="Ledger"/>.</summary>
/// <param name="Requests">The ids of the requests that it has executed.</param>
/// <param name="Deposited">The money that clients have brought in.</param>
/// <param name="Balance">Its money.</param>
/// <param name="Open">The messages and effects that it has started, minus those that it has concluded.</param>
/// <param name="Scheduled">The work that waits for a timer.</param>
/// <param name="Problem">The first thing that has gone wrong; null if nothing has.</param>
internal sealed record Books(int[] Requests, long Deposited, long Balance, int Open, int Scheduled, string? Problem);

/// <summary>
/// An entity of the simulated bank. It counts and numbers its own work, so that its <see cref="Books"/> show whether anything was lost,
/// repeated or reordered, without a look at how the library tracks that.
/// </summary>
internal abstract partial class Account : ReplicatedEntity
{
    private readonly ReplicatedMap<int, bool> _requests;
    private readonly ReplicatedValue<long[]> _position;
    private readonly ReplicatedValue<string> _problem;

    /// <param name="version">At 1 the class has the records of <see cref="Version1"/>. Versions above 2 change nothing more.</param>
    /// <param name="limits">The bounds of its messages, effects and parked work.</param>
    protected Account(int version, Typed.OutboxLimits limits) : base(version)
    {
        Contract.Limits = limits;
        _requests = Map<int, bool>("requests");
        _position = Value<long[]>("position");
        _problem = Value<string>("problem");
        Balance = Value<long>("balance");
        Open = Value<int>("open");
        Scheduled = Value<int>("scheduled");
        var deposited = Value<long>("deposited");
        var numbers = Value<int>("numbers");

        if (version == 1) Request<Version1.Deposit>((old, _) => Receive(new(old.Id, old.Amount, old.IsForeign)));
        else Request<Deposit>((deposit, _) => Receive(deposit));
        Command<TakeNumber, int>((_, _) => numbers.Value++);
        var findLostNote = DeclareTransfers();
        DeclareProfile(version);
        Query<GetBooks, Books>(_ =>
            new([.. _requests.Keys], deposited.Value, Balance.Value, Open.Value, Scheduled.Value, _problem.Value ?? findLostNote()));

        void Receive(Deposit deposit)
        {
            Require(deposit.IsForeign == (deposit.Currency != Deposit.Domestic), $"U3: deposit {deposit.Id} has lost its currency");
            deposited.Value += deposit.Amount;
            Balance.Value += deposit.Amount;
        }
    }

    protected ReplicatedValue<long> Balance { get; }

    /// <inheritdoc cref="Books.Open"/>
    protected ReplicatedValue<int> Open { get; }

    /// <inheritdoc cref="Books.Scheduled"/>
    protected ReplicatedValue<int> Scheduled { get; }

    protected void Request<T>(Action<T, CommandContext> handle) where T : IRequest => Command<T, int>((request, context) =>
    {
        CheckPosition(context);
        Require(!_requests.ContainsKey(request.Id), $"R5: request {request.Id} was executed twice");
        _requests[request.Id] = true;
        handle(request, context);
        return request.Id;
    });

    /// <summary>Counts a message, a reply or an effect's answer as done.</summary>
    protected void Conclude(CommandContext context)
    {
        CheckPosition(context);
        Open.Value--;
    }

    protected void Require(bool holds, string what)
    {
        if (!holds) _problem.Value ??= what;
    }

    /// <summary>A bug that parks the work. Each retry draws again, so one succeeds in the end.</summary>
    protected static void ThrowByChance(CommandContext context, int percent, string message = "a bug")
    {
        if (context.Random.Next(100) < percent) throw new InvalidOperationException(message);
    }

    private void CheckPosition(CommandContext context)
    {
        long[] now = [context.Epoch, context.Slot, context.Time.UtcTicks];
        Require((_position.Value ?? now).Zip(now).All(pair => pair.First <= pair.Second), "the epoch, the slot or the time went back");
        _position.Value = now;
    }
}

/// <summary>A type that releases add and omit.</summary>
[WireName(Name)]
internal sealed class Card(int version, Typed.OutboxLimits limits) : Account(version, limits)
{
    public const string Name = "cards";
}

/// <summary>Another such type. A release that swaps it for <see cref="Card"/> has renamed the class.</summary>
[WireName(Name)]
internal sealed class Wallet(int version, Typed.OutboxLimits limits) : Account(version, limits)
{
    public const string Name = "wallets";
}
