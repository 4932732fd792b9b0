using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using Proto = AkkaPaxos.Consensus.Proto;

namespace AkkaPaxos.Tests;

/// <summary>Whose votes suffice, by name: what makes Paxos safe is that each quorum of phase 1 meets each of phase 2.</summary>
public sealed class QuorumSystemTests
{
    private static NodeId[] Nodes(int count) => [.. Enumerable.Range(1, count).Select(id => new NodeId(id))];

    private static Configuration Of(string quorums, int voters) =>
        new(Nodes(voters).Select(id => new Member(id, $"akka://n{id}")), quorums: QuorumSystem.Parse(quorums));

    private static HashSet<NodeId> Set(params int[] nodes) => [.. nodes.Select(n => new NodeId(n))];

    private static IEnumerable<HashSet<NodeId>> Subsets(NodeId[] nodes) =>
        Enumerable.Range(0, 1 << nodes.Length).Select(bits => nodes.Where((_, i) => (bits & (1 << i)) != 0).ToHashSet());

    public static TheoryData<string> Systems() =>
    [
        "majority", "weighted(1 = 3)", "weighted(2 = 2, 5 = 7)",
        .. from one in Enumerable.Range(1, 7) from two in Enumerable.Range(1, 7) select $"flexible({one}, {two})",
        .. from rows in Enumerable.Range(1, 4) from columns in Enumerable.Range(1, 4) select $"grid({rows}, {columns})",
    ];

    /// <summary>Against every set of up to seven voters, whatever the name: it is refused, or safe and able to decide.</summary>
    [Theory]
    [MemberData(nameof(Systems))]
    public void Quorums_of_the_two_phases_meet_or_the_voters_are_refused(string name)
    {
        var system = QuorumSystem.Parse(name);
        for (var count = 1; count <= 7; count++)
        {
            var voters = Nodes(count);
            if (system.Against(voters) is { } against)
            {
                Assert.Contains(name, against);
                continue;
            }
            var (phase1, phase2) = system.Over(voters);
            Assert.True(phase1.IsMetBy(voters.ToHashSet()) && phase2.IsMetBy(voters.ToHashSet()));
            // A set of phase 1 and one of phase 2 can miss each other if and only if one and all the others do.
            foreach (var one in Subsets(voters))
                Assert.False(phase1.IsMetBy(one) && phase2.IsMetBy(voters.Except(one).ToHashSet()),
                    $"{name} of {count}: {string.Join(", ", one)}");
        }
    }

    [Theory]
    [MemberData(nameof(Systems))]
    public void What_keeps_something_meets_whatever_else_does_and_every_quorum(string name)
    {
        var system = QuorumSystem.Parse(name);
        foreach (var count in Enumerable.Range(1, 7).Where(c => system.Against(Nodes(c)) is null))
        {
            var configuration = Of(name, count);
            foreach (var one in Subsets(Nodes(count)).Where(configuration.IsKeptBy))
            {
                var others = Nodes(count).Except(one).ToHashSet();
                Assert.False(configuration.IsKeptBy(others)
                    || configuration.Phase1.IsMetBy(others) || configuration.Phase2.IsMetBy(others));
            }
        }
    }

    [Fact]
    public void Two_quorums_that_would_miss_each_other_are_named()
    {
        Assert.Equal("flexible(2, 2) of 5 voters: 1, 2 of phase 1 and 4, 5 of phase 2 would be quorums with no node in common; the "
            + "two numbers must add up to more than 5",
            QuorumSystem.Parse("flexible(2,2)").Against(Nodes(5)));
        Assert.Equal("flexible(4, 2) needs 4 voters for a quorum, but there are 3: 1, 2, 3", QuorumSystem.Flexible(4, 2).Against(Nodes(3)));
        Assert.Equal("grid(2, 2) has 4 places, but there are 5 voters: 1, 2, 3, 4, 5", QuorumSystem.Grid(2, 2).Against(Nodes(5)));
        Assert.Equal("grid(2, 3) needs 4 voters for a whole row and a whole column, but there are 3: 1, 2, 3",
            QuorumSystem.Grid(2, 3).Against(Nodes(3)));
        Assert.Throws<ArgumentException>(() => Of("flexible(2, 2)", 5));
    }

    [Fact]
    public void A_row_leads_a_column_chooses_and_what_has_a_gap_does_neither()
    {
        var whole = Of("grid(2, 3)", 6);
        Assert.True(whole.Phase1.IsMetBy(Set(4, 5, 6)));
        Assert.False(whole.Phase1.IsMetBy(Set(1, 2, 4, 5)));
        Assert.True(whole.Phase2.IsMetBy(Set(2, 5)));
        Assert.False(whole.Phase2.IsMetBy(Set(1, 2, 3)));
        var gap = Of("grid(2, 3)", 5);
        Assert.False(gap.Phase1.IsMetBy(Set(4, 5)));
        Assert.False(gap.Phase2.IsMetBy(Set(3)));
    }

