using AkkaPaxos.Placement;
using Regroup = AkkaPaxos.Placement.Proto.Regroup;

namespace AkkaPaxos.Tests;

public sealed class RegroupChangesTests
{
    private readonly TestMap _test = TestMap.Settled(groups: 2, nodes: 4);

    public RegroupChangesTests() => _test.Upgrade(ClusterMap.RegroupingRules);

    private GroupSet Set => _test.Map.Sets["accounts"];

    private string Established => string.Join(' ', _test.Groups.Where(group => group.Stage == GroupStage.Established).Select(g => g.Name));

    private string? Apply(Regroup change, ulong id = 7) => _test.Apply(new() { Regroup = new(change) { Set = "accounts", Id = id } });

    private void Begin(int count, ulong id = 7)
    {
        Assert.Null(Apply(new() { Begin = count }, id));
        _test.Settle();
    }

    [Fact]
    public void The_old_groups_stay_until_a_regrouping_that_has_switched_is_finished()
    {
        Begin(3);
        Apply(new() { Finish = true });
        Assert.Equal(["accounts-1", "accounts-2"], Set.GroupNames);

        Apply(new() { Switch = true });
        Assert.Contains("cannot be canceled", Apply(new() { Cancel = "of the test" }));
        Assert.Equal(["accounts-3", "accounts-4", "accounts-5"], Set.GroupNames);
        Assert.Equal("accounts-1 accounts-2 accounts-3 accounts-4 accounts-5", Established);
        Assert.Equal(Set, _test.Map.ToProto().ToMap().Sets["accounts"]);

        Apply(new() { Finish = true });
        _test.Settle();
        Assert.Equal("accounts-3 accounts-4 accounts-5", Established);
        _test.Join(); // its settings have the initial number
    }

    [Fact]
    public void A_canceled_regrouping_never_switches_and_its_numbers_are_not_used_again()
    {
        Begin(1);
        Apply(new() { Cancel = "of the test" });
        Apply(new() { Switch = true });
        Apply(new() { Finish = true });
        Assert.Equal(("accounts-1 accounts-2", "of the test"), (Established, Set.WhyCanceled));

        Begin(1, id: 8);
        Apply(new() { Switch = true }, id: 7);
        Assert.Equal(RegroupingStage.Copying, Set.Regrouping?.Stage);
        Assert.Equal("accounts-1 accounts-2 accounts-4", Established);
    }

    [Fact]
    public void Refusals_name_their_reason()
    {
        Assert.Contains("1 to 1024", Apply(new() { Begin = 1025 }));
        Assert.Contains("has 2 groups already", Apply(new() { Begin = 2 }));
        Begin(3);
        Assert.Null(Apply(new() { Begin = 3 })); // a repeated request
        Assert.Contains("being regrouped already", Apply(new() { Begin = 4 }, id: 8));
    }

    [Fact]
    public void A_map_log_with_earlier_rules_replays_a_regrouping_as_refused()
    {
        _test.Upgrade(ClusterMap.NamingRules);

        Assert.NotNull(Apply(new() { Begin = 3 }));
        Assert.Null(Set.Regrouping);
    }
}
