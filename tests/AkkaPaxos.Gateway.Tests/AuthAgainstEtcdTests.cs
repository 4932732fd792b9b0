using Akka.Configuration;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>etcd and the gateway answer the same requests of the Auth service, and the same requests of users, alike.</summary>
[Trait("Cost", "process")]
public sealed class AuthAgainstEtcdTests
{
    // The user, the path, and the body.
    private static readonly (string? User, string Path, string Body)[] Requests =
    [
        .. new[]
        {
            ("auth/enable", "{}"), ("auth/disable", "{}"), ("auth/authenticate", """{"name":"root","password":"x"}"""),
                ("auth/user/add", """{"name":"","password":"x"}"""),
            ("auth/user/add", """{"name":"root","password":"root"}"""), ("auth/user/add", """{"name":"root","password":"x"}"""),
                ("auth/enable", "{}"),
            ("auth/user/grant", """{"user":"root","role":"root"}"""), ("auth/role/get", """{"role":"root"}"""), ("auth/role/list", "{}"),
            ("auth/user/add", """{"name":"cert","options":{"no_password":true}}"""),
                ("auth/user/add", """{"name":"ann","password":"ann"}"""), ("auth/user/add", """{"name":"bob","password":"bob"}"""),
            ("auth/role/add", """{"name":""}"""), ("auth/role/add", """{"name":"r"}"""), ("auth/role/add", """{"name":"r"}"""),
                ("auth/role/add", """{"name":"all"}"""),
            ("auth/role/grant", """{"name":"r","perm":{"permType":"READ","key":"YQ==","range_end":"Yg=="}}"""),
            ("auth/role/grant", """{"name":"r","perm":{"permType":"WRITE","key":"YQ==","range_end":"Yg=="}}"""),
            ("auth/role/grant", """{"name":"r","perm":{"permType":"READWRITE","key":"Yg=="}}"""),
                ("auth/role/grant", """{"name":"r","perm":{"permType":"READ","key":"YWI=","range_end":"YWQ="}}"""),
            ("auth/role/grant", """{"name":"r","perm":{"permType":"READ","key":"YWQ=","range_end":"Yg=="}}"""),
                ("auth/role/grant", """{"name":"x","perm":{"permType":"READ","key":"YQ=="}}"""),
            ("auth/role/grant", """{"name":"all","perm":{"permType":"READWRITE","key":"AA==","range_end":"AA=="}}"""),
                ("auth/role/get", """{"role":"r"}"""),
            ("auth/role/revoke", """{"role":"r","key":"YQ=="}"""), ("auth/role/revoke", """{"role":"x","key":"YQ=="}"""),
                ("auth/role/get", """{"role":"x"}"""), ("auth/role/delete", """{"role":"x"}"""),
            ("auth/user/grant", """{"user":"ann","role":"x"}"""), ("auth/user/grant", """{"user":"x","role":"r"}"""),
                ("auth/user/grant", """{"user":"ann","role":"r"}"""), ("auth/user/grant", """{"user":"ann","role":"r"}"""),
            ("auth/user/grant", """{"user":"bob","role":"all"}"""), ("auth/user/get", """{"name":"ann"}"""),
                ("auth/user/get", """{"name":"x"}"""), ("auth/user/list", "{}"),
            ("auth/user/revoke", """{"name":"ann","role":"x"}"""), ("auth/user/revoke", """{"name":"x","role":"r"}"""),
                ("auth/user/delete", """{"name":"x"}"""), ("auth/user/changepw", """{"name":"x","password":"x"}"""),
            ("kv/put", """{"key":"YQ==","value":"YQ=="}"""), ("lease/grant", """{"ID":"5","TTL":"1000"}"""),
                ("kv/put", """{"key":"eg==","lease":"5"}"""), ("auth/enable", "{}"), ("auth/enable", "{}"),
            ("auth/authenticate", """{"name":"root","password":"x"}"""), ("auth/authenticate", """{"name":"x","password":"x"}"""),
                ("auth/authenticate", """{"name":"cert","password":"x"}"""),
        }.Select(r => ((string?)null, r.Item1, r.Item2)),
        .. new[] { null, "nobody", "ann", "bob", "root" }.SelectMany(user => new[]
        {
            ("kv/put", """{"key":"YQ==","value":"MQ=="}"""), ("kv/put", """{"key":"YWE=","value":"MQ==","prev_kv":true}"""),
                ("kv/put", """{"key":"Yg==","prev_kv":true}"""), ("kv/put", """{"key":"Yw=="}"""),
            ("kv/put", """{"key":"Yg==","lease":"5"}"""), ("kv/range", """{"key":"YQ=="}"""),
                ("kv/range", """{"key":"YWI=","range_end":"Yg=="}"""), ("kv/range", """{"key":"YWI=","range_end":"YmI="}"""),
            ("kv/range", """{"key":"AA==","range_end":"AA=="}"""),
                ("kv/range", """{"key":"YWI=","range_end":"Yg==","serializable":true}"""),
                    ("kv/deleterange", """{"key":"YQ==","range_end":"YWI="}"""),
            ("kv/deleterange", """{"key":"YWI=","prev_kv":true}"""), ("kv/deleterange", """{"key":"YQ==","range_end":"Yw=="}"""),
                ("kv/txn", """{"compare":[{"key":"YQ==","target":"VERSION"}]}"""),
            ("kv/txn", """{"success":[{"request_put":{"key":"Yg=="}}],"failure":[{"request_range":{"key":"YWI="}}]}"""),
                ("kv/txn", """{"success":[{"request_put":{"key":"Yg=="}}],"failure":[{"request_range":{"key":"YQ=="}}]}"""),
            ("auth/user/list", "{}"), ("auth/user/get", """{"name":"ann"}"""), ("auth/user/get", """{"name":"root"}"""),
                ("auth/role/get", """{"role":"r"}"""), ("auth/role/list", "{}"),
            ("auth/user/add", """{"name":"eve","password":"e"}"""), ("auth/role/delete", """{"role":"x"}"""),
                ("auth/disable", "{}"), ("auth/enable", "{}"),
        }.Where(r => user != "root" || r.Item1 != "auth/disable").Select(r => (user, r.Item1, r.Item2))),
        ("root", "auth/user/delete", """{"name":"root"}"""), ("root", "auth/user/revoke", """{"name":"root","role":"root"}"""),
        ("root", "auth/role/delete", """{"role":"root"}"""),
        ("root", "auth/role/delete", """{"role":"r"}"""), ("ann", "kv/put", """{"key":"YQ=="}"""),
        ("ann", "auth/user/get", """{"name":"ann"}"""), ("root", "auth/user/changepw", """{"name":"bob","password":"new"}"""),
        ("bob", "kv/put", """{"key":"YQ=="}"""), ("root", "auth/user/delete", """{"name":"ann"}"""),
        ("ann", "kv/put", """{"key":"YQ=="}"""), ("root", "auth/disable", "{}"),
        (null, "kv/put", """{"key":"YQ=="}"""),
    ];

