using AkkaPaxos.TestKit;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// An entity with effects that fail, whose stored rows depend on the typed revision. <c>build-release</c> compiles this file against
/// released commits, so it must use only the API of 0efa1ac4. Its stored types must not change.
/// </summary>
public static class PayerOf0efa1ac4
{
    public const string Id = "ann";

    /// <summary>Emits a <see cref="Charge"/>, and returns its id.</summary>
    public sealed record Pay(int Number) : ICommand<Guid>;

    /// <summary>An effect that fails for every third number.</summary>
    public sealed record Charge(int Number);

    public sealed record Settle(int Number, bool IsPaid) : ICommand;

    public sealed record GetSettled : IQuery<Settle[]>;

    public sealed class Payer : ReplicatedEntity
    {
        public Payer()
        {
            var settled = Queue<Settle>("settled");
            Emits<Charge>(new EffectPolicy { MaxAttempts = 1 }, onFailure: charge => new Settle(charge.Number, IsPaid: false));
            Command<Pay, Guid>((pay, context) => context.Emit(new Charge(pay.Number)));
            Command<Settle>((settle, _) => settled.Enqueue(settle));
            Query<GetSettled, Settle[]>(_ => [.. settled]);
        }
    }

    /// <summary>Saves the log of a test cluster that pays the numbers 1 to 6.</summary>
    public static async Task SaveLog(string path)
    {
        var application = new TestApplication()
            .AddEntities(() => new Payer())
            .AddEffect<Charge>((charge, _) =>
                charge.Number % 3 == 0 ? throw new TimeoutException("the bank does not answer") : new Settle(charge.Number, IsPaid: true));
        await using var cluster = await TestCluster.StartAsync(application);
        for (var number = 1; number <= 6; number++)
        {
            await cluster.Nodes[0].Entities<Payer>()[Id].SubmitAsync(new Pay(number));
            await cluster.SettleAsync();
        }
        cluster.LogOf<Payer>().Save(path);
    }
}
