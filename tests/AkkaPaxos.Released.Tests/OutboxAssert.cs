using static AkkaPaxos.Released.Tests.ServiceOf9942fe50;

namespace AkkaPaxos.Released.Tests;

/// <summary>Checks the outcome of the posts of <see cref="ServiceOf9942fe50"/>.</summary>
internal static class OutboxAssert
{
    /// <summary>Waits until no message or effect is pending, and checks that none was given up.</summary>
    public static async Task Drained(ServiceNodes nodes, int node)
    {
        Backlog? backlog = null;
        await Eventually.Holds(async () => (backlog = await nodes.Get<Backlog>(node, "/backlog")) is { Messages: 0, Effects: 0 },
            () => $"the outboxes still have {backlog}");
        Assert.Equal(new Backlog(0, 0, 0, 0), backlog);
    }

    /// <summary>Waits for a sender's timers, and checks that everything its posts have caused was executed exactly once.</summary>
    public static async Task<History> ExecutedOnce(ServiceNodes nodes, int node, int sender, int posts)
    {
        History history = null!;
        await Eventually.Holds(async () => (history = await nodes.Get<History>(node, $"/senders/{sender}")).Reminded.Length >= posts,
            () => $"sender {sender} has {posts} timers, but only these have fired: {string.Join(' ', history.Reminded)}");
        int[] numbers = [.. Enumerable.Range(1, posts)];
        var receivers = await nodes.Get<int[][]>(node, $"/senders/{sender}/letters");
        Assert.All(receivers, letters => Assert.Equal(numbers, letters));
        Assert.Equal(numbers.SelectMany(number => Enumerable.Repeat(number, receivers.Length)), history.Returned.Order());
        Assert.Equal(numbers, history.Emitted.Select(receipt => receipt.Number));
        Assert.Equal(history.Emitted, history.Answered);
        Assert.Equal(numbers, history.Reminded.Order());
        return history;
    }
}
