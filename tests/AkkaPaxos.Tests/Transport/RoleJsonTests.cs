using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Wire;

namespace AkkaPaxos.Tests;

/// <summary>How messages of an experiment's own are written, which nobody has registered.</summary>
public sealed class RoleJsonTests : IDisposable
{
    private readonly ActorSystem _system = ActorSystem.Create("json", """
        akka { loglevel = OFF, stdout-loglevel = OFF, actor.serializers.json = "AkkaPaxos.Wire.RoleJson, AkkaPaxos" }
        """);

    public void Dispose() => _system.Terminate().Wait();

    private sealed record Everything(
        Value Value, PValue PValue, Accept Accept, Command Command, Configuration Members, Ballot Ballot, NodeId Node,
        ReadOnlyMemory<byte> Bytes, IReadOnlyList<PValue> Many, IReadOnlyList<long> Slots, Value? None);

    private sealed record Unwritable
    {
        public int Answer => throw new NotSupportedException("there is\nno answer");
    }

    private sealed class Unreadable
    {
        public Unreadable(int number) => Number = number;

        public Unreadable(string text) => Number = text.Length;

        public int Number { get; }
    }

    private object Again(object message)
    {
        var serializer = _system.Serialization.FindSerializerFor(message);
        Assert.IsType<RoleJson>(serializer);
        var manifest = Akka.Serialization.Serialization.ManifestFor(serializer, message);
        return _system.Serialization.Deserialize(serializer.ToBinary(message), serializer.Identifier, manifest);
    }

    private sealed record Proposal(long Slot, Value Value);

    [Fact]
    public void Messages_share_a_large_value_only_if_it_is_equal()
    {
        var (first, resent, other) = (Read(slot: 1, sequence: 1), Read(slot: 2, sequence: 1), Read(slot: 1, sequence: 2));

        Assert.Same(first, resent);
        Assert.Equal(2, other.Commands[0].Sequence);

        Value Read(long slot, long sequence) =>
            ((Proposal)Again(new Proposal(slot, Value.Batch([new Command(1, sequence, 1, new byte[100_000])])))).Value;
    }

    [Fact]
    public void It_may_hold_the_protocols_own_types()
    {
        var value = Value.Batch([new Command(17, 3, 1, "put"u8.ToArray())]);
        var pvalue = new PValue(new Ballot(4, new NodeId(2)), 9, value);
        var members = new Configuration(
            [new Member(new NodeId(1), "akka.tcp://a@h:1"), new Member(new NodeId(2), "akka.tcp://a@h:2", Votes: false)]);
        var sent = new Everything(
            value, pvalue, new Accept(pvalue), value.Commands[0], members, pvalue.Ballot, new NodeId(3), "bytes"u8.ToArray(),
            [pvalue, pvalue with { Value = Value.NoOp }], [1, 2, 3], null);
        var read = Assert.IsType<Everything>(Again(sent));
        Assert.Equal((sent.Value, sent.PValue, sent.Accept, sent.Ballot, sent.Node, sent.None),
            (read.Value, read.PValue, read.Accept, read.Ballot, read.Node, read.None));
        Assert.Equal(sent.Many, read.Many);
        Assert.Equal(sent.Slots, read.Slots);
        Assert.Equal((sent.Command.Id, sent.Members.ToString()), (read.Command.Id, read.Members.ToString()));
        Assert.Equal(sent.Command.Operation.ToArray(), read.Command.Operation.ToArray());
        Assert.Equal(sent.Bytes.ToArray(), read.Bytes.ToArray());
    }

    private sealed record Collections(
        (NodeId Node, long Slot) Tuple, ImmutableArray<Ballot> Array, ImmutableHashSet<(int, long)> Set, ImmutableList<string> List,
        ImmutableDictionary<string, int> ByName, IReadOnlyDictionary<NodeId, long> ByNode,
        ImmutableSortedDictionary<Ballot, Value> ByBallot, SortedDictionary<(int, long), string> ByTuple,
        IReadOnlySet<NodeId> Nodes, ReadOnlyMemory<byte>? Bytes, IActorRef ReplyTo);

