using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>Injected faults, and the search that chooses them, on a lease protocol that the simulator does not know.</summary>
[Trait("Guards", "protocol")]
public sealed class GuidedSearchTests
{
    private static readonly TimeSpan Term = TimeSpan.FromMilliseconds(200);

    private sealed record Ask(TimeSpan At);

    private sealed record Grant(TimeSpan AskedAt);

    private sealed record Use(TimeSpan AskedAt) : INodeMessage;

    private sealed record Retry : INodeMessage;

    private sealed record Never : INodeMessage;

    // Node 1 grants one lease at a time, to the others in turn, and after a restart waits until the last one has expired.
    private class Leaser(RoleContext context) : UntypedActor, IWithTimers
    {
        private TimeSpan _freeAt = Now + Term;
        private Address? _last;
        private Grant? _held;

        public ITimerScheduler Timers { get; set; } = null!;

        private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

        private double Margin => this is TrustsClocks ? 1 : (1 - context.Settings.ClockDrift) / (1 + context.Settings.ClockDrift);

        protected override void PreStart()
        {
            if (this is Forgets) _freeAt = Now;
            Timers.StartPeriodicTimer(new Retry(), new Retry(), Term / 8);
            Timers.StartSingleTimer(new Never(), new Never(), TimeSpan.FromDays(1));
        }

        protected override void OnReceive(object message)
        {
            if (message is Ask ask && Now >= _freeAt && Sender.Path.Address != _last)
            {
                (_freeAt, _last) = (Now + Term, Sender.Path.Address);
                Sender.Tell(new Grant(ask.At));
            }
            if (message is Grant grant) _held = this is CountsFromReceipt ? new(Now - (Term / 4)) : grant;
            if (message is not Retry || context.Self.Value == 1) return;
            if (Now < _held?.AskedAt + (Term * Margin)) Self.Tell(new Use(_held!.AskedAt));
            else context.Peers.Find(new NodeId(1), "leaser").Tell(new Ask(Now));
        }
    }

    private sealed class Forgets(RoleContext context) : Leaser(context);

    private sealed class CountsFromReceipt(RoleContext context) : Leaser(context);

    private sealed class TrustsClocks(RoleContext context) : Leaser(context);

    private sealed class OneHolder : ProtocolChecker
    {
        private string? _holder;

        public override void OnSent(string sender, string receiver, object message)
        {
            if (message is Grant) _holder = receiver;
            if (message is Use) Check("lease", sender == _holder, () => $"{sender} uses the lease of {_holder}");
        }
    }

    private sealed class IgnoresRetries(RoleContext context) : Replica(context)
    {
        private readonly HashSet<(long, long)> _seen = [];

        protected override void OnCommand(object message) => base.OnCommand(
            message is Request request ? new Request([.. request.Commands.Where(c => _seen.Add((c.Client, c.Sequence)))]) : message);
    }

    private sealed class ServesNoClientAtNode3(RoleContext context) : Replica(context)
    {
        private readonly bool _isSilent = context.Self.Value == 3;

        protected override void OnCommand(object message)
        {
            if (!_isSilent || message is not (Request or QueryRequest)) base.OnCommand(message);
        }
    }

    // Once a write has been repeated, it ignores reads until it restarts.
    private sealed class HangsReads(RoleContext context) : Replica(context)
    {
        private readonly HashSet<(long, long)> _seen = [];
        private readonly bool _mayHang = context.Self.Value != 1;
        private bool _hangs;

        protected override void OnCommand(object message)
        {
            if (message is Request { Commands: [{ Client: > 0 } write] }) _hangs |= _mayHang && !_seen.Add((write.Client, write.Sequence));
            if (!_hangs || message is not QueryRequest) base.OnCommand(message);
        }
    }

    private sealed class ServesOnlyAsLeader(RoleContext context) : Replica(context)
    {
        private readonly NodeId _self = context.Self;

        protected override void OnCommand(object message)
        {
            if (message is not (Request or QueryRequest) || Status().Ballot.Leader == _self) base.OnCommand(message);
        }
    }

    private sealed class Blocks(RoleContext context) : Leaser(context)
    {
        public static readonly ManualResetEventSlim Released = new();

        protected override void OnReceive(object message) => Released.Wait();
    }

    // Its seed has drifting clocks and pinned clients, and no other faults.
    private static readonly SimulationCase Light = Enumerable.Range(1, 10_000)
        .Select(seed => new SimulationCase(seed) { Profile = SimulationProfile.Light, Nodes = 3, Time = TimeSpan.FromSeconds(2) })
        .First(run => run.Settings() is { ClockDrift: 0.1, PinsClients: true, SyncDelay: null, Think.TotalSeconds: < 0.5 } drawn
            && (drawn with { ClockDrift = 0 }).IsCalm);

