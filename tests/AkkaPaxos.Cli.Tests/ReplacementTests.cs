using System.Collections.Concurrent;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Replaces a dead instance of a web service in all of its groups.</summary>
[Trait("Cost", "full")]
public sealed class ReplacementTests : WebServiceTestBase, IProgress<ReplacementProgress>
{
    private readonly ConcurrentQueue<ReplacementProgress> _steps = [];

    void IProgress<ReplacementProgress>.Report(ReplacementProgress value) => _steps.Enqueue(value);

    private async Task StartThreeAndLoseOne()
    {
        for (var node = 1; node <= 3; node++) await Start(node, members: 3);
        await Ready(1, 2, 3);
        await Paxos.Get(SystemOf(1), "orders").Submit(default);
        await SystemOf(3).Terminate();
        await Ready(1, 2);
    }

    private async Task AssertNode4KeepsTheMajority()
    {
        await Ready(1, 2, 4);
        Assert.All(AllGroups, group => Assert.Equal("1, 2, 4", Members(group, node: 4)));
        await SystemOf(2).Terminate();
        var count = await Paxos.Get(SystemOf(4), "orders").Submit(default).WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(2, BitConverter.ToInt64(count.Span));
    }

    [Fact]
    public async Task One_command_replaces_a_dead_node_in_every_group_and_resumes()
    {
        await StartThreeAndLoseOne();
        Assert.Contains("start the new machine as node 3", await Fails($"member replace 3 4 {Address(3)}"));
        Assert.Contains("node 2 is already a voter", await Fails($"member replace 3 2 {Address(2)}"));
        Assert.All(AllGroups, group => Assert.Equal("1, 2, 3", Members(group)));

        var replace = $"member replace 3 4 {Address(4).Split('@')[1]}"; // a host and port are enough
        await Eventually.Holds(async () => (await Fails($"{replace} --timeout 3s")).Contains("carts-1, carts-2, orders: "));
        await Eventually.Holds(() => AllGroups.All(group => Members(group) == "1, 2, 3, learner 4"));
        await Start(4, members: 4);
        await Succeeds($"{replace} --group carts-1");
        var output = await Succeeds(replace);
        Assert.Contains("node 3 is not a member, and node 4 is already a voter in group carts-1", output);
        Assert.All(AllGroups.Except(["carts-1"]), group => Assert.Contains($"has replaced node 3 as a voter in group {group}", output));
        await AssertNode4KeepsTheMajority();
    }

    [Fact]
    public async Task The_library_call_reports_each_group_and_resumes()
    {
        await StartThreeAndLoseOne();
        await Assert.ThrowsAsync<ArgumentException>(() => PaxosMembers.ReplaceAsync(SystemOf(1), 3, 4, "10.0.0.4"));
        await Assert.ThrowsAsync<ReconfigurationRefusedException>(() => PaxosMembers.ReplaceAsync(SystemOf(1), 9, 4, Address(4)));
        using var interrupt = new CancellationTokenSource();
        var first = PaxosMembers.ReplaceAsync(SystemOf(1), 3, 4, Address(4), this, cancellationToken: interrupt.Token);
        await Eventually.Holds(() => Reached(ReplacementStage.Added).SequenceEqual(AllGroups));
        await interrupt.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        var late = await Assert.ThrowsAsync<ReplacementIncompleteException>(
            () => PaxosMembers.ReplaceAsync(SystemOf(2), 3, 4, Address(4), timeout: TimeSpan.FromSeconds(1)));
        Assert.Equal(AllGroups, late.Pending.Keys);

        await Start(4, members: 4);
        Assert.Equal(AllGroups, (await PaxosMembers.ReplaceAsync(SystemOf(1), 3, 4, Address(4), this)).Order());
        Assert.All(await Task.WhenAll(AllGroups.Select(group => Paxos.Get(SystemOf(1), group).Status())),
            status => Assert.False(status.IsReconfiguring, "the former voters are still needed"));
        Assert.Equal(AllGroups, Reached(ReplacementStage.Replaced));
        await AssertNode4KeepsTheMajority();
    }

    private IEnumerable<string> Reached(ReplacementStage stage) => _steps.Where(s => s.Stage == stage).Select(s => s.Group).Order();
}
