using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

/// <summary>C# unions and closed hierarchies.</summary>
public sealed class UnionTests
{
    private static readonly ValueCodec Codec = new(JsonStateSerializer.Default);
    private static readonly CodecRules Rules = new(1, 2, Verifies: true);

    private sealed record Approved(string Code);

    [WireName("Declined")]
    private sealed record Refused(string Code);

    [Since(2)]
    private sealed record Pending;

    private union Payment(Approved, Refused, Pending, int?, IReadOnlyList<string>);

    private union FirstPayment(Approved, Refused, int, IReadOnlyList<string>);

    private union SmallerPayment(Approved, int);

    private sealed record Book(Payment Payment, Shape? Shape = null) : ICommand<Payment>;

    private closed record Shape;

    private sealed record Square(int Side) : Shape;

    [WireName("Circle")]
    private sealed record Disc(int Side) : Shape;

    [Since(2)]
    private sealed record Line : Shape;

    [JsonConverter(typeof(Untagged))]
    private union Guessed(Approved, Refused);

    private sealed class Untagged : JsonConverter<Guessed>
    {
        public override Guessed Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize<Approved>(ref reader, options)!;

        public override void Write(Utf8JsonWriter writer, Guessed value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Value, options);
    }

    [Fact]
    public void Each_case_is_written_with_its_name_and_reads_back()
    {
        AssertStored<Payment>("""{"Approved":{"Code":"1"}}""", new Approved("1"));
        AssertStored<Payment>("""{"Declined":{"Code":"1"}}""", new Refused("1"));
        AssertStored<Payment>("""{"Int32":7}""", 7);
        AssertStored<Payment>("null", default);
        AssertStored<Shape>("""{"$type":"Square","Side":1}""", new Square(1));
        AssertStored<Shape>("""{"$type":"Circle","Side":1}""", new Disc(1));
        AssertStored("""{"Payment":{"Pending":{}},"Shape":{"$type":"Line"}}""", new Book(new Pending(), new Line()));
        var list = Codec.Decode<Payment[]>(Codec.Encode<Payment[]>([new((string[])["a"]), 1], Rules), Rules);
        Assert.Equal([new List<string> { "a" }, 1], list.Select(payment => payment.Value));

        static void AssertStored<T>(string json, T value)
        {
            var bytes = Codec.Encode(value, Rules, ValueUse.Stored);
            Assert.Equal((json, value), (Encoding.UTF8.GetString(bytes), Codec.Decode<T>(bytes, Rules)));
        }
    }

    [Fact]
    public void A_command_with_a_later_case_waits_for_its_version()
    {
        Driver<Open> group = new(new Open(version: 2));
        group.Machine.Reply<Book, Payment>(new Refused("51"));

        Assert.Equal(new Refused("51"), group.Submit(new Book(new Approved("1"), new Square(1))).Value);
        Assert.Throws<CommandRefusedException>(() => group.Submit(new Book(new Pending())));
        Assert.Throws<CommandRefusedException>(() => group.Submit(new Book(1, new Line())));
        group.Upgrade(2);
        group.Submit(new Book(new Pending(), new Line()));
    }

    [Fact]
    public void A_release_may_add_a_case_but_not_lose_one()
    {
        Driver<Open> group = new(new Open());
        var payment = group.Machine.Value<FirstPayment>("payment");
        group.Run(_ => payment.Value = new Refused("51"));

        var (next, smaller) = (new Open(version: 2), new Open());
        var read = next.Value<Payment>("payment");
        smaller.Value<SmallerPayment>("payment");

        group.RestoredInto(next).Look(_ => Assert.Equal(new Refused("51"), read.Value.Value));
        Assert.Contains("$.Declined", Assert.Throws<UnsupportedVersionException>(() => group.RestoredInto(smaller)).Message);
    }

    [Fact]
    public void A_converter_that_changes_the_case_is_refused_except_in_a_log_of_revision_5()
    {
        Codec.Encode<Guessed>(new Approved("1"), Rules);
        Codec.Encode<Guessed>(new Refused("1"), Rules with { Revision = Revisions.Retention });
        Assert.Contains("has the case Refused",
            Assert.Throws<NotSupportedException>(() => Codec.Encode<Guessed[]>([new Refused("1")], Rules)).Message);
    }
}