    private static SimulationCase With(Type role, params string[] injections) => Light with
    {
        Roles = new Dictionary<string, Type> { [role.IsAssignableTo(typeof(Replica)) ? "replica" : "leaser"] = role },
        Checker = typeof(OneHolder),
        Injections = [.. injections.Select(FaultInjection.Parse)],
    };

    [Theory]
    [InlineData(typeof(Forgets), "send:Grant,from=500ms/crash:self,for=1ms", "lease")]
    [InlineData(typeof(CountsFromReceipt), "send:Grant/delay:peer,only=Grant,for=1000ms,by=600ms", "lease")]
    [InlineData(typeof(CountsFromReceipt), "send:Grant/duplicate:all,only=Grant,for=1000ms,by=300ms", "lease")]
    [InlineData(typeof(CountsFromReceipt), "send:Grant/pause:peer,only=leaser,for=600ms", "lease")]
    [InlineData(typeof(CountsFromReceipt), "send:Grant/delay:link,way=out,for=1000ms,by=600ms", "lease")]
    [InlineData(typeof(CountsFromReceipt), "send:Grant/delay:link,way=in,for=1000ms,by=600ms/fail:peer,for=50ms", null)]
    [InlineData(typeof(CountsFromReceipt), "send:Grant/delay:all,for=1000ms,by=600ms/pass:all,only=Grant,for=1000ms", null)]
    [InlineData(typeof(CountsFromReceipt), "send:Grant/scramble:all,only=Grant,for=2000ms,by=300ms", "lease")]
    [InlineData(typeof(CountsFromReceipt), "send:Grant/drop:peer,for=900ms/replay:peer,only=Grant,after=500ms,by=400ms", "lease")]
    [InlineData(typeof(CountsFromReceipt), "send:Grant/drop:peer,for=900ms/replay:peer,only=Grant,after=500ms,by=600ms", null)]
    [InlineData(typeof(HangsReads), "send:Request,from=1500ms/duplicate:all,only=Request,for=400ms", "liveness")]
    [InlineData(typeof(ServesOnlyAsLeader), "send:Response,from=1200ms/crash:self,for=700ms", null)]
    [InlineData(typeof(TrustsClocks), "timer:Retry/skew:all/skew:all,after=1ms", null)]
    [InlineData(typeof(TrustsClocks), "send:Grant/skew:others", "lease")]
    [InlineData(typeof(IgnoresRetries), "send:Response,from=1200ms/drop:all,only=Response,way=out,for=700ms", "liveness")]
    [InlineData(typeof(ServesNoClientAtNode3), "write:AcceptorAccepted/hang:self,for=500ms/restart:peer/elect:all/jump:self,by=5ms", null)]
    [Trait("Cost", "slow")]
    public void An_injection_exposes_only_the_role_that_has_the_bug(Type role, string injection, string? invariant)
    {
        var outcome = With(role, injection).Run();
        Assert.Equal(injection, $"{Assert.Single(outcome.Triggered).Injection}");
        Assert.Equal(invariant, outcome.Violation?.Invariant);
        Assert.Null(With(typeof(Leaser), injection).Run().Violation);
    }

    [Theory, InlineData("hang:peer"), InlineData("pause:all")]
    public void An_injected_stall_ends_with_the_other_faults(string stall) =>
        Assert.Null((Light with { Injections = [FaultInjection.Parse($"send:Accept,from=1s/{stall},for=100s")] }).Run().Violation);

    [Fact]
    public void Only_as_many_disks_are_wiped_as_the_cluster_tolerates()
    {
        var settings = Light.Settings() with
        {
            Protocol = Light.Settings().Protocol! with { SnapshotSlots = 2 },
            Injections = [FaultInjection.Parse("send:Accept,from=1500ms/wipe:all")],
        };
        var cluster = SimulatedCluster.Start(Light.Seed, 3, settings, true).Run(Light.Time);
        Assert.Empty(cluster.Violations);
        Assert.Equal(1, cluster.World.Nodes.Values.Sum(node => node.DisksLost));
    }

