using Akka.Configuration;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Tests;
using AkkaPaxos.Hosting;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using static AkkaPaxos.Cli.Tests.RouteAccessTests.Needs;
using Rpc = AkkaPaxos.Kv.Services;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Calls every route of <c>MapPaxos</c> and of the gateway as every kind of caller. An unlisted route fails.</summary>
public sealed class RouteAccessTests : WebServiceTestBase
{
    public enum Needs
    {
        NoRoute,
        Nothing,
        LocalRequest,
        AnyUser,
        Operator,
    }

    private enum Caller
    {
        Stranger,
        SignedInUser,
        LocalUser,
        Operator,
    }

    /// <param name="Request">"METHOD PATH [BODY]".</param>
    /// <param name="Gateway">What a gateway with access control requires. The signed-in user has no permission for any key.</param>
    /// <param name="Service">What a web service without a policy requires. With a policy, each of its routes requires an operator.</param>
    private sealed record Route(string Request, Needs Gateway, Needs Service = NoRoute)
    {
        public string Method => Request.Split(' ')[0];

        public string Target => Request.Split(' ')[1];

        public string Path => Target.Split('?')[0];

        public string Body => Request.Split(' ') is [_, _, var body] ? body : "{}";
    }

    private const string Key = """{"key":"aw=="}""", Lease = """{"ID":"7"}""", Leader = """{"name":"bg==","key":"aw==","rev":"9"}""";

    private const string OtherSite = "http://other.example";

