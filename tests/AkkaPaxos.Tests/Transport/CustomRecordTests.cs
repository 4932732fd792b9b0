using System.Runtime.Serialization;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Wire;

namespace AkkaPaxos.Tests;

/// <summary>The journal events of custom roles.</summary>
public sealed class CustomRecordTests
{
    private static readonly Voted Sample = new(new Ballot(4, new NodeId(2)), "yes");

    public sealed record Voted(Ballot Ballot, string Vote) : ICustomRecord;

    [Fact]
    public void Record_round_trips_and_every_flipped_bit_is_detected()
    {
        using var system = Start("on");
        var serializer = Assert.IsType<PaxosSerializer>(system.Serialization.FindSerializerFor(Sample));
        var (bytes, manifest) = (serializer.ToBinary(Sample), serializer.Manifest(Sample));
        Assert.Equal(Sample, serializer.FromBinary(bytes, manifest));
        for (var bit = 0; bit < 8 * bytes.Length; bit++)
        {
            var damaged = bytes.ToArray();
            damaged[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.Throws<CorruptRecordException>(() => serializer.FromBinary(damaged, manifest));
        }
    }

    [Fact]
    public void Record_is_neither_written_nor_read_unless_JSON_is_allowed()
    {
        using var system = Start("off");
        var serializer = new PaxosSerializer((ExtendedActorSystem)system);
        Assert.Contains("allow-unregistered-types = on", Assert.Throws<SerializationException>(() => serializer.ToBinary(Sample)).Message);
        Assert.Contains("allow-unregistered-types = on",
            Assert.Throws<SerializationException>(() => serializer.FromBinary([], serializer.Manifest(Sample))).Message);
    }

    private sealed record Holding(object Content) : ICustomRecord;

    [Fact]
    public void Record_does_not_bypass_the_type_guard_of_a_node()
    {
        using var open = Start("on");
        using var node = ActorSystem.Create("node", Akka.Configuration.ConfigurationFactory
            .ParseString("akka.actor.serializers.json = \"AkkaPaxos.Node.GuardedRoleJson, AkkaPaxos\"").WithFallback(open.Settings.Config));
        UserAssemblies.AddRole(typeof(CustomRecordTests));
        var (writer, reader) = (new PaxosSerializer((ExtendedActorSystem)open), new PaxosSerializer((ExtendedActorSystem)node));

        Assert.Equal(Sample, reader.FromBinary(writer.ToBinary(Sample), writer.Manifest(Sample)));
        var foreign = writer.ToBinary(new Holding(new UriBuilder()));
        Assert.Contains("is not allowed",
            Assert.Throws<SerializationException>(() => reader.FromBinary(foreign, writer.Manifest(Sample))).Message);
    }

    private static ActorSystem Start(string allowsJson) => ActorSystem.Create("records", Akka.Configuration.ConfigurationFactory
        .ParseString($"akka.actor.serialization-settings.allow-unregistered-types = {allowsJson}")
        .WithFallback(PaxosSettings.DefaultConfig()));
}
