using AkkaPaxos.Kv.Upkeep;
using AkkaPaxos.Node;
using static AkkaPaxos.Kv.Tests.Store;

namespace AkkaPaxos.Kv.Tests;

/// <summary>The end of leases, compaction and the quota in virtual time: several nodes, each with a clock, beside one store.</summary>
public sealed class UpkeepTests
{
    private readonly Store _store = new();
    private readonly Node _first;
    private readonly Node _second;

    public UpkeepTests()
    {
        (_first, _second) = (new Node(_store) { Id = 1, IsLeading = true }, new Node(_store) { Id = 2 });
        _store.Execute(new Operation { LeaseGrant = new() { ID = 7, TTL = 5 } });
        _store.Apply(new PutRequest { Key = Bytes("a"), Lease = 7 });
    }

    private bool IsThere => _store["a"] is not null;

    private void Renew() => Assert.Equal(5, _store.Execute(new Operation { LeaseKeepAlive = new() { ID = 7 } }).LeaseKeepAlive.TTL);

    private async Task Pass(double seconds)
    {
        for (var i = 0; i < 2 * seconds; i++)
            foreach (var node in (Node[])[_first, _second])
            {
                node.Clock.Pass(0.5);
                await node.Look();
            }
    }

    [Fact]
    public async Task Lease_ends_within_a_tenth_of_a_second_after_its_time()
    {
        var elapsed = TimeSpan.Zero;
        await _first.Look();
        for (; IsThere; await _first.Look())
        {
            elapsed += _first.Leases.NextInterval;
            _first.Clock.Pass(_first.Leases.NextInterval.TotalSeconds);
        }
        Assert.InRange(elapsed.TotalSeconds, 5, 5.1);
    }

    [Fact]
    public async Task A_lease_ends_when_its_time_has_passed_and_not_before()
    {
        await Pass(0.5);
        Assert.Equal(5, _first.Leases.SecondsLeft(7));
        await Pass(4.5);
        Assert.True(IsThere);
        Assert.Equal(0, _second.Leases.SecondsLeft(7));
        await Pass(1.5);
        Assert.False(IsThere);
        Assert.Equal(1, _first.Submitted);
        Assert.Equal(0, _second.Submitted);
        await Pass(1);
        Assert.Null(_first.Leases.SecondsLeft(7));
    }

    [Fact]
    public async Task Who_is_renewed_lives()
    {
        for (var i = 0; i < 10; i++)
        {
            await Pass(4);
            Renew();
        }
        Assert.True(IsThere);
        Assert.Equal(0, _first.Submitted);
    }

    [Fact]
    public async Task Time_without_a_leader_does_not_count_and_the_next_one_has_seen_the_renewals()
    {
        await Pass(3);
        Renew();
        await Pass(4);
        (_first.IsLeading, _first.Answers, _second.Answers) = (false, false, false);
        await Pass(20);
        (_second.IsLeading, _second.Answers) = (true, true);
        await Pass(0.5);
        Assert.True(IsThere);
        Renew(); // the client has tried this renewal for 20 seconds
        await Pass(4.5);
        Assert.True(IsThere);
        await Pass(2);
        Assert.False(IsThere);
        Assert.Equal((0, 1), (_first.Submitted, _second.Submitted));
    }

    [Fact]
    public async Task A_pause_and_a_clock_that_is_set_end_nothing()
    {
        await Pass(4);
        _first.Clock.Pass(3600);
        await Pass(0.5);
        Assert.True(IsThere);
        Renew();
        _first.Clock.Wall += TimeSpan.FromDays(400);
        await Pass(4.5);
        Assert.True(IsThere);
        await Pass(2);
        Assert.False(IsThere);
    }

    [Fact]
    public async Task A_renewal_that_was_decided_wins_over_an_expiry_that_was_proposed_before()
    {
        _first.HoldsBack = true;
        await Pass(7);
        Assert.NotEmpty(_first.Held);
        Renew();
        foreach (var late in _first.Held) Assert.NotNull(KvOperations.Decode(_store.Machine.Apply(late)).Error);
        Assert.True(IsThere);
        _first.HoldsBack = false;
        await Pass(4.5);
        Assert.True(IsThere);
        await Pass(2);
        Assert.False(IsThere);
    }

