using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using AkkaPaxos.Typed;
using Microsoft.FSharp.Collections;
using Microsoft.FSharp.Core;

namespace AkkaPaxos.Tests.Typed;

/// <summary>Values with source-generated contracts, and F#'s types.</summary>
public sealed partial class ForeignContractTests
{
    [JsonDerivedType(typeof(Trial), "trial")]
    internal record Plan(string Name)
    {
        [Since(2)] public int Limit { get; init; } = 100;

        [Since(2)] public required string Tier { get; set; } = "free";

        [JsonIgnore] public int Cache { get; init; }
    }

    internal sealed record Trial(string Name, int Days) : Plan(Name);

    internal record struct Quota()
    {
        public int Limit { get; init; } = 100;

        public int Used { get; set; } = 1;
    }

    [JsonSerializable(typeof(Plan[])), JsonSerializable(typeof(Quota))]
    internal sealed partial class Contracts : JsonSerializerContext;

    private sealed record Point(int X);

    private sealed record Route(FSharpList<int> Stops, FSharpMap<string, int> Fares, FSharpOption<Point> End);

    private static ValueCodec Codec(IJsonTypeInfoResolver resolver) => new(new JsonStateSerializer(new() { TypeInfoResolver = resolver }));

    [Theory]
    [InlineData(1, 2, 2, 100, "free")]
    [InlineData(2, 1, 2, 100, "free")]
    [InlineData(2, 2, 2, 0, "gold")]
    [InlineData(1, 2, 1, 0, null)] // as the previous release executes it
    public void An_absent_property_gets_its_initializer(int written, int read, int revision, int limit, string? tier)
    {
        var codec = Codec(Contracts.Default);
        Plan[] plans = [new("a") { Limit = 0, Tier = "gold" }, new Trial("b", 7) { Limit = 0, Tier = "gold" }];
        var bytes = codec.Encode(plans, new(written, written, revision, Verifies: true));
        Assert.Equal(plans.Select(plan => plan with { Limit = limit, Tier = tier! }),
            codec.Decode<Plan[]>(bytes, new(read, read, revision)));
    }

    [Theory, InlineData(true, 1, 0), InlineData(true, 2, 100), InlineData(false, 1, 100)]
    public void Only_an_old_log_with_a_generated_contract_ignores_the_initializer_of_an_init_property(bool isGenerated, int revision,
        int limit)
    {
        var codec = Codec(isGenerated ? Contracts.Default : new DefaultJsonTypeInfoResolver());
        Assert.Equal(new Quota { Limit = limit }, codec.Decode<Quota>("{}"u8, new(1, 1, revision)));
        Assert.Equal(new Quota { Limit = 7 }, codec.Decode<Quota>("""{"Limit":7}"""u8, new(1, 1, revision)));
    }

    [Fact]
    public void A_modified_contract_keeps_its_changes()
    {
        var codec = Codec(Contracts.Default.WithAddedModifier(type => type.Properties.ToList().ForEach(property => property.Name += "_")));
        Assert.Equal(new Plan("a") { Tier = "gold" }, codec.Decode<Plan>("""{"Name_":"a","Tier_":"gold"}"""u8, new(2, 2)));
    }

    [Fact]
    public void FSharp_collections_and_options_are_compared_by_their_items()
    {
        var codec = new ValueCodec(JsonStateSerializer.Default);
        var route = new Route(ListModule.OfSeq(Enumerable.Range(0, 50_000)),
            MapModule.OfSeq(Enumerable.Range(0, 20).Reverse().Select(number => Tuple.Create($"{number}", number))), new Point(1));
        Assert.Contains("$.End.X: integer", codec.Describe(typeof(Route), 1));
        Assert.Equal(route, codec.Decode<Route>(codec.Encode(route, new(1, 1, Verifies: true), ValueUse.Stored), new(1, 1)));
    }
}
