using AkkaPaxos.Typed;

namespace AkkaPaxos.TestKit.Tests.Applications;

public sealed record Spread(int Count, int Salt) : ICommand;

public sealed record SpreadLater(int Count, int Salt) : ICommand;

public sealed record Give(int Hops, [Until(2)] string? Memo, [Since(2)] string? Channel = null) : ICommand<int>;

public sealed record Given : ICommand;

public sealed record Returned : ICommand;

public sealed record Invoice(int Salt);

public sealed record Filed : ICommand;

public sealed record GetOpen : IQuery<int>;

/// <summary>
/// Fills tiny backlogs in cycles, and tiny lists of parked work: its handlers throw by chance, so that a retry succeeds in the end. Each
/// piece of work adds 1 when it is accepted and subtracts 1 when it is done, so the invariant checks X2 without the ledger.
/// </summary>
public sealed class Trader : ReplicatedEntity
{
    private const int Traders = 6;

    public Trader() : base(version: 2)
    {
        Contract.Limits = OutboxLimits.Default with { Backlog = 2, ParkedBytes = 300 };
        var open = Value<int>("open");
        Sends<Trader, Give>();
        Emits<Invoice>(new() { MaxAttempts = 1, MaxConcurrency = 1, OwnQueueSince = 2 });
        Command<SpreadLater>((spread, context) =>
        {
            if (!context.IsTimerPending("spread"))
                context.Schedule("spread", TimeSpan.FromSeconds(1), new Spread(spread.Count, spread.Salt));
        });
        Command<Spread>((spread, context) =>
        {
            ThrowByChance(context);
            for (var i = 0; i < spread.Count; i++) Pass(2, context);
            context.Emit(new Invoice(spread.Salt));
            open.Value++;
        });
        Command<Give, int>((give, context) =>
        {
            Finish(context);
            if (give.Hops > 0) Pass(give.Hops - 1, context);
            return give.Hops;
        });
        Command<Given>((_, context) =>
        {
            context.GetReply<int>();
            Finish(context);
        });
        Command<Returned>((_, context) =>
        {
            Finish(context);
            open.Value--; // for the message that has failed
        });
        Command<Filed>((_, context) => Finish(context));
        Query<GetOpen, int>(_ => open.Value);

        void Finish(CommandContext context)
        {
            ThrowByChance(context);
            open.Value--;
        }

        void Pass(int hops, CommandContext context)
        {
            var (to, give, kind) = ($"t{context.Random.Next(Traders)}", new Give(hops, "memo"), context.Random.Next(3));
            if (kind == 0) context.Send<Trader>(to, give);
            else context.Send<Trader>(to, give, new Given(), kind == 1 ? new Returned() : null);
            open.Value += kind == 0 ? 1 : 2;
        }
    }

    public static TestApplication Application => new TestApplication()
        .AddEntities(() => new Trader())
        .AddEffect<Invoice>((_, _) => new Filed())
        .AddInvariant("open", state => state.Entities<Trader>().Sum(view => view.Query(new GetOpen())) == 0);

    public static ApplicationSimulatorOptions OptionsOf(int seed) =>
        new() { Commands = 30, Groups = 1 + seed % 3, UpgradeFrom = seed % 2 == 0 ? 1 : null };

    public static TestCommand AnyTrade(Random random, ApplicationState state)
    {
        var (count, salt) = (random.Next(1, 12), random.Next());
        return TestCommand.To<Trader>($"t{random.Next(Traders)}",
            random.Next(3) == 0 ? new SpreadLater(count, salt) : new Spread(count, salt));
    }

    private static void ThrowByChance(CommandContext context)
    {
        if (context.Random.Next(10) == 0) throw new InvalidOperationException("a bug");
    }
}
