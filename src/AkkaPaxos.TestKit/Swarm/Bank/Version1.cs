namespace AkkaPaxos.TestKit.Swarm;

/// <summary>The records that version 2 changes, as the releases before it declare them.</summary>
internal static class Version1
{
    public sealed record Deposit(int Id, int Amount, bool IsForeign) : IRequest;

    public sealed record Charge(int Cents) : ICommand<Receipt>;

    public sealed record Receipt(int Cents);

    public sealed record Give(int Hops, string? Memo) : ICommand<int>;

    public sealed record Contact(string Name, string? Document = null);
}