    [Fact]
    public async Task A_lost_expiry_is_proposed_again()
    {
        _first.Loses = 2;
        await Pass(6.5);
        Assert.True(IsThere);
        await Pass(2);
        Assert.False(IsThere);
    }

    [Fact]
    public async Task A_node_that_starts_learns_from_the_log_how_long_leases_have_left()
    {
        _store.Execute(new Operation { LeaseGrant = new() { ID = 8, TTL = 1000 } });
        await Pass(100);
        _store.Execute(new Operation { LeaseGrant = new() { ID = 9, TTL = 1000 } });
        await Pass(600);
        (_first.IsLeading, _second.IsLeading) = (false, false);
        var late = new Node(_store) { Id = 3, IsLeading = true };
        await late.Look();
        Assert.InRange(late.Leases.SecondsLeft(8)!.Value, 300, 600);
        Assert.InRange(late.Leases.SecondsLeft(9)!.Value, 400, 700);
        // A renewed lease has all of its TTL again, whatever the last checkpoint said.
        var old = _store.Execute(new Operation { LeaseChanges = new() }).LeaseChanges.Leases.Single(l => l.ID == 9);
        _store.Execute(new Operation { LeaseKeepAlive = new() { ID = 9 } });
        _store.Execute(new Operation
        {
            LeaseCheckpoints = new() { Leases = { new LeaseState { ID = 9, Change = old.Change, Remaining = 1 } } }
        });
        await late.Look();
        Assert.Equal(1000, late.Leases.SecondsLeft(9));
        for (var i = 0; i < 1204 && _store.Execute(new Operation { LeaseTimeToLive = new() { ID = 8 } }).LeaseTimeToLive.TTL > 0; i++)
        {
            late.Clock.Pass(0.5);
            await late.Look();
        }
        Assert.Equal([9], _store.Execute(new Operation { Leases = new() }).Leases.Leases.Select(l => l.ID));
    }

    [Fact]
    public async Task Leases_that_were_revoked_before_their_time_are_forgotten()
    {
        for (var i = 0; i < 20; i++)
        {
            for (var id = 100; id < 300; id++) _store.Execute(new Operation { LeaseGrant = new() { ID = id, TTL = 9_000_000_000 } });
            await Pass(0.5);
            for (var id = 100; id < 300; id++) _store.Execute(new Operation { LeaseRevoke = new() { ID = id } });
            for (var id = 1000; id < 1200; id++)
                _store.Execute(new Operation { LeaseGrant = new() { ID = (1000 * i) + id, TTL = 9_000_000_000 } });
            await Pass(0.5);
            for (var id = 1000; id < 1200; id++) _store.Execute(new Operation { LeaseRevoke = new() { ID = (1000 * i) + id } });
        }
        await Pass(1);
        Assert.Null(_first.Leases.SecondsLeft(1000));
        _store.Execute(new Operation { LeaseGrant = new() { ID = 5, TTL = 5 } });
        await Pass(0.5);
        Assert.Equal(5, _first.Leases.SecondsLeft(5));
    }

    // Their IDs have the longest encoding.
    private void GrantMany(int count, long ttl)
    {
        for (var id = -count; id < 0; id++) _store.Execute(new Operation { LeaseGrant = new() { ID = id, TTL = ttl } });
    }

    private int CountLeases() => _store.Execute(new Operation { Leases = new() }).Leases.Leases.Count;

    [Fact]
    public async Task Leases_that_are_due_together_expire_in_requests_that_fit_and_without_pauses()
    {
        GrantMany(1000, ttl: 2);
        (_first.RequestLimit, _second.RequestLimit) = (1000, 1000);
        await Pass(3);
        foreach (var node in (Node[])[_first, _second])
            for (var look = 0; look < 100 && node.Leases.NextInterval < LeaseExpirer.Interval; look++) await node.Look();
        Assert.Equal((1, 1000, 0), (CountLeases(), _first.Submitted, _second.Submitted));
        Assert.Null(_second.Leases.SecondsLeft(-1));
        Assert.True(IsThere);
    }

