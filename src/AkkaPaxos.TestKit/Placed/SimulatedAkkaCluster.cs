using AkkaPaxos.Placement;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>
/// Stands in for Akka.Cluster. Each node learns of members and their reachability after a delay of its own, so views differ, and a healthy
/// member may be flagged.
/// </summary>
internal sealed class SimulatedAkkaCluster(PlacedCluster cluster)
{
    private readonly Random _random = PlacedCluster.RandomFor(cluster.Seed, "gossip");
    private readonly List<(Machine Machine, int Start)> _members = []; // oldest first
    private readonly List<Machine> _suspected = [];
    private readonly HashSet<Machine> _outdated = [];

    /// <summary>The new process joins as the youngest member, and replaces the machine's earlier one.</summary>
    public void OnStarted(Machine machine)
    {
        var start = machine.Node.Starts;
        cluster.Faults.After(Delay() / 2, () =>
        {
            if (!IsRunning((machine, start))) return;
            _members.RemoveAll(member => member.Machine == machine);
            _members.Add((machine, start));
            OnChanged();
        });
    }

    /// <summary>Makes the other members flag a machine, whatever its health.</summary>
    public void Suspect(Machine machine, TimeSpan time)
    {
        cluster.Note($"{machine} is wrongly flagged as unreachable");
        _suspected.Add(machine);
        OnChanged();
        cluster.Faults.After(time, () =>
        {
            if (_suspected.Remove(machine)) OnChanged();
        });
    }

    /// <summary>Removes a member. If its process runs, that exits, and a service manager starts it again.</summary>
    public void Down(string address)
    {
        foreach (var member in _members.FindAll(member => ClusterShape.AddressOf(member.Machine.Id) == address))
        {
            _members.Remove(member);
            OnChanged();
            cluster.Faults.After(Delay(), () =>
            {
                if (IsRunning(member)) cluster.Restart(member.Machine, Delay());
            });
        }
    }

    public void EndFaults()
    {
        _suspected.Clear();
        OnChanged();
    }

    /// <summary>A member or a link has changed.</summary>
    public void OnChanged()
    {
        foreach (var machine in cluster.Machines.Where(machine => machine.Node.Current is not null && _outdated.Add(machine)))
            cluster.Faults.After(Delay(), () => Update(machine));
    }

    private void Update(Machine viewer)
    {
        _outdated.Remove(viewer);
        if (!_members.Contains((viewer, viewer.Node.Starts))) return;
        var members = _members.Select(member => new ClusterMember(ClusterShape.AddressOf(member.Machine.Id),
            cluster.Shape.IsHost(member.Machine.Id), member.Machine == viewer || (IsRunning(member) && Reaches(viewer, member.Machine))));
        viewer.Process?.See(new ClusterMembers([.. members]));
    }

    private bool Reaches(Machine viewer, Machine other) =>
        !_suspected.Contains(other) && !cluster.Network.IsCut(viewer.Id, other.Id) && !cluster.Network.IsCut(other.Id, viewer.Id);

    private static bool IsRunning((Machine Machine, int Start) member) => member.Machine.Node.Current?.Number == member.Start;

    private TimeSpan Delay() => cluster.Shape.GossipDelay * _random.NextDouble();
}
