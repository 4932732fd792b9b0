using Akka.Actor;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests.Typed;

/// <summary>Nodes with the smallest memory budget: 4 MiB for logs, and 6.4 MiB for state (invariant B1).</summary>
public sealed class MemoryNodeTests : GroupsTestBase
{
    private const string Small = "memory = 32 MiB";

    public sealed record Put(int Key, string Text, int Count = 1) : ICommand;

    public sealed record Erase : ICommand;

    public sealed record Touch(int Key) : ICommand<string>;

    public sealed record Get(int Key) : IQuery<string>;

    public sealed class Document : ReplicatedEntity
    {
        public Document()
        {
            var pages = Map<int, string>("pages");
            Command<Put>((put, _) =>
            {
                for (var i = 0; i < put.Count; i++) pages[put.Key + i] = put.Text;
            });
            Command<Erase>((_, context) => context.DeleteEntity());
            var touches = Value<int>("touches");
            Command<Touch, string>((touch, _) => $"{touches.Value++} {pages[touch.Key]}");
            Query<Get, string>(get => pages.GetValueOrDefault(get.Key, ""));
        }
    }

    private static readonly string Groups =
        $"g {{ state-machine = \"{typeof(Document).AssemblyQualifiedName}\", count = 2, call-timeout = 60s }}";

    private static IReplicatedEntities<Document> DocumentsOf(ActorSystem node) => Replicated.GetEntities<Document>(node, "g");

    private static long Used(ActorSystem node, string part) =>
        Paxos.GetAll(node)[0].Runtime.Node.Memory.Parts.Single(each => each.Part == part).Used;

    private static string Text(int number) => $"{number}".PadRight(100_000, 'x');

    private static async Task Overwrite(ActorSystem node, int times)
    {
        for (var i = 0; i < times; i++) await DocumentsOf(node)[$"{i % 10}"].SubmitAsync(new Put(0, Text(i)));
    }

    [Fact]
    public async Task A_small_node_has_its_larger_peers_save_snapshots()
    {
        ActorSystem[] nodes = [.. Enumerable.Range(1, 3).Select(n => Start(n, 3, Groups, $"durability = memory\n{(n == 3 ? Small : "")}"))];
        foreach (var node in nodes) Paxos.GetAll(node);
        await Overwrite(nodes[0], 120);
        for (var i = 110; i < 120; i++) Assert.Equal(Text(i), await DocumentsOf(nodes[2])[$"{i % 10}"].QueryAsync(new Get(0)));
        await Eventually.Holds(() => Used(nodes[2], "log") <= 4 << 20 && Used(nodes[2], "kept_log") <= 2 << 20);
        Assert.Contains(await Task.WhenAll(Paxos.GetAll(nodes[0]).Select(group => group.Status())), status => status.SnapshotSlot > 1);
    }

    [Fact]
    public async Task A_burst_with_large_results_is_served_in_order_within_the_budget()
    {
        var node = Start(1, 1, Groups, $"durability = memory, {Small}");
        var document = DocumentsOf(node)["a"];
        await document.SubmitAsync(new Put(0, Text(0)));

        var numbers = await Task.WhenAll(Enumerable.Range(0, 200)
            .Select(async _ => (await document.SubmitAsync(new Touch(0))).Split(' ')[0]));

        Assert.Equal(Enumerable.Range(0, 200).Select(number => $"{number}"), numbers);
        Assert.InRange(Used(node, "results"), 100_000, 400_000);
    }

    [Fact]
    public async Task A_burst_of_small_commands_that_grow_the_state_is_stopped_by_the_alarm()
    {
        var node = Start(1, 1, Groups, $"durability = memory, {Small}");
        var document = DocumentsOf(node)["a"];
        await document.SubmitAsync(new Put(0, ""));

        // Each adds 300 KB.
        var calls = Enumerable.Range(0, 500).Select(i => document.SubmitAsync(new Put(i * 100, new string('x', 3000), 100))).ToList();

        await Assert.ThrowsAsync<CommandRefusedException>(() => Task.WhenAll(calls));
        Assert.InRange(calls.Count(call => call.IsCompletedSuccessfully), 20, 250);
    }

    [Fact]
    public async Task A_journal_beyond_the_budget_is_replayed_and_truncated()
    {
        var before = Start(1, 1, Groups, InFolder);
        await Overwrite(before, 150);
        Assert.True(Used(before, "log") > 15_000_000);
        foreach (var group in Paxos.GetAll(before)) group.SkipsFinalSnapshot = true;
        await before.Terminate();

        var node = Start(1, 1, Groups, $"{InFolder}, {Small}");
        for (var i = 140; i < 150; i++) Assert.Equal(Text(i), await DocumentsOf(node)[$"{i % 10}"].QueryAsync(new Get(0)));
        await Eventually.Holds(() => Used(node, "log") <= 4 << 20);
        Assert.Empty(Directory.GetFiles(FolderOf(1), "*.spill"));
    }

    [Fact]
    public async Task A_full_state_refuses_growth_and_is_freed_by_a_deletion()
    {
        var node = Start(1, 1, Groups, $"durability = memory, {Small}");
        var document = DocumentsOf(node)["large"];
        await document.SubmitAsync(new Put(0, new string('x', 9000), Count: 1000));
        var (key, refusal) = (1000, (Exception)null);
        using var deadline = new CancellationTokenSource(InTime);
        for (; refusal is null; await Task.Delay(20, deadline.Token))
            refusal = await Record.ExceptionAsync(() => document.SubmitAsync(new Put(key++, "more")));
        Assert.Contains("would grow the state", Assert.IsType<CommandRefusedException>(refusal).Message);
        Assert.Contains("limit of 6 MiB, so commands that grow it are refused", (await Paxos.GetAll(node)[0].Status()).Warning);
        Assert.Equal(9000, (await document.QueryAsync(new Get(5))).Length);

        await document.SubmitAsync(new Erase());
        Assert.Equal("", await document.QueryAsync(new Get(5)));
        await Eventually.Holds(() => Used(node, "state") < 10_000);
        Assert.Null((await Paxos.GetAll(node)[0].Status()).Warning);
    }
}
