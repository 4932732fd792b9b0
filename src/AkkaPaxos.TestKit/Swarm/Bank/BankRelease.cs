using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Placed;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>One release of the bank. It has the <see cref="Bank.CoreTypes"/>, and perhaps the <see cref="Bank.OptionalTypes"/>.</summary>
/// <param name="Bank">The service.</param>
/// <param name="Version">The version of all its classes.</param>
internal sealed record BankRelease(Bank Bank, int Version) : IServiceRelease
{
    public IEnumerable<string> Types => Bank.CoreTypes.Concat(Bank.OptionalTypes.Where(Has));

    public IEnumerable<GroupSet> Sets => Types.Select(Bank.SetOf);

    private bool HasCards { get; init; }

    private bool HasWallets { get; init; }

    public bool Has(string type) => type switch
    {
        Card.Name => HasCards,
        Wallet.Name => HasWallets,
        _ => Bank.CoreTypes.Contains(type),
    };

    public BankRelease With(params IEnumerable<string> optionalTypes) => Set(optionalTypes, isPresent: true);

    public BankRelease Without(params IEnumerable<string> optionalTypes) => Set(optionalTypes, isPresent: false);

    public MachineFactory ClassOf(string type) => Bank.ClassOf(type, Version);

    public Release ReleaseOf(string set) => Bank.ReleaseOf(set, Version);

    public IStateMachine Create(Machine machine, string set, string group) => Bank.NewReplica(machine, ClassOf(set), group);

    public override string ToString() => string.Join(" with ", [$"version {Version}", .. Bank.OptionalTypes.Where(Has)]);

    private BankRelease Set(IEnumerable<string> types, bool isPresent) => types.Aggregate(this,
        (release, type) => type == Card.Name ? release with { HasCards = isPresent } : release with { HasWallets = isPresent });
}
