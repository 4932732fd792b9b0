using System.Collections.Concurrent;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>Writes unique entries through every node, records each acknowledged write with its answer, and checks them.</summary>
internal sealed class LedgerWorkload(IReadOnlyList<LedgerNode> nodes)
{
    private static readonly TimeSpan WriteInterval = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentQueue<Acknowledged> _acknowledged = [];
    private readonly List<string> _targets = [];
    private readonly List<Task> _writers = [];
    private volatile bool _isPaused;
    private long _lastEntry;

    /// <summary>The targets that are written continuously.</summary>
    public IReadOnlyList<string> Targets => _targets;

    public int Count => _acknowledged.Count;

    /// <summary>Starts one writer for each node and target, so that a stalled group delays no other.</summary>
    public void Add(params string[] targets)
    {
        _targets.AddRange(targets);
        StartWriters(targets);
    }

    /// <summary>Stops the writers, and waits for the writes in flight.</summary>
    public async Task PauseAsync()
    {
        _isPaused = true;
        await Task.WhenAll(_writers);
        _writers.Clear();
    }

    public void Resume()
    {
        _isPaused = false;
        StartWriters(_targets);
    }

    /// <summary>Writes a new entry that ends with a text, retrying until one is acknowledged. Returns the entry as it was stored.</summary>
    public async Task<string> WriteAsync(LedgerNode node, string target, string text = "")
    {
        string? entry = null;
        await Eventually.Holds(
            async () => (entry = await TryWriteAsync(node, target, text)) is not null, () => $"node {node.Id} cannot write to {target}");
        return entry!;
    }

    /// <summary>Waits until each of the nodes has acknowledged further writes to each of the targets.</summary>
    public async Task WaitForWritesAsync(IEnumerable<LedgerNode> through, IEnumerable<string> targets, int count = 3)
    {
        var before = Count;
        foreach (var (node, target) in through.SelectMany(node => targets.Select(target => (node.Id, target))))
            await Eventually.Holds(
                () => _acknowledged.Skip(before).Count(write => write.Node == node && write.Target == target) >= count,
                () => $"node {node} does not acknowledge writes to {target}");
    }

    /// <summary>
    /// Checks by linearizable reads at every node that each write acknowledged so far is present once, at the index that it was answered
    /// with. A read that fails is retried; one that returns anything else fails the test.
    /// </summary>
    public Task VerifyAsync() => Task.WhenAll(nodes.Select(async node =>
    {
        foreach (var some in _acknowledged.GroupBy(write => write.Target).Chunk(100))
            await Task.WhenAll(some.Select(async writes => Verify(node, writes, await node.RetryAsync(Verb.Read, writes.Key))));
    }));

    /// <summary>Reads each target once at a node that may be unable to answer, and checks the answers that it does give.</summary>
    public Task VerifyIfAnsweredAsync(LedgerNode node) => Task.WhenAll(_acknowledged.GroupBy(write => write.Target).Select(async writes =>
    {
        if (await node.CallAsync(Verb.Read, writes.Key) is { IsSuccess: true } reply) Verify(node, writes, reply.Text);
    }));

    private static void Verify(LedgerNode node, IGrouping<string, Acknowledged> writes, string state)
    {
        var entries = state.Split('\n');
        // The prefix is ignored, because a write could be executed again under another setting.
        var duplicate = entries.CountBy(entry => entry[(entry.IndexOf('#') + 1)..]).FirstOrDefault(entry => entry.Value > 1).Key;
        if (duplicate is not null) Assert.Fail($"{writes.Key} at node {node.Id} has {duplicate} more than once");
        foreach (var write in writes)
            if (entries.ElementAtOrDefault(write.Index) is var entry && entry != write.Entry)
                Assert.Fail($"node {write.Node} acknowledged {write.Entry} at index {write.Index} of {write.Target}, "
                    + $"but node {node.Id} has {entry ?? "nothing"} there");
    }

    private void StartWriters(IEnumerable<string> targets) =>
        _writers.AddRange(targets.SelectMany(target => nodes.Select(node => Task.Run(async () =>
        {
            for (; !_isPaused; await Task.Delay(WriteInterval)) await TryWriteAsync(node, target, "");
        }))));

    private async Task<string?> TryWriteAsync(LedgerNode node, string target, string text)
    {
        var operation = $"#{Interlocked.Increment(ref _lastEntry)}:{text}";
        if (await node.CallAsync(Verb.Write, target, operation) is not { IsSuccess: true } reply) return null;
        var answer = reply.Text.Split(' ');
        Assert.EndsWith(operation, answer[1]);
        _acknowledged.Enqueue(new(node.Id, target, int.Parse(answer[0]), answer[1]));
        return answer[1];
    }

    private sealed record Acknowledged(int Node, string Target, int Index, string Entry);
}
