using System.Net;
using Akka.Configuration;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Tests;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Makes certificates by <c>akkapaxos certificates</c>, and runs commands with them.</summary>
public sealed class CertificatesTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-certificates-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private string In(string name) => Path.Combine(_folder, name);

    private async Task<HttpGateway> Serve()
    {
        Assert.Equal(0, (await Run("certificates", _folder)).Code);
        return await HttpGateway.StartAsync(new FakeNode(), new GatewaySettings(ConfigurationFactory.ParseString(
            $$"""
            akkapaxos.gateway {
              port = 0
              tls { certificate = "{{In("node.crt")}}", key = "{{In("node.key")}}", authority = "{{In("ca.crt")}}" }
            }
            """)));
    }

    [Fact]
    public async Task Commands_reach_a_gateway_with_them_and_say_what_is_missing_without()
    {
        await using var gateway = await Serve();
        var node = gateway.Address["https://".Length..];
        async Task<string> Cli(string endpoint, params string[] options)
        {
            var outcome = await Run(["get", "a", "--endpoints", endpoint, .. options]);
            return outcome.Code == 0 ? outcome.Output : $"{outcome.Code} {outcome.Error.Replace(node, "node")}";
        }
        string[] authority = ["--cacert", In("ca.crt")];
        string[] all = [.. authority, "--cert", In("root.crt"), "--key", In("root.key")];
        Assert.Equal("OK\n", (await Run(["put", "a", "1", "--endpoints", gateway.Address, .. all])).Output);
        Assert.Equal("a\n1\n", await Cli(gateway.Address, all));
        Assert.Equal("a\n1\n", await Cli(node, all)); // certificates on the command line mean TLS
        Assert.StartsWith("1 akkapaxos: no endpoint answers: https://node: TLS handshake failed: ", await Cli(gateway.Address));
        Assert.Equal("1 akkapaxos: no endpoint answers: https://node: the server closed the connection without a response: it may "
            + "not trust the client certificate (--cert)\n", await Cli(gateway.Address, authority));
        Assert.Equal("1 akkapaxos: no endpoint answers: node: the server closed the connection without a response: check that this "
            + "is the client port, and whether it needs https://\n", await Cli($"http://{node}", all));
        Assert.Equal("2 akkapaxos: --key requires --cert\n", await Cli(node, "--key", In("root.key")));
        Assert.StartsWith($"2 akkapaxos: --cacert {In("no.crt")}: ", await Cli(node, "--cacert", In("no.crt")));
        Assert.StartsWith($"2 akkapaxos: --cert {In("root.crt")}: ", await Cli(node, "--cert", In("root.crt"), "--key", In("node.key")));
    }

    [Fact]
    public async Task One_port_has_both_versions_of_HTTP()
    {
        await using var gateway = await Serve();
        using var http = new HttpClient(new SocketsHttpHandler
        {
            SslOptions = new ClientCertificates(In("ca.crt"), In("root.crt"), In("root.key")).Options()
        });
        foreach (var version in (Version[])[HttpVersion.Version11, HttpVersion.Version20])
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"{gateway.Address}/health")
            {
                Version = version,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact
            };
            using var response = await http.SendAsync(request);
            Assert.Equal((version, HttpStatusCode.OK), (response.Version, response.StatusCode));
        }
    }

    [Fact]
    public async Task What_is_there_is_replaced_only_when_that_is_wanted()
    {
        string[] command = ["certificates", _folder, "--node", "db1=db1.example.com,10.0.0.1", "--client", "ann", "--days", "3"];
        var made = await Run(command);
        var end = DateTimeOffset.UtcNow.AddDays(3);
        Assert.Equal((0, 3), (made.Code, made.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length));
        Assert.Contains($"{In("db1.crt")}, db1.key: node at db1.example.com, 10.0.0.1, valid until {end:yyyy-MM-dd}\n", made.Output);
        Assert.Contains($"{In("ann.crt")}, ann.key: user ann, valid until", made.Output);
        var (authority, first) = (File.ReadAllText(In("ca.crt")), File.ReadAllText(In("ann.crt")));

        var again = await Run(command);
        Assert.Equal((2, $"akkapaxos: {In("db1.crt")} already exists, so nothing was written: use --overwrite to replace it\n"),
            (again.Code, again.Error));
        Assert.Equal(first, File.ReadAllText(In("ann.crt")));
        Assert.Equal(0, (await Run([.. command, "--overwrite"])).Code);
        Assert.NotEqual(first, File.ReadAllText(In("ann.crt")));
        Assert.Equal(authority, File.ReadAllText(In("ca.crt")));
    }

    [Theory]
    [InlineData("--node: \"db1\" must have the form node1=db1.example.com,10.0.0.1", "--node", "db1")]
    [InlineData("\"../ann\" is not a valid name: use only letters, digits, dots, hyphens, underscores and @",
        "--client", "../ann")]
    [InlineData("ca: each certificate needs a unique name; ca is reserved for the CA", "--client", "ca")]
    [InlineData("--days: 0 is not a whole number from 1 to 3650", "--days", "0")]
    public async Task What_cannot_be_made_is_one_line(string error, params string[] options)
    {
        var outcome = await Run(["certificates", _folder, .. options]);
        Assert.Equal(2, outcome.Code);
        Assert.Equal($"akkapaxos: {error}", outcome.ErrorLines[0]);
        Assert.Empty(Directory.GetFiles(_folder));
    }
}
