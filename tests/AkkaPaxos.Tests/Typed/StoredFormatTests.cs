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
}
