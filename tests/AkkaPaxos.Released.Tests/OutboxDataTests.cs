using static AkkaPaxos.Released.Tests.ServiceOf9942fe50;

namespace AkkaPaxos.Released.Tests;

/// <summary>The work that a release left pending is finished by the current code. <c>record-outbox</c> describes the data.</summary>
public sealed class OutboxDataTests
{
    private const int RecordedPosts = 4;

    [Theory]
    [InlineData("9942fe50")]
    [FullData("0efa1ac4")]
    [FullData("9bb421a8")]
    [FullData("03dd34c0")]
    [FullData("a4c8fc2d")]
    [Trait("Cost", "slow")]
    public async Task Pending_messages_effects_and_timers_are_executed_exactly_once(string release)
    {
        await using var nodes = new ServiceNodes(Build);
        await Releases.Unpack($"{release}-outbox", nodes.Folder);
        int[] senders = [.. Enumerable.Range(0, Senders)];

        await nodes.Start(1);
        var histories = await Finish(RecordedPosts);
        // The other effects were done before the recording ended.
        await AssertPerformed(histories[..4].SelectMany(history => history.Emitted[1..]));
        await nodes.Stop(1);

        // The second start reads what the current code has written, and continues the recorded channels.
        await nodes.Start(1);
        foreach (var sender in senders)
            // The first is a repetition, with a recorded idempotency key.
            foreach (var (number, minutes) in ((int, int)[])[(RecordedPosts, sender < 4 ? 1 : 0), (RecordedPosts + 1, 0)])
                Assert.Equal(number, await nodes.Post<int>(1, $"/senders/{sender}/posts/{number}?delay=00:0{minutes}:00"));
        await AssertPerformed((await Finish(RecordedPosts + 1)).Select(history => history.Emitted[^1]));
        foreach (var sender in senders)
            foreach (var (timer, isPending) in ((int, bool)[])[(100, true), (101, true), (102, false)])
                Assert.Equal((timer, isPending), (timer, await nodes.Post<bool>(1, $"/senders/{sender}/timers/{timer}")));

        async Task<History[]> Finish(int posts)
        {
            await OutboxAssert.Drained(nodes, 1);
            return await Task.WhenAll(senders.Select(sender => OutboxAssert.ExecutedOnce(nodes, 1, sender, posts)));
        }

        async Task AssertPerformed(IEnumerable<Receipt> expected) => Assert.Equal(
            expected.OrderBy(receipt => receipt.Effect), (await nodes.Get<Receipt[]>(1, "/performed")).OrderBy(receipt => receipt.Effect));
    }
}
