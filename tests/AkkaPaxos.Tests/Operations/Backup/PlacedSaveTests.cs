using Akka.Actor;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests.Backup;

[Trait("Cost", "full")]
public sealed class PlacedSaveTests : PlacedTestBase
{
    private const string Hosts = "placement.role = host\n";

    private static readonly string Notes = Hosts + Group<Note>("notes", "count = 1, replicas = 3");

    public sealed record Write(string Text) : ICommand;

    public sealed class Note : ReplicatedEntity, IStoredOnDisk
    {
        public Note()
        {
            var text = Value<string>("text");
            Command<Write>((write, _) => text.Value = write.Text);
        }
    }

    /// <summary>Starts three nodes whose one group of notes takes many pages.</summary>
    private async Task<ActorSystem[]> StartHosts(string more = "")
    {
        ActorSystem[] nodes = [.. Placed("host", 3, Notes + more).Select(config => Start(With("akka.cluster.roles = [host]", config)))];
        await Settled(nodes);
        for (var id = 0; id < 10; id++)
            await Replicated.GetEntities<Note>(nodes[0], "notes")[$"{id}"].SubmitAsync(new Write(new string('x', 100_000)));
        return nodes;
    }

    [Fact]
    public async Task A_router_saves_all_groups_from_any_voter_and_reports_a_lost_voter_or_majority()
    {
        var nodes = await StartHosts($"join-cluster = on\n{Accounts(1)}");
        var router = Start(Joining("router", nodes[0], $"{Notes}call-timeout = 15s"));
        await Eventually.Holds(() =>
            MapOf(router) is not null && nodes.All(node => Akka.Cluster.Cluster.Get(node).State.Members.Count == 4));
        var saved = await PaxosBackup.SaveToFileAsync(router, BackupPath, cancellationToken: Soon);
        Assert.Equal(["notes-1", "accounts-1"], saved.Groups.Select(group => group.Name)); // the router does not know the accounts
        Assert.Contains("messages of accounts-1 may be lost", Assert.Single(saved.Warnings));
        Assert.InRange(saved.Groups[0].Bytes, 1_000_000, 1_100_000);

        // The router asks the leader first.
        var leader = nodes[MapOf(router)!.Groups["notes-1"].Leader.Value - 1];
        await Kill(leader);
        saved = await PaxosBackup.SaveToFileAsync(router, BackupPath, cancellationToken: Soon);
        Assert.InRange(saved.Groups[0].Bytes, 1_000_000, 1_100_000);

        var rest = nodes.Except([leader]).ToArray();
        await Kill(rest[0]);
        using var stream = new MemoryStream();
        Assert.Matches("^node [0-9]+ cannot back up group [a-z]+-1: no replica could send it within 15 s [^\n]*node",
            await Refusal(PaxosBackup.SaveAsync(router, stream, null, Soon)));
        Assert.Equal(0, stream.Length);
        saved = await PaxosBackup.SaveToFileAsync(router, BackupPath, null, BackupConsistency.PossiblyStale, Soon);
        Assert.InRange(saved.Groups[0].Bytes, 1_000_000, 1_100_000);

        using var interrupted = new StreamWithAction(() => Kill(rest[1]));
        Assert.Matches("notes-1: its transfer was interrupted: node [1-3] sent nothing for 15 s [^\n]*; try again$",
            await Refusal(PaxosBackup.SaveAsync(router, interrupted, null, BackupConsistency.PossiblyStale, Soon)));
    }

    [Fact]
    public async Task A_source_repeats_a_page_releases_an_abandoned_state_and_refuses_strangers()
    {
        var node = (await StartHosts())[0];
        var source = node.ActorOf(Props.Create(typeof(BackupSource), NodeExtension.Of(node).Node, TimeSpan.FromSeconds(10)));
        var read = new ReadBackup(1, "notes-1", 0, BackupConsistency.Linearizable, 0);
        var first = await source.Ask<BackupChunk>(read, Soon);
        Assert.Equal(("", false), (first.Failure, first.IsLast));
        Assert.Same(first, await source.Ask<BackupChunk>(read, Soon));
        Assert.Equal("node 1 has another cluster's group of that name",
            (await source.Ask<BackupChunk>(read with { Transfer = 2, Identity = 2 }, Soon)).Failure);

        // A backup reuses its buffer. The callers of the public API may keep their chunks.
        Assert.True((await source.Ask<BackupChunk>(read with { Page = 1 }, Soon)).Bytes.Span.Overlaps(first.Bytes.Span));
        var chunks = (await Paxos.Get(node, "notes-1").Snapshot(Soon)).Chunks.ToList();
        Assert.False(chunks[0].Span.Overlaps(chunks[1].Span));

        // Empty pages freeze a state and keep it alive, but never capture it again.
        var frozen = read with { Transfer = 3, IsEmpty = true };
        foreach (var page in (int[])[0, 1, 1])
            Assert.True(await source.Ask<BackupChunk>(frozen with { Page = page }, Soon) is { Failure: "", Bytes.IsEmpty: true });
        Assert.False((await source.Ask<BackupChunk>(frozen with { Page = 2, IsEmpty = false }, Soon)).Bytes.IsEmpty);
        source.Tell(new CloseBackup(3));
        Assert.Contains("has released the state", (await source.Ask<BackupChunk>(frozen with { Page = 1 }, Soon)).Failure);

        var stranger = Start(With("akkapaxos.durability = memory", Cluster("stranger", 1, Group<ListMachine>("a"))[0]));
        var refusal = await stranger.ActorSelection($"{NodeExtension.Of(node).Node.Settings.Address}/user/{BackupSource.Name}")
            .Ask<BackupChunk>(read, Soon);
        Assert.StartsWith("node 1 sends backups only to members of its cluster", refusal.Failure);
        Assert.True(refusal.Bytes.IsEmpty);

        // A request out of order is no sign of life.
        await Eventually.Holds(async () =>
            (await source.Ask<BackupChunk>(read with { Page = 9 }, Soon)).Failure.Contains("has released the state"));
    }

    /// <summary>Runs an action once the header and the first page have been written.</summary>
    private sealed class StreamWithAction(Func<Task> action) : MemoryStream
    {
        private int _writes;

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (++_writes == 2) await action();
        }
    }
}
