using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

public sealed class RecentChangesTests
{
    private readonly RecentChanges _changes = new();

    [Fact]
    public void Changes_are_listed_once_from_the_slot_asked_for()
    {
        Assert.True(_changes.Read(5).MayBeAny);
        _changes.StartAfter(9);
        Assert.Equal((true, 10, false), (_changes.Read(0).MayBeAny, _changes.Read(0).NextSlot, _changes.HasAny(10)));
        foreach (var (entity, slot) in new[] { ("a", 10), ("b", 11), ("b", 12) }) _changes.OnCommand(entity, slot);
        Assert.Equal([RecentChanges.HashOf("b")], _changes.Read(11).Entities);
        Assert.Equal((false, 13, 20), (_changes.Read(11).MayBeAny, _changes.Read(11).NextSlot, _changes.Read(20).NextSlot));
    }

    [Fact]
    public void A_change_that_has_left_the_ring_is_not_missed()
    {
        _changes.StartAfter(0);
        _changes.OnCommand("a", 1);
        for (var i = 0; i < 4096; i++) _changes.OnCommand("b", 2);
        Assert.Equal((true, true), (_changes.Read(1).MayBeAny, _changes.MayHaveChanged("a", 1)));
        Assert.Equal((false, false), (_changes.Read(2).MayBeAny, _changes.MayHaveChanged("a", 2)));
    }
}