    [Fact]
    public async Task Due_leases_that_cannot_be_revoked_are_retried_at_the_usual_interval()
    {
        GrantMany(100, ttl: 2);
        (_first.RequestLimit, _second.RequestLimit) = (1000, 1000);
        _store.Execute(new Operation { Alarm = new() { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Corrupt } });
        await Pass(4);
        Assert.NotEqual(0, _first.Submitted);
        Assert.Equal(101, CountLeases());
        Assert.Equal((LeaseExpirer.Interval, LeaseExpirer.Interval), (_first.Leases.NextInterval, _second.Leases.NextInterval));
    }

    [Fact]
    public async Task Lease_checkpoints_fit_the_request_limit()
    {
        GrantMany(200, KvRules.MaxLeaseTtl);
        _first.RequestLimit = 1000;
        await Pass((2 * LeaseExpirer.CheckpointInterval.TotalSeconds) + 1);
        Assert.Equal(200, _store.Execute(new Operation { LeaseChanges = new() }).LeaseChanges.Leases.Count(lease => lease.Remaining > 0));
    }

    [Fact]
    public async Task Leases_count_against_the_quota_and_not_as_history()
    {
        var node = new Node(_store, new() { RetentionTime = null, MaxHistory = 1000, Quota = 100 * Keyspace.Overhead })
        {
            IsLeading = true
        };
        for (var i = 0; i < 200 && _store.Execute(new Operation { LeaseGrant = new() { TTL = 9 } }).Error is null; i++)
            await node.Space.Look(default);
        Assert.Equal((99, 1), (CountLeases(), node.Submitted));
    }

    [Fact]
    public async Task Erasure_compacts_while_access_control_is_on()
    {
        _store.With("a=2");
        _store.Execute(new Operation { UserAdd = new() { Name = "root", Options = new() { NoPassword = true } } });
        _store.Execute(new Operation { UserGrantRole = new() { User = "root", Role = "root" } });
        _store.Execute(new Operation { AuthEnable = new() });
        await new HistorySweeper(_first).SweepAsync(new() { CompactsHistory = true }, new(new(), "default"), default);
        Assert.Equal(_store.Machine.Revision, _store.Execute(new Operation { Size = new() }).Size.CompactRevision);
    }

    [Fact]
    public async Task Work_that_keeps_failing_is_a_problem_until_it_succeeds()
    {
        _first.RequestLimit = 0;
        List<string?> problems = [];
        _first.AnswersSize = false; // as in an outage, which is not a failure of the work
        await using var upkeep = new StoreUpkeep(_first, new(), _ => problems.Add(_first.Failures.Problem));
        await Eventually.Holds(() => _first.Failures.Problem is not null);
        _first.RequestLimit = int.MaxValue;
        await Eventually.Holds(() => _first.Failures.Problem is null);
        Assert.All(problems[..(BackgroundFailures.MinFailures - 1)], Assert.Null);
        Assert.Equal("lease expiry keeps failing: too large; it is being retried, see the node's log", problems[^1]);
    }

    [Fact]
    public async Task What_is_older_than_the_retention_is_compacted()
    {
        Node[] nodes = [new(_store, Keep(time: 60)) { IsLeading = true }, new(_store, Keep(time: 60))];
        var began = _store.Machine.Revision;
        for (var second = 1; second <= 200; second++)
        {
            _store.With($"k={second}");
            if (second == 100) (nodes[0].IsLeading, nodes[1].IsLeading) = (false, true);
            foreach (var node in nodes)
            {
                node.Clock.Pass(1);
                await node.Space.Look(default);
            }
            var kept = began + second - _store.Execute(new Operation { Size = new() }).Size.CompactRevision;
            if (second > 70) Assert.InRange(kept, 60, 75);
            else if (second < 60) Assert.Equal(began + second, kept);
        }
        Assert.InRange(nodes[0].Submitted, 3, 10);
        Assert.InRange(nodes[1].Submitted, 10, 20);
    }

