using System.Runtime.InteropServices;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>The budget of a node with 256 MiB and 64 groups (invariant B1).</summary>
public sealed class MemoryBudgetTests
{
    private const long MiB = 1 << 20;

    private readonly List<string> _warnings = [];
    private readonly HashSet<int> _woken = [];
    private readonly MemoryBudget _budget;
    private readonly GroupMemory[] _groups;
    private TimeSpan _now;

    public MemoryBudgetTests()
    {
        _budget = new(256 * MiB) { Warn = _warnings.Add };
        _groups = [.. Enumerable.Range(0, 64).Select(i => _budget.AddGroup(() => _woken.Add(i)))];
    }

    private void Review() => _budget.Review(_now += TimeSpan.FromSeconds(1));

    private int[] Where(Func<GroupMemory, bool> condition) => [.. Enumerable.Range(0, 64).Where(i => condition(_groups[i]))];

    [Fact]
    public void A_busy_group_leaves_room_for_the_others_and_all_stay_within_the_limit()
    {
        while (_groups[0].Calls.HasRoom) _groups[0].Calls.Add(1024);
        Assert.Equal(8 * MiB, _budget.Calls.Used);
        foreach (var group in _groups[1..10])
        {
            Assert.True(group.Calls.HasRoom);
            while (group.Calls.HasRoom) group.Calls.Add(1024);
        }
        Assert.InRange(_budget.Calls.Used, 15 * MiB, 16 * MiB);
    }

    [Fact]
    public void The_largest_logs_shrink_until_the_others_fit()
    {
        foreach (var group in _groups) group.Unsaved = MiB / 4;
        Review();
        Assert.Empty(Where(group => group.MustShrinkLog));

        (_groups[7].Unsaved, _groups[8].Unsaved) = (MiB / 2, MiB);
        _groups[9].Accepted.Set(3 * MiB / 2);
        Review();
        Assert.Equal([8, 9], Where(group => group.MustShrinkLog));
        Assert.Equal([8, 9], _woken.Order());
        Assert.Empty(Where(group => group.IsLogFull));
    }

    [Fact]
    public void A_log_that_cannot_shrink_forces_no_snapshots_on_other_groups()
    {
        foreach (var group in _groups) group.Unsaved = MiB / 8;
        _groups[3].Unsaved = 100 * MiB;
        Review();
        Assert.Equal([3], Where(group => group.MustShrinkLog));
        Assert.Equal([3], Where(group => group.IsLogFull));
    }

    [Fact]
    public void With_plenty_of_memory_the_logs_follow_the_state()
    {
        var budget = new MemoryBudget(64L << 30);
        var group = budget.AddGroup(() => { });
        Assert.Equal(512 * MiB, budget.Parts.Single(part => part.Part == "log").Limit);
        group.SnapshotBytes = 2048 * MiB;
        Assert.Equal(2048 * MiB, budget.Parts.Single(part => part.Part == "log").Limit);
    }

    [Fact]
    public void State_is_reported_once_at_each_level()
    {
        foreach (var (mib, warnings, isFull)
            in new[] { (35, 0, false), (45, 1, false), (35, 1, false), (55, 2, true), (45, 2, false), (65, 3, true) })
        {
            _groups[0].State.Set(mib * MiB);
            Review();
            Assert.Equal((warnings, isFull), (_warnings.Count, _budget.StateFull.IsCompleted));
        }
        _groups[0].ReleaseReplica();
        Assert.Null(_budget.Warning);
    }

    [Fact]
    public void Groups_with_files_share_the_caches_and_write_ahead_logs()
    {
        foreach (var group in _groups[..32]) group.HasFiles = true;
        Review();
        Assert.Equal((32, new FileLimits(MiB, 8 * MiB)), (_budget.GroupsWithFiles, _budget.FileLimits));
    }

