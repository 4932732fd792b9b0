using AkkaPaxos.TestKit;
using static AkkaPaxos.Released.Tests.LedgerOf6e401e89;
using static AkkaPaxos.Released.Tests.PayerOf0efa1ac4;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// A <see cref="RecordedLog"/> of each typed revision replays with the recorded results and checksums. <c>record-log</c> has saved them.
/// </summary>
public sealed class RecordedLogDataTests
{
    [Theory]
    [InlineData("6e401e89", 0)]
    [InlineData("9942fe50", 1)]
    [InlineData("0efa1ac4", 2)]
    [InlineData("9bb421a8", 3)]
    [InlineData("03dd34c0", 4)]
    [InlineData("a4c8fc2d", 5)]
    public void A_log_with_failing_timers_replays(string release, int revision)
    {
        Entry[] entries = [];
        Load($"{release}-ledger", revision).Replay(() => new Ledger(), state => entries = state.Query(new GetEntries()));
        Assert.Equal(Enumerable.Range(1, 12), entries.Select(entry => entry.Number).Order());
    }

    [Theory]
    [InlineData("0efa1ac4", 2)]
    [InlineData("9bb421a8", 3)]
    [InlineData("03dd34c0", 4)]
    [InlineData("a4c8fc2d", 5)]
    public void A_log_with_abandoned_effects_replays(string release, int revision)
    {
        Settle[] settled = [];
        Load($"{release}-payer", revision).Replay(() => new Payer(), state => settled = state.Entity(Id).Query(new GetSettled()));
        Assert.Equal(Enumerable.Range(1, 6).Select(number => new Settle(number, IsPaid: number % 3 != 0)), settled);
    }

    // Otherwise the tests above would still pass after the rules of a revision were deleted.
    [Theory]
    [InlineData("6e401e89-ledger", 0)]
    [InlineData("9942fe50-ledger", 1)]
    [InlineData("0efa1ac4-payer", 2)]
    [InlineData("9bb421a8-payer", 3)]
    public void A_log_does_not_replay_by_the_rules_of_the_next_revision(string name, int revision)
    {
        var changed = Path.GetTempFileName();
        try
        {
            File.WriteAllText(changed, revision == 0
                ? File.ReadAllText(PathOf(name)).Replace("\"checksum\":", $"{RevisionField(1)}\"checksum\":")
                : File.ReadAllText(PathOf(name)).Replace(RevisionField(revision), RevisionField(revision + 1)));
            var log = RecordedLog.Load(changed);
            var failure = Assert.Throws<RecordedLogException>(
                () => log.Replay(() => name.EndsWith("payer", StringComparison.Ordinal) ? new Payer() : new Ledger()));
            Assert.Contains("when it was recorded", failure.Message);
        }
        finally
        {
            File.Delete(changed);
        }
    }

    private static RecordedLog Load(string name, int revision)
    {
        var lastEntry = File.ReadLines(PathOf(name)).Last();
        if (revision == 0) Assert.DoesNotContain("\"revision\":", lastEntry);
        else Assert.Contains(RevisionField(revision), lastEntry);
        return RecordedLog.Load(PathOf(name));
    }

    private static string RevisionField(int revision) => $"\"revision\":{revision},";

    private static string PathOf(string name) => Path.Combine(AppContext.BaseDirectory, "stores", $"{name}.jsonl");
}
