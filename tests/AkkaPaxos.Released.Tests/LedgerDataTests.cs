using System.Text.Json;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;
using Microsoft.Extensions.DependencyInjection;
using static AkkaPaxos.Released.Tests.LedgerOf6e401e89;

namespace AkkaPaxos.Released.Tests;

/// <summary>A release's logs and archives are read by the rules that they were written with. <c>record-ledger</c> describes them.</summary>
public sealed class LedgerDataTests
{
    [Theory]
    [InlineData("9bb421a8-ledger-killed", false)]
    [InlineData("03dd34c0-ledger-killed", true)]
    [FullData("03dd34c0-ledger-archive", true)]
    [FullData("a4c8fc2d-ledger-killed", true)]
    [FullData("a4c8fc2d-ledger-archive", true)]
    public async Task A_group_keeps_order_only_if_its_log_or_snapshot_has_the_order_record(string recording, bool keepsOrder)
    {
        await using var nodes = new ServiceNodes(Build);
        var recorded = await Unpack(recording, nodes);

        await nodes.Start(1);

        Assert.Equal(recorded, await nodes.Get<Entry[]>(1, "/entries"));
        Assert.Equal(keepsOrder, StateOf(nodes, 1).KeepsOrder);
        await AssertContinues(nodes, 1, recorded);
    }

    [Theory]
    [InlineData("9942fe50", 1)]
    [FullData("0efa1ac4", 2)]
    [FullData("9bb421a8", 3)]
    [FullData("03dd34c0", 4)]
    [FullData("a4c8fc2d", 5)]
    public async Task A_projection_reads_the_archive_at_its_revision(string release, int revision)
    {
        await using var nodes = new ServiceNodes(Build);
        var recorded = await Unpack($"{release}-ledger-archive", nodes);
        await nodes.Start(1);
        await nodes.WaitUntilReady(1);
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));

        List<LoggedCommand> logged = [];
        await foreach (var command in nodes.Services(1).GetRequiredService<IReplicated<Ledger>>().ReadLogAsync(1, deadline.Token))
        {
            logged.Add(command);
            if (logged.Count == recorded.Length) break;
        }

        Assert.Equal(recorded.Select(entry => ((ICommand)new Add(entry.Number), entry.Slot, entry.Time, revision)),
            logged.Select(command => (command.Command, command.At.Slot, command.At.Time, command.At.Revision)));
    }

    [Theory, Trait("Cost", "full")]
    [InlineData("03dd34c0-ledger-after-9942fe50")]
    public async Task A_group_that_was_left_at_an_old_revision_is_revised_without_its_member_which_then_catches_up(string recording)
    {
        using var ports = await Releases.Reserve("ledger");
        await using var nodes = new ServiceNodes(Build);
        var recorded = await Unpack(recording, nodes);
        int[] all = [1, 2, 3];

        await Task.WhenAll(all[..2].Select(Start));
        foreach (var node in all[..2])
        {
            Assert.Equal(recorded, await nodes.Get<Entry[]>(node, "/entries"));
            Assert.InRange(StateOf(nodes, node).GroupVersion.Revision, Revisions.Required, Revisions.Latest);
        }

        await Start(3);
        await Eventually.Holds(() => RunningStateOf(nodes, 3)?.GroupVersion.Revision == Revisions.Latest,
            () => "node 3 is not at the latest revision");
        await nodes.Stop(1); // from now on every command needs the vote of member 3
        await AssertContinues(nodes, 3, recorded);
        Assert.Empty(Directory.GetDirectories(nodes.Folder, "set-aside-*", SearchOption.AllDirectories));

        Task Start(int node) =>
            nodes.Start(node, [$"--AkkaPaxos:NodeId={node}", .. all.Select(id => $"--AkkaPaxos:Members:{id}=127.0.0.1:{18600 + id}")]);
    }

    private static async Task<Entry[]> Unpack(string recording, ServiceNodes nodes)
    {
        await Releases.Unpack(recording, nodes.Folder);
        var entries = JsonSerializer.Deserialize<Entry[]>(
            await File.ReadAllTextAsync(Path.Combine(nodes.Folder, "entries.json")), JsonSerializerOptions.Web)!;
        Assert.NotEmpty(entries);
        return entries;
    }

    // Only the last entry is new. The others get their recorded results again.
    private static async Task AssertContinues(ServiceNodes nodes, int node, Entry[] recorded)
    {
        var results = await nodes.Post<Entry[]>(node, $"/entries/1?count={recorded.Length + 1}");
        Assert.Equal(recorded.OrderBy(entry => entry.Number), results[..^1]);
        Assert.Equal(recorded.Append(results[^1]), await nodes.Get<Entry[]>(node, "/entries"));
    }

    private static ReplicatedState StateOf(ServiceNodes nodes, int node) => RunningStateOf(nodes, node)!;

    private static ReplicatedState? RunningStateOf(ServiceNodes nodes, int node) =>
        nodes.Services(node).GetRequiredService<Paxos>().Runtime.RunningState;
}
