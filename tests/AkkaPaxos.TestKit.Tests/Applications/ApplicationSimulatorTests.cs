namespace AkkaPaxos.TestKit.Tests.Applications;

public sealed class ApplicationSimulatorTests
{
    private static readonly ApplicationSimulatorOptions Short = new() { Runs = 1, Commands = 20 };

    [Fact, Trait("Cost", "slow")]
    public void A_few_seeds_pass_and_their_logs_replay_from_files()
    {
        var logs = Simulator.Run(Economy.Create(), Economy.AnyPayment, new() { Runs = 2, Commands = 50 });

        Economy.SaveAndLoad(logs[typeof(Purse)]).Replay(() => new Purse());
        Economy.SaveAndLoad(logs[typeof(Treasury)]).Replay(() => new Treasury(), state => Assert.True(state.Query(new GetMoney()) > 0));
    }

    [Fact, Trait("Cost", "slow")]
    public void A_class_with_a_later_version_starts_at_it_without_UpgradeFrom()
    {
        using var run = new ApplicationRun(1, Economy.With(() => new Purse(2)), new() { Commands = 4, Groups = 1 });
        Assert.True(run.Execute(Economy.AnyPayment)[typeof(Purse)].LastUpgrade is { IsRejected: false });
    }

    [Fact, Trait("Cost", "slow")]
    public void A_seed_gives_the_same_run()
    {
        Assert.Equal(Fingerprint(), Fingerprint());

        static (ulong, ulong) Fingerprint()
        {
            using var run = new ApplicationRun(3, Economy.Create(), new() { Commands = 50 });
            return (run.Execute(Economy.AnyPayment)[typeof(Purse)].Last!.Checksum, run.Cluster.Driver.Trace.Value);
        }
    }

    [Fact]
    public void A_run_does_not_depend_on_stack_traces()
    {
        Assert.Equal(Fingerprint(() => throw new FormatException()), Fingerprint(() => throw new FormatException()));

        static ulong Fingerprint(Action fail)
        {
            var application = new TestApplication().AddStateMachine(() => new Failing(fail));
            using var run = new ApplicationRun(1, application, new() { Commands = 10 });
            run.Execute((_, _) => TestCommand.To<Failing>(new Fail()));
            return run.Cluster.Driver.Trace.Value;
        }
    }

    private sealed record Fail : ICommand;

    private sealed class Failing : ReplicatedStateMachine
    {
        public Failing(Action fail) => Command<Fail>((_, _) => fail());
    }

    [Fact]
    public void A_broken_invariant_is_named()
    {
        var application = Economy.Create().AddInvariant("free", state => Economy.FeesOf(state) == 0);
        var failure = Assert.Throws<SimulationFailedException>(() => Simulator.Run(application, Economy.AnyPayment, Short));
        Assert.StartsWith("seed 1: the invariant \"free\" is false after ", failure.Message);
    }

    [Fact]
    public void An_incomplete_application_is_refused()
    {
        var purses = new TestApplication().AddEntities(() => new Purse());
        AssertRefused("has no class", () => Simulator.Run(new TestApplication(), Economy.AnyPayment));
        AssertRefused("AddStateMachine<Treasury>", () => Simulator.Run(purses, Economy.AnyPayment));
        AssertRefused("emits Notify", () => Simulator.Run(purses.AddStateMachine(() => new Treasury()), Economy.AnyPayment));
        AssertRefused("add each class once", () => purses.AddEntities(() => new Purse()));
        AssertRefused("AddEntities", () => purses.AddStateMachine(() => new Purse()));
        AssertRefused("TestApplication", () => Simulator.Run(() => new Purse(), _ => new Pay("a", 1)));

        static void AssertRefused(string why, Action action) => Assert.Contains(why, Assert.Throws<ArgumentException>(action).Message);
    }

    [Fact]
    [Trait("Cost", "full")]
    public void A_fake_that_never_succeeds_is_reported()
    {
        var application = new TestApplication().AddEntities(() => new Purse()).AddStateMachine(() => new Treasury())
            .AddEffect<Notify>((_, _) => throw new InvalidOperationException("no mail"));
        var failure = Assert.Throws<SimulationFailedException>(() => Simulator.Run(application, Economy.AnyPayment, Short));
        Assert.EndsWith("its fake threw InvalidOperationException: no mail", failure.Message);
    }

    [Fact]
    [Trait("Cost", "full")]
    public void Many_seeds_pass() => Simulator.Run(Economy.Create(), Economy.AnyPayment, new() { Runs = 50 });

    [Fact]
    [Trait("Cost", "full")]
    public void Entities_on_disk_pass() => Simulator.Run(Economy.With(() => new PurseOnDisk()), Economy.AnyPayment, Short);

    [Fact]
    [Trait("Cost", "full")]
    public void Messages_survive_an_upgrade() => Assert.Equal(2,
        Simulator.Run(Economy.With(() => new Purse(2)), Economy.AnyPayment, new() { UpgradeFrom = 1 })[typeof(Purse)].Version);
}
