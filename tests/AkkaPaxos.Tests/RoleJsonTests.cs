using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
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
