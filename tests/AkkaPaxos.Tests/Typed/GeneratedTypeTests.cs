using System.Text.Json.Serialization;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests.Typed;

/// <summary>
/// Nests a leaf type in random containers, stores a value, and reads it with a release that has another leaf of the same family. The write
/// or the release is refused, or the value is intact (U3).
/// </summary>
public sealed class GeneratedTypeTests
{
    private enum Outcome { Read, WriteRefused, ReleaseRefused }

    private enum Color { Red, Blue }

    private enum Appended { Red, Blue, Green }

    private enum Inserted { Red, Green, Blue }

    [JsonConverter(typeof(JsonStringEnumConverter))]
    private enum Text { Red, Blue }

    private record Item(int Count);

    private sealed record Gift(int Count, string Note) : Item(Count);

    private sealed record Renamed(int Amount);

    private sealed record Clamped(int Count)
    {
        public int Count { get; init; } = Math.Min(Count, 5);
    }

    private sealed record Positional<T>(T Value);

    private sealed class Mutable<T>
    {
        public T Value { get; set; } = default!;
    }

    private sealed record Leaf<T>(T Value, Func<T, string> Print)
    {
        public Leaf<TOuter> In<TOuter>(Func<T, TOuter> wrap, Func<TOuter, T> unwrap) => new(wrap(Value), outer => Print(unwrap(outer)));

        public object Nest(int container) => container switch
        {
            0 => In(value => new[] { value }, outer => outer[0]),
            1 => In<IReadOnlyList<T>>(value => [value], outer => outer[0]),
            2 => In(value => new SortedDictionary<string, T> { ["k"] = value }, outer => outer["k"]),
            3 => In(value => new Positional<T>(value), outer => outer.Value),
            4 => In(value => new Mutable<T> { Value = value }, outer => outer.Value),
            _ => In(value => (0, value), outer => outer.value),
        };
    }

    private static Leaf<T> Of<T>(T value, Func<T, string>? print = null) => new(value, print ?? (read => $"{read}"));

    private static readonly object[][] Families =
    [
        [Of(-1), Of(long.MaxValue), Of(uint.MaxValue), Of((int?)null), Of(1.5m)],
        [Of(Color.Blue), Of(Appended.Green), Of(Inserted.Blue), Of(Text.Blue)],
        [Of((1, 2), pair => $"{pair.Item2}"), Of((1, 0, 2), triple => $"{triple.Item3}")],
        [
            Of(new Item(3), item => $"{item.Count}"), Of<Item>(new Gift(3, "!"), item => $"{item.Count}{(item as Gift)?.Note}"),
            Of(new Renamed(3), item => $"{item.Amount}"), Of(new Clamped(0) { Count = 9 }, item => $"{item.Count}"),
        ],
    ];

    [Fact]
    public void Value_is_intact_unless_its_write_or_the_release_is_refused()
    {
        HashSet<Outcome> outcomes = [];
        for (var seed = 1; seed <= (Environment.GetEnvironmentVariable("AKKAPAXOS_TESTS") == "all" ? 300 : 25); seed++)
        {
            var random = new Random(seed);
            dynamic[] pair = random.GetItems(Families[seed % Families.Length], 2);
            foreach (var container in random.GetItems([0, 1, 2, 3, 4, 5], random.Next(3)))
                pair = [pair[0].Nest(container), pair[1].Nest(container)];
            outcomes.Add((Outcome)Deploy(seed, pair[0], pair[1]));
        }
        Assert.Equal(Enum.GetValues<Outcome>(), outcomes.Order());
    }

    private static Outcome Deploy<TOld, TNew>(int seed, Leaf<TOld> old, Leaf<TNew> next)
    {
        var (first, second) = (new Driver<Open>(new Open()), new Open());
        var (written, read) = (first.Machine.Value<TOld>("value"), second.Value<TNew>("value"));
        if (Record.Exception(() => first.Run(_ => written.Value = old.Value)) is NotSupportedException) return Outcome.WriteRefused;
        var failure = Record.Exception(
            () => first.RestoredInto(second).Look(_ => Assert.Equal(old.Print(old.Value), next.Print(read.Value!))));
        if (failure is UnsupportedVersionException && typeof(TOld) != typeof(TNew)) return Outcome.ReleaseRefused;
        Assert.True(failure is null, $"seed {seed}, {typeof(TOld)} to {typeof(TNew)}: {failure?.Message}");
        return Outcome.Read;
    }
}
