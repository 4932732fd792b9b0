using AkkaPaxos.Consensus;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>
/// Carries the messages of a <see cref="PlacedCluster"/>. Links keep the order, except for delayed messages. A node has one processor,
/// which spends <see cref="SimulationSettings.MessageCost"/> on each message that it sends or receives.
/// </summary>
internal sealed class PlacedNetwork(PlacedCluster cluster, SimulationSettings settings)
{
    private readonly Random _random = PlacedCluster.RandomFor(cluster.Seed, "network");
    private readonly List<Func<NodeId, NodeId, bool>> _cuts = [];
    private readonly Dictionary<(NodeId From, NodeId To), TimeSpan> _lastArrival = [];
    private readonly TimeSpan[] _busyUntil = new TimeSpan[cluster.Shape.Nodes + 1];
    private bool _isFaulty = true;

    /// <summary>The number of messages that have left a node.</summary>
    public long Messages { get; private set; }

    public bool IsCut(NodeId from, NodeId to) => _cuts.Count > 0 && _cuts.Exists(cut => cut(from, to));

    /// <summary>Cuts the links from one node to another for which a condition holds.</summary>
    public void Cut(Func<NodeId, NodeId, bool> cut, TimeSpan time, string name)
    {
        cluster.Note($"{name} begins");
        _cuts.Add(cut);
        cluster.AkkaCluster.OnChanged();
        cluster.Faults.After(time, () =>
        {
            if (!_cuts.Remove(cut)) return;
            cluster.Note($"{name} ends");
            cluster.AkkaCluster.OnChanged();
        });
    }

    public void EndFaults()
    {
        _isFaulty = false;
        _cuts.Clear();
    }

    public void Send(Frame frame)
    {
        Messages++;
        cluster.Driver.Trace.Add(frame.Bytes);
        var (from, to) = (cluster[frame.From.Name], cluster[frame.To]);
        if (IsCut(from.Id, to.Id) || Strikes("drop", settings.Drop)) return;
        Carry(frame, from, to);
        if (Strikes("duplicate", settings.Duplicate)) Carry(frame, from, to);
    }

    private bool Strikes(string fault, double rate)
    {
        if (!_isFaulty || _random.NextDouble() >= rate || !cluster.Faults.Has(fault)) return false;
        cluster.Faults.Count(fault);
        return true;
    }

    private void Carry(Frame frame, Machine from, Machine to)
    {
        var arrival = Handle(from) + (settings.LinkDelay ?? TimeSpan.FromMicroseconds(_random.Next(100, 3000)));
        if (Strikes("delay", settings.Delay)) arrival += settings.LongDelay * _random.NextDouble();
        else if (_lastArrival.GetValueOrDefault((from.Id, to.Id)) is var last && last > arrival) arrival = last;
        else _lastArrival[(from.Id, to.Id)] = arrival;
        cluster.Faults.After(arrival - cluster.Now, () =>
        {
            if (Handle(to) is var handled && handled > cluster.Now) cluster.Faults.After(handled - cluster.Now, Arrive);
            else Arrive();
        });

        void Arrive()
        {
            if (!IsCut(from.Id, to.Id) && to.Process?.Admits(frame) == true) frame.Arrive(to.Node.Current!);
        }
    }

    /// <returns>When the machine's processor has finished one more message.</returns>
    private TimeSpan Handle(Machine machine)
    {
        ref var busyUntil = ref _busyUntil[machine.Id.Value];
        return busyUntil = (busyUntil > cluster.Now ? busyUntil : cluster.Now) + settings.MessageCost;
    }
}