    [TheoryWithEtcd, MemberData(nameof(RealEtcd.Programs), MemberType = typeof(RealEtcd))]
    public async Task Users_and_roles_are_served_alike(string program)
    {
        using var etcd = await RealEtcd.Start(program);
        await using var gateway = await HttpGateway.StartAsync(new FakeNode(),
            new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway { port = 0, request-timeout = 60s }")));
        var (theirs, ours) = (await Answers("etcd", etcd.Address), await Answers("the gateway", gateway.Address));
        var differences = theirs.Zip(ours).Where(answers => answers.First != answers.Second)
            .Select(answers => $"etcd: {answers.First}\nours: {answers.Second}").ToList();
        Assert.True(differences.Count == 0, string.Join('\n', differences));
    }

    private static async Task<List<string>> Answers(string serverName, string address)
    {
        using var server = new EtcdServer(serverName, address);
        Dictionary<string, string> tokens = new() { ["nobody"] = "nothing" };
        List<string> answers = [];
        foreach (var (user, path, body) in Requests)
        {
            if (user is not null && !tokens.ContainsKey(user))
                tokens.Add(user, (await server.Post("/v3/auth/authenticate", $$"""{"name":"{{user}}","password":"{{user}}"}"""))
                    .Split("\"token\":\"")[1].Split('"')[0]);
            answers.Add($"{user} {path} {body}: {await server.Post($"/v3/{path}", body, user is null ? null : tokens[user])}");
        }
        return answers;
    }
}
