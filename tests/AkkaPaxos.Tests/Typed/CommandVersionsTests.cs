using System.Text.Json.Serialization;
using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

/// <summary>The version that a command needs, so that a deployment loses none of its values.</summary>
public sealed class CommandVersionsTests
{
    private sealed record Deposit(int Amount, [Since(2)] string? Currency = "EUR", [Since(3)] bool IsUrgent = false) : ICommand;

    private sealed record Line(int Count)
    {
        [Since(2)]
        public string Unit { get; init; } = "piece";
    }

    private sealed record Order(Line[] Lines, Dictionary<string, Line> Extras) : ICommand;

    private sealed record Pay([Until(2)] int Cents, [Since(2)] decimal Amount, [Since(2)] string Currency = "EUR") : ICommand;

    private readonly record struct Money(int Cents, string Currency);

    private sealed record Wire([Until(2)] int Cents, [Since(2)] Money Money) : ICommand;

    private sealed record Rename([Until(2)] string Name, [Since(2)] string First, [Since(2)] string Last) : ICommand;

    private enum Speed { Slow, [Since(2)] Fast }

    [Flags]
    private enum Extras { None = 0, Gift = 1, [Since(3)] Insured = 2 }

    [JsonDerivedType(typeof(Box), "box"), JsonDerivedType(typeof(Tube), "tube")]
    private abstract record Parcel;

    private sealed record Box : Parcel;

    [Since(2)]
    private sealed record Tube : Parcel;

    private sealed record Ship(Speed?[] Speeds, Extras Extras = Extras.Gift, Parcel? Parcel = null) : ICommand;

    [Fact]
    public void A_command_needs_the_version_of_each_property_that_is_not_its_default() => Assert.Equal([1, 2, 2, 3],
        Needed(new Deposit(5), new Deposit(5, "JPY"), new Deposit(5, null), new Deposit(5, IsUrgent: true)));

    [Fact]
    public void That_includes_the_items_of_collections() => Assert.Equal([1, 2, 2], Needed(
        new Order([new(1)], new() { ["a"] = new(2) }),
        new Order([new(1), new(2) { Unit = "kg" }], []),
        new Order([], new() { ["a"] = new(2) { Unit = "kg" } })));

    [Fact]
    public void A_replacement_needs_no_version_if_the_old_property_is_set_and_nothing_else_is_added()
    {
        Assert.Equal([1, 2, 2], Needed(new Pay(500, 5), new Pay(0, 5), new Pay(500, 5, "JPY")));
        Assert.Equal([1], Needed(new Wire(500, new(500, "EUR"))));
    }

    [Fact]
    public void One_property_may_be_split_as_its_conversion_does()
    {
        var machine = Machine<Rename>();
        machine.ConvertTimers<Rename>(2, old => old with { First = old.Name.Split(' ')[0], Last = old.Name.Split(' ')[1] });
        Assert.Equal([1, 2], Needed(machine, new Rename("Ann Lee", "Ann", "Lee"), new Rename("Ann Lee", "Ann", "Ray")));
    }

    [Fact]
    public void A_command_needs_the_version_of_its_enum_members_and_subclasses() => Assert.Equal([1, 2, 3, 2], Needed(
        new Ship([Speed.Slow, null], Parcel: new Box()),
        new Ship([Speed.Slow, Speed.Fast]),
        new Ship([], Extras.Gift | Extras.Insured),
        new Ship([], Parcel: new Tube())));

    [Fact]
    public void The_group_refuses_it_until_the_upgrade_and_does_not_use_up_its_idempotency_key()
    {
        List<Deposit> booked = [];
        var (group, once) = (new Driver<Open>(new Open(version: 3)), new CommandOptions { IdempotencyKey = "key" });
        group.Machine.Handle<Deposit>((deposit, _) => booked.Add(deposit));
        group.Submit(new Deposit(5));
        Assert.True(Assert.Throws<CommandRefusedException>(() => group.Submit(new Deposit(100, "JPY"), once)).IsTemporary);
        group.Upgrade(2);
        group.Submit(new Deposit(100, "JPY"), once);
        Assert.Equal([new(5), new(100, "JPY")], booked);
    }

    [Fact]
    public void A_custom_serializer_is_checked_once_the_group_has_named_its_version()
    {
        var machine = new Open(version: 3, new Wrapped());
        machine.Handle<Deposit>((_, _) => { });
        machine.Handle<Pay>((_, _) => { });
        ICommand[] commands = [new Deposit(5), new Deposit(5, "JPY"), new Pay(500, 5), new Pay(0, 5)];
        Assert.Equal([0, 2, 0, 2], commands.Select(command => new CallCodec(machine.Contract).Command(command, null, 1).Since));
    }

    [Fact]
    public async Task An_answer_waits_for_its_version_and_its_effect_runs_once()
    {
        var (bank, runs, polls) = (new Bank(), 0, 0);
        var group = new LocalOutbox("bank", bank, []);
        group.Driver.Submit(new Open.Run());
        group.OnDelay = () =>
        {
            if (++polls == 3) group.Driver.Upgrade(2);
        };

        await group.RunEffectsAsync((_, _) => Task.FromResult<ICommand?>(new Deposit(++runs, "JPY")));

        Assert.Equal([new Deposit(1, "JPY")], bank.Booked);
    }

    private sealed class Bank : ReplicatedStateMachine
    {
        public Bank() : base(version: 3)
        {
            Emits<Shop.Mail>();
            Command<Open.Run>((_, context) => context.Emit(new Shop.Mail(1)));
            Command<Deposit>((deposit, _) => Booked.Add(deposit));
        }

        public List<Deposit> Booked { get; } = [];
    }

    private sealed class Wrapped : IStateSerializer
    {
        public byte[] Serialize<T>(T value, int version) => JsonStateSerializer.Default.Serialize(value, version);

        public T Deserialize<T>(ReadOnlySpan<byte> bytes, int version) => JsonStateSerializer.Default.Deserialize<T>(bytes, version);
    }

    private static Open Machine<TCommand>() where TCommand : ICommand
    {
        var machine = new Open(version: 3);
        machine.Handle<TCommand>((_, _) => { });
        return machine;
    }

    private static int[] Needed<TCommand>(params TCommand[] commands) where TCommand : ICommand => Needed(Machine<TCommand>(), commands);

    private static int[] Needed<TCommand>(Open machine, params TCommand[] commands) where TCommand : ICommand =>
        [.. commands.Select(command => Math.Max(1, new CallCodec(machine.Contract).Command(command, null).Since))];
}
