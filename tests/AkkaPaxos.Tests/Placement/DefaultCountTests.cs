using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using Proto = AkkaPaxos.Placement.Proto;

namespace AkkaPaxos.Tests;

/// <summary>The number of groups that a node registers for an entity type whose settings have none.</summary>
public sealed class DefaultCountTests
{
    private const int Listed = 2, Generated = NodeRecord.MinGeneratedId;

    private static readonly GroupSet Carts = new("carts", DefaultCount.Assumed, 3, "Cart") { HasDefaultCount = true };
    private static readonly GroupSet Agreed = new("carts", 4, 3, "Cart");
    private static readonly ClusterMap Map = TestAgent.MapOf(TestAgent.Production);

    private static DefaultCount WithDisk(int[] stored, bool mayAdopt = false)
    {
        var context = new TestAgent().Context with { MayAdopt = mayAdopt };
        context.Held.OnStored(stored.Select(number => $"carts-{number}").Append("accounts-1").ToDictionary(group => group, _ => 0L));
        return new(context);
    }

    private static int? CountAfter(DefaultCount counts, ClusterMap? map)
    {
        counts.Learn([Carts], map, map?.Lineage);
        return counts.Resolve(Carts)?.Count;
    }

    private static bool MayHaveData(int id, string[] registered, Located? answer = null)
    {
        var node = new NodeRecord(new(id), TestAgent.Address(id), "", [.. registered]);
        Dictionary<NodeId, Located> answers = answer is null ? [] : new() { [node.Id] = answer };
        return WithDisk([]).FindPossibleHolder("carts", ClusterMap.Empty.With(node), answers) is not null;
    }

    [Theory, InlineData(4), InlineData(64), InlineData(100)]
    public void Agreed_number_applies_unless_another_is_set(int count)
    {
        var agreed = Agreed with { Count = count };
        var configured = Agreed with { Count = 8 };
        var counts = WithDisk([1, 2]);

        Assert.Equal(count, CountAfter(counts, Map.With(agreed)));
        Assert.Null(agreed.DifferenceOf(Carts));
        Assert.Same(configured, counts.Resolve(configured));
        Assert.Contains($"count is 8 on this node, but {count} in the cluster", agreed.DifferenceOf(configured));
    }

    [Fact]
    public void Other_differences_are_still_refused()
    {
        Assert.NotNull((Agreed with { Count = 0 }).DifferenceOf(Carts));
        Assert.NotNull((Agreed with { Replicas = 5 }).DifferenceOf(Carts));
    }

    [Fact]
    public void Restored_number_precedes_that_of_the_disk()
    {
        var lineage = new Proto.Lineage { Layouts = { new Proto.Layout { Set = "carts", Count = 7 } } };
        Assert.Equal(7, CountAfter(WithDisk([1, 2]), Map with { Lineage = lineage }));
    }

    [Fact]
    public void Disk_shows_the_number_only_if_it_has_no_gap()
    {
        Assert.Null(CountAfter(WithDisk([]), Map));
        Assert.Equal(3, CountAfter(WithDisk([1, 2, 3]), Map));
        Assert.Equal(DefaultCount.Assumed, CountAfter(WithDisk([1, 2, 4]), Map));
    }

    [Fact]
    public void Without_a_map_only_the_disk_of_a_member_list_shows_the_number()
    {
        Assert.Equal(3, CountAfter(WithDisk([1, 2, 3], mayAdopt: true), map: null));
        Assert.Null(CountAfter(WithDisk([1, 2, 4], mayAdopt: true), map: null));
        Assert.Null(CountAfter(WithDisk([1, 2, 3]), map: null));
    }

    [Fact]
    public void Number_outlasts_a_recovered_placement_group_that_lacks_the_type()
    {
        var counts = WithDisk([1, 3]);
        Assert.Equal(Agreed.Count, CountAfter(counts, Map.With(Agreed)));
        Assert.Equal(Agreed.Count, CountAfter(counts, Map));
    }

    [Fact]
    public void Absent_node_may_have_data_unless_its_registration_or_its_id_rules_that_out()
    {
        Assert.True(MayHaveData(Generated, registered: []));
        Assert.True(MayHaveData(Listed, registered: ["accounts"]));

        Assert.False(MayHaveData(Generated, registered: ["accounts"]));
        Assert.False(MayHaveData(Listed, registered: ["accounts", "carts"]));
        Assert.False(MayHaveData(new TestAgent().Id, registered: []));
    }

    [Fact]
    public void Reachable_node_may_have_data_if_it_runs_or_has_omitted_the_type()
    {
        var answer = TestAgent.AnswerOf(Listed, Map, []);
        Assert.False(MayHaveData(Listed, ["accounts"], answer));

        Assert.True(MayHaveData(Listed, ["accounts"], answer with { Node = answer.Node with { Sets = ["accounts", "carts"] } }));
        answer.Presence.Condition = new() { Unplaced = { "carts" } };
        Assert.True(MayHaveData(Listed, ["accounts"], answer));
        answer.Presence.Condition = new() { Omitted = { "carts" } };
        Assert.True(MayHaveData(Listed, ["accounts"], answer));
        answer.Presence.Condition = new() { Omitted = { "orders" } };
        Assert.False(MayHaveData(Listed, ["accounts"], answer));
    }
}
