using System.Text;
using Akka.Actor;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

/// <summary>A long poll or a long read that throws fails by itself, and the replica keeps its state.</summary>
public sealed class FailingReadTests : ReplicaTestBase
{
    [Fact]
    public void A_long_poll_that_throws_on_arrival_fails()
    {
        var replica = StartReplica();
        replica.Tell(LongPoll("more than many"), TestActor);
        AssertFailed(replica, nameof(FormatException), slotOut: 2);
    }

    [Fact]
    public void A_long_poll_that_throws_after_a_write_fails_once()
    {
        var replica = StartReplica();
        replica.Tell(LongPoll("more than 0"), TestActor);
        ExpectNothing();

        Lines.OnQuery = () => throw new InvalidOperationException("broken query");
        Decide(replica, 2, C(1));
        AssertFailed(replica, "broken query", slotOut: 3);

        Decide(replica, 3, C(2));
        ExpectNothing();
    }

    [Fact]
    public void A_long_read_that_throws_fails()
    {
        var replica = StartReplica();
        var work = new TaskCompletionSource();
        work.SetException(new InvalidOperationException("broken query"));
        Lines.Long.Enqueue(work);

        replica.Tell(new QueryRequest([new Query(1, Serializable: true, ListMachine.LongRead)]), TestActor);
        AssertFailed(replica, "broken query", slotOut: 2);
    }

    private static QueryRequest LongPoll(string text) =>
        new([new Query(1, Serializable: true, Encoding.UTF8.GetBytes(text), IsHeld: true)]);

    private void AssertFailed(IActorRef replica, string cause, long slotOut)
    {
        var result = Assert.Single(ExpectMsg<QueryResponse>(InTime).Results);
        Assert.Equal(QueryStatus.Failed, result.Status);
        Assert.Contains(cause, Text(result.Result));
        Assert.Equal(slotOut, Sync(replica).SlotOut);
    }
}
