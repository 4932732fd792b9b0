namespace AkkaPaxos.TestKit.Tests.Services;

[Trait("Cost", "full")]
public sealed class TestClockTests
{
    [Fact]
    public async Task A_short_timer_fires_by_itself_after_time_was_advanced()
    {
        await using var cluster = await TestCluster.StartAsync(() => new Seats());
        var seats = cluster.Nodes[0].StateMachine;
        await cluster.AdvanceTimeAsync(TimeSpan.FromDays(1));
        Assert.NotNull(await seats.SubmitAsync(new Reserve("1A", "Ann", TimeSpan.FromMilliseconds(100))));
        await Eventually.Holds(async () => await seats.QueryAsync(new Holders()) is []);
    }

    private sealed record Tick(bool UsesEffect) : ICommand;

    private sealed record Done(bool UsesEffect) : ICommand;

    private sealed record Report;

    private sealed record GetRuns : IQuery<(int Runs, DateTimeOffset Time)>;

    private sealed class DailyJob : ReplicatedStateMachine
    {
        public DailyJob()
        {
            var runs = Value<int>("runs");
            Sends<DailyJob, Done>();
            Emits<Report>();
            Command<Tick>((tick, context) =>
            {
                runs.Value++;
                if (tick.UsesEffect) context.Emit(new Report());
                else context.Send<DailyJob>(new Done(UsesEffect: false));
            });
            Command<Done>((done, context) => context.Schedule("job", TimeSpan.FromDays(1), new Tick(done.UsesEffect)));
            Query<GetRuns, (int, DateTimeOffset)>((_, context) => (runs.Value, context.Time));
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_daily_job_runs_every_day_and_a_query_sees_the_advanced_time(bool usesEffect)
    {
        await using var cluster = await TestCluster.StartAsync(
            new TestApplication().AddStateMachine(() => new DailyJob()).AddEffect<Report>((_, _) => new Done(UsesEffect: true)));
        var job = cluster.Nodes[0].StateMachine<DailyJob>();
        await job.SubmitAsync(new Done(usesEffect));

        await cluster.AdvanceTimeAsync(TimeSpan.FromDays(7));

        var before = cluster.Now.AddMilliseconds(-1);
        var (runs, time) = await job.QueryAsync(new GetRuns());
        Assert.Equal(7, runs);
        Assert.InRange(time, before, cluster.Now);
    }
}