    private static readonly Route[] Routes =
    [
        new("GET /", Nothing, LocalRequest),
        new("GET /version", Nothing, LocalRequest),
        new("GET /status", Nothing, LocalRequest),
        new("GET /readyz", Nothing, LocalRequest),
        new("GET /livez", Nothing, LocalRequest),
        new("GET /metrics", Nothing, LocalRequest),
        new("GET /placement", Nothing, LocalRequest),
        new("GET /trace/election", Nothing, LocalRequest),
        new("GET /health", Nothing),
        new("GET /resources", Nothing),
        new("GET /trace?from=1&to=1", Nothing),
        new("GET /trace/commands?from=1&to=1", AnyUser),
        new("GET /backup", Operator, Operator),
        new("GET /activity", Operator, Operator),
        new("GET /entities", Operator, Operator),
        new("GET /entities/list?type=None", Operator, Operator),
        new("GET /entities/show?type=None&id=a", Operator, Operator),
        new("GET /entities/stuck", Operator, Operator),
        new("GET /entities/largest", Operator, Operator),
        new("GET /outbox", Operator, Operator),
        new("GET /outbox/effects", Operator, Operator),
        new("GET /outbox/running", Operator, Operator),
        new("GET /outbox/parked", Operator, Operator),
        new("POST /outbox/pause?type=None", Operator, Operator),
        new("POST /outbox/resume?type=None", Operator, Operator),
        new("POST /outbox/retry?id=all", Operator, Operator),
        new("POST /outbox/discard?id=1", Operator, Operator),
        new("POST /skip?slot=1", Operator, Operator),
        new("POST /finalize", Operator, Operator),
        new("POST /reset-time", Operator, Operator),
        new("POST /erase-deleted", Operator, Operator),
        new("POST /placement/drain?node=9", Operator, Operator),
        new("POST /placement/undrain?node=9", Operator, Operator),
        new("POST /placement/init", Operator, Operator),
        new("POST /placement/moves?action=pause", Operator, Operator),
        new("POST /placement/replicas?name=a&count=3", Operator, Operator),
        new("POST /placement/regroup?name=a&action=start&count=3", Operator, Operator),
        new("POST /placement/drop?name=a", Operator, Operator),
        new("POST /placement/recover?action=plan", Operator, Operator),
        new("POST /placement/discard?node=9", Operator, Operator),
        new("POST /v3/cluster/member/list", Nothing, LocalRequest),
        new("""POST /v3/cluster/member/add {"peerURLs":["akka.tcp://a@127.0.0.1:1"],"isLearner":true}""", Operator, Operator),
        new("""POST /v3/cluster/member/promote {"ID":"99"}""", Operator, Operator),
        new("""POST /v3/cluster/member/update {"ID":"99","peerURLs":["akka.tcp://a@127.0.0.1:2"]}""", Operator, Operator),
        new("""POST /v3/cluster/member/remove {"ID":"99"}""", Operator, Operator),
        new("""POST /v3/maintenance/transfer-leadership {"targetID":"2"}""", Operator, Operator),
        new("POST /v3/maintenance/status", Nothing),
        new("POST /v3/maintenance/alarm", AnyUser),
        new("""POST /v3/maintenance/alarm {"action":"DEACTIVATE","alarm":"NOSPACE"}""", Operator),
        new("POST /v3/maintenance/defragment", Operator),
        new("POST /v3/maintenance/hash", Operator),
        new("POST /v3/maintenance/hashkv", Operator),
        new("POST /v3/maintenance/snapshot", Operator),
        new("POST /v3/maintenance/downgrade", Operator),
        new($"POST /v3/kv/range {Key}", Operator),
        new("""POST /v3/kv/put {"key":"bw=="}""", Operator),
        new("""POST /v3/kv/deleterange {"key":"bw=="}""", Operator),
        new($$"""POST /v3/kv/txn {"success":[{"request_range":{{Key}}}]}""", Operator),
        new("""POST /v3/kv/compaction {"revision":"1"}""", Operator),
        new($$"""POST /v3/watch {"create_request":{{Key}}}""", Operator),
        new("""POST /v3/lease/grant {"TTL":"600"}""", AnyUser),
        new("POST /v3/lease/leases", AnyUser),
        new("POST /v3/kv/lease/leases", AnyUser),
        new($"POST /v3/lease/timetolive {Lease}", AnyUser),
        new("""POST /v3/kv/lease/timetolive {"ID":"7","keys":true}""", Operator),
        new($"POST /v3/lease/keepalive {Lease}", Operator),
        new($"POST /v3/lease/revoke {Lease}", Operator),
        new($"POST /v3/kv/lease/revoke {Lease}", Operator),
        new("""POST /v3/lock/lock {"name":"bA==","lease":"7"}""", Operator),
        new($"POST /v3/lock/unlock {Key}", Operator),
        new("""POST /v3/election/campaign {"name":"bg==","lease":"7"}""", Operator),
        new("""POST /v3/election/leader {"name":"bg=="}""", Operator),
        new("""POST /v3/election/observe {"name":"bg=="}""", Operator),
        new($$"""POST /v3/election/proclaim {"leader":{{Leader}}}""", Operator),
        new($$"""POST /v3/election/resign {"leader":{{Leader}}}""", Operator),
        new("""POST /v3/auth/authenticate {"name":"missing"}""", Nothing),
        new("POST /v3/auth/status", Operator),
        new("POST /v3/auth/enable", Operator),
        new("POST /v3/auth/disable", Operator),
        new("""POST /v3/auth/user/add {"name":"bob","options":{"no_password":true}}""", Operator),
        new("""POST /v3/auth/user/get {"name":"bob"}""", Operator),
        new("POST /v3/auth/user/list", Operator),
        new("""POST /v3/auth/user/changepw {"name":"bob","password":"b"}""", Operator),
        new("""POST /v3/auth/user/grant {"user":"bob","role":"root"}""", Operator),
        new("""POST /v3/auth/user/revoke {"name":"bob","role":"root"}""", Operator),
        new("""POST /v3/auth/user/delete {"name":"bob"}""", Operator),
        new("""POST /v3/auth/role/add {"name":"app"}""", Operator),
        new("""POST /v3/auth/role/get {"role":"app"}""", Operator),
        new("POST /v3/auth/role/list", Operator),
        new($$"""POST /v3/auth/role/grant {"name":"app","perm":{{Key}}}""", Operator),
        new("""POST /v3/auth/role/revoke {"role":"app","key":"aw=="}""", Operator),
        new("""POST /v3/auth/role/delete {"role":"app"}""", Operator),
    ];

