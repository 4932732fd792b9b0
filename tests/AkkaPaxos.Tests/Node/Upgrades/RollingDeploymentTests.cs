using System.Text;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>Deployments of new releases of a state machine to whole nodes.</summary>
public sealed class RollingDeploymentTests : ReleaseTestBase
{
    public sealed record Add(int Amount) : ICommand<int>;

    [Since(2)]
    public sealed record Reset : ICommand;

    public sealed record Unmarked : ICommand;

    public sealed record Read : IQuery<string>;

    /// <summary>Version 2 multiplies the total by 100.</summary>
    public sealed class Counter : ReplicatedStateMachine
    {
        public Counter(int version, bool hasUnmarked = false, bool upgradeThrows = false) : base(version)
        {
            var total = Value<int>("total");
            Command<Add, int>((add, _) => total.Value += add.Amount);
            Query<Read, string>((_, context) => $"{total.Value} at {context.Version}");
            if (hasUnmarked) Command<Unmarked>((_, _) => { });
            if (version < 2) return;
            Command<Reset>((_, _) => total.Value = 0);
            OnUpgrade(2, _ =>
            {
                total.Value *= 100;
                if (upgradeThrows) throw new InvalidOperationException($"bug {Guid.NewGuid()}");
            });
        }
    }

    private IReplicated<Counter> On(int node) => Replicated.Get<Counter>(this[node]);

    private Task<string> ReadOn(int node) => On(node).QueryAsync(new Read());

