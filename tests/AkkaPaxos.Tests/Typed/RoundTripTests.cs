using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

/// <summary>A value reads back as it was written, or its call fails (U3).</summary>
public sealed class RoundTripTests
{
    private record Place(string City);

    private sealed record Office(string City, int Floor) : Place(City);

    [JsonDerivedType(typeof(Unnamed)), JsonDerivedType(typeof(Named), "named")]
    private abstract record Event;

    private sealed record Unnamed : Event;

    private sealed record Named(int Number) : Event;

    private sealed record Holder<T>(T Item) : ICommand;

    private sealed record Ask<T> : IQuery<T>;

    private sealed record Row(string A, int? B, Guid[] C, DayOfWeek D, Point E);

    private sealed record Point(int X, int Y);

    private sealed record Positive(int Count)
    {
        public int Count { get; init; } = Count > 0 ? Count : throw new ArgumentException("not positive");
    }

    private sealed record Quoted([property: JsonNumberHandling(JsonNumberHandling.WriteAsString)] int Count);

    private sealed record ByReference(in int Count);

    private sealed record Clashing(int Count, [property: JsonPropertyName("Count")] int Total);

    private sealed class Settings
    {
        public int Limit { get; set; }

        public int Amount { get; set => field = Math.Min(value, Limit); }

        public string? Secret { private get; set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsOn { get; set; } = true;

        [JsonIgnore]
        public int Cache { get; set; }
    }

    private sealed class Wrapper
    {
        private readonly List<int> _items = [];

        public Wrapper() => Items = _items.AsReadOnly();

        public IReadOnlyList<int> Items { get; }

        public Wrapper With(int item)
        {
            _items.Add(item);
            return this;
        }
    }

    private sealed class Cached
    {
        [JsonIgnore]
        private int? _length;

        public string Name { get => field ?? "none"; set; }

        public int Length => _length ??= Name.Length;
    }

    private sealed class Tagged : List<int>
    {
        public int Tag;
    }

    private sealed class Names() : SortedSet<string>(StringComparer.OrdinalIgnoreCase);

    private static T Store<T>(T value, Driver<Open>? driver = null)
    {
        driver ??= new(new Open());
        var stored = driver.Machine.Value<T>("value");
        driver.Run(_ => stored.Value = value);
        driver.Look(_ => value = stored.Value!);
        return value;
    }

    private static T Return<T>(T value)
    {
        var driver = new Driver<Open>(new Open());
        driver.Machine.Answer<Ask<T>, T>(_ => value);
        return driver.Query(new Ask<T>());
    }

    private static void Refused(string reason, Action action) =>
        Assert.Contains(reason, Assert.Throws<NotSupportedException>(action).Message);

    private static void RefusedAnywhere<T>(string reason, T value)
    {
        Refused(reason, () => Store(value));
        Refused(reason, () => Store(new Holder<T[]>([value])));
        Refused(reason, () => Store(new Dictionary<int, (int, T)> { [1] = (1, value) }));
        Refused(reason, () => Store<IReadOnlyList<T>>([value]));
    }

    [Fact]
    public void Value_that_would_change_is_refused_with_its_member()
    {
        RefusedAnywhere<Place>("would read back as a Place", new Office("Oslo", 3));
        RefusedAnywhere<Event>("reading it throws NotSupportedException", new Unnamed());
        RefusedAnywhere("not positive", new Positive(1) with { Count = 0 });
        RefusedAnywhere(".Amount would", new Settings { Limit = 9, Amount = 5 });
        RefusedAnywhere(".Secret would", new Settings { Secret = "s" });
        RefusedAnywhere(".IsOn would", new Settings { IsOn = false });
        RefusedAnywhere("._items would", new Wrapper().With(1));
        RefusedAnywhere(".Tag would", new Tagged { Tag = 1 });
        RefusedAnywhere<List<int>>("is a Tagged", new Tagged());
        RefusedAnywhere("comparer", new HashSet<string>(StringComparer.OrdinalIgnoreCase));
        RefusedAnywhere("comparer", new SortedSet<string>(StringComparer.Ordinal));
        RefusedAnywhere<IDictionary<int, int>>("comparer", new SortedDictionary<int, int>());
        RefusedAnywhere<ICollection<int>>("comparer", new HashSet<int>());
        RefusedAnywhere("[0] is a Office", ImmutableQueue.Create<Place>(new Office("Oslo", 3)));
        RefusedAnywhere("[0] is a Office", new ReadOnlyMemory<Place>([new Office("Oslo", 3)]));
        RefusedAnywhere("[1] is a second reference", Enumerable.Repeat(new Settings(), 2).ToList());
    }

    [Fact]
    public void Loss_caused_by_an_attribute_points_to_attributes()
    {
        RefusedAnywhere("JSON attribute", new Settings { IsOn = false });
        RefusedAnywhere("JSON attribute", new Quoted(1));
    }

