using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>Work that must be complete when a call returns or the port opens.</summary>
public sealed class MaintenanceTests : ServedNodeTests
{
    private const int Versions = 45_000; // more than a few calls free in passing

    [Fact]
    public void Streams_are_prepared_before_the_port_opens() => Assert.True(Server.IsPreparedForStreams);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Space_is_free_after_a_physical_compaction_or_a_defragmentation_without_a_majority(bool isPhysical)
    {
        for (var i = 0; i < Versions; i++) Served.Apply(KvOperations.Encode(new PutRequest { Key = ByteString.CopyFromUtf8($"{i / 2}") }));
        await Post("kv/compaction", KvJson.Format(new CompactionRequest { Revision = Versions + 1, Physical = isPhysical }));
        Assert.Equal(isPhysical, IsFree());
        Served.Leader = 0;
        await Post("maintenance/defragment", "{}");
        Assert.True(IsFree());
    }

    private async Task Post(string path, string body) =>
        (await Http.PostAsync($"/v3/{path}", new StringContent(body))).EnsureSuccessStatusCode().Dispose();

    private bool IsFree() => KvOperations.Decode(Served.Machine.Query(KvOperations.Encode(new Operation { Size = new() }))).Size is var size
        && size.Bytes == size.BytesInUse;
}