    [Theory, InlineData(true), InlineData(false)]
    [Trait("Cost", "slow")]
    public async Task A_held_upgrade_can_be_rolled_back_until_it_is_finalized(bool isWritten)
    {
        const string Hold = "akkapaxos.hold-upgrades = on";
        Size = 2;
        await StartAll(() => new Counter(1));
        if (isWritten) await On(1).SubmitAsync(new Add(1));
        else await ReadOn(1);
        await AllAgree();
        await Start(1, () => new Counter(2), Hold);
        await this[1].Until(status => status.Upgrade?.Message.Contains("waits for node 2 to get the release") == true);
        await Assert.ThrowsAsync<UpgradeRefusedException>(() => PaxosUpgrades.FinalizeAsync(SystemOf(1)));

        await Start(2, () => new Counter(2));
        await this[2].Until(status => status.Upgrade?.Message.Contains("is held until") == true);
        Assert.Equal(1, await On(2).GetVersionAsync());
        Assert.True(Assert.Single(await PaxosUpgrades.GetStatusAsync(SystemOf(2))) is { IsHeld: true, CanRollBack: true, NextVersion: 2 });
        await Assert.ThrowsAsync<UpgradeRefusedException>(() => PaxosUpgrades.FinalizeAsync(SystemOf(2), "other"));

        Assert.Single(await PaxosUpgrades.FinalizeAsync(SystemOf(2)));
        Assert.Equal((2, isWritten ? "100 at 2" : "0 at 2"), (await On(1).GetVersionAsync(), await ReadOn(1)));
        Assert.Empty(await PaxosUpgrades.FinalizeAsync(SystemOf(1)));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_new_cluster_starts_at_its_version_although_upgrades_are_held()
    {
        await StartAll(() => new Counter(2), "akkapaxos.hold-upgrades = on");

        Assert.Equal(2, await On(3).GetVersionAsync());
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task The_group_upgrades_only_once_every_member_runs_the_new_release()
    {
        await StartAll(() => new Counter(1));
        Assert.Equal(1, await On(1).SubmitAsync(new Add(1)));
        await Start(3, () => new Counter(2));
        await Start(2, () => new Counter(2));
        Assert.Equal(2, await On(3).SubmitAsync(new Add(1)));
        await this[2].Until(s => s.Peers.Select(p => p.SupportedVersion).SequenceEqual([1, 2, 2]));

        // The report of a member that is down does not count, and it can still be rolled back.
        await Stop(3);
        await this[2].Until(s => !s.Peers[2].IsReachable);
        await Start(1, () => new Counter(2));
        Assert.Equal(3, await On(1).SubmitAsync(new Add(1)));
        await Start(3, () => new Counter(1));
        await AllAgree();
        Assert.Equal("3 at 1", await ReadOn(3));

        await Start(3, () => new Counter(2));
        foreach (var node in (int[])[1, 2, 3]) await this[node].Until(s => s is { Version: 2, SupportedVersion: 2 });
        Assert.Equal("300 at 2", await ReadOn(1));
        await AllAgree();

        var failure = await (await Start(3, () => new Counter(1))).Failed.WaitAsync(Soon);
        Assert.IsType<UnsupportedVersionException>(failure.ReplicaFailure);
        await On(1).SubmitAsync(new Reset());
        await Start(3, () => new Counter(2));
        Assert.Equal("0 at 2", await ReadOn(3));
    }

    [Fact]
    public async Task A_new_cluster_serves_nothing_at_version_1()
    {
        await StartAll(() => new Counter(3));
        var local = On(2).QueryAsync(new Read(), new QueryOptions { Consistency = ReadConsistency.Local });
        Assert.Equal(1, await On(1).SubmitAsync(new Add(1)));
        Assert.EndsWith(" at 3", await local);
        Assert.Equal("1 at 3", await ReadOn(3));
    }

    [Theory]
    [InlineData("")]
    [InlineData(Unclean)]
    public async Task A_single_node_upgrades_before_it_serves_and_refuses_an_older_release(string stop)
    {
        Size = 1;
        await Start(1, () => new Counter(1), stop);
        await On(1).SubmitAsync(new Add(1));
        await Start(1, () => new Counter(2), stop);
        Assert.Equal("100 at 2", await On(1).QueryAsync(new Read(), new QueryOptions { Consistency = ReadConsistency.Local }));

        var failure = await (await Start(1, () => new Counter(1), stop)).Failed.WaitAsync(Soon);
        Assert.EndsWith("supports only version 1; the data is intact, so deploy a release with version 2 or higher", failure.Message);
        Assert.NotNull(failure.ReplicaFailure);
        await Start(1, () => new Counter(2));
        Assert.Equal(101, await On(1).SubmitAsync(new Add(1)));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_failed_upgrade_is_reported_and_retried_only_for_a_higher_version()
    {
        await StartAll(() => new Counter(1));
        await On(1).SubmitAsync(new Add(1));
        await StartAll(() => new Counter(2, upgradeThrows: true));
        var status = await this[1].Until(s => s.Warning is not null);
        Assert.Matches("^the upgrade to version 2 threw InvalidOperationException: bug .* a fix with version 3 or higher$", status.Warning);
        Assert.Equal(2, await On(2).SubmitAsync(new Add(1)));
        await AllAgree();

        await StartAll(() => new Counter(2));
        await AllAgree();
        Assert.Equal(("2 at 1", status.Warning), (await ReadOn(1), (await this[1].Status()).Warning));
        await StartAll(() => new Counter(3));
        await this[1].Until(s => s is { Version: 3, Warning: null });
        Assert.Equal("200 at 3", await ReadOn(1));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_changed_contract_is_refused_unless_all_nodes_stop_first()
    {
        await StartAll(() => new Counter(1));
        await On(1).SubmitAsync(new Add(1));
        await AssertRefused(3, version: 1);
        await AssertRefused(3, version: 2);
        Assert.Equal(2, await On(1).SubmitAsync(new Add(1)));
        await AssertRefused(2, version: 2); // although node 3 agrees with it
        Assert.False(this[1].Failed.IsCompleted);

        await StartAll(() => new Counter(1, hasUnmarked: true));
        await On(3).SubmitAsync(new Unmarked());
        Assert.Equal("2 at 1", await ReadOn(2));

        async Task AssertRefused(int node, int version)
        {
            var paxos = await Start(node, () => new Counter(version, hasUnmarked: true));
            Assert.Matches(@"differ at version 1 from those on node \d, which is running; raise the version and mark additions with",
                (await paxos.Failed.WaitAsync(Soon)).Message);
            Assert.All((await paxos.Status()).Roles, role => Assert.False(role.IsRunning));
        }
    }

    /// <summary>Saves one more field from version 2 on.</summary>
    public sealed class Account : IEntity
    {
        private string _state = "";

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
        {
            _state = $"{_state.Split(';')[0]}x{(at.Version >= 2 ? ";EUR" : "")}";
            return Save();
        }

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => Save();

        public ReadOnlyMemory<byte> Save() => Encoding.UTF8.GetBytes(_state);

        public void Restore(ReadOnlyMemory<byte> state) => _state = Encoding.UTF8.GetString(state.Span);
    }

    public sealed class InMemory(int version) : EntityStateMachine<Account>, IVersionedStateMachine
    {
        public int Version => version;

        public void Upgrade(int fromVersion, AppliedAt at)
        {
        }
    }

    public sealed class OnDisk(int version) : DurableEntityStateMachine<Account>, IVersionedStateMachine
    {
        public int Version => version;

        public void Upgrade(int fromVersion, AppliedAt at)
        {
        }
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [Trait("Cost", "full")]
    public async Task Low_level_entities_gain_a_field(bool onDisk, bool killsAll)
    {
        Func<IStateMachine> Release(int version) => () => onDisk ? new OnDisk(version) : new InMemory(version);
        var call = new StateMachine.Proto.EntityCall { Id = "ann", Groups = 1 };
        async Task<string> Write(int node) => StateMachine.Proto.EntityAnswer.Parser
            .ParseFrom((await this[node].Submit(Google.Protobuf.MessageExtensions.ToByteArray(call), Soon)).Span).Answer.ToStringUtf8();

        await StartAll(Release(1), Unclean);
        Assert.Equal("x", await Write(1));
        await Start(3, Release(killsAll ? 1 : 2), Unclean);
        Assert.Equal("xx", await Write(3));
        if (killsAll) await StartAll(Release(2));
        else
            foreach (var node in (int[])[2, 1]) await Start(node, Release(2));
        await this[1].Until(s => s.Version == 2);
        Assert.Equal("xxx;EUR", await Write(1));
        await AllAgree();

        await this[1].SaveSnapshotAsync(Soon);
        Assert.IsType<UnsupportedVersionException>((await (await Start(1, Release(1))).Failed.WaitAsync(Soon)).ReplicaFailure);
        await Start(1, Release(2));
        Assert.Equal("xxxx;EUR", await Write(1));
    }
}