    [Fact]
    public void Type_that_the_serializer_rejects_is_named() => RefusedAnywhere(nameof(Clashing), new Clashing(1, 2));

    [Fact]
    public void Ordinary_values_are_accepted()
    {
        var place = new Place("Oslo");
        Assert.Equal([place, place], Store<IReadOnlyList<Place>>([place, place]));
        Assert.Equal(1, Store(new ByReference(1)).Count);
        Assert.Equal(["b", "a"], Store<IReadOnlySet<string>>(new HashSet<string> { "b", "a" }).ToList());
        Assert.Equal(new Named(1), Store<Event>(new Named(1)));
        Assert.Equal(0, Store(new Settings { Cache = 1 }).Cache);
        Assert.Contains("ANN", Store(new Names { "ann" }));
        Assert.Equal(1, Store(new Dictionary<string, int>(StringComparer.Ordinal) { ["a"] = 1 })["a"]);
        Assert.Equal("\ufffd", Store(("\ud800", double.NaN, DateTime.Now, new Uri("https://example.org"), new byte[1], (int?)1)).Item1);
        Assert.Equal(1, Store((JsonElement.Parse("1"), JsonNode.Parse("[1]"), new ReadOnlyMemory<int>([1]))).Item1.GetInt32());
        Assert.Single(Store((ImmutableArray.Create(1), ImmutableSortedSet.Create("a"), new Queue<int>([1]), Tuple.Create(1))).Item1);
        Assert.Single(Store<Event[]>(new Named[] { new(1) }));
        var cached = new Cached();
        Assert.Equal(cached.Length, Store(cached).Length);
        var draws = 0;
        Assert.Equal([1, 2], Store(Enumerable.Range(0, 2).Select(_ => ++draws)));
        Assert.Equal(2, draws);
    }

    [Fact]
    public void Commands_timers_results_and_upgrades_are_verified_too()
    {
        var (driver, lossy) = (new Driver<Open>(new Open(version: 2)), new Holder<Place>(new Office("Oslo", 3)));
        var stored = driver.Machine.Value<Place>("place");
        driver.Machine.Handle<Holder<Place>>((_, _) => { });
        driver.Machine.OnUpgrade(2, _ => stored.Value = lossy.Item);
        Refused("value.Item is", () => driver.Encode(lossy));
        Refused("value.Item is", () => driver.Run(context => context.Schedule("timer", TimeSpan.Zero, lossy)));
        Refused("value.Item is", () => Return(lossy));
        Refused("value[0] would", () => Return(new Stack<int>([1, 2])));
        Assert.IsType<NotSupportedException>(Assert.ThrowsAny<Exception>(() => driver.Upgrade(2)).InnerException);
    }

    [Fact]
    public void Results_may_be_unordered_untyped_or_shared()
    {
        Assert.Equal(3, Return(ImmutableHashSet.Create("a", "b", "c")).Count);
        Assert.IsType<JsonElement>(Return<object>(new { A = 1 }));
        Assert.Equal(2, Return(Enumerable.Repeat(new Settings(), 2).ToList()).Count);
        Assert.Single(Return(new HashSet<string>(["a"], StringComparer.OrdinalIgnoreCase)));
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Loss_is_accepted_by_the_setting_and_before_the_revision(bool isRevised, bool verifies)
    {
        var driver = new Driver<Open>(new Open(), verifies);
        driver.At = driver.At with { Revision = isRevised ? 1 : 0 };
        Assert.Equal(new Place("Oslo"), Store<Place>(new Office("Oslo", 3), driver));
    }

    [Fact]
    public void Only_types_without_code_skip_the_check()
    {
        Assert.True(PlainTypes.Includes<Row[]>([]));
        Assert.True(PlainTypes.Includes(new Place("Oslo")));
        Assert.False(PlainTypes.Includes<Place[]>([]));
        Assert.False(PlainTypes.Includes(new Positive(1)));
    }

    [Fact]
    public void Bytes_depend_on_neither_time_zone_nor_culture()
    {
        var (codec, rules) = (new ValueCodec(new JsonStateSerializer()), new CodecRules(1, 1, Verifies: true));
        var noon = new DateTime(2030, 1, 1, 12, 0, 0, DateTimeKind.Utc);
        Assert.Equal("""{"2030-01-01T12:00:00Z":1}""", Text(new Dictionary<DateTime, int> { [noon.ToLocalTime()] = 1 }));
        var key = codec.Decode<Dictionary<DateTime, int>>("""{"2030-01-01T14:00:00+02:00":1}"""u8, rules).Keys.Single();
        Assert.Equal((noon, DateTimeKind.Utc), (key, key.Kind));
        Assert.Equal("""["B","a"]""", Text(new SortedSet<string> { "a", "B" }));
        Assert.Equal("""{"B":2,"a":1}""", Text(new SortedDictionary<string, int> { ["a"] = 1, ["B"] = 2 }));

        string Text<T>(T value) => Encoding.UTF8.GetString(codec.Encode(value, rules, ValueUse.Stored));
    }
}