    [Theory]
    [InlineData("AkkaPaxos.Wire.RoleJson, AkkaPaxos")]
    [InlineData("AkkaPaxos.Node.GuardedRoleJson, AkkaPaxos")]
    [InlineData("Akka.Serialization.NewtonSoftJsonSerializer, Akka")]
    public void Tuples_and_collections_survive_on_every_kind_of_node(string serializer)
    {
        using var system = ActorSystem.Create("json", $"akka.actor.serializers.json = \"{serializer}\"");
        RoleJson.Install(system);
        UserAssemblies.AddRole(typeof(RoleJsonTests));
        var (node, ballot) = (new NodeId(2), new Ballot(4, new NodeId(2)));
        var sent = new Collections((node, 7), [ballot], [(1, 2)], ["a", "b"], ImmutableDictionary<string, int>.Empty.Add("a", 1),
            new Dictionary<NodeId, long> { [node] = 9 }, ImmutableSortedDictionary<Ballot, Value>.Empty.Add(ballot, Value.NoOp),
            new() { [(1, 2)] = "x" }, new HashSet<NodeId> { node }, "bytes"u8.ToArray(), ((ExtendedActorSystem)system).Guardian);
        var json = system.Serialization.FindSerializerFor(sent);

        var read = Assert.IsType<Collections>(system.Serialization.Deserialize(json.ToBinary(sent), json.Identifier, ""));

        Assert.Equal((sent.Tuple, ballot, sent.ReplyTo), (read.Tuple, Assert.Single(read.Array), read.ReplyTo));
        Assert.Equal(sent.Set, read.Set);
        Assert.Equal(sent.List, read.List);
        Assert.Equal(sent.ByName, read.ByName);
        Assert.Equal(sent.ByNode, read.ByNode);
        Assert.Equal(sent.ByBallot, read.ByBallot);
        Assert.Equal(sent.ByTuple, read.ByTuple);
        Assert.Equal(sent.Nodes, read.Nodes);
        Assert.Equal("bytes"u8.ToArray(), read.Bytes!.Value.ToArray());
    }

    private sealed record Envelope(object Content);

    private sealed record Holder<T>(T Content) : ICustomRecord;

    private sealed record Initialized
    {
        public int Number { get; init; } = 5;

        public string? Text { get; init; } = "text";

        public List<int> Items { get; } = [];
    }

    [Fact]
    public void Values_round_trip_in_messages_and_journal_events()
    {
        using var system = ActorSystem.Create("node", Akka.Configuration.ConfigurationFactory
            .ParseString("akka.actor.serializers.json = \"AkkaPaxos.Node.GuardedRoleJson, AkkaPaxos\"")
            .WithFallback(PaxosSettings.DefaultConfig()));
        UserAssemblies.AddRole(typeof(RoleJsonTests));
        var node = new NodeId(2);
        Containers(1, 0);
        Containers(1.5f, 0);
        Containers(1.25m, 0);
        Containers<int?>(1, null);
        Containers(long.MaxValue, 0);
        Containers("2020-01-02T03:04:05Z", "$id");
        Containers(new List<int> { 1 }, []);
        RoundTrip(new Dictionary<string, int>(StringComparer.Ordinal) { ["$"] = 1 });
        RoundTrip<object[]>([1, 2L, 1.5f, "text", true, node]);
        RoundTrip(new Initialized { Number = 0, Text = null, Items = { 1, 2 } });

        void Containers<T>(T one, T other)
        {
            RoundTrip(new Dictionary<NodeId, T> { [node] = one, [default] = other });
            RoundTrip(new Dictionary<(int, int), T> { [(1, 2)] = one, [(0, 0)] = other });
            RoundTrip(ImmutableSortedDictionary<Ballot, T>.Empty.Add(new Ballot(1, node), one));
            RoundTrip(new Dictionary<int, Dictionary<NodeId, T>> { [1] = new() { [node] = one } });
            RoundTrip(new List<KeyValuePair<T, T>> { new(one, other) });
            RoundTrip((one, Tuple.Create(other, one)));
            RoundTrip(new Queue<T>([one, other]));
            RoundTrip(new Stack<T>([one, other]));
            RoundTrip(new ConcurrentStack<T>([one, other]));
            RoundTrip<IImmutableStack<T>>(ImmutableStack.Create(one, other));
        }

        void RoundTrip<T>(T value)
        {
            var sent = new Holder<T>(value);
            foreach (var serializer in (Type[])[typeof(object), typeof(ICustomRecord)])
            {
                var writer = system.Serialization.FindSerializerForType(serializer);
                var manifest = Akka.Serialization.Serialization.ManifestFor(writer, sent);
                var read = Assert.IsType<Holder<T>>(system.Serialization.Deserialize(writer.ToBinary(sent), writer.Identifier, manifest));
                Assert.Equal((value!.GetType(), Describe(value)), (read.Content!.GetType(), Describe(read.Content)));
            }
        }

        static string Describe(object? value) => value switch
        {
            null or string => $"'{value}'",
            System.Collections.IEnumerable items => $"[{string.Join(", ", items.Cast<object>().Select(Describe))}]",
            System.Runtime.CompilerServices.ITuple tuple => Describe(Enumerable.Range(0, tuple.Length).Select(i => tuple[i])),
            _ when value is Initialized || value.GetType().IsGenericType =>
                Describe(value.GetType().GetProperties().Select(property => property.GetValue(value))),
            _ => $"{value.GetType().Name} {value}",
        };
    }

