namespace AkkaPaxos.TestKit.Swarm;

/// <summary>Starts chains of messages, and emits an <see cref="Invoice"/>.</summary>
internal sealed record Trade(int Id, int Chains) : IRequest;

internal sealed record TradeLater(int Id, int Chains) : IRequest;

internal sealed record Spread(int Salt, int Chains) : ICommand;

internal sealed record Give(int Hops, [Until(2)] string? Memo, [Since(2)] string? Channel = null) : ICommand<int>;

internal sealed record Given : ICommand;

internal sealed record Returned : ICommand;

internal sealed record Invoice(int Salt);

internal sealed record Filed : ICommand;

// This part fills backlogs in cycles, and lists of parked work (X2). Its work may run in any order.
internal sealed partial class Checking
{
    public const int Traders = 6;

    private const int BugPercent = 10;

    /// <summary>The commands and effects that an operator may pause or skip.</summary>
    public static IReadOnlyList<string> Unordered { get; } =
        [nameof(Spread), nameof(Give), nameof(Given), nameof(Returned), nameof(Invoice), nameof(Filed)];

    private void DeclareTrades(int version)
    {
        Emits<Invoice>(new() { MaxAttempts = 1, MaxConcurrency = 1, OwnQueueSince = version == 1 ? null : 2 });
        Request<Trade>((trade, context) => Start(new(trade.Id, trade.Chains), context));
        Request<TradeLater>((trade, context) =>
        {
            context.Schedule($"trade-{trade.Id}", TimeSpan.FromSeconds(1), new Spread(trade.Id, trade.Chains));
            Scheduled.Value++;
        });
        Command<Spread>((spread, context) =>
        {
            ThrowByChance(context, BugPercent);
            Scheduled.Value--;
            Start(spread, context);
        });
        if (version == 1)
        {
            Sends<Checking, Version1.Give>();
            Command<Version1.Give, int>((give, context) => Take(give.Hops, context));
        }
        else
        {
            Sends<Checking, Give>();
            Command<Give, int>((give, context) => Take(give.Hops, context));
        }
        Command<Given>((_, context) =>
        {
            context.GetReply<int>();
            Finish(context);
        });
        Command<Returned>((_, context) =>
        {
            Finish(context);
            Open.Value--; // for the message that has failed
        });
        Command<Filed>((_, context) => Finish(context));

        void Start(Spread spread, CommandContext context)
        {
            for (var i = 0; i < spread.Chains; i++) Pass(2, context);
            context.Emit(new Invoice(spread.Salt));
            Open.Value++;
        }

        int Take(int hops, CommandContext context)
        {
            Finish(context);
            if (hops > 0) Pass(hops - 1, context);
            return hops;
        }

        void Pass(int hops, CommandContext context)
        {
            var (to, kind) = ($"t{context.Random.Next(Traders)}", context.Random.Next(3));
            ICommand give = version == 1 ? new Version1.Give(hops, "memo") : new Give(hops, "memo");
            if (kind == 0) context.Send<Checking>(to, give);
            else context.Send<Checking>(to, give, new Given(), kind == 1 ? new Returned() : null);
            Open.Value += kind == 0 ? 1 : 2;
        }

        void Finish(CommandContext context)
        {
            ThrowByChance(context, BugPercent);
            Conclude(context);
        }
    }
}
