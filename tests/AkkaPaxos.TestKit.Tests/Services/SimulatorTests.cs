using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.Typed;
using Google.Protobuf;

namespace AkkaPaxos.TestKit.Tests.Services;

public sealed class SimulatorTests
{
    private static readonly SimulatorOptions Short = new() { Seed = 7, Runs = 1, Commands = 20, Faults = _ => SimulationSettings.Calm };

    private static Reserve AnyReservation(Random random) =>
        new($"{random.Next(5)}", random.Next(5) == 0 ? "" : "Ann", TimeSpan.FromMinutes(random.Next(1, 10)));

    private static string FailureOf(Func<ReplicatedStateMachine> create, SimulatorOptions? options = null)
    {
        var next = 0;
        var failure = Assert.Throws<SimulationFailedException>(() => Simulator.Run(create, _ => new Deposit(++next), options ?? Short));
        Assert.Equal(7, failure.Seed);
        Assert.StartsWith("seed 7: ", failure.Message);
        return failure.Message;
    }

    private static string TextOf(RecordedLog log)
    {
        var path = Path.GetTempFileName();
        log.Save(path);
        var text = File.ReadAllText(path);
        File.Delete(path);
        return text;
    }

    [Fact]
    public void A_seed_gives_the_same_log_and_fires_all_timers()
    {
        var options = new SimulatorOptions { Runs = 1, Commands = 30, Invariant = state => state.Query(new Holders()).Length <= 5 };
        var log = Simulator.Run(() => new Seats(), AnyReservation, options);
        var text = TextOf(log);
        Assert.Contains("\"threw\":\"System.ArgumentException\"", text);
        Assert.Contains("\"timer\":\"hold/", text);
        Assert.Equal(text, TextOf(Simulator.Run(() => new Seats(), AnyReservation, options)));
        log.Replay(() => new Seats(), state => Assert.Empty(state.Query(new Holders())));
    }

    [Theory]
    [Trait("Cost", "full")]
    [InlineData(false)]
    [InlineData(true)]
    public void A_correct_machine_passes_many_seeds(bool hasAllFaults)
    {
        var options = new SimulatorOptions { Runs = 20, Faults = hasAllFaults ? SimulationSettings.Chaos : SimulationSettings.Swarm };
        Assert.InRange(Simulator.Run(() => new Seats(), AnyReservation, options).Count, 50, 200);
    }

    [Theory]
    [Trait("Cost", "full")]
    [InlineData(false)]
    [InlineData(true)]
    public void Entities_are_simulated_in_memory_and_on_disk(bool isOnDisk)
    {
        HashSet<string> seen = [];
        Simulator.Run(() => isOnDisk ? new AccountOnDisk() : new Account(),
            (random, state) => random.Next(4) == 0 ? new PayInterest(3) : new Deposit(state.Query(new Balance()) % 7),
            new() { Runs = 2, Invariant = state => seen.Add(state.EntityId) | state.Query(new Balance()) >= 0 });
        Assert.Equal(["a", "b", "c"], seen.Order());
    }

    [Fact]
    public void Guid_NewGuid_is_caught_at_its_first_command() => Assert.Matches(
        """Deposit {"Amount":5} in slot \d+ returned -?\d+ on one replica, but returned -?\d+ on another; keep all state""",
        FailureOf(() => new Till((sum, deposit, _) => deposit.Amount < 5 ? sum : Guid.NewGuid().GetHashCode())));

    [Theory]
    [InlineData(1)]
    [InlineData(TimeSpan.TicksPerSecond)]
    public void The_wall_clock_is_caught(long resolution) => Assert.Contains("""Deposit {"Amount":3} in slot""",
        FailureOf(() => new Till((_, deposit, _) => deposit.Amount == 3 ? unchecked((int)(DateTime.UtcNow.Ticks / resolution)) : 0)));

    [Fact]
    public void State_in_a_field_is_caught_without_any_fault() => Assert.Contains("on a replica that had just restarted", FailureOf(() =>
    {
        var count = 0;
        return new Till((_, _, _) => ++count);
    }));

    [Fact]
    public void A_field_that_only_a_query_reads_is_caught_by_the_invariant() => Assert.Contains("query Balance {} returned",
        FailureOf(() => new Forgetful(), Short with { Invariant = state => state.Query(new Balance()) >= 0 }));

    [Fact]
    public void A_false_invariant_names_its_command() => Assert.Contains("""the invariant is false after Deposit {"Amount":4} in slot""",
        FailureOf(() => new Till((_, deposit, _) => deposit.Amount), Short with { Invariant = state => state.Query(new Balance()) != 4 }));

    [Theory]
    [InlineData(null, 20, 20)]
    [InlineData(2, 500, 1500)] // commands that are in flight may run on either side of the upgrade
    public void A_run_ends_at_the_version_of_the_class(int? upgradeFrom, int minBalance, int maxBalance)
    {
        static Till Create() => new((sum, _, context) => sum + (context.Version < 3 ? 100 : 1), version: 3);
        var log = Simulator.Run(Create, _ => new Deposit(1), Short with { UpgradeFrom = upgradeFrom });
        Assert.Contains($"\"version\":3,\"upgradeFrom\":{upgradeFrom ?? 1}", TextOf(log));
        log.Replay(Create, state => Assert.InRange(state.Query(new Balance()), minBalance, maxBalance));
    }

