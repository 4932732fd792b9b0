using System.Text.Json.Nodes;
using AkkaPaxos.Client.Grpc;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Medallion.Threading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace AkkaPaxos.Gateway.Tests.GrpcClient;

/// <summary>The gRPC client's dependencies, options, TLS and login.</summary>
public sealed class GrpcClientSetupTests : GrpcClientTestBase
{
    [Fact]
    public void The_package_depends_on_neither_Akka_nor_our_other_packages()
    {
        var assembly = typeof(PaxosGrpcClient).Assembly;
        Assert.DoesNotContain(assembly.GetReferencedAssemblies(), name => name.Name!.StartsWith("Akka", StringComparison.Ordinal));
        Assert.All(assembly.GetExportedTypes(), type => Assert.Equal("AkkaPaxos.Client.Grpc", type.Namespace));
        var restored = JsonNode.Parse(File.ReadAllText(Repository.PathOf("src/AkkaPaxos.Client.Grpc/obj/project.assets.json")))!;
        var packages = restored["libraries"]!.AsObject().Select(library => library.Key.Split('/')[0]).ToList();
        Assert.Contains("Grpc.Net.Client", packages);
        Assert.DoesNotContain(packages, name => name.StartsWith("Akka", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_client_is_registered_from_configuration()
    {
        await using var services = Services(("Endpoints:0", Address), ("RequestTimeout", "00:01:00"));
        var client = services.GetRequiredService<PaxosGrpcClient>();
        Assert.Same(client, services.GetRequiredService<IDistributedLockProvider>());
        Assert.Equal(2, await client.PutAsync("k", "v"));
    }

    [Theory]
    [InlineData("Endpionts:0", "x", "'Endpionts'")]
    [InlineData("Endpoints:1", "akka.tcp://akkapaxos@127.0.0.1:4053", "Endpoints: expected a URL")]
    [InlineData("RequestTimeout", "15", "RequestTimeout: expected a positive time below a day, like 00:00:15, found 15.00:00:00")]
    [InlineData("LockTimeToLive", "00:00:01", "LockTimeToLive: expected 2 s to less than a day")]
    [InlineData("LockTimeToLive", "1", "LockTimeToLive: expected 2 s to less than a day, like 00:00:15, found 1.00:00:00")]
    [InlineData("AuthorityFile", "missing.pem", "AuthorityFile: Could not find file")]
    [InlineData("Password", "secret", "Password: it requires User")]
    public async Task An_invalid_option_fails_the_start(string key, string value, string problem)
    {
        using var services = Services(("Endpoints:0", Address), (key, value));
        var validator = services.GetRequiredService<IAsyncStartupValidator>();
        Assert.Contains(problem, (await Assert.ThrowsAnyAsync<Exception>(() => validator.ValidateAsync())).Message);
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task The_client_logs_in_when_access_control_is_enabled_and_when_its_token_is_rejected()
    {
        var client = Connect(new() { Endpoints = [Address], User = "ann", Password = "a" });
        await client.PutAsync("ann/k", "before");
        using var channel = GrpcChannel.ForAddress(Address);
        var auth = new Kv.Services.Auth.AuthClient(channel);
        await auth.UserAddAsync(new() { Name = "root", Password = "r" });
        await auth.UserGrantRoleAsync(new() { User = "root", Role = "root" });
        await auth.UserAddAsync(new() { Name = "ann", Password = "a" });
        await auth.RoleAddAsync(new() { Name = "own" });
        var (from, to) = (ByteString.CopyFromUtf8("ann/"), ByteString.CopyFromUtf8("ann0"));
        await auth.RoleGrantPermissionAsync(
            new() { Name = "own", Perm = new() { Key = from, RangeEnd = to, PermType = Permission.Types.Type.Readwrite } });
        await auth.UserGrantRoleAsync(new() { User = "ann", Role = "own" });
        await auth.AuthEnableAsync(new());

        await using (await client.AcquireLockAsync("ann/lock")) await client.PutAsync("ann/k", "after");
        Metadata root = new() { { "token", (await auth.AuthenticateAsync(new() { Name = "root", Password = "r" })).Token } };
        await auth.UserChangePasswordAsync(new() { Name = "ann", Password = "a" }, root); // invalidates the token
        Assert.Equal("before", (await client.WatchAsync("ann/k", 1).FirstAsync(Deadline)).Entry!.Text);

        var denied = await Assert.ThrowsAsync<StoreException>(async () => await client.WatchAsync("other").FirstAsync(Deadline));
        Assert.Equal(StatusCode.PermissionDenied, denied.StatusCode);
        var wrong = Connect(new() { Endpoints = [Address], User = "ann", Password = "wrong" });
        Assert.Contains("invalid user ID or password", (await Assert.ThrowsAsync<StoreException>(() => wrong.GetAsync("ann/k"))).Message);
        Assert.Contains("user name is empty", (await Assert.ThrowsAsync<StoreException>(() => Other.PutAsync("ann/k", ""))).Message);
    }

    [Fact]
    public async Task Tls_verifies_both_sides_by_the_rules_of_the_nodes_and_uses_renewed_files()
    {
        var folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
        var team = TestCertificate.Authority("team", TestCertificate.Authority("root"));
        var (leaf, stranger) = (TestCertificate.NodeLeaf(team), TestCertificate.NodeLeaf(TestCertificate.Authority("other")));
        var (trusted, node) = (Write("ca.pem", team.Pem), Write("node.pem", $"{leaf.Pem}\n{team.Pem}\n{leaf.KeyPem}"));
        var address = await StartGateway(Node, $"tls {{ certificate = \"{node}\", authority = \"{trusted}\" }}");
        using var proxy = new TcpProxy(new Uri(address).Port);
        var client = Connect(new()
        {
            Endpoints = [$"127.0.0.1:{proxy.Port}"],
            AuthorityFile = Write("own-ca.pem", stranger.Issuer!.Pem),
            CertificateFile = Write("own.pem", $"{stranger.Pem}\n{stranger.KeyPem}"),
        });
        Write("own-ca.pem", team.Pem);
        Write("own.pem", File.ReadAllText(node));
        Assert.Equal(2, await client.PutAsync("k", "v"));

        // The key has not been renewed yet, so the previous pair remains in use.
        Write("own.pem", $"{stranger.Pem}\n{leaf.KeyPem}");
        proxy.Cut();
        Assert.Equal("v", (await client.GetAsync("k"))!.Text);

        foreach (var (endpoint, authority, problem) in new[]
            { (address, stranger.Issuer, "an unknown authority"), (address.Replace("127.0.0.1", "localhost"), team, "host name") })
        {
            var file = Write("other.pem", authority.Pem);
            var distrusting = Connect(new() { Endpoints = [endpoint], AuthorityFile = file, RequestTimeout = TimeSpan.FromSeconds(1) });
            await Eventually.Holds(async () => (await Assert.ThrowsAsync<StoreException>(() => distrusting.PutAsync("k", "w"))) is
            { IsOutcomeUnknown: false } e && e.Message.Contains(problem));
        }
        var anonymous = Connect(new() { Endpoints = [address], AuthorityFile = trusted, RequestTimeout = TimeSpan.FromSeconds(1) });
        Assert.Contains("accept CertificateFile", (await Assert.ThrowsAsync<StoreException>(() => anonymous.GetAsync("k"))).Message);
        Assert.Throws<ArgumentException>(() => Connect(new() { Endpoints = [Address], AuthorityFile = trusted }));
        Directory.Delete(folder, recursive: true);

        string Write(string name, string text)
        {
            File.WriteAllText(Path.Combine(folder, name), text);
            return Path.Combine(folder, name);
        }
    }

    private static ServiceProvider Services(params (string Key, string Value)[] settings) => new ServiceCollection()
        .AddPaxosGrpcClient(new ConfigurationBuilder().AddInMemoryCollection(settings.ToDictionary(s => s.Key, string? (s) => s.Value))
            .Build())
        .BuildServiceProvider();
}
