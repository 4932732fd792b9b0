namespace AkkaPaxos.Experiments.Tests;

public sealed class DuelTests
{
    [Fact]
    [Trait("Cost", "full")]
    public async Task Prints_and_plots_how_long_leaders_preempt_each_other()
    {
        var file = Path.Combine(Path.GetTempPath(), $"{Guid.NewGuid():N}.svg");
        var (code, output, error) = await Tool.Run("--duel", "--runs", "20", "--plot", file);
        try
        {
            Assert.Equal(0, code);
            Assert.Contains("<svg", File.ReadAllText(file));
        }
        finally
        {
            File.Delete(file);
        }
        Assert.Empty(error);
        var rows = output.TrimEnd().Split('\n');
        Assert.Equal(2 + 2 * Duel.Strategies.Count, rows.Length);
        Assert.All(rows[2..], row => Assert.EndsWith("  0", row.TrimEnd())); // each was over within 10 s
    }

    /// <summary>Who waits for a random time is not refused as often as who does not, whichever seeds there are.</summary>
    [Fact]
    [Trait("Cost", "full")]
    public void A_random_delay_helps()
    {
        var (atOnce, later) = (Median(Duel.Strategies[0].Run), Median(Duel.Strategies[1].Run));
        Assert.True(later < atOnce, $"{later} with a delay, {atOnce} without");

        static TimeSpan Median(Func<int, int, TimeSpan?> run) =>
            Enumerable.Range(1, 31).Select(seed => run(seed, 5)!.Value).Order().ElementAt(15);
    }
}
