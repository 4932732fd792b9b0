namespace AkkaPaxos.Hosting.Tests.Builder;

/// <summary>A node writes only to its data directory, so the working directory may be read-only.</summary>
public sealed class FootprintTests : BuilderTestBase, IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("akkapaxos-hosting-");

    [Theory]
    [InlineData("Full", "data")]
    [InlineData("Memory", "")]
    public async Task A_node_does_not_start_the_default_snapshot_store(string durability, string entries)
    {
        var host = await Start(paxos => paxos.AddStateMachine<Tally>(), $"AkkaPaxos:Durability={durability}",
            $"AkkaPaxos:DataDirectory={Path.Combine(_root.FullName, "data")}",
            $"Akka:Persistence:SnapshotStore:Local:Dir={Path.Combine(_root.FullName, "snapshots")}");
        Assert.Equal(5, await AddAsync(host, 5));
        await host.StopAsync();
        Assert.Equal(entries, string.Join(' ', _root.GetFileSystemInfos().Select(entry => entry.Name)));
    }

    void IDisposable.Dispose() => _root.Delete(recursive: true);
}
