using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

public sealed class FirstContactTests
{
    private static Task<int> Unanswered(CancellationToken cancellation) => new TaskCompletionSource<int>().Task.WaitAsync(cancellation);

    [Fact]
    public async Task An_inconclusive_diagnosis_is_repeated_until_it_finds_the_cause()
    {
        Queue<Diagnosis> diagnoses = new([new(), new(Cause: "has no group")]);
        var contact = new FirstContact(TimeSpan.Zero, () => Task.FromResult(diagnoses.Dequeue()));
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var failure = await Assert.ThrowsAsync<ClusterUnreachableException>(() => contact.Limit(Unanswered, deadline.Token));
        Assert.EndsWith("has no group", failure.Message);
    }
}
