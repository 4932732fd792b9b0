namespace AkkaPaxos.Cluster.Tests;

/// <summary>The samples do what they say.</summary>
[Trait("Cost", "process"), Trait("Area", "placement")]
public sealed class SampleTests : RealProcesses
{
    [Fact]
    [Trait("Cost", "full")]
    public async Task The_shop_loses_no_order_when_an_instance_is_killed()
    {
        var (code, output, errors) =
            await Programs.Capture(Repository.Folder, ["samples/Shop/run", "--check", Suite.IsFull ? "3000" : "200"]);
        Assert.True(code == 0, $"{output}{errors}");
        Assert.EndsWith("0 lost, 0 duplicated", output.TrimEnd());
    }
}
