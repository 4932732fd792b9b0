using AkkaPaxos.Consensus;
using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

/// <summary>What callers and effect handlers get from a group.</summary>
public sealed class ResultTests
{
    private sealed record Dump : ICommand<IEnumerable<string>>;

    private sealed record Text(int Length) : IQuery<string>;

    private sealed record Tag(HashSet<string> Tags) : ICommand;

    private sealed record GetTags : IQuery<HashSet<string>>;

    [Fact]
    public void A_result_beyond_the_limit_is_refused_before_it_fills_the_memory()
    {
        Driver<Open> group = new(new Open());
        group.Machine.Reply<Dump, IEnumerable<string>>(Enumerable.Repeat(new string('x', 1000), int.MaxValue));
        group.Machine.Answer<Text, string>(text => new('x', text.Length));

        Assert.Contains("16 MiB", Assert.Throws<NotSupportedException>(() => group.Submit(new Dump())).Message);
        Assert.True(group.WasRejected);
        Assert.Equal(ValueCodec.MaxResultBytes - 2, group.Query(new Text(ValueCodec.MaxResultBytes - 2)).Length);
        Assert.Throws<NotSupportedException>(() => group.Query(new Text(ValueCodec.MaxResultBytes - 1)));

        group.At = group.At with { Revision = Revisions.Retention };
        Assert.Equal(ValueCodec.MaxResultBytes, group.Query(new Text(ValueCodec.MaxResultBytes)).Length);
    }

    [Fact]
    public void A_command_must_not_lose_a_comparer_but_a_result_may()
    {
        Driver<Open> group = new(new Open());
        group.Machine.Handle<Tag>((_, _) => { });
        group.Machine.Answer<GetTags, HashSet<string>>(_ => new(StringComparer.OrdinalIgnoreCase) { "a" });

        group.Submit(new Tag(new(StringComparer.Ordinal)));
        Assert.Throws<NotSupportedException>(() => group.Submit(new Tag(new(StringComparer.OrdinalIgnoreCase))));
        Assert.Equal(["a"], group.Query(new GetTags()));
    }

    [Theory, InlineData(20, 20), InlineData(-20, 0)]
    public void A_query_gets_the_present_time_but_none_before_the_logs(int clockSeconds, int expectedSeconds)
    {
        Driver<Open> group = new(new Open());
        var logTime = group.At.Time;
        group.At = group.At with { NowMs = logTime.AddSeconds(clockSeconds).ToUnixTimeMilliseconds() };

        group.Look(context => Assert.Equal(logTime.AddSeconds(expectedSeconds), context.Time));
    }

    [Fact]
    public void The_numbers_of_effects_grow_across_two_restores_of_one_backup()
    {
        Shop shop = new();
        Assert.Equal(1, Emit());
        var backup = shop.A.Driver.RestoredInto<ReplicatedStateMachine>(new Shop.Left(shop));
        List<long> numbers = [Emit(), Emit()];
        Assert.Equal([2, 3], numbers);

        foreach (var minutes in (int[])[1, 2])
        {
            shop.A.Driver = backup.RestoredInto<ReplicatedStateMachine>(new Shop.Left(shop));
            shop.A.Driver.At = backup.At with { Epoch = new Ballot(History.SkippedRounds + 1, new(1)).Epoch };
            shop.A.Driver.Wait(TimeSpan.FromMinutes(minutes));
            numbers.AddRange(Emit(), Emit());
        }

        Assert.Equal(numbers.Distinct().Order(), numbers);
        Assert.InRange(numbers[^1], 0, 1L << 53);

        long Emit()
        {
            shop.Call(context => context.Emit(new Shop.Mail(1)));
            return shop.A.Status.EffectTotals.Emitted;
        }
    }
}
