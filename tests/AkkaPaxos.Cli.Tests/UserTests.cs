using Akka.Configuration;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Tests;
using AkkaPaxos.Kv;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Runs commands of users at a node with access control.</summary>
public sealed class UserTests
{
    [Fact]
    public async Task A_command_says_who_asks_where_that_is_wanted()
    {
        var node = new FakeNode();
        await using var gateway = await HttpGateway.StartAsync(node,
            new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway { port = 0, request-timeout = 60s }")));
        async Task<string> Cli(params string[] arguments)
        {
            var outcome = await Run([.. arguments, "--endpoints", gateway.Address]);
            return outcome.Code == 0 ? outcome.Output
                : $"{outcome.Code} {outcome.Error.Replace(gateway.Address["http://".Length..], "node")}";
        }
        Assert.Equal("OK\n", await Cli("put", "a", "1", "--user", "ann:a")); // access control is still off
        foreach (var op in (Operation[])
            [
                new() { UserAdd = new() { Name = "root", Password = "r:r" } }, new()
                {
                    UserGrantRole = new() { User = "root", Role = "root" }
                }, new() { UserAdd = new() { Name = "ann", Password = "a" } },
                new() { AuthEnable = new() },
            ])
            Assert.Null(KvOperations.Decode(node.Apply(KvOperations.Encode(op))).Error);
        Assert.Equal("1 akkapaxos: node: etcdserver: user name is empty\n", await Cli("put", "a", "2"));
        Assert.Equal("1 akkapaxos: node: etcdserver: permission denied\n", await Cli("put", "a", "2", "--user", "ann:a"));
        Assert.Equal("1 akkapaxos: node: etcdserver: authentication failed, invalid user ID or password\n",
            await Cli("get", "a", "--user", "root:r"));
        Assert.Equal("OK\n", await Cli("put", "a", "2", "--user", "root:r:r"));
        Assert.Equal("a\n2\n", await Cli("get", "a", "--user", "root:r:r"));
        Assert.Equal("2 akkapaxos: --user: expected name:password\n",
            await Cli("get", "a", "--user", "root"));
    }
}