    [Fact]
    public async Task Who_looks_after_the_store_may_do_so_whoever_else_is_asked_who_he_is()
    {
        _store.Execute(new Operation { UserAdd = new() { Name = "root", Password = "r" } });
        _store.Execute(new Operation { UserGrantRole = new() { User = "root", Role = "root" } });
        _store.Execute(new Operation { AuthEnable = new() });
        var revision = _store.Machine.Revision;
        var node = new Node(_store, new() { RetentionTime = null, MaxHistory = 0, Quota = 1 }) { IsLeading = true };
        for (var i = 0; i < 5; i++) await node.Space.Look(default);
        var size = _store.Execute(new Operation { Size = new() }).Size;
        Assert.Equal((revision, true), (size.CompactRevision, size.HasNoSpace));
        await Pass(7);
        Assert.Empty(_store.Execute(new Operation { Leases = new(), User = "root" }).Leases.Leases);
    }

    [Fact]
    public async Task Or_what_is_so_many_revisions_old()
    {
        var node = new Node(_store, Keep(revisions: 100)) { IsLeading = true };
        for (var i = 0; i < 500; i++)
        {
            _store.With($"k={i}");
            await node.Space.Look(default);
            if (i > 120)
                Assert.InRange(_store.Machine.Revision - _store.Execute(new Operation { Size = new() }).Size.CompactRevision, 100, 110);
        }
        Assert.InRange(node.Submitted, 35, 50);
    }

    [Fact]
    public async Task The_older_half_of_the_past_goes_where_there_is_too_much_of_it()
    {
        var node = new Node(_store, new() { RetentionTime = null, MaxHistory = 100_000 }) { IsLeading = true };
        var value = new string('v', 1000);
        for (var i = 0; i < 500; i++)
        {
            _store.With($"k{i % 10}={value}");
            await node.Space.Look(default);
            var size = _store.Execute(new Operation { Size = new() }).Size;
            Assert.InRange(size.Bytes - size.BytesInUse, 0, 102_000);
            if (i > 100) Assert.InRange(size.Header.Revision - size.CompactRevision, 30, 100);
        }
        Assert.InRange(node.Submitted, 5, 20);
    }

    [Fact]
    public async Task Beyond_the_quota_only_deletions_are_written()
    {
        var node = new Node(_store, new() { RetentionTime = null, Quota = 100_000 }) { Id = 3, IsLeading = true };
        var value = new string('v', 1000);
        for (var i = 0; i < 100 && _store.Apply(Put($"new{i}", value)).Error is null; i++) await node.Space.Look(default);
        var refusal = _store.Refusal(Put("x", "1"));
        Assert.Equal((KvErrors.ResourceExhausted, "etcdserver: mvcc: database space exceeded"), (refusal.Code, refusal.Message));
        Assert.InRange(_store.Machine.Count, 75, 95);
        Assert.Equal("etcdserver: mvcc: database space exceeded",
            _store.Refusal(Op(new TxnRequest { Failure = { Put("x", "1") } })).Message);
        Assert.Equal("etcdserver: mvcc: database space exceeded",
            _store.Execute(new Operation { LeaseGrant = new() { TTL = 9 } }).Error.Message);

        var before = node.Submitted;
        await node.Space.Look(default);
        Assert.Equal(before, node.Submitted);
        _store.Apply(Del("new0", "new9"));
        await node.Space.Look(default);
        var alarms = _store.Execute(new Operation { Alarm = new() }).Alarm.Alarms;
        Assert.Equal((AlarmType.Nospace, 3UL), (alarms.Single().Alarm, alarms[0].MemberID));
        _store.Execute(new Operation
        {
            Alarm = new() { Action = AlarmRequest.Types.AlarmAction.Deactivate, Alarm = AlarmType.Nospace, MemberID = 3 }
        });
        _store.With("x=1");
        await node.Space.Look(default);
        _store.With("x=2");
    }

    [Fact]
    public async Task It_runs_until_it_is_stopped()
    {
        var ended = new TaskCompletionSource();
        var node = new Node(_store) { IsLeading = true, AfterSubmit = ended.SetResult };
        await using (var upkeep = new StoreUpkeep(node, new(), e => ended.TrySetException(e)))
        {
            Assert.Null(upkeep.Leases.SecondsLeft(99));
            await ended.Task.WaitAsync(TimeSpan.FromSeconds(60));
        }
        Assert.False(IsThere);
    }

