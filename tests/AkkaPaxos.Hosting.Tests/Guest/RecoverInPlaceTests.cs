using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>The command <c>paxos recover</c> of a service whose node uses the application's journal.</summary>
public sealed class RecoverInPlaceTests : GuestTestBase
{
    [Fact, Trait("Cost", "slow")]
    public async Task A_service_recovers_its_own_data_and_not_that_of_another_service()
    {
        Assert.Equal(1, await CountAsync(Named("orders")));
        Directory.Delete(Path.Combine(Folder, "orders"), recursive: true);

        Assert.Contains("belongs to another service than billing/Production", await RecoverAsync("billing", expectedCode: 2));
        Assert.Contains("the old rows are kept", await RecoverAsync("orders", expectedCode: 0));
        Assert.Equal(2, await CountAsync(Named("orders")));
        await RecoverAsync("orders", expectedCode: 0);
        Assert.Equal(3, await CountAsync(Service("orders", SqlStores, In("orders"))));
    }

    private HostApplicationBuilder Named(string name) => Service(name, SqlStores, In(name), "AkkaPaxos:Storage=Host");

    private async Task<string> RecoverAsync(string name, int expectedCode)
    {
        using var host = Named(name).Build();
        using var output = new StringWriter();
        var code = await PaxosCommands.RunAsync(host.Services, ["recover", "--from", Path.Combine(Folder, name)], output, output, default);
        Assert.True(code == expectedCode, $"exit code {code}: {output}");
        return $"{output}";
    }
}
