using System.Text.RegularExpressions;
using Akka.Event;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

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
    public void A_seed_with_tiny_limits_and_throwing_handlers_parks_and_defers_work_and_loses_none()
    {
        using var run = new ApplicationRun(2, Trader.Application, Trader.OptionsOf(2)) { HasOperator = true };
        Economy.SaveAndLoad(run.Execute(Trader.AnyTrade)[typeof(Trader)]).Replay(() => new Trader());
        Assert.True(run is { ParkedCount: > 0, Deferrals: > 0, Skips: > 0 });
    }

    [Fact, Trait("Cost", "slow")]
    public void A_class_with_a_later_version_starts_at_it_without_UpgradeFrom()
    {
        using var run = new ApplicationRun(1, Trader.Application, new() { Commands = 4, Groups = 1 }) { HasOperator = true };
        Assert.True(run.Execute(Trader.AnyTrade)[typeof(Trader)].LastUpgrade is { IsRejected: false });
    }

    [Fact, Trait("Cost", "slow")]
    public void A_seed_with_a_payment_provider_and_a_roll_back_keeps_the_books() =>
        Assert.Contains(Enumerable.Range(1, 10), seed => Billing.Run(seed) is { Conflicts: > 0, Parked: > 0 });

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
    public void Entities_on_disk_pass() => Simulator.Run(Economy.With(() => new PurseOnDisk()), Economy.AnyPayment, Short);

    [Fact]
    [Trait("Cost", "full")]
    public void Messages_survive_an_upgrade() => Assert.Equal(2,
        Simulator.Run(Economy.With(() => new Purse(2)), Economy.AnyPayment, new() { UpgradeFrom = 1 })[typeof(Purse)].Version);

    [Theory]
    [Trait("Cost", "full")]
    [InlineData("lost", "X1: ")]
    [InlineData("repeated", "X1: message ")]
    [InlineData("reordered", " was next")]
    [InlineData("unheld", "after the restore of a backup, X1: ")]
    public void Ordinary_seeds_catch_the_mutant(string flaw, string expected) => Assert.Contains(Enumerable.Range(1, 30), seed =>
    {
        using var run = new ApplicationRun(seed, Economy.Create(), new()) { Decorate = host => new FlawedHost(host, flaw) };
        return Record.Exception(() => run.Execute(Economy.AnyPayment)) is SimulationFailedException e && e.Message.Contains(expected);
    });

    [Theory]
    [Trait("Cost", "full")]
    [InlineData("dropped", "X1: ")]
    [InlineData("deadlocked", "has not been executed")]
    [InlineData("unstamped", "and of one group again, X1: ")]
    [InlineData("expiring", "parked work has disappeared")]
    [InlineData("asleep", "has not (been executed|completed)")]
    public void Seeds_with_tiny_limits_catch_the_mutant(string flaw, string expected) => Assert.Contains(Enumerable.Range(1, 30), seed =>
    {
        using var run = new ApplicationRun(seed, Trader.Application, Trader.OptionsOf(seed))
        {
            HasOperator = true,
            HasClockJumps = true,
            MaxRevision = flaw == "expiring" ? Revisions.Erasure : Revisions.Latest,
            Decorate = host => new FlawedHost(host, flaw),
            NewLoops = (group, failed) => flaw == "asleep" ? new SleepyLoops(group, failed) : new BackgroundLoops(group, failed),
        };
        return Record.Exception(() => run.Execute(Trader.AnyTrade)) is SimulationFailedException e && Regex.IsMatch(e.Message, expected);
    });

    [Theory]
    [Trait("Cost", "full")]
    [InlineData("ids by position", " has the id of ")]
    [InlineData("impatient", "X3: a new leader has repeated")]
    [InlineData("certain", "its success is not parked|captured, but declined")]
    [InlineData("late success dropped", "its success is not parked")]
    [InlineData("any reply", "the invariant \"books\" is false")]
    [InlineData("unfenced", "after the restore of a backup, X1: ")]
    public void Seeds_with_a_payment_provider_catch_the_mutant(string flaw, string expected) => Assert.Contains(Enumerable.Range(1, 30),
        seed => Record.Exception(() => Billing.Run(seed, host => new FlawedHost(host, flaw))) is SimulationFailedException e
            && Regex.IsMatch(e.Message, expected));

    [Fact, Trait("Cost", "full")]
    public void Seeds_with_a_payment_provider_catch_a_caller_that_lets_a_new_property_be_dropped() => Assert.Contains(
        Enumerable.Range(1, 30), seed => Record.Exception(() => Billing.Run(seed, tamper: call => call.Since = 0))
            is SimulationFailedException e && e.Message.Contains("the invariant \"currencies\" is false"));

    // A change that closely follows another wakes nothing.
    private sealed class SleepyLoops(GroupRuntime group, Action<Exception> failed) : BackgroundLoops(group, failed)
    {
        public override async IAsyncEnumerable<ReadOnlyMemory<byte>> Subscribe(ReadOnlyMemory<byte> query)
        {
            var quietUntil = TimeSpan.Zero;
            await foreach (var answer in base.Subscribe(query).ConfigureAwait(false))
            {
                if (Waiter.Now < quietUntil) continue;
                quietUntil = Waiter.Now + TimeSpan.FromMilliseconds(500);
                yield return answer;
            }
        }
    }

    private sealed class FlawedHost(IOutboxHost host, string flaw) : IOutboxHost
    {
        public string Group => host.Group;

        public Contract Contract => host.Contract;

        public Waiter Waiter => host.Waiter;

        public DateTimeOffset Now => host.Now;

        public ILoggingAdapter Log => host.Log;

        public string TargetOf(string receiver) => host.TargetOf(receiver);

        public Contract ContractOf(string receiver) => host.ContractOf(receiver);

        public Task<(int Groups, ulong Id)> LayoutOfAsync(string receiver) => host.LayoutOfAsync(receiver);

        public IOutboxHost? FindHeir(string entity) => null;

        public (long Own, long Receiver) EpochsInMap(ChannelId receiver) => host.EpochsInMap(receiver);

        public async Task<Reply> SubmitAsync(Call call, ChannelId? to)
        {
            if (flaw == "ids by position" && call.Envelope is not null) call.HasContentIds = false;
            if (flaw == "unfenced") call.History = 0;
            if (flaw == "late success dropped") call.Attempt = null;
            if (flaw == "certain" && call.Attempt is not null) call.Outcome?.IsCertain = true;
            // A backup does not suspend delivery.
            if (flaw == "unheld" && call.OutboxChange is { Hold: not null } or { Release.Length: > 0 })
                return new Reply { Receipt = Receipt.Done };
            // A retry looks like a new message.
            if (flaw == "repeated" && call.Envelope is { } envelope) envelope.Epoch = host.Waiter.Now.Ticks;
            // Only its epoch and number tell a message from a duplicate.
            if (flaw == "unstamped" && call.Envelope is { Stamp: > 0 }) (call.Envelope.Stamp, call.Envelope.PreviousStamp) = (1, 0);
            if (flaw is "dropped" or "deadlocked")
            {
                var outcome = await host.SubmitAsync(call, to).ConfigureAwait(false);
                // A message that finds no room is settled, or no cycle of waiting is found.
                if (flaw == "deadlocked") outcome.WaitDepth = 0;
                else if (outcome.WaitDepth > 0) outcome.Receipt = Receipt.Done;
                return outcome;
            }
            if (flaw != "lost" || call.Envelope is null) return await host.SubmitAsync(call, to).ConfigureAwait(false);
            // A message is settled without waiting for its receiver. Only fees, because they need no refund.
            var reply = host.SubmitAsync(call, to);
            return call.Name == nameof(Fee) ? new Reply { Receipt = Receipt.Done } : await reply.ConfigureAwait(false);
        }

        public async Task<OutboxView> QueryAsync(OutboxQuery query, bool isLocal)
        {
            var view = await host.QueryAsync(query, isLocal).ConfigureAwait(false);
            foreach (var effect in view.Effects.Where(_ => flaw == "impatient")) effect.Runner = 0;
            foreach (var batch in view.Batches.Where(_ => flaw == "any reply")) batch.Version = Contract.Version;
            // The first two messages of a batch change places.
            foreach (var messages in view.Batches.Select(batch => batch.Rows))
                if (flaw == "reordered" && messages.Count > 1) (messages[0], messages[1]) = (messages[1], messages[0]);
            return view;
        }
    }
}
