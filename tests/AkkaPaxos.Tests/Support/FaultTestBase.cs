using System.Text;
using Akka.Actor;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>Whole nodes with real data directories, whose state machine a test chooses at each start.</summary>
public abstract class FaultTestBase : DurableStateMachineTestBase, IAsyncLifetime
{
    private readonly Dictionary<int, ActorSystem> _systems = [];
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));

    protected CancellationToken Soon => _deadline.Token;

    protected static string NameOf<T>() => $"\"{typeof(T).FullName}, AkkaPaxos.Tests\"";

    /// <summary>Starts a node, after stopping it if it is running.</summary>
    protected async Task<Paxos> Start<T>(string more = "", int node = 1, int of = 1)
    {
        await Stop(node);
        _systems[node] = System(node, of, $$"""
            akka.remote.retry-gate-closed-for = 100ms
            akkapaxos { state-machine = {{NameOf<T>()}}, journal-log.segment-bytes = 4 MiB }
            {{more}}
            """);
        return Paxos.Get(_systems[node]);
    }

    protected async Task<Paxos[]> StartThree<T>(string more = "") =>
        [await Start<T>(more, 1, 3), await Start<T>(more, 2, 3), await Start<T>(more, 3, 3)];

    protected async Task Stop(int node)
    {
        if (_systems.Remove(node, out var system)) await system.Terminate();
    }

    protected ActorSystem SystemOf(int node) => _systems[node];

    protected static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    protected static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    protected async Task<string> Submit(Paxos paxos, string operation) => Text(await paxos.Submit(Bytes(operation), Soon));

    protected async Task<string> Query(Paxos paxos, string query = "") => Text(await paxos.Query(Bytes(query), cancellation: Soon));

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_systems.Values.Select(s => s.Terminate()));
}
