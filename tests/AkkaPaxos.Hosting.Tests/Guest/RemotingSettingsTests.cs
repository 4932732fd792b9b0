using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Hosting;
using Akka.Remote.Transport.DotNetty;
using AkkaPaxos.Links;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Guest;

public sealed record Append(string Text) : ICommand<int>;

public sealed class Scroll : ReplicatedStateMachine
{
    public Scroll()
    {
        var lines = Map<int, string>("lines");
        Command<Append, int>((append, _) =>
        {
            lines[lines.Count] = append.Text;
            return lines.Count;
        });
    }
}

/// <summary>Nodes in an Akka cluster that has Akka.Remote's TLS, and so no direct links, and its own frame size.</summary>
[Trait("Area", "akka")]
public sealed class RemotingSettingsTests : AkkaClusterTestBase
{
    private const string Tls = "akka.remote.dot-netty.tcp.enable-ssl = on";
    private const string SmallFrames = "akka.remote.dot-netty.tcp.maximum-frame-size = 128000b";

    public RemotingSettingsTests()
    {
        using var key = RSA.Create(2048);
        using var signed = new CertificateRequest("CN=shop", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var certificate = X509CertificateLoader.LoadPkcs12(signed.Export(X509ContentType.Pfx), null);
        Protocol = "akka.ssl.tcp";
        Configure = akka => akka.AddHocon(Tls, HoconAddMode.Prepend)
            .AddSetup(new DotNettySslSetup(certificate, suppressValidation: true));
    }

    [Theory, InlineData(Tls, "akka.ssl.tcp", AkkaTcpTransport.ClassName), InlineData("", "akka.tcp", null)]
    public void The_protocol_and_the_transport_follow_from_TLS(string hocon, string protocol, string? transport)
    {
        using var host = Service("shop", hocon, [In("1"), .. Cluster(1, MemberPorts[..3])]).Build();
        var config = HostedNode.Describe(host.Services).Config;

        Assert.StartsWith($"{protocol}://shop@", config.GetValue("akkapaxos.members").GetArray()[0].GetChildObject("address").GetString());
        Assert.Equal(transport, config.GetString("akka.remote.dot-netty.tcp.transport-class"));
    }

    [Fact, Trait("Cost", "slow")]
    public async Task Placed_nodes_fit_their_messages_into_the_frames_and_refuse_a_larger_command()
    {
        var hosts = await Task.WhenAll(Enumerable.Range(1, 3).Select(member => StartMember(member, seed: 1,
            paxos => paxos.AddStateMachine<Scroll>(options => options.Replicas = 3), ["AkkaPaxos:Placement:Bootstrap=true"], SmallFrames)));
        foreach (var host in hosts) await WaitForHealth(host, HealthStatus.Healthy);

        await Assert.ThrowsAsync<RequestTooLargeException>(() => AppendAsync(hosts[0], 128_000));
        int[] sizes = [.. Enumerable.Repeat(119_000, 3), .. Enumerable.Repeat(30_000, 20), .. Enumerable.Repeat(60, 1500)];
        var counts = await Task.WhenAll(hosts.SelectMany(_ => sizes, AppendAsync));

        Assert.Equal(3 * sizes.Length, counts.Max());
        Assert.All(hosts, host => Assert.True(NodeExtension.Of(SystemOf(host)).Node is { Direct: null, FrameWarning: null }));
    }

    [Fact, Trait("Cost", "full")]
    public async Task A_value_from_before_the_frames_were_lowered_is_reported_and_sent_once_they_are_raised()
    {
        var hosts = await StartListed("");
        await AppendAsync(hosts[2], 1);
        await hosts[2].StopAsync();
        await AppendAsync(hosts[0], 500_000);
        await Task.WhenAll(hosts[..2].Select(host => host.StopAsync()));

        hosts = await StartListed(SmallFrames);
        await Eventually.Holds(async () => (await Task.WhenAll(hosts.Select(HealthOf)))
            .Any(health => health.Description?.Contains("cannot be sent, so a group may stall; raise akka.remote") == true));
        await Task.WhenAll(hosts.Select(host => host.StopAsync()));

        hosts = await StartListed("");
        Assert.Equal(3, await AppendAsync(hosts[2], 1));
    }

    private Task<IHost[]> StartListed(string hocon) => Task.WhenAll(Enumerable.Range(1, 3).Select(member =>
        StartMember(member, seed: 1, paxos => paxos.AddStateMachine<Scroll>(), Cluster(member, MemberPorts[..3]), hocon)));

    private static Task<int> AppendAsync(IHost host, int length) =>
        host.Services.GetRequiredService<IReplicated<Scroll>>().SubmitAsync(new Append(new string('x', length)), Patient);
}
