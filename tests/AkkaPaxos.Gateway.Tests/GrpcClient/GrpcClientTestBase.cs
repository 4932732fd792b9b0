using Akka.Configuration;
using AkkaPaxos.Client.Grpc;
using AkkaPaxos.Kv;

namespace AkkaPaxos.Gateway.Tests.GrpcClient;

/// <summary>A gateway with two proxies in front of it, which clients take for two nodes.</summary>
public abstract class GrpcClientTestBase : IAsyncLifetime
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromSeconds(120));
    private readonly List<IDisposable> _disposables = [];
    private readonly List<HttpGateway> _gateways = [];

    private protected ScriptedNode Node { get; } = new();

    protected TcpProxy First { get; private set; } = null!;

    protected TcpProxy Second { get; private set; } = null!;

    /// <summary>A client of the two proxies.</summary>
    protected PaxosGrpcClient Client { get; private set; } = null!;

    /// <summary>A client that bypasses the proxies.</summary>
    protected PaxosGrpcClient Other { get; private set; } = null!;

    protected string Address => _gateways[0].Address;

    protected CancellationToken Deadline => _deadline.Token;

    public async Task InitializeAsync()
    {
        var port = new Uri(await StartGateway(Node)).Port;
        _disposables.AddRange(First = new(port), Second = new(port));
        (Client, Other) = (Connect(new() { Endpoints = [Url(First), Url(Second)] }), Connect(new() { Endpoints = [Address] }));
    }

    public async Task DisposeAsync()
    {
        foreach (var disposable in _disposables) disposable.Dispose();
        foreach (var gateway in _gateways) await gateway.DisposeAsync();
        _deadline.Dispose();
    }

    protected static string Url(TcpProxy proxy) => $"http://127.0.0.1:{proxy.Port}";

    /// <summary>Creates a client, and replaces default timeouts with ones that suit a busy machine.</summary>
    protected PaxosGrpcClient Connect(PaxosGrpcClientOptions options)
    {
        var defaults = new PaxosGrpcClientOptions();
        if (options.RequestTimeout == defaults.RequestTimeout) options.RequestTimeout = TimeSpan.FromSeconds(60);
        if (options.LockTimeToLive == defaults.LockTimeToLive) options.LockTimeToLive = TimeSpan.FromMinutes(10);
        var client = new PaxosGrpcClient(options);
        _disposables.Add(client);
        return client;
    }

    private protected async Task<string> StartGateway(FakeNode node, string settings = "")
    {
        _gateways.Add(await HttpGateway.StartAsync(node, new GatewaySettings(
            ConfigurationFactory.ParseString($"akkapaxos.gateway {{ port = 0, request-timeout = 60s\n{settings} }}"))));
        return _gateways[^1].Address;
    }

    protected void Compact(long revision) => Node.Apply(KvOperations.Encode(new Operation { Compaction = new() { Revision = revision } }));

    protected Task UntilKeys(string prefix, int count) =>
        Eventually.Holds(async () => (await Other.GetPrefixAsync(prefix)).Entries.Count == count);

    protected static Task UntilCancelled(CancellationToken token) => Eventually.Holds(() => token.IsCancellationRequested);
}

/// <summary>A node that can run an action after it has applied a write, before it answers.</summary>
internal sealed class ScriptedNode : FakeNode
{
    public Action<Operation>? AfterWrite { get; set; }

    public override async Task<ReadOnlyMemory<byte>> Submit(ReadOnlyMemory<byte> operation, CancellationToken cancel)
    {
        var answer = await base.Submit(operation, cancel);
        AfterWrite?.Invoke(Operation.Parser.ParseFrom(operation.Span));
        return answer;
    }
}
