namespace AkkaPaxos.TestKit.Swarm;

internal sealed record Fee : ICommand
{
    public const int Amount = 1;
}

/// <summary>The bank's one state machine without entities. It collects the fees.</summary>
[WireName(Name)]
internal sealed class Treasury : ReplicatedStateMachine
{
    public const string Name = "treasury";

    public Treasury(int version) : base(version)
    {
        var fees = Value<long>("fees");
        Command<Fee>((_, _) => fees.Value += Fee.Amount);
        Query<GetBooks, Books>(_ => new([], Deposited: 0, fees.Value, Open: 0, Scheduled: 0, Problem: null));
    }
}
