namespace AkkaPaxos.TestKit.Swarm;

/// <summary>Version 2 replaces cents by an amount, here and in the reply.</summary>
internal sealed record Charge([Until(2)] int Cents, [Since(2)] decimal Amount) : ICommand<Receipt>;

internal sealed record Receipt([Until(2)] int Cents, [Since(2)] decimal Amount);

/// <summary>An account that pays the bills of a <see cref="Checking"/> account.</summary>
[WireName(Name)]
internal sealed class Savings : Account
{
    public const string Name = "savings";

    public Savings(int version, Typed.OutboxLimits limits) : base(version, limits)
    {
        if (version == 1)
        {
            Command<Version1.Charge, Version1.Receipt>((charge, _) =>
            {
                Balance.Value -= charge.Cents;
                return new(charge.Cents);
            });
            return;
        }
        OnUpgradeTimer<Charge>(2, charge => charge with { Amount = charge.Cents / 100m });
        Command<Charge, Receipt>((charge, context) =>
        {
            Balance.Value -= context.Version >= 2 ? (long)(100 * charge.Amount) : charge.Cents;
            return new(charge.Cents, charge.Amount);
        });
    }
}