    [Fact]
    public void More_than_half_of_the_weight_decides()
    {
        var (phase1, phase2) = QuorumSystem.Parse("weighted(1 = 3)").Over(Nodes(4));
        foreach (var phase in new[] { phase1, phase2 })
        {
            Assert.True(phase.IsMetBy(Set(1, 4)));
            Assert.False(phase.IsMetBy(Set(2, 3, 4)));
            Assert.False(phase.IsMetBy(Set(1)));
            Assert.False(phase.IsMetBy(Set(1, 9)));
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("minority")]
    [InlineData("majority(3)")]
    [InlineData("flexible")]
    [InlineData("flexible(4)")]
    [InlineData("flexible(4, 2")]
    [InlineData("flexible(4, 2) or so")]
    [InlineData("flexible(0, 5)")]
    [InlineData("flexible(-1, 5)")]
    [InlineData("grid(2, 100000000000)")]
    [InlineData("weighted()")]
    [InlineData("weighted(1)")]
    [InlineData("weighted(0 = 1)")]
    [InlineData("weighted(1 = 0)")]
    [InlineData("weighted(1 = 2, 1 = 3)")]
    public void What_is_none_is_refused_with_what_there_is(string text) =>
        Assert.Contains("majority, flexible(q1, q2), grid(rows, columns), weighted(node = weight, ...)",
            Assert.Throws<FormatException>(() => QuorumSystem.Parse(text)).Message);

    [Fact]
    public void Quorums_go_into_the_log_with_their_configuration_and_an_earlier_release_has_majorities()
    {
        var flexible = Of("flexible( 4,2 )", 5);
        Assert.Equal("flexible(4, 2)", $"{flexible.Quorums}");
        Assert.Equal(flexible,
            Configuration.FromProto(
                Proto.Configuration.Parser.ParseFrom(Google.Protobuf.MessageExtensions.ToByteArray(flexible.ToProto()))));
        Assert.Equal(flexible.Quorums, flexible.Next(flexible.Members).Quorums);
        Assert.NotEqual(flexible, Of("majority", 5));
        Assert.False(flexible.HasQuorumsOf(Of("majority", 5)));
        // What majorities are written as is what there was before there was anything else.
        var majority = Of("majority", 5).ToProto();
        Assert.Equal("", majority.Quorums);
        Assert.Equal(QuorumSystem.Majority, Configuration.FromProto(majority).Quorums);
        Assert.Throws<FormatException>(() => Configuration.FromProto(new Proto.Configuration(flexible.ToProto())
        {
            Quorums = "flexible(1, 1)"
        }));
    }

    [Fact]
    public void Members_that_could_not_vote_so_are_refused()
    {
        var four = Of("flexible(3, 2)", 4);
        Assert.Null(MemberChange.Apply(four, [new(MemberChangeKind.Remove, new NodeId(1)), new(MemberChangeKind.Remove, new NodeId(2))],
            out var refusal));
        Assert.Equal("flexible(3, 2) needs 3 voters for a quorum, but there are 2: 3, 4", refusal);
        Assert.Null(MemberChange.Apply(four,
            [new(MemberChangeKind.Add, new NodeId(5), "akka://n5"), new(MemberChangeKind.Promote, new NodeId(5))], out refusal));
        Assert.StartsWith("flexible(3, 2) of 5 voters: 1, 2, 3 of phase 1 and 4, 5 of phase 2 would be quorums with no node in common",
            refusal);
        // a learner changes no quorum
        Assert.NotNull(MemberChange.Apply(four, [new(MemberChangeKind.Add, new NodeId(5), "akka://n5")], out _));
    }

    [Fact]
    public void A_node_is_told_at_its_start_what_is_wrong_with_its_quorums()
    {
        Assert.Equal("akkapaxos.quorums: flexible(1, 2) of 3 voters: 1 of phase 1 and 2, 3 of phase 2 would be quorums with no node "
            + "in common; the two numbers must add up to more than 3",
            Assert.ThrowsAny<ConfigurationException>(() => Settings("flexible(1, 2)")).Message);
        Assert.StartsWith("akkapaxos.quorums: expected one of majority, flexible(q1, q2)",
            Assert.ThrowsAny<ConfigurationException>(() => Settings("half")).Message);
        Assert.Equal(QuorumSystem.Flexible(2, 2), Settings("flexible(2, 2)").Membership.Founding.Latest.Quorums);
    }

    private static PaxosSettings Settings(string quorums) => new(ConfigurationFactory.ParseString($$"""
        akkapaxos {
          node-id = 1
          state-machine = "{{typeof(ListMachine).AssemblyQualifiedName}}"
          quorums = "{{quorums}}"
          members = [
            { id = 1, address = "akka.tcp://a@h:1" }, { id = 2, address = "akka.tcp://a@h:2" }, { id = 3, address = "akka.tcp://a@h:3" }
          ]
        }
        """));
}
