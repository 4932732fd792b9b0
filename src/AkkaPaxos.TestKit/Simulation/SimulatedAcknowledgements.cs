using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Stands in for the <see cref="AcknowledgementFile"/> of a node whose stores are in a database.</summary>
internal sealed class SimulatedAcknowledgements(Incarnation life) : IAcknowledgementLog
{
    private readonly Dictionary<StoreKey, SequenceRange> _ranges = life.Node.Disk.Acknowledged;

    public IReadOnlyDictionary<StoreKey, SequenceRange> Ranges => _ranges;

    public void Save(IReadOnlyDictionary<StoreKey, SequenceRange> changes)
    {
        if (!life.IsAlive) return;
        foreach (var (key, range) in changes) _ranges[key] = range;
    }

    public void Dispose()
    {
    }
}