    [Theory]
    [InlineData("auto-compaction-mode = sometimes", "akkapaxos.kv.auto-compaction-mode")]
    [InlineData("auto-compaction-mode = revision", "akkapaxos.kv.auto-compaction-retention")]
    [InlineData("quota = much", "akkapaxos.kv.quota")]
    [InlineData("max-history = 0", "akkapaxos.kv.max-history")]
    public void A_wrong_setting_is_named(string setting, string key) =>
        Assert.Contains(key,
            Assert.ThrowsAny<Exception>(
                () => new UpkeepSettings(Akka.Configuration.ConfigurationFactory.ParseString($"akkapaxos.kv {{ {setting} }}"))).Message);

    [Fact]
    public void Settings_are_read()
    {
        UpkeepSettings Read(string text) => new(Akka.Configuration.ConfigurationFactory.ParseString($"akkapaxos.kv {{ {text} }}"));
        Assert.Equal((TimeSpan.FromHours(1), null, 64L << 20, 2L << 30),
            (new UpkeepSettings().RetentionTime, new UpkeepSettings().RetentionRevisions, new UpkeepSettings().MaxHistory,
                new UpkeepSettings(Akka.Configuration.Config.Empty, heapLimit: 16L << 30).Quota));
        Assert.Equal((null, 1000L), (Read("auto-compaction-mode = revision, auto-compaction-retention = 1000").RetentionTime,
            Read("auto-compaction-mode = revision, auto-compaction-retention = 1000").RetentionRevisions));
        Assert.Equal((null, null),
            (Read("auto-compaction-mode = off").RetentionTime, Read("auto-compaction-mode = off").RetentionRevisions));
    }

    private static UpkeepSettings Keep(double? time = null, long? revisions = null) =>
        new() { RetentionTime = time is { } seconds ? TimeSpan.FromSeconds(seconds) : null, RetentionRevisions = revisions };

    private sealed class Clock : TimeProvider
    {
        private long _ticks = 1000;

        public TimeSpan Wall { get; set; }

        public void Pass(double seconds) => _ticks += (long)(seconds * TimestampFrequency);

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _ticks;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch + TimeSpan.FromTicks(_ticks) + Wall;
    }

    private sealed class Node : IUpkeepNode
    {
        private readonly Store _store;

        public Node(Store store, UpkeepSettings? settings = null)
        {
            _store = store;
            (Leases, Space) = (new(this, Clock), new(this, settings ?? new(), Clock));
        }

        public Clock Clock { get; } = new();

        public LeaseExpirer Leases { get; }

        public SpaceKeeper Space { get; }

        public ulong Id { get; init; }

        public bool IsLeading { get; set; }

        public bool Answers { get; set; } = true;

        public bool AnswersSize { get; set; } = true;

        public int RequestLimit { get; set; } = int.MaxValue;

        int IUpkeepNode.MaxRequestBytes => RequestLimit;

        public BackgroundFailures Failures { get; } = new();

        BackgroundFailures? IUpkeepNode.Failures => Failures;

        public int Loses { get; set; }

        public bool HoldsBack { get; set; }

        public List<ReadOnlyMemory<byte>> Held { get; } = [];

        public int Submitted { get; private set; }

        public Action? AfterSubmit { get; init; }

        public async Task Look()
        {
            try
            {
                await Leases.Look(default);
            }
            catch (OperationCanceledException)
            {
                // The upkeep gives up its look in the same way after a while.
            }
        }

        public Task<bool> Leads(CancellationToken cancel) => Task.FromResult(IsLeading);

        public Task<ReadOnlyMemory<byte>> Submit(ReadOnlyMemory<byte> operation, CancellationToken cancel)
        {
            if (operation.Length > RequestLimit) throw new RequestTooLargeException("too large");
            Submitted++;
            if (HoldsBack) Held.Add(operation);
            if (HoldsBack || Loses-- > 0) throw new OperationCanceledException();
            var answer = _store.Machine.Apply(operation);
            AfterSubmit?.Invoke();
            return Task.FromResult(answer);
        }

        public Task<ReadOnlyMemory<byte>> Query(ReadOnlyMemory<byte> query, bool serializable, CancellationToken cancel)
        {
            if (!Answers || (!AnswersSize && Operation.Parser.ParseFrom(query.Span).Size is not null))
                throw new OperationCanceledException();
            if (query.Length > RequestLimit) throw new RequestTooLargeException("too large");
            return Task.FromResult(_store.Machine.Query(query));
        }
    }
}
