using Akka.Actor;
using Akka.Hosting;
using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Runs web services on loopback. They have no key-value store and no default group: only orders and two entity groups.</summary>
public abstract class WebServiceTestBase : IAsyncLifetime
{
    protected static readonly string[] AllGroups = ["carts-1", "carts-2", "orders"];

    private static readonly HttpClient Http = new(new SocketsHttpHandler { AllowAutoRedirect = false });

    private readonly int[] _ports = Ports.Free(4);
    private readonly Dictionary<int, WebApplication> _apps = [];

    /// <summary>Counts empty operations, and has two that misbehave.</summary>
    public class Orders : IStateMachine
    {
        public static readonly byte[] Poison = [1], BreakSnapshots = [2];

        private long _count;

        public ulong Checksum => (ulong)_count;

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => BitConverter.GetBytes(operation.IsEmpty ? ++_count
            : operation.Span.SequenceEqual(Poison) ? throw new FormatException("a private text") : _count = -1);

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => BitConverter.GetBytes(_count);

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
        {
            var count = _count;
            return () => count < 0 ? throw new FormatException("broken") : [BitConverter.GetBytes(count)];
        }

        public void Restore(ReadOnlyMemory<byte> part) => _count = BitConverter.ToInt64(part.Span);
    }

    public sealed class Carts : EntityStateMachine<GroupsTests.Echo>;

    /// <summary>More settings below <c>akkapaxos</c>.</summary>
    protected virtual string More => "";

    /// <summary>More settings below <c>akka</c>.</summary>
    protected virtual string AkkaSettings => "";

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_apps.Values.Select(async app =>
    {
        await app.StopAsync();
        await app.DisposeAsync();
    }));

    protected string Address(int node) => $"akka.tcp://shop@127.0.0.1:{_ports[node - 1]}";

    protected string Url(int node = 1) => _apps[node].Urls.Single();

    protected IServiceProvider ServicesOf(int node) => _apps[node].Services;

    protected ActorSystem SystemOf(int node) => ServicesOf(node).GetRequiredService<ActorSystem>();

    /// <summary>The file with a node's admin token, and its content.</summary>
    protected string TokenFile(int node = 1) => AdminToken.Of(SystemOf(node)).Save()!;

    protected string Token(int node = 1) => File.ReadAllText(TokenFile(node));

    /// <summary>Sends "METHOD PATH [BODY]" to node 1, with headers as "Name: value". It follows no redirect.</summary>
    protected async Task<(int Status, string Body)> Send(string request, params string[] headers)
    {
        var parts = request.Split(' ');
        using var message = new HttpRequestMessage(new HttpMethod(parts[0]), $"{Url()}{parts[1]}");
        if (parts.Length > 2) message.Content = new StringContent(parts[2]);
        foreach (var header in headers.Select(h => h.Split(": "))) message.Headers.TryAddWithoutValidation(header[0], header[1]);
        using var response = await Http.SendAsync(message);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    protected string Members(string group, int node = 1) => string.Join(", ",
        Paxos.Get(SystemOf(node), group).Settings.Membership.Latest.Members.Select(m => m.Votes ? $"{m.Id}" : $"learner {m.Id}"));

    /// <summary>Starts a node that lists the nodes from 1 to <paramref name="members"/>.</summary>
    protected async Task Start(int node = 1, int members = 1, Action<WebApplication>? map = null, Action<IServiceCollection>? add = null)
    {
        var builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { EnvironmentName = "Production" });
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        var list = string.Join(", ", Enumerable.Range(1, members).Select(n => $$"""{ id = {{n}}, address = "{{Address(n)}}" }"""));
        builder.Services.AddAkka("shop", akka => akka.AddHocon($$"""
            {{TestLogs.Hocon($"node-{node}")}}
            akka {
              persistence.journal.plugin = "akka.persistence.journal.inmem"
              persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
              {{AkkaSettings}}
            }
            akkapaxos {
              node-id = {{node}}
              members = [{{list}}]
              groups.orders.state-machine = "{{typeof(Orders).FullName}}, AkkaPaxos.Cli.Tests"
              groups.carts { state-machine = "{{typeof(Carts).FullName}}, AkkaPaxos.Cli.Tests", count = 2 }
              {{More}}
              links-port = 0
              gateway.request-timeout = 30s
            }
            """, HoconAddMode.Prepend).WithPaxos());
        add?.Invoke(builder.Services);
        var app = _apps[node] = builder.Build();
        if (map is null) app.MapPaxos();
        else map(app);
        await app.StartAsync();
    }

    protected Task Ready(params int[] nodes)
    {
        string?[] problems = [];
        return Eventually.Holds(async () => (problems = await Task.WhenAll(nodes.SelectMany(node => Paxos.GetAll(SystemOf(node)))
                .Select(async group => (await group.Status()).NotReady ?? await group.Runtime.ProbeRead(default))))
                .All(problem => problem is null),
            () => string.Join("; ", problems));
    }

    private protected Task<CommandLine.Outcome> Cli(string command, string prefix = "/paxos") =>
        Run([.. command.Split(' '), "--endpoints", $"{Url()}{prefix}", "--command-timeout", "60s"]);

    protected async Task<string> Succeeds(string command, string prefix = "/paxos")
    {
        var outcome = await Cli(command, prefix);
        Assert.True(outcome.Code == 0, outcome.Error);
        return outcome.Output;
    }

    protected async Task<string> Fails(string command, string prefix = "/paxos")
    {
        var outcome = await Cli(command, prefix);
        Assert.Equal(1, outcome.Code);
        return outcome.ErrorLines[^1];
    }
}