    [Fact]
    public void The_check_of_each_disk_waits_for_an_acceptor_that_is_backing_off()
    {
        var outcome = (Light with { Time = TimeSpan.FromSeconds(5), Injections = [FaultInjection.Parse("send:Accept/fail:peer,for=5s")] })
            .Run();
        Assert.Null(outcome.Violation);
        Assert.Equal(6, outcome.Checks["D1"]); // before and after the idle period
        Assert.True(outcome.Faults["failed-write"] > 1);
    }

    [Fact]
    public void A_role_that_blocks_ends_the_search_with_a_replay_command()
    {
        var seed = With(typeof(Blocks));
        var search = new GuidedSearch(seed) { MaxTurn = TimeSpan.FromMilliseconds(100) };
        var error = Record.Exception(() => search.Run([seed], 1, default).First());
        Blocks.Released.Set();
        Assert.Matches(@"^\w+/.* loops or blocks: .* akkapaxos simulate --seed", Assert.IsType<TimeoutException>(error).Message);
    }

    [Fact]
    public void The_timer_of_a_clients_session_triggers_no_injection() => Assert.All(Enumerable.Range(0, 8), step =>
    {
        var injection = FaultInjection.Parse($"timer:Tick,from={1000 + (100 * step)}ms/crash:link,for=7ms");
        var outcome = (Light with { Injections = [injection] }).Run();
        Assert.Null(outcome.Violation);
        Assert.DoesNotContain(outcome.Triggered, triggered => triggered.Node == "clients");
    });

    [Fact]
    public void A_kind_of_fault_that_is_turned_off_is_not_injected() =>
        Assert.Null((With(typeof(Forgets), "send:Grant,from=500ms/crash:self,for=1ms") with { Without = ["crash"] }).Run().Violation);

    [Theory]
    [InlineData("send:Grant")]
    [InlineData("sent:Grant/crash:self")]
    [InlineData("send:/crash:self")]
    [InlineData("send:Grant/crash:n1")]
    [InlineData("send:Grant/crash:self,by=1s")]
    [InlineData("send:Grant,from=5/crash:self")]
    [InlineData("send:Grant,from=-5s/crash:self")]
    [InlineData("send:Grant/crash:self,for=99999999999999999999s")]
    public void An_invalid_injection_is_refused(string text) => Assert.Throws<FormatException>(() => FaultInjection.Parse(text));

    [Theory]
    [InlineData(typeof(Forgets))]
    [FullData(typeof(CountsFromReceipt))]
    [FullData(typeof(IgnoresRetries))]
    [Trait("Cost", "slow")]
    public void The_search_finds_a_bug_that_its_seed_misses_and_the_run_replays(Type role)
    {
        var seed = With(role) with { Profile = SimulationProfile.Calm, Time = TimeSpan.FromMilliseconds(800) };
        var failed = new GuidedSearch(seed) { HasWalks = false }.Run(Enumerable.Repeat(seed, 50), 1, default)
            .First(run => run.Violation is not null);

        Assert.NotEmpty(failed.Triggered);
        var replay = failed.Case with { Injections = [.. failed.Case.Injections.Select(one => FaultInjection.Parse($"{one}"))] };
        Assert.Equal(failed.TraceHash, replay.Run().TraceHash);
        if (role != typeof(Forgets)) return;
        var small = Shrinker.Shrink(failed, 40).Smallest;
        Assert.InRange(Faults(small), 1, Math.Max(2, Faults(failed) / 3));

        static int Faults(SimulationOutcome run) => run.Case.Injections.Sum(injection => injection.Steps.Count);
    }

    [Fact, Trait("Cost", "slow")]
    public void A_search_that_passes_is_the_same_on_any_number_of_threads_and_reports_what_it_never_reached()
    {
        var seeds = Enumerable.Repeat(With(typeof(Leaser)) with { Without = ["delay"] }, Suite.IsFull ? 10 : 3);
        var (one, two) = (Campaign.Search(seeds, 1), Campaign.Search(seeds, 2));

        Assert.Null(one.Failed);
        Assert.Equal(((1 + GuidedSearch.GuidedRunsPerSeed) * seeds.Count(), one.Messages), (two.Runs, two.Messages));
        Assert.Contains("never delayed by an injection: Ask, Grant", one.Unreached);
        Assert.Contains("timers that never fired: Never", one.Unreached);
    }

    [Fact, Trait("Cost", "slow")]
    public void A_stale_read_shrinks_to_a_few_operations_and_names_its_replica()
    {
        var small = Shrinker.Shrink(new SimulationCase(3) { Mutant = "reads-locally" }.Run(), 60).Smallest;
        Assert.InRange(small.Operations, 2, 20);
        Assert.Matches(@" at n\d, but", small.Violation!.What);
    }
}
