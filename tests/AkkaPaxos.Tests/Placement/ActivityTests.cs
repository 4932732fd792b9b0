using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using Report = AkkaPaxos.Node.ActivityProto.Answer;

namespace AkkaPaxos.Tests;

/// <summary>The figures, events and warnings of <c>akkapaxos top</c>.</summary>
public sealed class ActivityTests
{
    private const long MiB = 1 << 20;

    private static readonly DateTimeOffset Now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public void A_hot_entity_is_found_among_many_and_forgotten_once_it_is_idle()
    {
        var sample = new CommandSample();
        for (var ms = 0; ms < 20_000; ms++) sample.Add(Now.AddMilliseconds(ms), ms % 20 == 0 ? "hot" : $"{ms}");
        var (total, entities) = sample.Read(Now.AddSeconds(20));
        Assert.Equal((1000, ("hot", 50)), (total, entities.MaxBy(entity => entity.Rate)));
        Assert.InRange(entities.Count, 1, 64);
        // The second is the time after a reset of a log's time that was in the future.
        Assert.All([Now.AddSeconds(30), Now.AddHours(-1)], time => Assert.Equal(0, sample.Read(time).Total));
    }

    [Fact]
    public void A_failure_its_elections_and_its_repair_are_one_event_each()
    {
        var history = new EventHistory();
        var watch = new EventWatch(history);
        var elected = new Ballot(2, new NodeId(1)).Epoch;
        Observe(0, [2, 3, 4], group => group); // this node has just started
        Observe(1, [], group => group);
        Observe(2, [3], group => group with { Epoch = elected });
        Observe(3, [3], group => group with { Epoch = elected, Target = Ids(1, 2, 4) });
        Assert.Equal(Now.AddMinutes(2), Assert.Single(watch.DownSince).Value);
        Observe(4, [], group => group with { Epoch = elected, Target = Ids(1, 2, 4), Voters = Ids(1, 2, 4) });
        Observe(5, [], group => group with { Epoch = elected, Target = Ids(1, 2, 3), Voters = Ids(1, 2, 4) });
        watch.ObserveUpgrade("a", 2, Now.AddMinutes(6));
        watch.ObserveUpgrade("a", 2, Now.AddMinutes(7));

        var merged = EventHistory.Merge(history.Events.SelectMany(seen => new[] { ("n1", seen), ("n2", seen) }));
        Assert.Equal(
        [
            "upgrade a was upgraded to version 2",
            "move a-1, a-2, a-3 and 2 more: started to move from n4 to n3",
            "repair a-1, a-2, a-3 and 2 more: moved from n3 to n4",
            "node n3 is reachable again",
            "repair a-1, a-2, a-3 and 2 more: started to move from n3 to n4",
            "election a-1, a-2, a-3 and 2 more: n1 became the leader",
            "node n3 became unreachable",
        ], merged.Select(seen => $"{seen.Kind} {seen.Text}"));
        Assert.All(merged, seen => Assert.Equal(["n1", "n2"], seen.SeenBy));

        for (var i = 0; i < 1000; i++) history.Add(Now.AddHours(i), "election", "n1 became the leader", "a-1");
        Assert.Equal(36, history.Events.Count());

        void Observe(int minute, int[] down, Func<GroupRecord, GroupRecord> change)
        {
            watch.ObserveNodes(Nodes(4, down), Now.AddMinutes(minute));
            watch.ObservePlacement(Map(4).Groups.Values.Aggregate(Map(4), (map, group) => map.With(change(group))), Now.AddMinutes(minute));
        }
    }

    [Theory]
    [InlineData(4, new[] { 3 }, false, "the repair of its groups starts at 2030-01-01 00:04:00Z, in 4 min")]
    [InlineData(3, new[] { 3 }, false, "its groups cannot be repaired, because a needs 3 replicas, but only 2 nodes can host it")]
    [InlineData(4, new[] { 3 }, true, "its groups cannot be repaired, because moves are paused")]
    [InlineData(5, new[] { 2, 3 }, false, "its groups cannot be repaired, because group a-1 has no majority")]
    public void A_repair_is_announced_and_a_drain_advised_only_if_they_can_happen(int count, int[] down, bool isPaused, string expected)
    {
        var (map, now, isPossible) = (Map(count) with { IsPaused = isPaused }, Now.ToUnixTimeMilliseconds(), !expected.Contains("cannot"));
        var report = new Report { DownSinceMs = { [3] = now - 60_000 }, RepairAtMs = { [3] = now + 240_000 } };
        var activity = new ActivitySurvey([.. Nodes(count, down).Select(n => (n, n.IsReachable ? report : null))], map, Now).ToActivity();
        Assert.StartsWith($"n3 has been unreachable since 2029-12-31 23:59:00Z; {expected}", activity.Warnings[^1]);
        Assert.Equal(isPossible, activity.Nodes[2].RepairAt is not null);

        var up = map.Nodes.Values.ExceptBy(down, node => node.Id.Value)
            .ToDictionary(node => node.Id, node => new Located(node, 1, null, ""));
        var state = new AgentState(map, ClusterMembers.None, null) { Locations = new(map.Nodes, up, []) };
        var status = new PlacementSurvey(state, up.ToDictionary(node => node.Key, _ => new LiveReplicas([]))).ToStatus(new NodeId(1));
        Assert.Equal(isPossible, status.Problems.Any(problem => problem.Contains("drain")));
    }

    [Theory]
    [InlineData(5, 0, "has 400.0 MiB of 1000.0 MiB free, and at 60.0 MiB per minute is full in 7 min")]
    [InlineData(0, 450, "has 50.0 MiB of 1000.0 MiB free;")]
    [InlineData(0, 300, null)]
    [InlineData(-5, 0, null)]
    public void A_disk_warning_needs_little_space_or_steady_growth(int perSample, int once, string? expected)
    {
        var trend = new DiskTrend();
        for (var i = 0; i <= 20; i++)
            trend.Add(new((500 - (i * perSample) - (i > 17 ? once : 0)) * MiB, 1000 * MiB), i * DiskTrend.Interval);
        var warnings = new ActivitySurvey([(Nodes(1, [])[0], new Report { Disk = trend.Latest })], null, Now).ToActivity().Warnings;
        if (expected is null) Assert.Empty(warnings);
        else Assert.StartsWith($"the disk of n1 {expected}", Assert.Single(warnings));
    }

    private static System.Collections.Immutable.ImmutableSortedSet<NodeId> Ids(params int[] ids) => ids.ToNodes();

    private static List<KnownNode> Nodes(int count, int[] down) =>
        [.. Enumerable.Range(1, count).Select(id => new KnownNode(new(id), $"akka.tcp://a@b:{id}", $"n{id}", !down.Contains(id)))];

    private static ClusterMap Map(int nodes)
    {
        var set = new GroupSet("a", 5, 3, "A");
        var map = Nodes(nodes, []).Aggregate(ClusterMap.Empty.With(set), (all, n) => all.With(new NodeRecord(n.Id, n.Address, "", ["a"])));
        return set.GroupNames.Aggregate(map, (all, name) =>
            all.With(new GroupRecord(name, "a") { Stage = GroupStage.Established, Voters = Ids(1, 2, 3), Target = Ids(1, 2, 3) }));
    }
}