    private static readonly Google.Protobuf.Reflection.ServiceDescriptor[] GrpcServices =
        [.. Rpc.ServicesReflection.Descriptor.Services, Rpc.Lock.Descriptor, Rpc.Election.Descriptor];

    private readonly List<string> _wrong = [];

    [Fact, Trait("Cost", "slow")]
    public async Task Every_route_admits_exactly_the_listed_callers()
    {
        await CallWebService();
        await CallGateway();
        Assert.True(_wrong.Count == 0, string.Join('\n', _wrong));
    }

    private void Check(string server, Route route, Needs needs, Caller caller, string answer)
    {
        var isAdmitted = caller == Caller.Operator || needs == Nothing
            || (needs, caller) is (LocalRequest, Caller.LocalUser) or (AnyUser, Caller.SignedInUser);
        var isDenied = answer.StartsWith("401") || answer.StartsWith("403")
            || answer.Contains("permission denied") || answer.Contains("user name is empty");
        if (isDenied == isAdmitted) _wrong.Add($"{server} {route.Request} as {caller}: {answer[..Math.Min(answer.Length, 200)]}");
    }

    private async Task CallWebService()
    {
        WebApplication service = null!;
        await Start(add: services => TestLogin.AddTo(services), map: app =>
        {
            (service = app).MapPaxos("/open");
            app.MapPaxos("/policy", "operators");
        });
        await Ready(1);
        var routes = Routes.Where(route => route.Service != NoRoute).ToList();
        var mapped = from endpoint in service.Services.GetRequiredService<EndpointDataSource>().Endpoints.Cast<RouteEndpoint>()
                     from method in endpoint.Metadata.GetRequiredMetadata<HttpMethodMetadata>().HttpMethods
                     select $"{method} {endpoint.RoutePattern.RawText}";
        routes.AddRange([.. routes.Where(route => route is { Method: "GET", Service: LocalRequest })
            .Select(route => route with { Request = $"HEAD {route.Target}" })]);
        Assert.Equal(routes.Select(route => $"{route.Method} /open{route.Path}").Order(), mapped.Where(r => r.Contains(" /open")).Order());

        const string Remote = "X-Forwarded-For: 192.0.2.7";
        foreach (var route in routes)
            foreach (var caller in Enum.GetValues<Caller>())
                foreach (var (prefix, needs, secret) in new[] { ("/open", route.Service, Token()), ("/policy", Operator, "olga") })
                {
                    var (status, _) = await Send($"{route.Method} {prefix}{route.Target}", caller switch
                    {
                        Caller.Stranger => [Remote],
                        Caller.SignedInUser => [Remote, "Authorization: Bearer ann"],
                        Caller.LocalUser => [], // or any visitor of a proxy that adds no header
                        _ => [Remote, $"Authorization: Bearer {secret}"],
                    });
                    Check(prefix, route, needs, caller, $"{status}");
                }
        foreach (var route in routes.Where(route => route.Service == Operator))
            Assert.Equal(403,
                (await Send($"{route.Method} /policy{route.Target}", "Authorization: Bearer olga", $"Origin: {OtherSite}")).Status);
    }