    [Fact]
    public void Values_that_change_their_type_or_comparer_cause_one_warning_each()
    {
        object[] values =
        [
            new Dictionary<object, int> { [1] = 1 }, new HashSet<string>(StringComparer.OrdinalIgnoreCase),
            new SortedDictionary<Ballot, int>(Comparer<Ballot>.Create((a, b) => b.CompareTo(a))), DayOfWeek.Monday, "2020-01-02T03:04:05Z",
            new object[] { Guid.Empty }, new Dictionary<string, object> { ["a"] = (byte)1 },
        ];
        var warnings = new List<string>();
        var settings = new Newtonsoft.Json.JsonSerializerSettings
        {
            ContractResolver = new LosslessContracts(new Newtonsoft.Json.Serialization.DefaultContractResolver(), _ => false, warnings.Add),
        };

        foreach (var value in values.Concat(values))
        {
            Newtonsoft.Json.JsonConvert.SerializeObject(new Envelope(value), settings);
            Assert.IsType<Envelope>(Again(new Envelope(value)));
        }

        Assert.Equal(
            [
                "dictionary keys declared as object become strings", "a HashSet`1 loses its comparer",
                "a SortedDictionary`2 loses its comparer", "a DayOfWeek declared as object changes its type",
                "a String declared as object changes its type", "a Guid declared as object changes its type",
                "a Byte declared as object changes its type",
            ],
            warnings.Select(warning => warning.Split(';')[0]));
    }

    [Fact]
    public void Values_that_cannot_be_read_back_are_refused_when_written()
    {
        (object Value, string Why)[] cases =
        [
            (new Dictionary<string, int> { ["$id"] = 1 }, "key \"$id\" is reserved"),
            (ImmutableDictionary<string, long>.Empty.Add("$type", 1), "key \"$type\" is reserved"),
            (new PriorityQueue<int, int>(), "would lose its order"),
        ];
        var json = _system.Serialization.FindSerializerForType(typeof(Envelope));
        Assert.All(cases,
            c => Assert.Contains(c.Why, Assert.Throws<SerializationException>(() => json.ToBinary(new Envelope(c.Value))).Message));
    }

    [Fact]
    public void A_record_has_the_bytes_of_Akkas_own_serializer()
    {
        using var akkas = ActorSystem.Create("akkas");
        var sent = new Holder<(int, long[], Ballot, string)>((1, [2], new Ballot(3, new NodeId(4)), "five"));

        Assert.Equal(akkas.Serialization.FindSerializerForType(typeof(object)).ToBinary(sent),
            _system.Serialization.FindSerializerForType(typeof(object)).ToBinary(sent));
    }

