using System.Collections.Concurrent;
using System.Text.Json.Nodes;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A light load on the Bank sample: each account gets numbered deposits through the nodes in turn. None is retried.</summary>
internal sealed class BankLoad : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, ConcurrentQueue<long>> _acknowledged;
    private readonly Task _running;
    private volatile bool _isStopping;
    private long _lastNumber;

    public BankLoad(IReadOnlyList<SampleNode> nodes, IEnumerable<string> accounts)
    {
        _acknowledged = accounts.ToDictionary(account => account, _ => new ConcurrentQueue<long>());
        _running = Task.WhenAll(_acknowledged.Keys.Select((account, turn) => Task.Run(() => DepositAsync(nodes, account, turn))));
    }

    public long LastNumber => Interlocked.Read(ref _lastNumber);

    public int Acknowledged => _acknowledged.Values.Sum(numbers => numbers.Count);

    /// <summary>Whether an account has acknowledged a deposit that was sent after the one with this number.</summary>
    public bool HasServedSince(string account, long number) => _acknowledged[account].LastOrDefault() > number;

    /// <summary>Asserts that every acknowledged deposit is there, and none twice.</summary>
    /// <returns>Why an account could not be read; null if all were checked.</returns>
    public async Task<string?> AuditAsync(SampleNode node)
    {
        foreach (var (account, acknowledged) in _acknowledged)
        {
            var expected = acknowledged.ToArray();
            var (isSuccess, body) = await node.SendAsync(HttpMethod.Get, $"/accounts/{account}");
            if (!isSuccess) return $"node {node} cannot read {account}: {body}";
            var statement = JsonNode.Parse(body)!;
            var found = statement["deposits"]!.AsArray().Select(number => (long)number!).ToList();
            var lost = expected.Except(found).ToList();
            var repeated = found.CountBy(number => number).Where(count => count.Value > 1).Select(count => count.Key).ToList();
            Assert.True(lost.Count + repeated.Count == 0,
                $"At node {node}, {account} lacks [{string.Join(", ", lost)}] and repeats [{string.Join(", ", repeated)}].");
            Assert.Equal(found.Count, (decimal)statement["balance"]!);
        }
        return null;
    }

    public Task StopAsync()
    {
        _isStopping = true;
        return _running;
    }

    public async ValueTask DisposeAsync() => await StopAsync();

    private async Task DepositAsync(IReadOnlyList<SampleNode> nodes, string account, int turn)
    {
        await Task.Delay(Pause * turn / _acknowledged.Count);
        for (; !_isStopping; await Task.Delay(Pause))
        {
            var (node, number) = (nodes[turn++ % nodes.Count], Interlocked.Increment(ref _lastNumber));
            var (isSuccess, _) = await node.SendAsync(HttpMethod.Post, $"/accounts/{account}/deposits?number={number}&amount=1");
            if (isSuccess) _acknowledged[account].Enqueue(number);
        }
    }
}
