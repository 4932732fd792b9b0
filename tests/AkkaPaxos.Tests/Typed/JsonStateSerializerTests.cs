using System.Collections.Immutable;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaPaxos.Tests.Typed;

public sealed class JsonStateSerializerTests
{
    private sealed class Encapsulated
    {
        public int Count { get; private set; }

        public List<string> Items { get; } = [];

        public bool IsEmpty => Count == 0;

        [JsonIgnore]
        public int Cache { get; set; }

        public Encapsulated With(string item)
        {
            Items.Add(item);
            Count++;
            return this;
        }
    }

    private sealed class Hidden
    {
        private readonly List<int> _items = [];

        public IReadOnlyList<int> Items => _items;
    }

    private sealed class Unbound(int seed)
    {
        public int Twice { get; set; } = 2 * seed;
    }

    [JsonDerivedType(typeof(Circle), "circle")]
    private abstract record Shape;

    private sealed record Circle(double Radius) : Shape;

    private sealed record Tree(Shape Shape, (int X, int Y)? At, Dictionary<string, Tree> Children, ImmutableArray<DayOfWeek> Days);

    private sealed record Holder<T>(T Value);

    private sealed class NamedList : List<int>
    {
        public string Name { get; set; } = "";
    }

    private static readonly JsonStateSerializer Json = new();

    private static string RoundTrip<T>(T value)
    {
        Json.Describe(typeof(T), 1);
        return Encoding.UTF8.GetString(Json.Serialize(Json.Deserialize<T>(Json.Serialize(value, 1), 1), 1));
    }

    [Fact]
    public void Properties_without_a_public_setter_are_kept_and_computed_ones_omitted() =>
        Assert.Equal("""{"Count":1,"Items":["a"]}""", RoundTrip(new Encapsulated { Cache = 5 }.With("a")));

    [Fact]
    public void Recursion_polymorphism_tuples_and_NaN_survive() => Assert.Equal(
        """{"At":{"Item1":1,"Item2":2},"Children":{},"Days":[1],"Shape":{"$type":"circle","Radius":"NaN"}}""",
        RoundTrip(new Tree(new Circle(double.NaN), (1, 2), [], [DayOfWeek.Monday])));

    [Fact]
    public void An_unordered_collection_behind_an_interface_is_refused_when_it_is_written() => Assert.Contains("order is not preserved",
        Assert.Throws<NotSupportedException>(() => RoundTrip<IReadOnlyCollection<string>>(ImmutableHashSet.Create("a"))).Message);

    [Fact]
    public void A_local_time_is_stored_in_UTC()
    {
        var now = DateTime.Now;
        var read = Json.Deserialize<DateTime>(Json.Serialize(now, 1), 1);
        Assert.Equal((DateTimeKind.Utc, now.ToUniversalTime()), (read.Kind, read));
    }

    [Fact]
    public void Common_library_types_are_accepted()
    {
        Type[] types =
        [
            typeof(decimal?), typeof(byte[]), typeof(Uri), typeof(JsonElement), typeof(KeyValuePair<int, Guid>),
            typeof(Tuple<int, TimeSpan>), typeof(ReadOnlyMemory<byte>),
            typeof(IReadOnlyDictionary<string, int>), typeof(HashSet<string>), typeof(ImmutableSortedSet<int>),
        ];
        Assert.All(types, type => Assert.NotEmpty(Json.Describe(type, 1)));
    }

    [Theory]
    [InlineData(typeof(Hidden), "_items would be lost")]
    [InlineData(typeof(BigInteger), "would be lost")]
    [InlineData(typeof(Unbound), "parameter seed")]
    [InlineData(typeof(Holder<object>), "JsonElement")]
    [InlineData(typeof(Holder<IComparable>), "[JsonDerivedType]")]
    [InlineData(typeof(Holder<ImmutableDictionary<string, int>>), "order is not preserved")]
    [InlineData(typeof(List<Stack<int>>), "order is not preserved")]
    [InlineData(typeof(Holder<TwoLists>), "two of its cases are named")]
    [InlineData(typeof(Microsoft.FSharp.Core.FSharpChoice<int, string>), "cases of a union")]
    [InlineData(typeof(Microsoft.FSharp.Core.FSharpOption<Microsoft.FSharp.Core.FSharpChoice<int, string>>), "cases of a union")]
    [InlineData(typeof(System.Collections.ObjectModel.ReadOnlyCollection<int>), "cannot read it")]
    [InlineData(typeof(Dictionary<(int, int), int>), "its key must be")]
    [InlineData(typeof(int[,]), "several dimensions")]
    [InlineData(typeof(NamedList), "only its items")]
    public void A_type_that_would_lose_data_or_differ_between_nodes_is_refused(Type type, string reason) =>
        Assert.Contains(reason, Assert.Throws<NotSupportedException>(() => Json.Describe(type, 1)).Message);

    [Fact]
    public void Another_serializer_may_produce_empty_bytes_or_a_leading_zero()
    {
        var driver = new Driver<Open>(new Open(serializer: new RawStrings()));
        var queue = driver.Machine.Queue<string>("queue");
        string[] items = ["", "\0", "\0a", "a"];
        driver.Run(_ => Array.ForEach(items, queue.Enqueue));
        driver.Look(_ => Assert.Equal(items, queue));
    }

    private union TwoLists(List<int>, List<string>);

    private sealed class RawStrings : IStateSerializer
    {
        public byte[] Serialize<T>(T value, int version) =>
            value is string text ? Encoding.UTF8.GetBytes(text) : Json.Serialize(value, version);

        public T Deserialize<T>(ReadOnlySpan<byte> bytes, int version) =>
            typeof(T) == typeof(string) ? (T)(object)Encoding.UTF8.GetString(bytes) : Json.Deserialize<T>(bytes, version);
    }
}
