using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

/// <summary>Which commands count as retries, and how long a key lasts.</summary>
public sealed class IdempotencyKeyTests
{
    private static readonly CommandOptions Once = new() { IdempotencyKey = "key" };
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private sealed record Pay(string[] Accounts, int Cents) : ICommand;

    [WireName("Pay")]
    private sealed record Replaced(string[] Accounts, [Until(2)] int Cents, [Since(2)] int Euros, [Since(2)] string? Via = null) : ICommand;

    [WireName("Pay")]
    private sealed record CleanedUp(string[] Accounts, [Since(2)] int Euros, [Since(2)] string? Via = null) : ICommand;

    [Until(2)]
    private sealed record Retired : ICommand;

    private readonly Driver<Open> _group = Release<Replaced>(version: 2);
    private int _runs;

    [Theory]
    [InlineData(1, 1), InlineData(1, 2), InlineData(2, 1), InlineData(2, 2), InlineData(2, 3), InlineData(3, 2)]
    public void A_retry_through_another_release_is_recognized_and_so_is_another_command(int first, int second)
    {
        if (first > 1) _group.Upgrade(2);
        Assert.False(IsReused(first, "ann", "bob"));
        if (first == 1 && second > 1) _group.Upgrade(2);

        Assert.False(IsReused(second, "ann", "bob"));
        Assert.True(_group.WasRejected);
        Assert.True(IsReused(second, "bob", "ann"));

        bool IsReused(int release, params string[] accounts) => _group.Parse(_group.Apply(release switch
        {
            1 => Release<Pay>(version: 1).Encode(new Pay(accounts, 500), Once),
            2 => _group.Encode(new Replaced(accounts, 500, 5), Once),
            _ => Release<CleanedUp>(version: 2).Encode(new CleanedUp(accounts, 5), Once),
        })).KeyReused;
    }

    [Theory, InlineData(false), InlineData(true)]
    public void A_command_with_a_new_value_is_another_command(bool isUpgraded)
    {
        _group.Apply(Release<Pay>(version: 1).Encode(new Pay(["ann"], 500), Once));
        if (isUpgraded) _group.Upgrade(2);
        Assert.True(_group.Parse(_group.Apply(_group.Encode(new Replaced(["ann"], 500, 5, Via: "cash"), Once))).KeyReused);
    }

    private sealed record Line(string Item, int Count);

    private sealed record Buy(Dictionary<string, int>? Items = null, Line[]? Lines = null, int[][]? Rows = null, Line? Gift = null,
        Dictionary<int, Line>? ById = null) : ICommand;

    [Fact]
    public void After_a_deployment_any_other_content_is_still_another_command()
    {
        Line line = new("a", 1);
        Buy[] commands =
        [
            new(), new(Items: []), new(new() { ["apple"] = 1 }), new(new() { ["pear"] = 1 }), new(new() { ["apple"] = 1, ["pear"] = 1 }),
            new(Enumerable.Range(0, 300).ToDictionary(i => $"{i}", _ => 1)),
            new(Enumerable.Range(0, 301).ToDictionary(i => $"{i}", _ => 1)),
            new(Lines: []), new(Lines: [line]), new(Lines: [line, line]), new(Rows: [[1], [2]]), new(Rows: [[1, 2]]), new(Gift: line),
            new(ById: new() { [1] = line }), new(ById: new() { [2] = line }),
        ];
        var (before, after) = (Release<Buy>(version: 1), Release<Buy>(version: 2));
        foreach (var (index, first) in commands.Index())
        {
            CommandOptions key = new() { IdempotencyKey = $"{index}" };
            after.Apply(before.Encode(first, key));
            Assert.Equal([index], commands.Index().Where(next => !after.Parse(after.Apply(after.Encode(next.Item, key))).KeyReused)
                .Select(retry => retry.Index));
        }
    }

    private sealed class Opaque : IStateSerializer
    {
        public byte[] Serialize<T>(T value, int version) => JsonStateSerializer.Default.Serialize(value, version);

        public T Deserialize<T>(ReadOnlySpan<byte> bytes, int version) => JsonStateSerializer.Default.Deserialize<T>(bytes, version);
    }

