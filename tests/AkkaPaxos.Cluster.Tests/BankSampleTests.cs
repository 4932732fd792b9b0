namespace AkkaPaxos.Cluster.Tests;

/// <summary>Runs <c>samples/Bank/run</c>, whose six processes take the whole machine.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "placement")]
public sealed class BankSampleTests
{
    [Fact]
    public async Task Every_deposit_is_there_once_after_growth_a_kill_and_a_drain()
    {
        var (code, output, errors) = await Programs.Capture(Repository.Folder, ["samples/Bank/run"]);

        Assert.True(code == 0, $"{output}{errors}");
        Assert.Matches(@" [1-9]\d{2,} deposits were acknowledged", output);
        Assert.Contains(" 0 lost, 0 duplicated, 0 wrong balances.", output);
        Assert.Matches(@"shares of the deposits: ([45]\d %, ){5}[45]\d %\.", output);
        Assert.Matches("groups by instance: 3: [45], 4: [45], 5: [45], 6: [45];", output);
    }
}
