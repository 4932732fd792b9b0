using System.IO.Hashing;
using AkkaPaxos.StateMachine;
using Google.Protobuf;

namespace AkkaPaxos.Placement;

/// <summary>The state machine of the placement group. <see cref="MapChanges"/> has its rules.</summary>
internal sealed class PlacementStateMachine : IVersionedStateMachine
{
    private ClusterMap _map = ClusterMap.Empty;
    private ulong? _checksum;

    public ulong Checksum => _checksum ??= XxHash3.HashToUInt64(_map.ToProto().ToByteArray());

    public int Version => ClusterMap.LatestRules;

    // A recovered placement group starts at version 1, with a map that is ahead of it.
    public void Upgrade(int fromVersion, AppliedAt at) => (_map, _checksum) =
        (_map with { Rules = Math.Max(_map.Rules, at.Version), Version = _map.Cluster == 0 ? 0 : _map.Version + 1 }, null);

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation)
    {
        var outcome = new Proto.Outcome();
        try
        {
            var changes = Proto.Changes.Parser.ParseFrom(operation.Span);
            foreach (var change in changes.Changes_)
            {
                (_map, var refusal) = MapChanges.Apply(_map, changes.Cluster, change);
                outcome.Refusals.Add(refusal ?? "");
            }
        }
        catch (InvalidProtocolBufferException)
        {
            outcome.Refusals.Add("this is not an operation of the placement group");
        }
        _checksum = null;
        return outcome.ToByteArray();
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) =>
        _map.ToProto(Proto.Read.Parser.ParseFrom(query.Span).Since).ToByteArray();

    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var map = _map;
        return () => [map.ToProto().ToByteArray()];
    }

    public void Restore(ReadOnlyMemory<byte> part) => (_map, _checksum) = (Proto.Map.Parser.ParseFrom(part.Span).ToMap(), null);
}
