using Akka.Actor;
using Akka.Persistence.Serialization;

namespace AkkaPaxos.Node;

/// <summary>Akka's encoding of a snapshot, which names its serializer. The files of Akka's default snapshot store have it too.</summary>
internal static class SnapshotPayload
{
    public static byte[] Encode(ExtendedActorSystem system, object snapshot) =>
        new PersistenceSnapshotSerializer(system).ToBinary(new Snapshot(snapshot));

    public static object Decode(ExtendedActorSystem system, byte[] payload) =>
        new PersistenceSnapshotSerializer(system).FromBinary<Snapshot>(payload).Data;
}