    [AttributeUsage(AttributeTargets.Class)]
    private sealed class CountedAttribute : Attribute
    {
        public CountedAttribute() => Instances++;

        public static int Instances { get; private set; }
    }

    [Counted]
    private sealed record Attributed(int Number);

    [Fact]
    public void The_attributes_of_a_type_are_not_read_for_each_value()
    {
        var sent = new Holder<Attributed>(new(1));
        var json = _system.Serialization.FindSerializerForType(typeof(object));
        json.FromBinary(json.ToBinary(sent), sent.GetType());
        var before = CountedAttribute.Instances;

        Assert.Equal(sent, json.FromBinary(json.ToBinary(sent), sent.GetType()));

        Assert.Equal(before, CountedAttribute.Instances);
    }

    [Fact]
    public void JSON_of_earlier_releases_is_read()
    {
        using var earlier = ActorSystem.Create("earlier");
        var sent = new Holder<(Stack<int> Stack, KeyValuePair<string, long> Pair, Initialized Record)>((new([1, 2]), new("a", 3), new()));
        var read = (Holder<(Stack<int> Stack, KeyValuePair<string, long> Pair, Initialized Record)>)_system.Serialization
            .Deserialize(earlier.Serialization.FindSerializerFor(sent).ToBinary(sent), 1, "");
        Assert.Equal((2, sent.Content.Pair, 5), (read.Content.Stack.Peek(), read.Content.Pair, read.Content.Record.Number));
    }

    [Theory]
    [InlineData("AkkaPaxos.MultiPaxos.CaughtUp", "\"SlotOut\":7", "SlotOut = 7")]
    [InlineData("AkkaPaxos.MultiPaxos.SnapshotKept", "\"Slot\":7,\"Bytes\":9", "Slot = 7, Bytes = 9")]
    [InlineData("AkkaPaxos.Synod.Tally", "\"Value\":\"X\",\"Acceptors\":[]", ":X by")]
    public void A_node_reads_records_that_were_public_when_a_role_stored_them(string type, string members, string expected)
    {
        using var node = ActorSystem.Create("node", "akka.actor.serializers.json = \"AkkaPaxos.Node.GuardedRoleJson, AkkaPaxos\"");
        var stored = System.Text.Encoding.UTF8.GetBytes($$"""{"$type":"{{type}}, AkkaPaxos",{{members}}}""");
        Assert.Contains(expected, $"{node.Serialization.Deserialize(stored, 1, "")}");
    }

    [Fact]
    public void A_node_neither_writes_nor_reads_classes_of_other_assemblies()
    {
        using var node = ActorSystem.Create("node", "akka.actor.serializers.json = \"AkkaPaxos.Node.GuardedRoleJson, AkkaPaxos\"");
        UserAssemblies.AddRole(typeof(RoleJsonTests));
        foreach (var message in (object[])[new UriBuilder(), new Envelope(new UriBuilder()), new Envelope(new List<UriBuilder>())])
        {
            var bytes = _system.Serialization.FindSerializerFor(message).ToBinary(message);
            var guarded = node.Serialization.FindSerializerFor(message);
            foreach (var use in (Action[])[() => guarded.ToBinary(message), () => node.Serialization.Deserialize(bytes, 1, "")])
                Assert.Contains("System.UriBuilder is not allowed", Assert.Throws<SerializationException>(use).Message);
        }
    }

    [Fact]
    public void What_it_cannot_do_is_said_in_a_line_that_names_the_message()
    {
        AssertRefused(new Unwritable(), "AkkaPaxos.Tests.RoleJsonTests+Unwritable cannot be serialized as JSON");
        AssertRefused(new Unreadable(3), "AkkaPaxos.Tests.RoleJsonTests+Unreadable can be serialized but not deserialized as JSON");

        void AssertRefused(object message, string what)
        {
            var refused = Assert.Throws<SerializationException>(() => Again(message));
            Assert.StartsWith(what, refused.Message);
            Assert.DoesNotContain('\n', refused.Message);
            Assert.Null(refused.InnerException);
        }
    }
}
