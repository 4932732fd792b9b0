using Akka.Configuration;
using AkkaPaxos.Node;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>The page <c>/metrics</c> in a process with several nodes that have the same ID.</summary>
[Collection(nameof(ObservedCluster))]
public sealed class PrometheusPageTests(ObservedCluster cluster)
{
    [Fact]
    public async Task A_page_does_not_read_the_instruments_of_another_node()
    {
        var (id, http) = cluster.Clients.First();
        var reads = 0;
        using var other = new MeterOwner(id, new object()).CreateMeter();
        other.CreateObservableGauge("akkapaxos.other", () => ++reads);

        Assert.Contains($"\nakkapaxos_members{{group=\"default\",node=\"{id}\"}} 3\n", await http.GetStringAsync("/metrics"));
        Assert.Equal(0, reads);
    }

    [Fact]
    public async Task A_page_does_not_add_the_values_of_another_nodes_gateway()
    {
        var settings = new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway.port = 0"));
        await using var gateway = await HttpGateway.StartAsync(new FakeNode(), settings);
        await using var other = await HttpGateway.StartAsync(new FakeNode(), settings);
        using var http = new HttpClient();
        await http.GetStringAsync($"{other.Address}/livez"); // the connection stays open

        Assert.Contains("\nakkapaxos_connections_open{node=\"2\"} 1\n", await http.GetStringAsync($"{gateway.Address}/metrics"));
    }
}
