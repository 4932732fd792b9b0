using System.Text.Json.Serialization;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests.Typed;

/// <summary>A release that would misread stored data refuses it, even if there is no running member to compare with.</summary>
public sealed class StoredFormatTests
{
    private enum Status { Open, Paid }

    private enum Shifted { Open, Canceled, Paid }

    private enum Extended { Open, [WireName("Paid")] Settled, Canceled }

    private sealed record Order(int Euros, Status Status);

    private sealed record Renamed(int Amount, Status Status);

    private sealed record Retyped(string Euros, Status Status);

    private sealed record Renumbered(int Euros, Shifted Status);

    private sealed record Compatible([property: JsonPropertyName("Euros")] long Amount, Extended Status, string? Note);

    private sealed record Migrating([Until(2)] int Euros, Status Status, [Since(2)] int Cents);

    private sealed record Migrated(Status Status, [Since(2)] int Cents);

    private sealed record Remind : ICommand;

    private readonly Driver<Open> _first = new(new Open());

    public StoredFormatTests()
    {
        var order = _first.Machine.Value<Order>("order");
        _first.Machine.Handle<Remind>((_, _) => { });
        // The rollback also undoes the record of the format.
        Assert.Throws<FormatException>(() => _first.Run(_ => throw new FormatException($"{order.Value = new Order(0, Status.Open)}")));
        _first.Run(_ => order.Value = new Order(5, Status.Paid));
    }

    private static Open With<T>(string name = "order", int version = 1)
    {
        var machine = new Open(version);
        machine.Value<T>(name);
        return machine;
    }

    private void Refused(string part, Open release) =>
        Assert.Contains(part, Assert.Throws<UnsupportedVersionException>(() => _first.RestoredInto(release)).Message);

    [Fact]
    public void A_change_that_would_lose_data_is_refused()
    {
        Refused("collection \"order\" with \"$.Euros: integer\"", With<Renamed>());
        Refused("$.Euros: integer", With<Retyped>());
        Refused("$.Status: Paid = 1", With<Renumbered>());
        Refused("$.Euros: integer", With<Migrated>(version: 2));
        Refused("collection \"order\", which", With<Order>("purchase"));
    }

    [Fact]
    public void A_compatible_change_is_accepted()
    {
        var release = new Open();
        var order = release.Value<Compatible>("order");
        _first.RestoredInto(release).Look(_ => Assert.Equal(new Compatible(5, Extended.Settled, null), order.Value));
    }

    [Fact]
    public void A_property_can_be_deleted_after_its_upgrade()
    {
        var upgraded = _first.RestoredInto(With<Migrating>(version: 2));
        upgraded.Upgrade(2);
        Assert.Equal(upgraded.Raw.Checksum, upgraded.RestoredInto(With<Migrated>(version: 2)).Raw.Checksum);
    }

    [Fact]
    public void A_removed_collection_is_readable_in_its_upgrade_step_and_then_deleted()
    {
        var release = new Open(version: 2);
        var (order, euros) = (release.Value<Order>("order", until: 2), release.Value<int>("euros", since: 2));
        release.OnUpgrade(2, _ => euros.Value = order.Value!.Euros);
        var upgraded = _first.RestoredInto(release);
        upgraded.Upgrade(2);
        upgraded.Look(_ => Assert.Equal((false, 5), (order.HasValue, euros.Value)));
        upgraded.RestoredInto(With<int>("euros", version: 2));
    }

    [Fact]
    public void A_command_can_be_deleted_only_if_no_timer_has_it()
    {
        _first.Run(context => context.Schedule("reminder", TimeSpan.FromDays(1), new Remind()));
        Refused("a timer with command Remind", With<Order>());
        _first.Run(context => context.CancelTimer("reminder"));
        _first.RestoredInto(With<Order>());
    }

    [JsonConverter(typeof(JsonStringEnumConverter))]
    private enum Misspelled { Payed }

    [JsonConverter(typeof(JsonStringEnumConverter))]
    private enum Respelled { [WireName("Payed")] Paid }

    [JsonConverter(typeof(JsonStringEnumConverter))]
    private enum Mapped { [WireName("Payed"), JsonStringEnumMemberName("Payed")] Paid }

    private sealed record Reusing(Status Status, [Since(2)] int Cents, [Since(3)] int Euros);

    private sealed record Demanding(int Euros, Status Status)
    {
        public required string Note { get; init; }
    }

    // Returns the entry as the second release reads it, or why that refuses the state.
    private static string Change<TKey, TValue, TNewKey, TNewValue>(TKey key, TValue value) where TKey : notnull where TNewKey : notnull
    {
        var (first, second, read) = (new Driver<Open>(new Open()), new Open(), "");
        var (before, after) = (first.Machine.Map<TKey, TValue>("map"), second.Map<TNewKey, TNewValue>("map"));
        // As written by release 6e401e89. Any later command adds the details.
        first.At = first.At with { Revision = 0 };
        first.Run(_ => before[key] = value);
        first.At = first.At with { Revision = 1 };
        first.Run(_ => { });
        return Record.Exception(() => first.RestoredInto(second).Look(_ => read = $"{after.Single()}"))?.Message ?? read;
    }

    [Fact]
    public void Change_of_a_detail_is_refused_or_reads_what_was_written()
    {
        Assert.Contains("\"key: Paid = 1\"", Change<Status, int, Shifted, int>(Status.Paid, 1));
        Assert.Contains("\"key.Item2: Paid = 1\"", Change<(int, Status), int, (int, Shifted), int>((1, Status.Paid), 1));
        Assert.Contains("key: up to Int64", Change<long, int, int, int>(1, 1));
        Assert.Contains("$: up to Int64", Change<int, long, int, int>(1, 1));
        Assert.Contains("may be negative", Change<int, int, int, ulong>(1, 1));
        Assert.Contains("may be null", Change<int, int?, int, int>(1, 1));
        Assert.Contains("tuple of 2", Change<int, (int, int), int, (int, int, int)>(1, (1, 2)));
        Assert.Contains("written as \"Payed\"", Change<int, Misspelled, int, Respelled>(1, default));
        Assert.Equal("[1, Paid]", Change<int, Misspelled, long, Mapped>(1, default));
        Assert.Equal("[Settled, 1]", Change<Status, uint, Extended, long?>(Status.Paid, 1));
        Assert.StartsWith("[1, Demanding { Euros = 5,", Change<int, Order, int, Demanding>(1, new(5, Status.Paid)));
    }

    [Fact]
    public void Name_of_a_removed_property_cannot_be_used_again()
    {
        var upgraded = _first.RestoredInto(With<Migrating>(version: 2));
        upgraded.Upgrade(2);
        Assert.Contains("before \"$.Euros\" was removed",
            Assert.Throws<UnsupportedVersionException>(() => upgraded.RestoredInto(With<Reusing>(version: 3))).Message);
    }

    [Fact]
    public void Widening_an_integer_changes_neither_contract_nor_checksum()
    {
        Assert.Equal(After(1), After(1L));

        static (ulong, ulong) After<T>(T value)
        {
            var driver = new Driver<Open>(new Open());
            var stored = driver.Machine.Value<T>("number");
            driver.Run(_ => stored.Value = value);
            return (driver.Machine.Contract.HashAt(1), driver.Raw.Checksum);
        }
    }
}
