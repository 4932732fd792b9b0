using System.Net;
using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Gateway.Access;
using AkkaPaxos.Kv;

namespace AkkaPaxos.Gateway.Tests;

public sealed class OpenStoreWarningTests : Akka.TestKit.Xunit2.TestKit
{
    [Theory]
    [InlineData("127.0.0.1", null, false, null)]
    [InlineData("0.0.0.0", null, false, "require client certificates with akkapaxos.gateway.tls.authority")]
    [InlineData("192.0.2.7", null, true, null)]
    [InlineData("0.0.0.0", "on", false, null)]
    [InlineData("127.0.0.1", "off", false, "move probes to akkapaxos.gateway.metrics-port")]
    [InlineData("0.0.0.0", "off", true, null)]
    public async Task A_store_without_certificates_and_users_is_reported(string host, string? isRequired, bool hasUsers, string? advice)
    {
        var (file, leaf) = (Path.GetTempFileName(), TestCertificate.NodeLeaf(null));
        await File.WriteAllTextAsync(file, $"{leaf.Pem}\n{leaf.KeyPem}");
        var quoted = $"\"{file.Replace('\\', '/')}\"";
        var settings = new GatewaySettings(ConfigurationFactory.ParseString(isRequired is null ? "akkapaxos.gateway.port = 0"
            : $"akkapaxos.gateway.tls {{ certificate = {quoted}, authority = {quoted}, require-client-certificate = {isRequired} }}"));
        File.Delete(file);
        var node = new FakeNode();
        Operation[] users =
        [
            new() { UserAdd = new() { Name = "root", Options = new() { NoPassword = true } } },
            new() { UserGrantRole = new() { User = "root", Role = "root" } },
            new() { AuthEnable = new() },
        ];
        foreach (var operation in hasUsers ? users : []) node.Apply(KvOperations.Encode(operation));
        Sys.EventStream.Subscribe(TestActor, typeof(Warning));

        await OpenStoreWarning.LogAsync(new ServedNode(node, settings), settings, new(IPAddress.Parse(host), 2379), Sys.Log, default);

        Sys.Log.Warning("no warning");
        Assert.Contains(advice ?? "no warning", $"{(await ExpectMsgAsync<Warning>()).Message}");
    }
}