    [Fact]
    public void An_upgrade_step_that_is_random_or_throws_is_caught()
    {
        var options = Short with { UpgradeFrom = 1 };
        Assert.Matches(@"the upgrade to version 2 in slot \d+ succeeded both times, but left a different state",
            FailureOf(() => new Till(version: 2, upgrade: sum => sum > 0 ? Random.Shared.Next() : 0), options));
        Assert.Contains("the upgrade to version 2 threw FormatException",
            FailureOf(() => new Till(version: 2, upgrade: sum => sum > 0 ? throw new FormatException() : 0), options));
    }

    [Theory]
    [Trait("Cost", "full")]
    [InlineData(null)]
    [InlineData(1)]
    public void An_upgrade_runs_once_under_all_faults(int? upgradeFrom) => Simulator.Run(
        () => new Till(version: 2, upgrade: sum => sum + 1000), _ => new Deposit(1), new()
        {
            Faults = SimulationSettings.Chaos,
            UpgradeFrom = upgradeFrom,
            Invariant = state => state.Query(new Balance()) / 1000 == state.Version - 1 && (upgradeFrom is not null || state.Version == 2),
        });

    [Fact]
    public void A_simulated_cluster_upgrades_a_typed_machine_and_ignores_the_text_of_rejections()
    {
        static Till Create() => new((_, _, context) => throw new FormatException($"{context.Version} {Guid.NewGuid()}"), version: 2);
        var cluster = SimulatedCluster.Start(seed: 1, settings: new SimulationSettings { StateMachine = Create });
        var deposit = cluster.Submit(new CallCodec(Create().Contract).Command(new Deposit(1), options: null).ToByteArray());
        Assert.Empty(cluster.Run(TimeSpan.FromSeconds(2)).Violations);
        Assert.StartsWith("2 ", Typed.Proto.Reply.Parser.ParseFrom(deposit.Answer.Span).Message);
    }

    private sealed class Forgetful : ReplicatedStateMachine
    {
        private int _balance;

        public Forgetful()
        {
            Command<Deposit, int>((deposit, _) => Math.Sign(_balance += deposit.Amount));
            Query<Balance, int>(_ => _balance);
        }
    }

    private sealed record Join : ICommand;

    [Since(2)]
    private sealed record Draw : ICommand<Guid>;

    private sealed class Careless : ReplicatedStateMachine
    {
        public Careless(StringComparer comparer) : base(version: 2)
        {
            var names = Value<HashSet<string>>("names");
            Command<Join>((_, _) => (names.Value ??= new(comparer)).Add("ann"));
            Command<Draw, Guid>((_, context) => context.NewGuid());
        }
    }

    [Fact]
    public void Value_that_would_not_read_back_and_an_unsaved_change_are_caught()
    {
        Assert.Contains("would lose its comparer", FailureWith(StringComparer.OrdinalIgnoreCase, Short));
        Assert.Contains("would be lost", FailureWith(StringComparer.Ordinal, Short));

        static string FailureWith(StringComparer comparer, SimulatorOptions options) => Assert.Throws<SimulationFailedException>(
            () => Simulator.Run(() => new Careless(comparer), _ => new Join(), options)).Message;
    }

    [Fact]
    public void Saved_log_replays_the_random_values_of_a_versioned_command()
    {
        var path = Path.GetTempFileName();
        Simulator.Run(() => new Careless(StringComparer.Ordinal), _ => new Draw(), Short).Save(path);
        RecordedLog.Load(path).Replay(() => new Careless(StringComparer.Ordinal), state => Assert.Equal(2, state.Version));
        File.Delete(path);
    }

    private sealed record Pay(int Cents) : ICommand<int>;

    [WireName("Pay")]
    private sealed record Pay2([Until(2)] int Cents, [Since(2)] int Euros) : ICommand<int>;

    private sealed class Wallet : ReplicatedEntity
    {
        public Wallet(Func<Pay2, int, int>? centsOf = null) : base(centsOf is null ? 1 : 2)
        {
            var sum = Value<int>("sum");
            if (centsOf is null) Command<Pay, int>((pay, _) => sum.Value += pay.Cents);
            else Command<Pay2, int>((pay, context) => sum.Value += centsOf(pay, context.Version));
        }
    }

    private static RecordedLog Deploy(Func<Pay2, int, int> centsOf, SimulatorOptions options) =>
        Simulator.Run(() => new Wallet(centsOf), _ => new Pay2(500, 5), options with
        {
            Model = () =>
            {
                Dictionary<string, int> sums = [];
                return logged => sums[logged.EntityId] = sums.GetValueOrDefault(logged.EntityId) + ((Pay2)logged.Command).Cents;
            },
        });

    private static int RightCents(Pay2 pay, int version) => version < 2 ? pay.Cents : 100 * pay.Euros;

    [Fact]
    public void Model_catches_a_property_that_all_replicas_lose() => Assert.Contains("returned 0, but the model returned 500",
        Assert.Throws<SimulationFailedException>(() => Deploy((pay, _) => 100 * pay.Euros, Short with { UpgradeFrom = 1 })).Message);

    [Fact]
    public void Deployment_on_a_placed_group_mixes_callers_and_replicas_of_both_releases()
    {
        var options = Short with { Seed = 2, PreviousRelease = () => new Wallet() };
        var log = TextOf(Deploy(RightCents, options));
        Assert.All(["\"callerVersion\":1", "\"callerVersion\":2", "\"upgradeFrom\":1", "idempotencyKey"],
            part => Assert.Contains(part, log));
        Assert.Contains("previous release", Assert.Throws<SimulationFailedException>(() => Deploy((_, _) => 1, options)).Message);
    }

    [Fact]
    [Trait("Cost", "full")]
    public void Correct_deployment_passes_many_seeds() =>
        Assert.InRange(Deploy(RightCents, new() { Runs = 12, PreviousRelease = () => new Wallet() }).Count, 50, 200);
}