    private async Task CallGateway()
    {
        var node = new FakeNode();
        await using var gateway = await HttpGateway.StartAsync(node,
            new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway { port = 0, request-timeout = 60s }")));
        Assert.Equal(Routes.Select(route => route.Path).Distinct().Order(), gateway.Paths.Order());
        using var http = new HttpClient { BaseAddress = new Uri(gateway.Address) };
        using var channel = GrpcChannel.ForAddress(gateway.Address);
        var auth = new Rpc.Auth.AuthClient(channel);
        foreach (var user in (string[])["root", "ann"]) await auth.UserAddAsync(new() { Name = user, Password = user });
        await auth.UserGrantRoleAsync(new() { User = "root", Role = "root" });
        Dictionary<Caller, string> tokens = [];

        using var foreign = new HttpClient { BaseAddress = http.BaseAddress, DefaultRequestHeaders = { { "Origin", OtherSite } } };
        using var rebound = new HttpClient { BaseAddress = http.BaseAddress };
        rebound.DefaultRequestHeaders.Host = "rebound.example";
        rebound.DefaultRequestHeaders.Add("Accept-Language", "en");
        foreach (var route in Routes)
        {
            var isGuarded = route.Gateway is Operator or AnyUser || route.Path.StartsWith("/v3/");
            Assert.Equal(isGuarded, (await CallJson(foreign, route, null)).Contains("from other sites"));
            Assert.Equal(isGuarded, (await CallJson(rebound, route, null)).Contains("host-whitelist"));
        }

        foreach (var route in Routes) await CallAsEach("JSON", route, token => CallJson(http, route, token));
        foreach (var method in GrpcServices.SelectMany(service => service.Methods))
        {
            // Hash shares its JSON path with HashKV.
            var paths = JsonServices.Paths[$"/{method.Service.FullName}/{(method.Name == "Hash" ? "HashKV" : method.Name)}"];
            foreach (var route in Routes.Where(route => paths.Contains(route.Path)))
                await CallAsEach("gRPC", route, token => CallGrpc(channel, method, route.Body, token));
        }

        async Task CallAsEach(string protocol, Route route, Func<string?, Task<string>> call)
        {
            // The operator's previous call may have undone any of these.
            Apply(new() { AuthEnable = new() });
            Apply(new() { LeaseGrant = new() { ID = 7, TTL = 600 } });
            Apply(new() { Put = new() { Key = ByteString.CopyFromUtf8("k"), Lease = 7 } });
            foreach (var (caller, user) in new[] { (Caller.Operator, "root"), (Caller.SignedInUser, "ann") })
                if (!tokens.ContainsKey(caller))
                    tokens[caller] = (await auth.AuthenticateAsync(new() { Name = user, Password = user })).Token;
            foreach (var caller in Enum.GetValues<Caller>())
                Check(protocol, route, route.Gateway, caller, await call(tokens.GetValueOrDefault(caller)));
            if (route.Path == "/v3/auth/disable") tokens.Clear();
        }

        void Apply(Operation operation)
        {
            (operation.User, operation.AuthRevision) = ("root", KvRules.ByCertificate);
            node.Apply(KvOperations.Encode(operation));
        }
    }

    // A stream's first response shows whether it was refused.
    private static async Task<string> CallJson(HttpClient http, Route route, string? token)
    {
        using var request = new HttpRequestMessage(new HttpMethod(route.Method), route.Target);
        if (route.Method == "POST") request.Content = new StringContent(route.Body);
        if (token is not null) request.Headers.TryAddWithoutValidation("Authorization", token);
        using var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var body = new StreamReader(await response.Content.ReadAsStreamAsync());
        return $"{(int)response.StatusCode} {await body.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(60))}";
    }

    private static async Task<string> CallGrpc(GrpcChannel channel, MethodDescriptor method, string json, string? token)
    {
        var bytes = Marshallers.Create(message => message, message => message);
        using var call = channel.CreateCallInvoker().AsyncServerStreamingCall(
            new Method<byte[], byte[]>(MethodType.ServerStreaming, method.Service.FullName, method.Name, bytes, bytes), null,
            new CallOptions(token is null ? [] : new Metadata { { "token", token } }), KvJson.Parse(json, method.InputType).ToByteArray());
        try
        {
            Assert.True(await call.ResponseStream.MoveNext().WaitAsync(TimeSpan.FromSeconds(60)));
            return $"{method.OutputType.Parser.ParseFrom(call.ResponseStream.Current)}";
        }
        catch (RpcException e)
        {
            return e.Status.Detail;
        }
    }
}