    [Theory, InlineData(0, 39), InlineData(8, 1)]
    public void Decisions_before_the_snapshot_are_kept_as_far_as_there_is_room(int othersMiB, int kept)
    {
        _groups[1].KeptLog.Set(othersMiB * MiB);
        var log = Execute(200, bytes: kept > 1 ? 105_000 : 40_000);
        Assert.True(_groups[0].Unsaved > 8_000_000);
        log.Saved(log.SlotOut);
        Assert.Equal((kept, 0), (log.Values.Count, _groups[0].Unsaved));
        Assert.NotEmpty(log.From(201 - kept).Entries);
        Assert.Null(log.From(200 - kept));
    }

    [Fact]
    public void Proposals_wait_for_the_snapshot_of_a_full_log_but_not_for_a_log_that_cannot_shrink()
    {
        var log = Execute(1, bytes: 100);
        (int MiB, bool IsSaving, bool Waits)[] steps =
        [
            (30, true, false), (65, false, true), (65, true, true), (65, true, true), (65, false, true), (65, false, false),
            (99, false, false), (10, false, false), (65, false, true),
        ];
        foreach (var (mib, isSaving, waits) in steps)
        {
            _groups[0].Accepted.Set(mib * MiB);
            _groups[0].IsSaving = isSaving;
            Assert.Equal(waits, log.MustWaitForSnapshot(_now += TimeSpan.FromSeconds(0.6)));
        }
    }

    [Fact]
    public void A_full_log_is_not_released_because_the_smaller_ones_have_outgrown_it()
    {
        foreach (var group in _groups) group.Accepted.Set(2 * MiB);
        Review();
        foreach (var group in _groups.Skip(1)) group.Accepted.Set(3 * MiB);
        Review();
        Assert.Equal((true, 64), (_groups[0].IsLogFull, _budget.ShrinkingLogs));

        _groups[0].Accepted.Set(MiB);
        Assert.False(_groups[0].IsLogFull);
        foreach (var group in _groups) group.Accepted.Set(0);
        Review();
        _groups[0].Accepted.Set(3 * MiB);
        Assert.Equal((false, 1), (_groups[0].MustShrinkLog, _budget.ShrinkingLogs));
    }

    [Theory, InlineData(31, 1), InlineData(64, 3), InlineData(500, 4)]
    public void Resends_wait_longer_if_many_groups_together_have_many_bytes_pending(int kibPerGroup, int factor)
    {
        foreach (var group in _groups) group.Commands.Set(kibPerGroup << 10);
        Assert.Equal(factor, _budget.Congestion);
    }

    [Fact]
    public void A_spilled_value_reads_back_and_stays_in_memory_if_the_disk_refuses_it()
    {
        var folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
        var file = new SpillFile(Path.Combine(folder, "spill"));
        Value[] values = [.. Enumerable.Range(1, 3).Select(n => Value.Batch([new(1, n, 0, new byte[n * 2000])]))];
        var spilled = Array.ConvertAll(values, file.Spill);
        Directory.Delete(folder);
        Assert.Equal(values, spilled);
        Assert.Equal(values, spilled.Select(SpillFile.Load));
        Assert.False(MemoryMarshal.TryGetArray(spilled[0].Encoded, out _));
        Assert.True(MemoryMarshal.TryGetArray(SpillFile.Load(spilled[0]).Encoded, out _));
        Assert.Same(values[0], new SpillFile(Path.Combine(folder, "spill")).Spill(values[0]));
    }

    private DecisionLog Execute(int slots, int bytes)
    {
        var members = new Membership([new Member(new(1), "akka.tcp://akkapaxos@10.0.0.1:4053")]);
        var settings = new ProtocolSettings(PaxosSettings.DefaultConfig().GetConfig("akkapaxos"));
        var context = new RoleContext(new(1), "g", members, null, settings, () => new ListMachine(), 1) { Memory = _groups[0] };
        var log = new DecisionLog(context, application => new ReplicatedState(application, 10, members.Founding));
        var value = Value.Batch([new(99, 1, 0, new byte[bytes])]); // of an unknown session, so the state stays empty
        for (var slot = 1; slot <= slots; slot++)
        {
            log.Decide(new Decision(slot, new(1, new(1)), value));
            log.ExecuteNext((_, _) => { });
        }
        return log;
    }
}
