using Akka.Configuration;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Tests;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Checks that commands for leases, compaction, alarms, users and roles print what etcdctl 3.4 prints.</summary>
public sealed class StoreCommandTests : IAsyncLifetime
{
    private readonly FakeNode _node = new();
    private HttpGateway _gateway = null!;

    public async Task InitializeAsync() =>
        _gateway = await HttpGateway.StartAsync(_node,
            new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway { port = 0, request-timeout = 60s }")));

    public async Task DisposeAsync() => await _gateway.DisposeAsync();

    private async Task Prints(string expected, string command, string input = "")
    {
        var outcome = await RunWith(input, [.. command.Split(' '), "--endpoints", _gateway.Address]);
        var error = outcome.Code == 0 ? ""
            : $"{outcome.Code} {outcome.ErrorLines[0].Replace(_gateway.Address["http://".Length..], "node")}\n";
        Assert.Equal($"{command}: {expected}\n", $"{command}: {outcome.Output}{error}");
    }

    [Fact]
    public async Task Leases_are_granted_renewed_and_revoked()
    {
        var granted = await Run("lease", "grant", "100", "--endpoints", _gateway.Address);
        var id = granted.Output.Split(' ')[1];
        Assert.Equal($"lease {id} granted with TTL(100s)\n", granted.Output);
        await Prints("OK", $"put a 1 --lease {id}");
        await Prints("OK", $"put b 1 --lease={id}");
        await Prints("OK", "put b 2 --ignore-lease");
        await Prints($"lease {id} granted with TTL(100s), remaining(100s)", $"lease timetolive {id}");
        await Prints($"lease {id} granted with TTL(100s), remaining(100s), attached keys([a b])", $"lease timetolive {id} --keys");
        await Prints("lease 0000000000000123 already expired", "lease timetolive 123");
        await Prints($"found 1 leases\n{id}", "lease list");
        await Prints($"lease {id} keepalived with TTL(100)", $"lease keep-alive {id} --once");
        await Prints("1 akkapaxos: etcdserver: requested lease not found", "lease keep-alive 123");
        await Prints($"lease {id} revoked", $"lease revoke {id}");
        await Prints("1 akkapaxos: node: etcdserver: requested lease not found", $"lease revoke {id}");
        await Prints("2 akkapaxos: LEASE: xyz is not a valid lease ID (a hexadecimal number)", "lease revoke xyz");
        await Prints("0", "get a --from-key --count-only");
    }

    [Fact]
    public async Task Revisions_are_compacted_and_alarms_disarmed()
    {
        foreach (var value in (string[])["1", "2", "3"]) await Prints("OK", $"put a {value}");
        await Prints("compacted revision 3", "compaction 3");
        await Prints("a\n2", "get a --rev 3");
        await Prints("1 akkapaxos: node: etcdserver: mvcc: required revision has been compacted", "compaction 3");
        _node.Apply(Kv.KvOperations.Encode(new Kv.Operation
        {
            Alarm = new() { Action = Kv.AlarmRequest.Types.AlarmAction.Activate, Alarm = Kv.AlarmType.Nospace, MemberID = 5 }
        }));
        await Prints("memberID:5 alarm:NOSPACE ", "alarm list");
        await Prints("1 akkapaxos: node: etcdserver: mvcc: database space exceeded", "put a 4");
        await Prints("memberID:5 alarm:NOSPACE ", "alarm disarm");
        await Prints("OK", "put a 4");
    }

    [Fact, Trait("Cost", "slow")]
    public async Task Users_and_roles_are_managed()
    {
        await Prints("User root created", "user add root:r");
        await Prints("User ann created", "user add ann", "hers\n");
        await Prints("User cert created", "user add cert --no-password");
        await Prints("1 akkapaxos: node: etcdserver: user name already exists", "user add ann:a");
        await Prints("ann\ncert\nroot", "user list");
        await Prints("Role app created", "role add app");
        await Prints("app", "role list");
        await Prints("Role app updated", "role grant-permission app readwrite --prefix app/");
        await Prints("Role app updated", "role grant-permission app read a b");
        await Prints("Role app updated", "role grant-permission app write x");
        await Prints("Role app updated", "role grant-permission app read y --from-key");
        await Prints("Role app\nKV Read:\n\t[a, b) (prefix a)\n\t[app/, app0) (prefix app/)\n\t[y, <open ended>\nKV Write:\n\t[app/, "
            + "app0) (prefix app/)\n\tx", "role get app");
        await Prints("Permission of key x is revoked from role app", "role revoke-permission app x");
        await Prints("Permission of range [y, <open ended> is revoked from role app", "role revoke-permission app y --from-key");
        await Prints("Permission of range [a, b) is revoked from role app", "role revoke-permission app a b");
        await Prints("Role app is granted to user ann", "user grant-role ann app");
        await Prints("User: ann\nRoles: app", "user get ann");
        await Prints("User: ann\n\nRole app\nKV Read:\n\t[app/, app0) (prefix app/)\nKV Write:\n\t[app/, app0) (prefix app/)",
            "user get ann --detail");
        await Prints("Authentication Status: false\nAuthRevision: 13", "auth status");
        await Prints("Role root is granted to user root", "user grant-role root root");
        await Prints("Authentication Enabled", "auth enable");
        await Prints("OK", "put app/a 1 --user ann:hers");
        await Prints("Password updated", "user passwd ann --user root:r", "new");
        await Prints("OK", "put app/a 1 --user ann:new");
        await Prints("Role app is revoked from user ann", "user revoke-role ann app --user root:r");
        await Prints("User ann deleted", "user delete ann --user root:r");
        await Prints("Role app deleted", "role delete app --user root:r");
        await Prints("Authentication Disabled", "auth disable --user root:r");
    }
}