    [Fact]
    public void After_a_deployment_a_custom_serializer_tells_a_retry_from_another_command()
    {
        Driver<Open> before = new(new Open(1, new Opaque())), after = new(new Open(2, new Opaque()));
        before.Machine.Handle<Pay>((_, _) => { });
        after.Machine.Handle<Pay>((_, _) => { });
        after.Apply(before.Encode(new Pay(["ann"], 1), Once));
        after.Upgrade(2);

        Assert.Equal((false, true), (IsReused(1), IsReused(2)));

        bool IsReused(int cents) => after.Parse(after.Apply(after.Encode(new Pay(["ann"], cents), Once))).KeyReused;
    }

    [Fact]
    public void The_retry_of_a_command_that_an_upgrade_has_removed_gets_its_outcome()
    {
        var group = Release<Retired>(version: 2);
        group.Submit(new Retired(), Once);
        group.Upgrade(2);
        group.Submit(new Retired(), Once);
        Assert.Throws<CommandRefusedException>(() => group.Submit(new Retired(), new() { IdempotencyKey = "other" }));
    }

    [Fact]
    public void A_key_from_revision_4_still_tells_a_retry_from_another_command()
    {
        _group.Upgrade(2);
        _group.At = _group.At with { Revision = 4 };
        Assert.False(IsReused(5));
        _group.At = _group.At with { Revision = Revisions.Latest };
        Assert.Equal((false, true), (IsReused(5), IsReused(6)));

        bool IsReused(int euros) => _group.Parse(_group.Apply(_group.Encode(new Replaced(["ann"], 500, euros), Once))).KeyReused;
    }

    [Theory, InlineData(1), InlineData(60), InlineData(60 * 24 * 30)]
    public void An_outage_does_not_count_towards_the_lifetime(int minutes)
    {
        var options = Once with { IdempotencyKeyLifetime = minutes * Minute };
        Run(options);
        _group.Wait(TimeSpan.FromDays(90));
        Run(new() { IdempotencyKey = "other", IdempotencyKeyLifetime = options.IdempotencyKeyLifetime });
        var sweeps = _group.Serve(0.9 * options.IdempotencyKeyLifetime);
        Run(options);
        Assert.Equal(2, _runs);

        sweeps += _group.Serve((0.1 * options.IdempotencyKeyLifetime) + Minute);
        Assert.InRange(sweeps, 1, 150);
        Assert.Null(_group.Machine.Store.After([], []));
    }

    [Fact]
    public void Keys_expire_even_if_every_command_follows_an_outage()
    {
        for (var i = 0; i < 200; i++)
        {
            Run(new() { IdempotencyKey = $"{i}", IdempotencyKeyLifetime = Minute });
            _group.Wait(TimeSpan.FromHours(1));
        }
        Assert.Equal(60, _group.Machine.Store.Below(Keys.Replies.ToArray()).Count());
    }

    [Fact]
    public void A_clock_that_jumps_ahead_and_is_set_back_changes_no_lifetime()
    {
        Run(Once);
        _group.Wait(TimeSpan.FromDays(365));
        Run(new() { IdempotencyKey = "other" });
        _group.Wait(-TimeSpan.FromDays(365));
        Run(new() { IdempotencyKey = "third" });
        _group.Serve(59 * Minute);
        Assert.Equal(3, _group.Machine.Store.Below(Keys.Replies.ToArray()).Count());
        _group.Serve(2 * Minute);
        Assert.Empty(_group.Machine.Store.Below(Keys.Replies.ToArray()));
    }

    [Fact]
    public void A_regrouping_after_an_outage_keeps_the_keys()
    {
        LocalService service = new();
        service.Add("payers", () => new Payer(), groups: 2);
        PayAll(Once);
        service.Wait(TimeSpan.FromDays(1));
        PayAll(new() { IdempotencyKey = "other" });
        service.Regroup("payers", 3);
        service.Groups.ForEach(group => group.Driver.Serve(50 * Minute));
        Assert.Equal(20, service.Groups.Sum(group => group.Driver.Machine.Store.Below(Keys.Replies.ToArray()).Count()));

        void PayAll(CommandOptions options)
        {
            for (var i = 0; i < 10; i++) service.Submit("payers", $"{i}", new Pay([], i), options);
        }
    }

    private sealed class Payer : ReplicatedEntity
    {
        public Payer() => Command<Pay>((_, _) => { });
    }

    private void Run(CommandOptions options) => _group.Run(_ => _runs++, options);

    private static Driver<Open> Release<TCommand>(int version) where TCommand : ICommand
    {
        var machine = new Open(version);
        machine.Handle<TCommand>((_, _) => { });
        return new(machine);
    }
}
