using System.Diagnostics.Metrics;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>How an embedded node reports a certificate that is about to expire.</summary>
[Trait("Cost", "full")]
public sealed class CertificateExpiryTests : HostTestBase
{
    private const int NodeId = 42; // no other test has it, so the meter is this node's

    private static long? Measure(string name)
    {
        long? value = null;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == name && instrument.Meter.Tags!.Contains(new("node", NodeId)))
                listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, measured, tags, _) =>
        {
            if (tags is [{ Key: "node" }, { Value: "peer" }, { Value: "leaf" }]) value = measured;
        });
        listener.Start();
        listener.RecordObservableInstruments();
        return value;
    }

    [Fact]
    public async Task The_health_check_and_metrics_warn_until_the_certificate_is_renewed()
    {
        var directory = Directory.CreateTempSubdirectory("akkapaxos-certificates-");
        var (file, authority) = (Path.Combine(directory.FullName, "node.pem"), Path.Combine(directory.FullName, "ca.pem"));
        var node = TestCertificate.NodeLeaf(TestCertificate.Authority("mid", TestCertificate.Authority("root")));
        File.WriteAllText(authority, node.Issuer!.Pem);
        File.WriteAllText(file, $"{(node with { Days = (-360, 5) }).Pem}\n{node.KeyPem}");
        var host = await Start(akka => akka
            .AddHocon($$"""
                akkapaxos.tls { certificate = {{file.ToHocon()}}, authority = {{authority.ToHocon()}} }
                akka.remote.dot-netty.tcp.transport-class = "AkkaPaxos.Links.TlsTransport, AkkaPaxos"
                """, HoconAddMode.Prepend)
            .WithPaxos(new PaxosOptions
            {
                NodeId = NodeId,
                StateMachine = typeof(Counter),
                InMemory = true,
                Members = { [NodeId] = Address(Ports.Free()) },
            }));
        async Task<HealthReportEntry> Health() =>
            (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["akkapaxos"];

        await Eventually.Holds(async () => (await Health()).Status == HealthStatus.Degraded);
        Assert.Contains("the certificate CN=node expires at", (await Health()).Description);
        Assert.Equal(1, Measure("akkapaxos.certificate.expiring"));
        Assert.InRange(Measure("akkapaxos.certificate.remaining") ?? 0, 4 * 86_400, 5 * 86_400);

        File.WriteAllText(file, $"{node.Pem}\n{node.KeyPem}");
        await Eventually.Holds(async () => (await Health()).Status == HealthStatus.Healthy);
        Assert.Equal(0, Measure("akkapaxos.certificate.expiring"));
        directory.Delete(recursive: true);
    }
}
