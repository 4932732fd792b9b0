namespace AkkaPaxos.Released.Tests;

/// <summary>Logs under old rules have the results and checksums that a release gave them. <c>record-rules</c> has saved those.</summary>
public sealed class RulesDataTests
{
    public static TheoryData<string> Logs => [.. RulesOf03dd34c0.Logs];

    [Theory, MemberData(nameof(Logs))]
    public void A_log_replays_as_in_the_release(string log) => Assert.Equal(
        File.ReadLines(Path.Combine(AppContext.BaseDirectory, "stores", "a4c8fc2d-rules.txt")).Where(line => line.Split(' ')[0] == log),
        RulesOf03dd34c0.Execute(log));
}
